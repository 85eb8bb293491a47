import EngineKit
import FoundationEssentials
import Glibc
import LinuxRuntime
import Reporting
import UpgradeDriver

/// Refuses a file that another user can replace, as sshd's `StrictModes` does.
package struct StrictModes {
    package struct Violation: Error, CustomStringConvertible {
        package var description: String
    }

    /// The kernel's limit for one path.
    private static let linkLimit = 40

    private let users: Set<uid_t>
    /// Runs `getent`. A static executable cannot load the name service's modules.
    var getent: ([String]) -> String? = { try? ClusterTool.output(of: "getent", $0, timeout: .seconds(30)) }

    init(trusting users: Set<uid_t>) { self.users = users }

    /// Trusts root, this user, and the user who has run this process through sudo.
    package init() {
        let invoker = geteuid() == 0 ? getenv("SUDO_UID").flatMap { uid_t(String(cString: $0)) } : nil
        self.init(trusting: Set([0, geteuid(), invoker].compactMap(\.self)))
    }

    /// Checks the file or directory at `path`, and every directory and link on the way there.
    package func check(_ path: String) throws {
        let absolute = FilePaths.resolve(path, from: FileManager.default.currentDirectoryPath)
        var rest = "./\(absolute)".split(separator: "/")[...]
        var directory = ""
        var links = 0
        while let name = rest.popFirst() {
            let entry = "\(directory)/\(name)"
            var status = stat()
            guard lstat(entry, &status) == 0 else { throw SystemCallError("examine \(path)", code: errno) }
            if let fault = fault(of: entry, status, isParent: !rest.isEmpty) {
                throw Violation(description: "another user could replace \(path): \(fault)".visible)
            }
            guard status.st_mode & S_IFMT == S_IFLNK else {
                if name != "." { directory = entry }
                continue
            }
            links += 1
            guard links <= Self.linkLimit else { throw SystemCallError("examine \(path)", code: ELOOP) }
            let target = try FileManager.default.destinationOfSymbolicLink(atPath: entry)
            if target.hasPrefix("/") { directory = "" }
            rest.insert(contentsOf: target.split(separator: "/"), at: rest.startIndex)
        }
    }

    /// Also checks each entry of the directory, because a script may read its neighbours.
    package func checkWithEntries(_ directory: String) throws {
        try check(directory)
        for name in try FileManager.default.contentsOfDirectory(atPath: directory).sorted() {
            // A running driver renames its temporary files, and editors leave dangling links.
            do { try check("\(directory)/\(name)") } catch let error as SystemCallError where error.code == ENOENT {}
        }
    }

    private func fault(of path: String, _ status: stat, isParent: Bool) -> String? {
        let word = Shell.word(path)
        guard users.contains(status.st_uid) else {
            return "\(path) belongs to user \(status.st_uid); use another place, or run `chown -h \(geteuid()) \(word)`"
        }
        // In a sticky directory such as /tmp, only an entry's owner can replace it.
        if status.st_mode & S_IFMT == S_IFLNK || isParent && status.st_mode & S_ISVTX != 0 { return nil }
        let remedy = "use another place, or run `chmod go-w \(word)`"
        if status.st_mode & S_IWOTH != 0 { return "\(path) can be written by all users; \(remedy)" }
        guard status.st_mode & S_IWGRP != 0 else { return nil }
        guard isPrivate(status.st_gid) else { return "\(path) can be written by group \(status.st_gid); \(remedy)" }
        return mayHaveACL(path) ? "\(path) can be written through its ACL; \(remedy)" : nil
    }

    /// Whether the group is named after a trusted user, and has no other member.
    private func isPrivate(_ group: gid_t) -> Bool {
        func rows(_ arguments: String...) -> [[Substring]]? {
            let lines = getent(arguments)?.split(separator: "\n")
            return lines?.map { $0.split(separator: ":", omittingEmptySubsequences: false) }.filter { $0.count >= 4 }
        }
        // RHEL puts system accounts such as `sync` into root's group.
        if group == 0 { return true }
        guard let entry = rows("group", "\(group)")?.first, let owner = rows("passwd", "\(entry[0])")?.first,
            let accounts = rows("passwd"), let user = uid_t(owner[2]), users.contains(user)
        else { return false }
        let members = entry[3].split(separator: ",") + accounts.filter { gid_t($0[3]) == group }.map { $0[0] }
        return members.allSatisfy { $0 == owner[0] }
    }

    /// With an ACL, the group's bits are the mask for all of its entries.
    private func mayHaveACL(_ path: String) -> Bool {
        let listing = try? ClusterTool.output(of: "ls", ["-ldn", "--", path], timeout: .seconds(30))
        return listing?.prefix { $0 != " " }.hasSuffix("+") != false
    }
}
