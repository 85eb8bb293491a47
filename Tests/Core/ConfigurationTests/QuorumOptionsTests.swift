import ClusterServices
import EngineKit
import Reporting
import TestSupport
import Testing
import TotemNode
import TotemWire

@testable import Configuration

/// How the quorum section of corosync.conf, and its YAML equivalent, configure votequorum.
@Suite struct QuorumOptionsTests {
    private func conf(_ quorum: String, nodes: Int = 4, generation: TotemGeneration = .corosync3) throws -> CorosyncConf
    {
        let list = (1...nodes).map { "node {\nnodeid: \($0)\nring0_addr: 10.0.0.\($0)\n}\n" }.joined()
        let text =
            "quorum {\nprovider: corosync_votequorum\n\(quorum)\n}\ntotem {\nversion: 2\ntransport: udpu\n}\nnodelist {\n\(list)}"
        return try CorosyncConf(text: text, file: "corosync.conf", generation: generation)
    }

    private func member(_ text: String, corosyncConf: String? = nil) throws -> (NodeConfiguration, VoteQuorumOptions) {
        let folder = try TemporaryFolder()
        if let corosyncConf { try folder.write("corosync.conf", corosyncConf) }
        let nodes = "nodes: [{ id: 1, address: 127.0.0.1 }, { id: 2, address: 127.0.0.2 }]"
        let path = try folder.write("node.yaml", "protocol: corosync\ncluster: a\nid: 1\n\(nodes)\n\(text)\n")
        let node = try NodeConfiguration(contentsOf: path, name: nil)
        guard case .totem(let totem) = node.side else { throw NodeConfigurationTests.UnexpectedSide() }
        return (node, totem.quorumOptions)
    }

    /// corosync keeps quorum in 8 bits.
    @Test func moreVotesThanCorosyncCountsAreRefused() throws {
        #expect(try conf("expected_votes: 509").expectedVotes == 509)
        #expect(throws: ConfigurationError.self) { try conf("expected_votes: 510") }
    }

    /// The hold time is derived from the retransmit time, and 0 selects the default.
    @Test func timersFollowFromEachOther() throws {
        func timers(_ lines: String) throws -> TotemTimers {
            let totem = "version: 2\ntransport: udpu\ntoken: 3000\n\(lines)"
            let text = "totem {\n\(totem)\n}\nnodelist {\nnode {\nnodeid: 1\nring0_addr: 10.0.0.1\n}\n}"
            return try CorosyncConf(text: text, file: "corosync.conf", generation: .corosync3).timers
        }
        let plain = try timers("")
        #expect(plain.tokenRetransmit == .milliseconds(714) && plain.hold == .milliseconds(561))
        let retransmit = try timers("token_retransmit: 200")
        #expect(retransmit.tokenRetransmit == .milliseconds(200) && retransmit.hold == .milliseconds(150))
        #expect(try timers("hold: 300\ntoken_retransmit: 200").hold == .milliseconds(300))
        #expect(try timers("hold: 0\ntoken_retransmit: 0\njoin: 0\nconsensus: 0\nmerge: 0") == plain)
        #expect(try timers("cancel_token_hold_on_retransmit: yes").cancelsHoldOnRetransmit)
    }

    @Test func readsEveryOption() throws {
        let text = """
            wait_for_all: 1
            last_man_standing: 1
            last_man_standing_window: 20000
            allow_downscale: 1
            expected_votes_tracking: 1
            auto_tie_breaker: 1
            auto_tie_breaker_node: 3 1
            """
        var expected = VoteQuorumOptions()
        expected.waitForAll = true
        expected.lastManStanding = true
        expected.lastManStandingWindow = .seconds(20)
        expected.allowDownscale = true
        expected.tracksExpectedVotes = true
        expected.tieBreaker = .nodes([3, 1])
        let conf = try conf(text)
        #expect(conf.quorumOptions == expected && conf.warnings.isEmpty)
        let yaml = """
            waitForAll: true
            lastManStanding: true
            lastManStandingWindow: 20 s
            allowDownscale: true
            expectedVotesTracking: true
            autoTieBreaker: 3 1
            """
        #expect(try member(yaml).1 == expected)
    }

    @Test(
        arguments: [
            ("", .lowest), ("lowest", .lowest), ("highest", .highest), ("2", .nodes([2])),
        ] as [(String, VoteQuorumOptions.TieBreaker)]
    )
    func knowsTheTieBreakers(_ text: String, _ rule: VoteQuorumOptions.TieBreaker) throws {
        let node = text.isEmpty ? "" : "\nauto_tie_breaker_node: \(text)"
        #expect(try conf("auto_tie_breaker: 1\(node)").quorumOptions.tieBreaker == rule)
    }

    /// Options that the daemons disable automatically are disabled, with a warning.
    @Test func settlesWhatDoesNotGoTogether() throws {
        let two = try conf("two_node: 1\nauto_tie_breaker: 1", nodes: 2)
        #expect(
            !two.quorumOptions.twoNode && two.quorumOptions.waitForAll == true
                && two.quorumOptions.tieBreaker == .lowest
        )
        #expect(two.warnings.map(\.message).contains { $0.hasPrefix("two_node has no effect") })
        let odd = try conf("auto_tie_breaker: 1", nodes: 3)
        #expect(odd.quorumOptions.tieBreaker == nil && odd.warnings.count == 1)
        #expect(try conf("auto_tie_breaker: 1\nwait_for_all: 1", nodes: 3).quorumOptions.tieBreaker == .lowest)
        let alone = try conf("auto_tie_breaker_node: 1")
        #expect(alone.quorumOptions.tieBreaker == nil && alone.warnings.map(\.place.line) == [3])
        // The tracked value takes precedence; initially it comes from the nodelist.
        let tracked = try conf("expected_votes: 3\nallow_downscale: 1")
        #expect(tracked.expectedVotes == 4 && tracked.warnings.count == 1)
    }

    @Test(arguments: [
        ("auto_tie_breaker: 1\nlast_man_standing: 1", "need wait_for_all"),
        ("auto_tie_breaker: 1\nauto_tie_breaker_node: 1,3", "1,3"),
        ("allow_downscale: 1\ndevice {\nmodel: net\n}", "allow_downscale"),
        ("two_node: 1\ndevice {\nmodel: net\n}", "two_node"),
        ("last_man_standing_window: soon", "soon"),
    ])
    func refusesWhatTheDaemonsRefuse(_ text: String, _ problem: String) throws {
        let error = #expect(throws: ConfigurationError.self) { try conf(text, nodes: 3) }
        #expect(error?.problem.contains(problem) == true, "\(error.map(String.init(describing:)) ?? "")")
    }

    /// corosync 1 has none of these options, and takes a node's votes from that node's own file.
    @Test func corosync1HasTwoNodeAndVotes() throws {
        let conf = try conf("two_node: 1\nlast_man_standing: 1", generation: .corosync1)
        #expect(
            conf.quorumOptions.twoNode && !conf.quorumOptions.lastManStanding && conf.warnings.map(\.place.line) == [4]
        )
        let text = "totem {\nsecauth: off\n}\nquorum {\nprovider: corosync_votequorum\nexpected_votes: 5\nvotes: 4\n}"
        let (node, _) = try member("dialect: corosync-1\ncorosyncConf: corosync.conf", corosyncConf: text)
        #expect(node.votes == 4 && node.expectedVotes == 5)
        #expect(throws: ConfigurationError.self) { try member("dialect: corosync-1\nallowDownscale: true") }
    }
}
