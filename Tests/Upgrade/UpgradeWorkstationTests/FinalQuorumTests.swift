import Configuration
import Preflight
import Reporting
import Testing
import UpgradeDriver

@testable import UpgradeWorkstation

@Suite struct FinalQuorumTests {
    private static let device = "device {\nmodel: net\nnet {\nhost: 192.0.2.9\nalgorithm: lms\n}\n}"

    @Test(arguments: [
        ([1, 1], "two_node: 1", FinalQuorum.plain), ([1, 1, 1], "", .plain), ([5, 5, 5], "", .equalVotes),
        ([1, 1], "", .reloadable), ([1, 1], device, .reloadable), ([1, 1, 1], device, .reloadable),
        ([1, 1, 1, 1, 2], "expected_votes: 4", .reloadable), ([1, 1, 4], "", .needsRestart),
        ([1, 1, 1], "expected_votes: 6", .needsRestart),
    ])
    func theRingGrowsWithOneVoteForEachNode(votes: [Int], settings: String, expected: FinalQuorum) throws {
        let text = text(votes: votes, settings)
        let ring = try CorosyncConf(text: text, file: "")
        #expect(FinalQuorum(ring) == expected)
        for count in 1...UInt32(votes.count) {
            let part = try CorosyncConf(text: ConfigurationEdit.keeping(Set(1...count), in: text, ring), file: "")
            #expect(FinalQuorum(part) == .plain && part.nodes.count == count)
        }
    }

    @Test(arguments: [
        (3, "expected_votes: 1", true), (4, "expected_votes: 3", true), (3, "expected_votes: 2", false),
        (3, "", false), (2, "two_node: 1\nexpected_votes: 1", false),
    ])
    func tooFewExpectedVotesAreRefused(nodes: Int, settings: String, isRefused: Bool) throws {
        let ring = try CorosyncConf(text: text(votes: Array(repeating: 1, count: nodes), settings), file: "")
        #expect(ring.findingsOnExpectedVotes(isKept: true).map(\.severity) == (isRefused ? [.critical] : []))
        #expect(ring.findingsOnExpectedVotes(isKept: false).isEmpty)
    }

    @Test(arguments: [("", 5403), ("\nport: 6000", 6000)]) func theServerHasAPort(setting: String, port: UInt16) throws
    {
        let device = Self.device.replacing("algorithm: lms", with: "algorithm: lms\(setting)")
        let ring = try CorosyncConf(text: text(votes: [1, 1], device), file: "")
        #expect(ring.quorumServer == Endpoint("192.0.2.9", port: port))
    }

    @Test(arguments: [
        ([1, 1, 1], "", true), ([2, 1, 1], "wait_for_all: 1", true), ([1, 1, 0], "", false),
        ([1, 1, 1], "expected_votes: 5", false), ([1, 1, 1, 1], "auto_tie_breaker: 1", false),
    ])
    func onlyAPlainMajorityIsShifted(votes: [Int], settings: String, isShifted: Bool) throws {
        let text = text(votes: votes, settings)
        let ring = try CorosyncConf(text: text, file: "")
        let byID = Dictionary(uniqueKeysWithValues: zip(UInt32(1)..., votes))
        #expect(ring.permitsShifting(byID, quorum: votes.reduce(0, +) / 2 + 1) == isShifted)
        let edited = try CorosyncConf(text: ConfigurationEdit.settingVotes(0, of: 2, in: text, ring), file: "")
        #expect(edited.nodes[1].votes == 0 && edited.expectedVotes == ring.expectedVotes)
    }

    @Test(
        arguments: [
            ([1, 1, 1, 1], [2, 2], nil), ([1, 1, 1, 1], [1, 2], "during the upgrade of b and after that of a,"),
            ([1, 1, 1, 1], [2, 4], "during the upgrade of c and after that of b and c,"),
            ([1, 1, 2, 1], [2], "during the upgrade of c and after that of b,"),
        ] as [([Int], [Int], String?)]
    )
    func aLayoutThatNeedsTheBridgeIsNamed(votes: [Int], positions: [Int], text: String?) throws {
        let handovers = positions.map { CmanPlan.Handover([.init(name: "db", group: "db")], position: $0) }
        let plan = try #require(VotePlan(votes: votes, positions: positions))
        let summaries = plan.findings(for: handovers, order: ["a", "b", "c", "d"]).map(\.summary)
        #expect(summaries.map { $0.contains(text ?? "") } == (text == nil ? [] : [true]))
    }

    private func text(votes: [Int], _ settings: String) -> String {
        let nodes = zip(1..., votes).map { "node {\nring0_addr: 192.0.2.\($0)\nnodeid: \($0)\nquorum_votes: \($1)\n}" }
        return """
            totem {\nversion: 2\ncluster_name: shop\ntransport: knet\n}
            nodelist {\n\(nodes.joined(separator: "\n"))\n}
            quorum {\nprovider: corosync_votequorum\n\(settings)\n}

            """
    }
}
