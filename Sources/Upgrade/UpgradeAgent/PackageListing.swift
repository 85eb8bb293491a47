import FoundationEssentials
import LinuxRuntime
import UpgradeDriver

/// Asks the node's package database.
extension PackageInventory {
    private static let dpkgFormat = #"${binary:Package} ${Version} ${Status}\n"#
    private static let rpmFormat = #"%{NAME} %|EPOCH?{%{EPOCH}:}:{}|%{VERSION}-%{RELEASE}\n"#

    init(of manager: PackageManager) throws {
        let listing =
            manager == .apt
            ? try Tool.run("dpkg-query", ["--show", "--showformat=\(Self.dpkgFormat)"], isParsed: true)
            : try Tool.run("rpm", ["--query", "--all", "--queryformat=\(Self.rpmFormat)"], isParsed: true)
        self.init(listing: listing, sources: Self.digest(of: manager.sourcePaths))
        guard !versions.isEmpty else { throw DriverFinding(.stepFailed, "the package database is empty") }
    }

    /// Each line has a name and a version, and for dpkg the status.
    public init(listing: String, sources: String = "") {
        var all: [String: Set<String>] = [:]
        for line in listing.split(separator: "\n") {
            let words = line.split(separator: " ")
            // rpm lists the keys that it trusts as packages.
            guard words.count >= 2, words[0] != "gpg-pubkey" else { continue }
            let status = words.count > 2 ? words[words.count - 1] : "installed"
            guard status != "not-installed", status != "config-files" else { continue }
            let isComplete = status == "installed" || status.hasPrefix("triggers-")
            all[String(words[0]), default: []].insert(words[1] + (isComplete ? "" : " (\(status))"))
        }
        self.init(versions: all.mapValues { $0.sorted().joined(separator: ", ") }, sources: sources)
    }

    private static func digest(of paths: [String]) -> String {
        let files = paths.flatMap { path in
            (try? FileManager.default.contentsOfDirectory(atPath: path))?.sorted().map { "\(path)/\($0)" } ?? [path]
        }
        return AgentProtocol.digest(of: files.flatMap { Array($0.utf8) + ((try? SmallFile.read($0)) ?? []) })
    }
}

extension PackageManager {
    fileprivate var sourcePaths: [String] {
        switch self {
        case .apt: ["/etc/apt/sources.list", "/etc/apt/sources.list.d"]
        case .dnf: ["/etc/yum.repos.d"]
        case .zypper: ["/etc/zypp/repos.d"]
        }
    }
}
