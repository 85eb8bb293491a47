import Configuration
import Preflight
import TestSupport

@testable import Rehearsal

/// A realistic corosync.conf, and its conversion.
struct RingFile {
    /// Lines of section totem besides `version`.
    var totem = "secauth: off\ncluster_name: shop\ntransport: udpu"
    /// Lines of each node.
    var nodes = Self.nodes(3)
    /// Lines of section quorum.
    var quorum = "provider: corosync_votequorum"

    /// Nodes 1 to `count`, the first of which may have more than one vote.
    static func nodes(_ count: Int, votesOfFirst: Int = 1) -> [String] {
        (1...count).map {
            "ring0_addr: 10.0.0.\(10 + $0)\nnodeid: \($0)\nname: node\($0)\nquorum_votes: \($0 == 1 ? votesOfFirst : 1)"
        }
    }

    private var text: String {
        """
        totem {
        version: 2
        \(totem)
        }
        nodelist {
        \(nodes.map { "node {\n\($0)\n}" }.joined(separator: "\n"))
        }
        quorum {
        \(quorum)
        }

        """
    }

    /// The rehearsal with this file for the old nodes, and for the upgraded ones what `convert` makes of it, or of
    /// `source`.
    func rehearsal(newFrom source: RingFile? = nil) throws -> UpgradeRehearsal {
        let folder = try TemporaryFolder()
        let old = try folder.write("old.conf", text)
        let new = try folder.write(
            "new.conf",
            try CorosyncConversion((source ?? self).text, file: "old.conf", to: .knet).text
        )
        return try UpgradeRehearsal(old: old, new: new, pacemaker: nil)
    }

    /// The report of the simulation runs for `seeds`.
    func report(seeds: [UInt64] = [1]) throws -> RehearsalReport {
        try rehearsal().run(seeds: seeds, command: "ringbridge rehearse") { _, _ in }
    }
}
