import EngineKit
import TestSupport
import Testing
import TotemWire
import WireFormat

@testable import RingRelay

/// Nodes 2 and 3 have formed a ring without node 1, which must not disturb it while it synchronises.
@Suite(.slow) struct NewRingTests {
    private static let ring = RingID(representative: 3, sequence: 8)
    private var relays = Relays()

    init() throws {
        relays.upgrade(1, 2, 3)
        var token = CommitToken<Corosync3>()
        token.header.type = TotemMessageKind.commitToken.rawValue
        token.ring = Self.ring
        token.addresses = [3, 2].map { Corosync3.Address($0) }
        token.entries = token.addresses.map { _ in .init() }
        try #require(passes(try token.bytes(), to: 2))
    }

    /// Whether the relay of node 3 forwards a packet of its daemon.
    private mutating func passes(_ packet: [UInt8], to node: UInt32) -> Bool {
        var effects = RelayEffects()
        let now = relays.now
        packet.withUnsafeBytes { relays.engines[3]?.receiveFromDaemon($0, to: node, at: now, into: &effects) }
        relays.engines[3]?.finishTurn(at: now, into: &effects)
        return effects.effects.contains { if case .transmit = $0 { true } else { false } }
    }

    private func message(of ring: RingID = Self.ring) throws -> [UInt8] {
        var message = Mcast<Corosync3>()
        message.header.type = TotemMessageKind.mcast.rawValue
        message.ring = ring
        return try message.bytes()
    }

    @Test mutating func itsFirstMessagesReachOnlyItsMembers() throws {
        let message = try message()
        #expect([1, 2].map { passes(message, to: $0) } == [false, true])
        relays.run(for: NewRing.quietTime)
        #expect([1, 2].map { passes(message, to: $0) } == [true, true])
    }

    @Test mutating func aRingWithUnknownMembersAndJoinsReachEveryNode() throws {
        var join = MemberJoin<Corosync3>()
        join.header.type = TotemMessageKind.join.rawValue
        let packets = [try message(of: RingID(representative: 1, sequence: 12)), try join.bytes()]
        #expect(packets.map { passes($0, to: 1) } == [true, true])
    }
}
