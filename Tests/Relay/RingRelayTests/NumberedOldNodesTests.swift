import EngineKit
import RingRelay
import Testing
import TotemWire
import WireFormat

/// Old nodes that run corosync 3 over udpu, whose packets pass unchanged.
@Suite struct NumberedOldNodesTests {
    private static let nodes = (1...3).map { RelayNode(id: UInt32($0), address: IPAddress("10.0.0.\($0)")!) }
    private static let relayPort: UInt16 = 5408
    /// After every relay's initial wait for its peers.
    private static let now = Instant.zero + .seconds(1)

    private static func relay(of node: UInt32) -> RelayEngine {
        RelayEngine(RelayConfiguration(node: node, nodes: nodes, relayPort: relayPort))
    }

    private static func join<Dialect: TotemDialect>(of node: UInt32, as dialect: Dialect.Type) throws -> [UInt8] {
        var join = MemberJoin<Dialect>()
        join.header.type = TotemMessageKind.join.rawValue
        join.header.setSender(node)
        return try join.bytes()
    }

    /// The datagrams sent to `destination`.
    private static func sent(_ effects: RelayEffects, to destination: RelayDestination) -> [[UInt8]] {
        effects.effects.compactMap { effect in
            guard case .transmit(let range, destination) = effect else { return nil }
            return effects.bytes(range)
        }
    }

    @Test func packetsPassAsTheyAre() throws {
        var (relay, effects) = (Self.relay(of: 3), RelayEffects())
        let (fromOld, fromDaemon) = (try Self.join(of: 1, as: Corosync3.self), try Self.join(of: 3, as: Corosync3.self))
        // Uninitialised memory in `target_nodeid`: over knet, node 3 would drop a packet that is addressed to node 2.
        var addressed = fromOld
        addressed[9] = 2
        addressed.withUnsafeBytes {
            relay.receiveOld($0, from: Endpoint(Self.nodes[0].address, 40_000), at: Self.now, into: &effects)
        }
        #expect(Self.sent(effects, to: .daemon(inNameOf: 1)) == [fromOld])
        #expect(relay.standings == [1: .old, 2: .silent])
        effects.removeAll()
        // Node 2 has sent nothing, and is addressed in the same format.
        for node: UInt32 in 1...2 {
            fromDaemon.withUnsafeBytes { relay.receiveFromDaemon($0, to: node, at: Self.now, into: &effects) }
            #expect(Self.sent(effects, to: .old(node)) == [fromDaemon])
        }
    }

    /// A relay that has just started must forward a token before any old node has sent a packet.
    @Test func relaysTellEachOtherTheForm() throws {
        var (first, second) = (Self.relay(of: 2), Self.relay(of: 3))
        var effects = RelayEffects()
        let packet = try Self.join(of: 1, as: Corosync3.self)
        packet.withUnsafeBytes {
            first.receiveOld($0, from: Endpoint(Self.nodes[0].address, 40_000), at: Self.now, into: &effects)
        }
        effects.removeAll()
        first.start(at: Self.now, into: &effects)
        let greeting = try #require(Self.sent(effects, to: .relay(3, .relayPort)).first)
        effects.removeAll()
        // Without its trailer, a greeting needs no echo.
        greeting.prefix(17).withUnsafeBytes {
            second.receiveFromRelay($0, from: Self.nodes[1].address, at: Self.now, into: &effects)
        }
        effects.removeAll()
        packet.withUnsafeBytes { second.receiveFromDaemon($0, to: 1, at: Self.now, into: &effects) }
        #expect(Self.sent(effects, to: .old(1)) == [packet])
    }
}
