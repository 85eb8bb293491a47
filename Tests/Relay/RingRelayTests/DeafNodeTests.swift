import EngineKit
import TestSupport
import Testing
import TotemWire
import WireFormat

@testable import RingRelay

/// A node that can send but not receive must not make the others re-form their ring again and again.
@Suite struct DeafNodeTests {
    private func upgraded(_ nodes: [UInt32]) -> Relays {
        var relays = Relays()
        for node in nodes {
            relays.start(node)
            relays.engines[node]?.tokenTimeout = .seconds(2)
        }
        return relays
    }

    private func passesJoin(_ relays: inout Relays, from node: UInt32, to other: UInt32) throws -> Bool {
        var join = MemberJoin<Corosync3>()
        join.header.type = TotemMessageKind.join.rawValue
        join.header.setSender(node)
        join.systemFrom.nodeID = node
        var effects = RelayEffects()
        let now = relays.now
        try join.bytes().withUnsafeBytes {
            relays.engines[node]?.receiveFromDaemon($0, to: other, at: now, into: &effects)
        }
        return effects.effects.contains { if case .transmit = $0 { true } else { false } }
    }

    @Test func joinsAreWithheldUntilAnOldNodeIsHeard() throws {
        var relays = upgraded([3])
        try relays.hearOld(3, from: 1)
        relays.run(for: .seconds(1))
        #expect(try passesJoin(&relays, from: 3, to: 1))
        relays.run(for: .seconds(1))
        #expect(try !passesJoin(&relays, from: 3, to: 1))
        try relays.hearOld(3, from: 2)
        #expect(try passesJoin(&relays, from: 3, to: 1))
    }

    @Test(.slow) func aClosedOldPortMutesTheNodeTowardsUpgradedOnesToo() throws {
        var relays = upgraded([2, 3])
        try relays.hearOld(3, from: 1)
        relays.run(for: .seconds(6))
        #expect(try passesJoin(&relays, from: 3, to: 2))
        relays.blocked = [BlockedPath(from: 2, to: 3, path: .oldPort)]
        relays.run(for: .seconds(6))
        #expect(try !passesJoin(&relays, from: 3, to: 2))
    }

    @Test(.slow) func mutedRelaysFindEachOtherWithoutTheirOwnPort() throws {
        var relays = Relays()
        relays.blocked = [BlockedPath(from: 2, to: 3, path: .relayPort), BlockedPath(from: 3, to: 2, path: .relayPort)]
        for node: UInt32 in [2, 3] {
            relays.start(node)
            relays.engines[node]?.tokenTimeout = .seconds(2)
        }
        relays.run(for: .seconds(3))
        #expect(try !passesJoin(&relays, from: 3, to: 2))
        relays.run(for: .seconds(4))
        #expect(try passesJoin(&relays, from: 3, to: 2))
    }
}
