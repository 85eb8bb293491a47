import Glibc
import LinuxRuntime
import UpgradeAgent

/// site.sh in the plan's directory, which has the site's own repairs, and which every prepare.sh runs.
///
/// The administrator edits it while no driver runs, and then copies a node's directory. That has it under two names:
/// a symbolic link, which scp follows, and a hard link for tar and rsync. The file always exists, because scp fails at a
/// dangling link. If an editor replaces the file, the hard link is outdated until the next run of the driver, whose
/// check `prepared` notices an outdated script.
struct SiteScript: Sendable {
    static let name = "site.sh"
    private static let linkName = "site-latest.sh"
    private static let template = """
        #!/bin/sh -e
        # Write here what your new systems need besides prepare.sh, which runs this script last, as root, on each.
        # It may run more than once. RINGBRIDGE_NODE has the node's name, and RINGBRIDGE_PREPARATION its record.

        """

    let path: String

    init(in planDirectory: String) { path = "\(planDirectory)/\(Self.name)" }

    /// For the check `prepared`; empty if it has only comments.
    func requirements() throws -> [SystemSurvey.Requirement] {
        let bytes = try content()
        let starts = bytes.split(separator: UInt8(ascii: "\n")).compactMap { $0.first { isspace(Int32($0)) == 0 } }
        guard starts.contains(where: { $0 != UInt8(ascii: "#") }) else { return [] }
        return [.init(kind: .site, subject: Self.name, digest: AgentProtocol.digest(of: bytes))]
    }

    /// Gives a node's `directory` both names.
    func share(with directory: String) throws {
        let bytes = try content()
        let (link, copy) = ("\(directory)/\(Self.linkName)", "\(directory)/\(Self.name)")
        // Some file systems have no links, and the plain copy then has to do.
        _ = symlink("../../\(Self.name)", link)
        unlink(copy)
        if linkat(AT_FDCWD, path, AT_FDCWD, copy, AT_SYMLINK_FOLLOW) != 0 { try SmallFile.replace(copy, with: bytes) }
    }

    private func content() throws -> [UInt8] {
        var status = stat()
        if lstat(path, &status) != 0 { try SmallFile.replace(path, with: Array(Self.template.utf8)) }
        return try SmallFile.read(path)
    }
}
