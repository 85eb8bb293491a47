import EngineKit
import Testing
import TotemWire

@testable import RingRelay

/// The ring state that tokens reveal, and how long it remains valid.
@Suite struct RingWatchTests {
    private static let timeout = Interval.seconds(1)
    private var watch = RingWatch()
    private var now = Instant.zero + .seconds(10)

    private mutating func form(_ sequence: UInt64) {
        var commit = CommitToken<Corosync3>()
        (commit.ring, commit.addresses) = (
            RingID(representative: 1, sequence: sequence), [2, 1].map { Corosync3.Address($0) }
        )
        watch.note(commit)
    }

    /// Lets a token pass every 100 ms; `numbers` gives its sequence number and the one up to which all have received.
    private mutating func rotate(_ count: UInt32, ring: UInt64, _ numbers: (UInt32) -> (UInt32, UInt32))
        -> RingWatch.State
    {
        for step in 0..<count {
            now = now + .milliseconds(100)
            var token = OrfToken<Corosync3>()
            (token.ring, token.allReceivedUpToAddress) = (RingID(representative: 1, sequence: ring), 2)
            (token.sequence, token.allReceivedUpTo) = numbers(step)
            watch.noteToken(at: now)
            if watch.wantsSample(at: now) { watch.sample(token, at: now) }
        }
        return watch.state(at: now, token: Self.timeout)
    }

    @Test mutating func membersLastOnlyWhileTheirTokenPasses() {
        #expect(watch.state(at: now, token: Self.timeout) == .withoutToken)
        #expect(rotate(3, ring: 4) { ($0, $0) } == .running(members: nil))
        form(8)
        #expect(rotate(30, ring: 8) { ($0, $0) } == .running(members: [1, 2]))
        #expect(watch.state(at: now + .milliseconds(1100), token: Self.timeout) == .withoutToken)
        #expect(rotate(5, ring: 12) { ($0, $0) } == .running(members: nil))
    }

    @Test(arguments: [8, 12] as [UInt64]) mutating func aSuccessorKnowsTheMembersOnlyOfTheSameRing(_ ring: UInt64) {
        form(8)
        _ = rotate(3, ring: 8) { ($0, $0) }
        watch = RingWatch(remembering: watch.memory)
        #expect(rotate(3, ring: ring) { ($0, $0) } == .running(members: ring == 8 ? [1, 2] : nil))
    }

    @Test mutating func aBusyRingIsNotStalledButOneThatLacksAMessageIs() {
        form(8)
        #expect(rotate(50, ring: 8) { ($0 + 9, $0) } == .running(members: [1, 2]))
        #expect(rotate(30, ring: 8) { ($0 + 60, 55) } == .stalled(members: [1, 2], waiting: 2))
        #expect(rotate(4, ring: 8) { _ in (90, 90) } == .running(members: [1, 2]))
    }
}
