import EngineKit
import TestSupport
import Testing
import TotemWire
import VirtualNetworking
import WireFormat

@testable import RingRelay

/// When relays trust each other's greetings, and that a sender without the key cannot deceive them.
@Suite struct GreetingTests {
    @Test(.slow, arguments: [0, 1, 60] as [Int64]) func replayedGreetingsDoNotReviveANodeThatWasRolledBack(
        _ seconds: Int64
    )
        throws
    {
        var relays = Relays()
        relays.upgrade(3, 2)
        let recording = relays.sent.filter { $0.route.from == 2 }
        relays.call(2) { $0.leave(at: $1, into: &$2) }
        relays.engines[2] = nil
        try relays.hearOld(3, from: 2)
        relays.run(for: .seconds(seconds))
        // Also without their trailers.
        relays.replay(recording + recording.map { Relays.Datagram(route: $0.route, bytes: Array($0.bytes.prefix(17))) })
        #expect(relays.engines[3]?.standings[2] == .old)
    }

    @Test(.slow) func aRestartedRelayBelievesNoRecording() {
        var relays = Relays()
        relays.upgrade(3, 2, 1)
        let recording = relays.sent
        (relays.engines, relays.records) = ([:], [:])
        relays.start(3)
        relays.replay(recording)
        #expect(relays.engines[3]?.standings == [1: .silent, 2: .silent] && relays.phases == [.open])
    }

    @Test(.slow) func aReplayDrawsOneAnswerAfterTheCommit() throws {
        var relays = Relays()
        relays.upgrade(3, 2, 1)
        let recording = try #require(relays.sent.first { $0.route == BlockedPath(from: 2, to: 3, path: .relayPort) })
        relays.run(for: .seconds(9))
        relays.sent = []
        relays.replay([recording])
        #expect(relays.sent.map(\.route) == [BlockedPath(from: 3, to: 2, path: .relayPort)])
    }

    @Test(.slow) func aGreetingProvesOnlyThePathThatItWasSentOn() {
        var relays = Relays()
        let route = BlockedPath(from: 2, to: 3, path: .direct(link: 0))
        relays.blocked = [route]
        relays.upgrade(3, 2, 1)
        for _ in 0..<40 {
            relays.sent = []
            relays.run(for: .milliseconds(100))
            let others = relays.sent.filter { $0.route.from == 2 && $0.route.to == 3 && $0.route != route }
            relays.replay(others.map { Relays.Datagram(route: route, bytes: $0.bytes) })
        }
        #expect(relays.phases == [.open, .open, .open])
    }

    @Test(.slow) func anOldPacketIsNotBelievedAgainstALivingRelay() throws {
        var relays = Relays()
        relays.upgrade(3, 2)
        try relays.hearOld(3, from: 2)
        #expect(relays.engines[3]?.standings[2] == .upgraded && relays.events[3]?.last == .refused(node: 2, .notOld))
    }

    @Test func anOldPacketCountsOnlyForTheNodeThatItNames() throws {
        var relays = Relays()
        relays.upgrade(3)
        try relays.hearOld(3, from: 2, naming: 1)
        #expect(relays.engines[3]?.standings == [1: .silent, 2: .silent])
    }

    @Test(.slow) func theRingUsesTheOldPortUnlessItIsClosedAndNoNodeIsOld() throws {
        var relays = Relays()
        relays.upgrade(3, 2)
        #expect(try relays.destination(from: 3, to: 2) == .relay(2, .oldPort))
        relays.blocked = [BlockedPath(from: 3, to: 2, path: .oldPort)]
        relays.run(for: .seconds(6))
        #expect(try relays.destination(from: 3, to: 2) == .relay(2, .relayPort))
        #expect(try relays.destination(from: 2, to: 3) == .relay(3, .oldPort))
        // Node 2 would hear this node, but not the old one.
        try relays.hearOld(3, from: 1)
        relays.run(for: .seconds(2))
        #expect(try relays.destination(from: 3, to: 2) == .relay(2, .oldPort))
    }

