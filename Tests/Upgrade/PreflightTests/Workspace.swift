import Configuration
import Glibc
import PacemakerPreflight
import Reporting
import TestSupport

@testable import Preflight

/// A directory with a key, in which files are converted and checked as an administrator would.
struct Workspace {
    let directory: TemporaryFolder
    let key: String

    init() throws {
        directory = try TemporaryFolder()
        key = try directory.write("authkey", String(repeating: "k", count: 128))
        chmod(key, 0o400)
    }

    func path(_ name: String) -> String { "\(directory.path)/\(name)" }

    /// An encrypted udpu cluster.
    func old(_ totem: String = "", nodes: [String] = OldConfiguration.nodes(3), quorum: String = "") -> String {
        OldConfiguration.text(totem: "transport: udpu\nkeyfile: \(key)\n\(totem)", nodes: nodes, quorum: quorum)
    }

    /// `new` is by default what `convert` makes of `old`.
    func plan(_ old: String, new: String? = nil, cib: PacemakerCIB? = nil, isRehearsal: Bool = false) throws
        -> PreflightInput
    {
        try PreflightInput(
            old: try directory.write("old.conf", old),
            new: try directory.write("new.conf", try new ?? CorosyncConversion(old, file: "old.conf", cib: cib).text),
            pacemaker: cib,
            first: nil,
            isRehearsal: isRehearsal
        )
    }

    /// A CIB whose nodes have the ids 1, 2, ... and these names.
    static func cib(_ names: String...) throws -> PacemakerCIB {
        let nodes = names.enumerated().map { "<node id=\"\($0 + 1)\" uname=\"\($1)\"/>" }.joined()
        return try PacemakerCIB(
            text: "<cib><configuration><nodes>\(nodes)</nodes></configuration></cib>",
            file: "cib.xml"
        )
    }
}

extension PreflightInput {
    /// The results of the checks that look at corosync.conf, apart from those that passed.
    var complaints: [Finding] {
        results(of: [UpgradeCheck.platformCheck] + UpgradeCheck.ringChecks + UpgradeCheck.sharedSettingChecks).filter {
            $0.severity != .passed
        }
    }
}
