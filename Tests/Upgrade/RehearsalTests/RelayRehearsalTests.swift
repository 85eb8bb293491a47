import Configuration
import Reporting
import TestSupport
import Testing
import UpgradeModel

@testable import Rehearsal

/// Rehearsals of realistic configuration files.
@Suite struct RelayRehearsalTests {
    private static func critical(_ report: RehearsalReport) -> [RehearsalFinding] {
        report.findings.filter { $0.finding.severity == .critical }
    }

    @Test(.slow) func aSoundClusterHolds() throws {
        let report = try RingFile().report()
        #expect(report.hasPassed, "\(report.text)")
        #expect(report.plan.steps.map(\.node) == [2, 1, 0])
        // Every fault at every step, and during the rollback.
        for step in 0..<3 {
            for fault in InjectedFault.allCases {
                #expect(
                    report.outcomes.contains { $0.step == step && !$0.isRollback && $0.fault == fault },
                    "\(step) \(fault)"
                )
            }
        }
        #expect(report.outcomes.contains { $0.isRollback && $0.fault == .partition })
        #expect(!report.outcomes.contains { $0.isRollback && $0.step == 2 })
    }

    @Test(.slow) func theSameSeedIsTheSameNight() throws {
        let pair = RingFile(nodes: RingFile.nodes(2), quorum: "provider: corosync_votequorum\ntwo_node: 1")
        // Only the directory differs.
        let reports = try (0..<2).map { _ in try pair.report(seeds: [7]).outcomes }
        #expect(reports[0] == reports[1])
    }

    /// One node has more votes than all others together, so they lose quorum when it is upgraded.
    @Test(.slow) func votesThatLoseQuorumAtAStep() throws {
        let file = RingFile(nodes: RingFile.nodes(4, votesOfFirst: 4))
        let report = try file.report(seeds: [])
        let finding = try #require(Self.critical(report).first)
        #expect(finding.step == 4 && finding.node == "node1")
        #expect(finding.cause.contains("3 of the 4 votes") && finding.cause.contains("node1 has 4 of all 7"))
        #expect(report.plan.steps[3].quorum.contains { !$0.isQuorate })
    }

    /// `two_node` was left in place when a third node was added.
    @Test(.slow) func twoNodeInAClusterOfThree() throws {
        let report = try RingFile(quorum: "provider: corosync_votequorum\ntwo_node: 1").report()
        let finding = try #require(Self.critical(report).first)
        #expect(
            finding.finding.summary.contains("split brain") && finding.cause.contains("two_node is set with 3 nodes")
        )
        #expect(finding.cause.contains("new.conf:"))
    }

    /// Two nodes without `two_node`: none can go on alone.
    @Test(.slow) func twoNodesWithoutTwoNode() throws {
        let report = try RingFile(nodes: RingFile.nodes(2)).report(seeds: [])
        let finding = try #require(Self.critical(report).first)
        #expect(finding.step == 1 && finding.node == "node2" && finding.finding.sentence.contains("two_node: 1"))
    }

    @Test(.slow) func aPairThatFencesEachOther() throws {
        let report = try RingFile(nodes: RingFile.nodes(2), quorum: "provider: corosync_votequorum\ntwo_node: 1")
            .report()
        #expect(report.hasPassed, "\(report.text)")
        #expect(
            report.findings.contains {
                $0.finding.severity == .warning && $0.finding.sentence.contains("pcmk_delay_base")
            }
        )
    }

    /// A timeout that suits only a quiet network.
    @Test(.slow) func aTokenTimeoutTooShortForTheNetwork() throws {
        let file = RingFile(
            totem: "secauth: off\ncluster_name: shop\ntransport: udpu\ntoken: 215\ntoken_coefficient: 0"
        )
        let report = try file.report()
        let finding = try #require(Self.critical(report).first)
        #expect(
            finding.cause.contains("after 215 ms") && finding.finding.sentence.contains("token: 1000"),
            "\(report.text)"
        )
        #expect(finding.repetition == "--seed 1")
    }

    /// Ids that were copied with the node's section.
    @Test func idsInConflict() throws {
        var file = RingFile()
        file.nodes[2] = file.nodes[2].replacing("nodeid: 3", with: "nodeid: 2")
        let report = try file.rehearsal(newFrom: RingFile()).run(seeds: [1], command: "") { _, _ in }
        let finding = try #require(Self.critical(report).first)
        #expect(finding.cause.contains("nodeid 2 is used twice"))
        #expect(report.outcomes.isEmpty && report.result.hasPrefix("Do not begin"))
    }

    /// `expected_votes` is left over from a larger cluster.
    @Test(.slow) func expectedVotesOfNodesThatAreGone() throws {
        let report = try RingFile(quorum: "provider: corosync_votequorum\nexpected_votes: 5").report(seeds: [])
        let finding = try #require(Self.critical(report).first)
        #expect(finding.step == 1 && finding.cause.contains("5 votes are expected and the cluster has only 3"))
    }

    /// The run does not simulate a quorum device, so the verdict must come from the plan.
    @Test(.slow, arguments: [("3", true), ("7", false)]) func aStepWithoutQuorumIsCriticalWithADevice(
        _ expected: String,
        _ holds: Bool
    ) throws {
        let device = "device {\nmodel: net\nvotes: 1\nnet {\nhost: 10.0.0.9\n}\n}"
        let file = RingFile(
            nodes: RingFile.nodes(2),
            quorum: "provider: corosync_votequorum\nexpected_votes: \(expected)\n\(device)"
        )
        let report = try file.report(seeds: [])
        #expect(report.hasPassed == holds && report.text.contains("NO QUORUM") != holds, "\(report.text)")
    }

    /// Host names are not resolved.
    @Test(.slow) func hostNamesNeedNoResolver() throws {
        let nodes = (1...3).map { "ring0_addr: rh7-\($0).invalid\nnodeid: \($0)\nname: rh7-\($0)" }
        let report = try RingFile(nodes: nodes).report(seeds: [])
        #expect(report.hasPassed && report.plan.nodes[0].oldAddress == "rh7-1.invalid", "\(report.text)")
    }

    @Test func aSingleNodeIsRefused() throws {
        #expect(throws: ConfigurationError.self) { try RingFile(nodes: RingFile.nodes(1)).rehearsal() }
    }
}
