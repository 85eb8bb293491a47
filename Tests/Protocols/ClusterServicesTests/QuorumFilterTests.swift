import ClusterServices
import EngineKit
import TestSupport
import Testing
import TotemNode
import TotemWire
import WireFormat

@Suite struct QuorumFilterTests {
    /// A client behind a filter, and the events that it received.
    private final class Client {
        private var filter: QuorumFilter
        private(set) var lines: [String] = []

        init(_ filter: QuorumFilter = QuorumFilter(.quorum)) { self.filter = filter }

        func take(_ event: ProcessorEvent, isPrimary: Bool? = nil) {
            var effects = ProcessorEffects(capacity: 0)
            effects.report(event)
            pass(effects, isPrimary)
        }

        func take(message: String) {
            var effects = ProcessorEffects(capacity: 0)
            let payload = Array(message.utf8).withUnsafeBytes { effects.keep($0) }
            effects.report(.message(group: "g", from: CPGProcess(node: 1, pid: 1), payload: payload))
            pass(effects, nil)
        }

        func ring(isTransitional: Bool = false, isPrimary: Bool? = nil) {
            let membership = TotemMembership(
                isTransitional: isTransitional,
                ring: id,
                members: [1],
                joined: [],
                left: []
            )
            take(.membership(membership), isPrimary: isPrimary)
        }

        func votes(_ isQuorate: Bool) {
            take(
                .quorum(
                    VoteQuorum(ring: id, quorum: 1, totalVotes: 1, expectedVotes: 1, isQuorate: isQuorate, votes: [:])
                )
            )
        }

        func synchronise(_ isQuorate: Bool) {
            votes(isQuorate)
            take(.synchronised(id))
        }

        private let id = TotemRingID(representative: 1, sequence: 4)

        private func pass(_ effects: ProcessorEffects, _ isPrimary: Bool?) {
            filter.pass(effects, isPrimary: isPrimary) { output, effects in
                switch output {
                case .event(.message(_, _, let payload)):
                    lines.append(String(decoding: effects.bytes(payload), as: UTF8.self))
                case .event(.membership(let ring)) where !ring.isTransitional: lines.append("ring")
                case .event: break
                case .withheld: lines.append("withheld")
                case .open(let isOpen): lines.append(isOpen ? "open" : "closed")
                }
            }
        }
    }

    @Test(arguments: [
        (true, true, ["open", "old", "ring", "new"]),
        (true, false, ["open", "closed", "withheld", "ring", "withheld"]),
        (false, true, ["withheld", "ring", "open", "new"]), (false, false, ["withheld", "ring", "withheld"]),
    ])
    func messagesOfAChangeWaitForTheAnswer(_ before: Bool, _ after: Bool, _ expected: [String]) {
        let client = Client()
        client.synchronise(before)
        client.ring(isTransitional: true)
        client.take(message: "old")
        client.ring()
        client.take(message: "new")
        client.synchronise(after)
        #expect(client.lines == expected)
    }

    @Test func votesChangeWithinARing() {
        let client = Client()
        client.synchronise(false)
        client.votes(true)
        client.take(message: "one")
        client.votes(false)
        client.take(message: "two")
        #expect(client.lines == ["open", "one", "closed", "withheld"])
    }

    @Test func whatWaitsIsBounded() {
        let client = Client(QuorumFilter(.quorum, limit: 1000))
        client.ring()
        client.take(message: String(repeating: "x", count: 1001))
        #expect(client.lines == ["ring", "withheld"])
    }

    @Test func aRingThatIsNotPrimaryCloses() {
        let client = Client(QuorumFilter(.ykd))
        client.synchronise(false)
        client.ring(isTransitional: true)
        client.take(message: "old")
        client.ring(isPrimary: false)
        #expect(client.lines == ["open", "closed", "withheld", "ring"])
    }

    private func partition<Dialect: TotemDialect>(_: Dialect.Type, seed: UInt64) {
        let nodes: [UInt32] = [1, 2, 3]
        let network = DialectNetwork<Dialect>(nodes: nodes, seed: seed)
        let clients = nodes.map { _ in Client() }
        network.observer = { id, event, effects in
            guard case .message(_, _, let payload) = event else { return clients[Int(id) - 1].take(event) }
            clients[Int(id) - 1].take(message: String(decoding: effects.bytes(payload), as: UTF8.self))
        }
        network.start(1, 2, 3)
        for id in nodes { network.join("g", id) }
        #expect(network.run(.seconds(60)) { $0.isCluster(1, 2, 3) })
        network.run(.milliseconds(500 + Int64(seed) * 37))
        network.isolate([3])
        for number in 0..<50 {
            for id in nodes { network.send("apart \(id) \(number)", to: "g", from: id) }
            network.run(.milliseconds(100))
        }
        network.run(.seconds(5))
        network.heal()
        #expect(network.run(.seconds(60)) { $0.isCluster(1, 2, 3) })
        network.send("together", to: "g", from: 3)
        network.run(.seconds(2))
        let apart = clients.map { $0.lines.filter { $0.hasPrefix("apart") } }
        #expect(apart[0].count == 100 && apart[0] == apart[1])
        #expect(apart[2] == [] && clients[2].lines.count { $0 == "withheld" } == 50)
        #expect(clients.allSatisfy { $0.lines.last == "together" })
    }

    @Test(.slow, arguments: 1...5 as ClosedRange<UInt64>) func onlyTheMajorityGetsMessages(_ seed: UInt64) {
        partition(Corosync3.self, seed: seed)
        partition(Corosync1.self, seed: seed)
    }

    /// Two of five nodes continue, because they are a majority of the three that remained.
    @Test(.slow, arguments: 1...5 as ClosedRange<UInt64>) func ykdFollowsTheLastPrimaryRing(_ seed: UInt64) {
        let network = DialectNetwork<OpenAIS080>(nodes: [1, 2, 3, 4, 5], seed: seed) { $0.usesYKD = true }
        network.start(1, 2, 3, 4, 5)
        #expect(network.run(.seconds(60)) { $0.isCluster(1, 2, 3, 4, 5) })
        network.isolate([4, 5])
        #expect(network.run(.seconds(60)) { $0.isCluster(1, 2, 3) && $0[4]?.isPrimary == false })
        network.isolate([3, 4, 5])
        #expect(network.run(.seconds(60)) { $0.isCluster(1, 2) && $0[3]?.isPrimary == false })
        network.heal()
        network.isolate([1, 2])
        #expect(network.run(.seconds(60)) { $0[3]?.members == [3, 4, 5] && $0[3]?.isPrimary == false })
        #expect(network[3]?.isSynchronised == false)
        network.heal()
        #expect(network.run(.seconds(60)) { $0.isCluster(1, 2, 3, 4, 5) && $0[5]?.isPrimary == true })
        #expect(network.refusals == [])
    }
}
