import ClusterServices
import EngineKit
import TestSupport
import Testing
import TotemNode
import TotemWire
import WireFormat

/// Configurations that change while processors run.
@Suite struct Reconfigurations {
    /// A network in which processors 1 to 3 list each other, and processor 4 lists all four.
    private static func network<Dialect: TotemDialect>(of _: Dialect.Type) -> DialectNetwork<Dialect> {
        DialectNetwork<Dialect>(nodes: [1, 2, 3, 4], seed: 5) { configuration in
            if configuration.totem.nodeID < 4 { set([1, 2, 3], in: &configuration) }
        }
    }

    private static func set(_ nodes: [UInt32], in configuration: inout ProcessorConfiguration) {
        configuration.totem.nodes = nodes
        configuration.quorum?.expectedVotes = UInt32(nodes.count)
    }

    /// Processor `id` reads a file with `nodes`.
    private static func reread<Dialect>(_ nodes: [UInt32], at id: UInt32, in network: DialectNetwork<Dialect>) {
        var new = network.configuration(of: id)
        set(nodes, in: &new)
        network.perform(id) { $0.reconfigure(new, at: $1, into: &$2) }
    }

    private func addANode<Dialect: TotemDialect>(_: Dialect.Type) {
        let network = Self.network(of: Dialect.self)
        network.start(1, 2, 3)
        #expect(network.run(.seconds(30)) { $0.isCluster(1, 2, 3) })
        for id in 1...3 as ClosedRange<UInt32> { Self.reread([1, 2, 3, 4], at: id, in: network) }
        network.run(.seconds(1))
        #expect(network.isCluster(1, 2, 3))
        network.start(4)
        #expect(network.run(.seconds(30)) { $0.isCluster(1, 2, 3, 4) })
        #expect(network.refusals == [])
    }

    @Test(.slow) func aNodeThatIsAddedJoins() {
        addANode(OpenAIS080.self)
        addANode(Corosync1.self)
        addANode(Corosync2.self)
        addANode(Corosync3.self)
    }

    @Test func aNodeThatIsRemovedIsNotHeard() {
        let network = Self.network(of: Corosync3.self)
        network.start(1, 2, 3)
        #expect(network.run(.seconds(30)) { $0.isCluster(1, 2, 3) })
        network.crash(3)
        #expect(network.run(.seconds(30)) { $0.isCluster(1, 2) })
        for id in 1...2 as ClosedRange<UInt32> { Self.reread([1, 2], at: id, in: network) }
        network.start(3)
        #expect(!network.run(.seconds(20)) { !$0.isCluster(1, 2) })
        #expect(network.refusals(at: 1).contains { if case .ring(.unknownNode(3, _)) = $0 { true } else { false } })
        // Messages that still name the removed node are accepted.
        Self.reread([1, 2, 3], at: 1, in: network)
        Self.reread([1, 2, 3], at: 2, in: network)
        #expect(network.run(.seconds(30)) { $0.isCluster(1, 2, 3) })
    }

    @Test func votesFollowTheFile() {
        let network = ClusterNetwork(nodes: [1, 2, 3], seed: 6)
        network.start(1, 2, 3)
        #expect(network.run(.seconds(30)) { $0.isCluster(1, 2, 3) })
        for id in 1...3 as ClosedRange<UInt32> {
            var new = network.configuration(of: id)
            new.quorum?.votes = id
            new.quorum?.expectedVotes = 6
            network.perform(id) { $0.reconfigure(new, at: $1, into: &$2) }
        }
        network.run(.seconds(1))
        for id in 1...3 as ClosedRange<UInt32> {
            #expect(network[id]?.quorum?.votes == [1: 1, 2: 2, 3: 3])
            #expect(network[id]?.quorum?.expectedVotes == 6)
            #expect(network[id]?.quorum?.quorum == 4)
        }
    }

    @Test func onlyAChangedVersionIsAnnounced() {
        var service = ConfigurationService(node: 1, version: 3)
        var outbox = Outbox()
        for version: UInt64? in [3, 4, 4, nil] { service.reconfigure(version: version, into: &outbox) }
        var sent: [[UInt8]] = []
        var expected: [[UInt8]] = []
        outbox.drain { _, head, _ in
            sent.append(Array(head))
            return true
        }
        for version: UInt64? in [4, nil] {
            outbox.add(CMAPMulticast(.newConfigurationVersion, configurationVersion: version))
        }
        outbox.drain { _, head, _ in
            expected.append(Array(head))
            return true
        }
        #expect(sent.count == 2 && sent == expected)
    }

    @Test func everyMemberIsToldToReadItsFile() {
        let network = ClusterNetwork(nodes: [1, 2], seed: 7)
        network.start(1, 2)
        #expect(network.run(.seconds(30)) { $0.isCluster(1, 2) })
        network.perform(2) { processor, now, effects in
            let isOrdered = processor.orderReload(at: now, into: &effects)
            #expect(isOrdered)
        }
        network.run(.seconds(1))
        for id in 1...2 as ClosedRange<UInt32> {
            #expect(
                (network.events[id] ?? []).contains {
                    if case .configuration(.reload, from: 2) = $0 { true } else { false }
                }
            )
        }
        let older = DialectNetwork<Corosync1>(nodes: [1], seed: 7)
        older.start(1)
        older.perform(1) { processor, now, effects in
            let isOrdered = processor.orderReload(at: now, into: &effects)
            #expect(!isOrdered)
        }
    }
}
