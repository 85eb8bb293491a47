import BridgeConfiguration
import Configuration
import Reporting
import TestSupport
import Testing
import UpgradeModel

@testable import Rehearsal

/// Rehearses an upgrade from cman, with the files of `ringbridge bridge`.
@Suite(.slow) struct BridgeRehearsalTests {
    private func rehearsal(votesOfFirst: Int = 1, nodes: [Int] = [1, 2, 3], cman: String = "<cman/>") throws
        -> UpgradeRehearsal
    {
        let folder = try TemporaryFolder()
        let votes = { (node: Int) in node == 1 ? votesOfFirst : 1 }
        try folder.write(
            "cluster.conf",
            """
            <cluster name="alpha" config_version="1"><clusternodes>
            \(nodes.map { "<clusternode name=\"node\($0)\" votes=\"\(votes($0))\" nodeid=\"\($0)\"/>" }.joined(separator: "\n"))
            </clusternodes>\(cman)</cluster>
            """
        )
        try folder.write(
            "corosync.conf",
            """
            totem {
            version: 2
            cluster_name: alpha
            transport: udpu
            }
            nodelist {
            \(nodes.map { "node {\nnodeid: \($0)\nname: node\($0)\nring0_addr: 10.0.1.\($0)\nquorum_votes: \(votes($0))\n}" }.joined(separator: "\n"))
            }
            quorum {
            provider: corosync_votequorum
            }
            """
        )
        let yaml = try folder.write(
            "bridge.yaml",
            """
            cluster: alpha
            legacy:
              clusterConf: cluster.conf
              addresses: { \(nodes.map { "node\($0): 10.0.0.\($0)" }.joined(separator: ", ")) }
            totem:
              corosyncConf: corosync.conf
            """
        )
        return try UpgradeRehearsal(bridge: try BridgeSettings(contentsOf: yaml))
    }

    @Test func aSoundClusterHolds() throws {
        let report = try rehearsal().run(seeds: [1], command: "ringbridge rehearse") { _, _ in }
        #expect(report.hasPassed, "\(report.text)")
        #expect(report.plan.steps.map(\.node) == [2, 1, 0])
        #expect(report.instructions[2].contains { $0.contains("ip addr add 10.0.1.3/") })
        #expect(report.outcomes.contains { $0.fault == .gatewayDeath && $0.isRollback })
    }

    @Test func nodeIDsNeedNotBeConsecutive() throws {
        let report = try rehearsal(nodes: [4, 17, 60]).run(seeds: [], command: "ringbridge rehearse") { _, _ in }
        #expect(report.hasPassed, "\(report.text)")
    }

    @Test func votesThatLoseQuorumAtAStep() throws {
        let report = try rehearsal(votesOfFirst: 3).run(seeds: [], command: "ringbridge rehearse") { _, _ in }
        let finding = try #require(report.findings.first)
        #expect(
            finding.finding.severity == .critical && finding.node == "node1"
                && finding.cause.contains("node1 has 3 of all 5"),
            "\(report.text)"
        )
    }

    /// Each of two nodes is alone on its side, and continues when the bridge fails.
    @Test func noStepOfTwoNodesIsSafe() throws {
        let pair = try rehearsal(nodes: [1, 2], cman: "<cman two_node=\"1\" expected_votes=\"1\"/>")
        let report = pair.run(seeds: [1], command: "ringbridge rehearse") { _, _ in }
        #expect(
            report.findings.contains { $0.finding.severity == .critical && $0.finding.sentence.contains("third node") },
            "\(report.text)"
        )
        #expect(!report.text.contains("messages are not delivered correctly"), "\(report.text)")
    }
}
