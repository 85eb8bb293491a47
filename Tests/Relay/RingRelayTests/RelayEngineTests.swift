import EngineKit
import TestSupport
import Testing
import WireFormat

@testable import RingRelay

/// The relays of a three-node cluster, without daemons: their greetings, and the state that they derive from them.
@Suite struct RelayEngineTests {
    private static let nodes = Relays.nodes

    @Test(.slow) func anOldNodeIsSeldomGreetedAndItsRelayIsAnsweredAtOnce() throws {
        var relays = Relays()
        relays.start(1)
        try relays.hearOld(1, from: 3)
        relays.run(for: .seconds(1))
        relays.sent = []
        relays.run(for: .seconds(10))
        #expect(relays.greetings(of: 2) == 20 && relays.greetings(of: 3) == 5)
        relays.start(3)
        #expect(relays.engines[1]?.standings[3] == .upgraded && relays.engines[3]?.standings[1] == .upgraded)
    }

    @Test(.slow) func aRelayThatPacketsWakeNeedsNoTimerToGreetOrToMissAnother() {
        var relays = Relays()
        relays.start(1)
        relays.start(2)
        relays.run(for: .seconds(1))
        relays.engines[2] = nil
        relays.sent = []
        for _ in 0..<40 {
            relays.now = relays.now + .milliseconds(100)
            relays.call(1) { $0.greetAhead(until: $1 + .seconds(1), at: $1, into: &$2) }
            #expect(relays.engines[1]?.nextDeadline ?? .zero > relays.now + .milliseconds(200))
        }
        #expect(8...16 ~= relays.sent.count { $0.route.to == 3 })
        #expect(relays.engines[1]?.standings[2] == .silent)
    }

    @Test(.slow) func aRelayThatStoodStillConcludesNothingAhead() {
        var relays = Relays()
        relays.start(1)
        relays.start(2)
        relays.run(for: .seconds(1))
        relays.now = relays.now + .seconds(5)
        relays.call(1) { $0.greetAhead(until: $1 + .seconds(1), at: $1, into: &$2) }
        #expect(relays.engines[1]?.standings[2] == .upgraded)
    }

    @Test(.slow) func aRelayThatFallsSilentIsNotHeldForUpgraded() {
        var relays = Relays()
        relays.start(1)
        relays.start(2)
        relays.run(for: .seconds(1))
        relays.engines[2] = nil
        relays.run(for: .seconds(4))
        #expect(relays.engines[1]?.standings[2] == .silent)
    }

    @Test(.slow) func aRelayWithOtherNodesIsReportedOnceAndNotListenedTo() {
        var relays = Relays()
        relays.start(1)
        relays.start(2, nodes: Array(Self.nodes.dropLast()))
        relays.run(for: .seconds(2))
        #expect(relays.events[1]?.filter { $0 == .otherConfiguration(node: 2) }.count == 1)
        #expect(relays.engines[1]?.standings[2] == .silent)
    }

    @Test func strangersAndNonsenseAreCounted() {
        var relays = Relays()
        relays.start(1)
        let stranger = IPAddress(ipv4: 0x0A53_00FF)
        relays.call(1) { engine, now, effects in
            for bytes: [UInt8] in [
                [], [0x52, 0x42], [0x52, 0x42, 9, 9, 1, 2, 3], Array(repeating: 0xFF, count: 2000),
            ] {
                bytes.withUnsafeBytes {
                    engine.receiveFromRelay($0, from: stranger, at: now, into: &effects)
                    engine.receiveFromRelay($0, from: Self.nodes[1].address, at: now, into: &effects)
                    engine.receiveOld($0, from: Endpoint(Self.nodes[1].address, 5405), at: now, into: &effects)
                    engine.receiveFromDaemon($0, to: 2, at: now, into: &effects)
                    engine.finishTurn(at: now, into: &effects)
                }
            }
        }
        #expect(relays.engines[1]?.counters.refused ?? 0 >= 8)
    }
}
