import CmanNode
import CmanWire
import EngineKit
import TestSupport
import Testing
import WireFormat

/// Bugs of the kernel module that occur without a bridge, and how our node handles them.
@Suite struct KernelBugTests {
    private func text(_ size: Int) -> String { String(repeating: "x", count: size) }

    /// Capture 12.
    @Test(arguments: [730, 731, 1000, 1460, 1461]) func unsafeSizesDamageOrCrash(size: Int) throws {
        let network = TestNetwork(2, profile: .kernel)
        try #require(network.formCluster())
        _ = try network.send(text(size), from: 0)
        network.run(.milliseconds(10))
        #expect((network.received[1] == [Array(text(size).utf8)]) == (size == 730 || size == 1461))
        #expect((network.nodes[1].state == .left) == (size == 1000 || size == 1460))
    }

    @Test(arguments: [true, false]) func ourNodeSendsThemOnlyIfAllowed(isAllowed: Bool) throws {
        let network = TestNetwork(2) { _, configuration in configuration.allowsUnsafeSizes = isAllowed }
        try #require(network.formCluster())
        for size in [730, 731, 1460, 1461] {
            do throws(CmanSendError) { _ = try network.send(text(size), from: 0) } catch {
                #expect(error == .tooLarge(size))
            }
        }
        network.run(.seconds(1))
        #expect(network.received[1].map(\.count) == (isAllowed ? [730, 731, 1460, 1461] : [730, 1461]))
    }

    @Test func ourViewsStayBelowThem() throws {
        let network = TestNetwork(18) { index, configuration in
            configuration.nodeName = "node\(index + 10).cluster.example"
        }
        try #require(network.formCluster())
        let sizes = network.log.compactMap { entry -> Int? in
            switch entry.packet.body {
            case .masterView(let list), .joinConf(let list): list.entries.reduce(2) { $0 + $1.length }
            default: nil
            }
        }
        #expect(sizes.max() == 2 + 14 * 51)
    }

    /// A kernel reads no HELLO while its NODEDOWN waits behind a message that the dead node does not acknowledge.
    @Test(arguments: [3, 15]) func manyRetriesAndAShortTimeoutCostAHealthyNode(retries: Int) throws {
        // The sender must be the first to notice the silence.
        let survivals = try [0, 1].map { sender in
            let network = TestNetwork(3, profile: .kernel) { _, configuration in
                configuration.timers.hello = .seconds(1)
                configuration.timers.deadNode = .seconds(6)
                configuration.timers.maxRetries = retries
            }
            try #require(network.formCluster())
            network.run(.seconds(10))
            network.stop(2)
            _ = try network.send("for a dead node too", from: sender)
            network.run(.seconds(120))
            return network.agree([0, 1])
        }
        #expect(survivals.contains(false) == (retries > 3))
    }

    /// When a member dies just after it has voted on a join, the others disagree about the new node
    /// (docs/protocol/cman-membership.md#b6).
    @Test func aKernelThatDiesAtTheEndOfAJoinCostsAnother() throws {
        let network = TestNetwork(4, profile: .kernel)
        for index in 0..<3 { network.join(index) }
        try #require(network.run(until: { $0.agree([0, 1, 2]) }, atMost: .seconds(120)))
        network.join(3)
        try #require(network.run(until: { $0.nodes[3].state == .transition }, atMost: .seconds(10)))
        let victim = try #require((0..<3).first { network.nodes[$0].state != .master })
        network.stop(victim)
        network.run(.seconds(300))
        #expect(!network.agree((0..<4).filter { $0 != victim }), "\(network.description)")
    }

    /// Node 2 has restarted unnoticed when two members lose power. One survivor is still removing it when the other
    /// admits it (docs/protocol/cman-membership.md#b6). Whether they overlap depends on the phases of their HELLOs.
    @Test func aKernelThatRejoinsWhileTwoAreDeadCostsAnother() throws {
        let outcomes = try (0..<5).map { phase in
            let network = TestNetwork(5, profile: .kernel)
            try #require(network.formCluster())
            network.run(.seconds(10 + Int64(phase)))
            network.replace(2, with: CmanNode(configuration: network.nodes[2].configuration, seed: 9))
            network.run(.seconds(5))
            network.join(2)
            network.run(.seconds(7))
            for index in [3, 4] { network.stop(index) }
            network.run(.seconds(300))
            return network.nodes.prefix(3).contains { $0.state == .left }
        }
        #expect(outcomes.contains(true))
    }

    /// A bridge that is killed while a proxy joins, and stays down, hangs the master just like any joining node that
    /// dies at that moment (docs/protocol/cman-membership.md#b6).
    @Test func aJoiningKernelThatDiesAfterItsConfirmationHangsTheMaster() throws {
        let network = TestNetwork(4, profile: .kernel)
        for index in 0..<3 { network.join(index) }
        try #require(network.run(until: { $0.agree([0, 1, 2]) }, atMost: .seconds(120)))
        network.join(3)
        try #require(network.run(until: { $0.nodes[3].state == .transition }, atMost: .seconds(10)))
        network.stop(3)
        network.run(.seconds(600))
        #expect(network.nodes.prefix(3).allSatisfy { $0.isInTransition }, "\(network.description)")
        #expect(network.nodes.prefix(3).count { $0.state == .master } == 1)
    }

    /// Cuts kernel 2 off after so many `packets` of a join, and `wait` later shows it the join of a node that it knew.
    private func crashesAfterCut(packets: Int, wait: Interval, timers: CmanTimers) throws -> Bool {
        let network = TestNetwork(4, profile: .kernel) { _, configuration in configuration.timers = timers }
        for index in 0..<3 {
            network.join(index)
            try #require(network.run(until: { $0.agree(Array(0...index)) }, atMost: .seconds(120)))
        }
        var packet = try #require(network.log.first { $0.packet.body.kind == .startTrans }?.packet)
        guard case .startTrans(var start) = packet.body else { return false }
        start.generation = 1000
        packet.body = .startTrans(start)
        network.join(3)
        try #require(network.run(until: { $0.nodes[2].isInTransition }, atMost: .seconds(30)))
        network.log = []
        try #require(network.run(until: { $0.log.count >= packets }, atMost: .seconds(300)))
        network.isLost = { from, to, _ in from == 2 || to == 2 }
        network.run(wait)
        network.inject(try packet.bytes(), from: network.addresses[0], to: 2)
        network.run(.seconds(60))
        var node = network.nodes[2]
        return node.takeHarm()?.kind == .joinOfMember
    }

    /// The waits are those of docs/internals/bridge-design.md#kernels-with-a-stale-view.
    @Test(.slow, arguments: [(5, 21, 15, 38), (1, 4, 15, 38), (5, 100, 15, 109)] as [(Int64, Int64, Int64, Int64)])
    func aCutKernelIsSafeAfterItsTimers(hello: Int64, deadNode: Int64, transition: Int64, wait: Int64) throws {
        var timers = CmanTimers()
        (timers.hello, timers.deadNode, timers.transition) = (.seconds(hello), .seconds(deadNode), .seconds(transition))
        let crashes = try [wait * 3 / 4, wait].map { wait in
            try (0..<80).count { try crashesAfterCut(packets: $0, wait: .seconds(wait), timers: timers) }
        }
        #expect(crashes[0] > 0)
        #expect(crashes[1] == 0)
    }
}