    @Test(.slow) func relaysFindEachOtherAlthoughTheirPortIsClosed() throws {
        var relays = Relays()
        relays.blocked = [BlockedPath(from: 3, to: 2, path: .relayPort), BlockedPath(from: 2, to: 3, path: .relayPort)]
        relays.upgrade(3, 2)
        try relays.hearOld(3, from: 2, port: Relays.port)
        relays.run(for: .seconds(6))
        #expect(relays.engines[2]?.standings[3] == .upgraded && relays.engines[3]?.standings[2] == .upgraded)
        #expect(Set(relays.findings(3)?.blocked ?? []) == relays.blocked)
    }

    @Test(.slow) func nothingGoesToTheDaemonPortsOfANodeThatMayBeOld() throws {
        var relays = Relays()
        relays.upgrade(3)
        try relays.hearOld(3, from: 2)
        relays.run(for: .seconds(5))
        #expect(!relays.sent.isEmpty && relays.sent.allSatisfy { $0.route.path == .relayPort })
    }

    @Test(.slow) func overUDPUAProbeIsAHoldCancelOfNoRing() throws {
        var relays = Relays()
        relays.isOverKnet = false
        relays.upgrade(3, 2)
        let probe = try #require(relays.sent.first { $0.route.path == .direct(link: 0) })
        let packet = try probe.bytes.withUnsafeBytes { try TotemPacket<Corosync3>(reading: $0) }
        guard case .holdCancel(let message) = packet.message else {
            throw WireError(.invalidValue(0), field: "type", offset: 3)
        }
        #expect(
            message.ring == RingID(representative: 0, sequence: 0) && packet.trailing.start == Greeter.udpuPrefixLength
        )
    }

    @Test func theExtensionHasItsDocumentedBytes() throws {
        var tail = GreetingExtension()
        (tail.path, tail.heard, tail.isRecorded, tail.completion) = (
            3, 0x0107, true, RelayCompletion(round: 5, phase: .committed)
        )
        (tail.stamp, tail.echo) = (.init(incarnation: 0xA1, time: 0xA2), .init(incarnation: 0xB1, time: 0xB2))
        let numbers: [UInt8] = [0xA1, 0xA2, 0xB1, 0xB2].flatMap { [$0, 0, 0, 0, 0, 0, 0, 0] }
        #expect(try Self.bytes(of: tail) == [3, 7, 1, 5, 0, 0, 0, 2, 1] + numbers)
    }

    @Test(arguments: 0..<50 as Range<UInt64>) func anyExtensionIsReadBackAndNoPartOfOne(_ seed: UInt64) throws {
        var (tail, random) = (GreetingExtension(), RandomSource(seed: seed))
        (tail.path, tail.heard) = (.random(in: 0 ... .max, using: &random), .random(in: 0 ... .max, using: &random))
        tail.completion = RelayCompletion(
            round: .random(in: 0 ... .max, using: &random),
            phase: random.choice(RelayCompletion.Phase.allCases)
        )
        (tail.isRecorded, tail.isLeaving, tail.isAnswer) = (random.chance(0.5), random.chance(0.5), random.chance(0.5))
        tail.stamp = .init(incarnation: random.next(), time: Int64(bitPattern: random.next()))
        tail.echo = .init(incarnation: random.next(), time: Int64(bitPattern: random.next()))
        let bytes = try Self.bytes(of: tail)
        #expect(try bytes.withUnsafeBytes { try GreetingExtension(reading: $0) } == tail)
        #expect(bytes.prefix(random.below(bytes.count)).withUnsafeBytes { try? GreetingExtension(reading: $0) } == nil)
    }

    private static func bytes(of tail: GreetingExtension) throws -> [UInt8] {
        var (tail, effects) = (tail, RelayEffects())
        let range = try effects.keep(&tail)
        return effects.bytes(range)
    }
}
