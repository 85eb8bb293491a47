import EngineKit
import RingRelay
import Testing

/// When the guard replaces a relay, and when it fails the node.
@Suite struct GuardRulesTests {
    private struct Host {
        let timeouts: GuardTimeouts
        var rules = GuardRules()
        var now = Instant.zero + .seconds(100)
        var sighting: GuardRules.Sighting
        var hasDaemon = true
        var actions: [(action: GuardRules.Action, at: Instant)] = []

        init(token: Int64) {
            timeouts = GuardTimeouts(token: .milliseconds(token), consensus: .milliseconds(token * 12 / 10))
            sighting = GuardRules.Sighting(relay: 7, beat: now, timeouts: timeouts)
            run(for: .seconds(2), beats: true)
        }

        mutating func run(for span: Interval, beats: Bool) {
            let end = now + span
            while now < end {
                now = max(now, rules.nextLook)
                if beats, now - sighting.beat >= timeouts.beatPeriod - timeouts.lookPeriod { sighting.beat = now }
                if let action = rules.look(sighting, at: now, hasDaemon: { [hasDaemon] in hasDaemon }) {
                    actions.append((action, now))
                }
            }
        }

        var failure: Instant? { actions.first { if case .failNode = $0.action { true } else { false } }?.at }
    }

    private static let tokens: [Int64] = [1000, 3000, 10_000, 30_000]

    @Test(arguments: tokens) func aHungRelayIsKilledThenStoodInForAndOnlyThenTheNodeFails(_ token: Int64) throws {
        var host = Host(token: token)
        let (last, token) = (host.sighting.beat, Interval.milliseconds(token))
        host.run(for: token * 2, beats: false)
        #expect(host.actions.prefix(2).map(\.action) == [.killRelay(7), .startStandIn])
        #expect(host.actions[1].at - last < token / 2)
        let failure = try #require(host.failure) - last
        // The daemon would form a singleton ring after two token timeouts at the earliest.
        #expect(failure > token && failure < token * 3 / 2)
    }

    @Test func aShortConsensusTimeoutShortensTheLimit() {
        #expect(GuardTimeouts(token: .seconds(10), consensus: .seconds(2)).limit == .seconds(9))
    }

    @Test(arguments: tokens) func aSuccessorEndsTheOutage(_ token: Int64) {
        var host = Host(token: token)
        for relay: Int32 in 8...30 {
            host.run(for: .milliseconds(token * 7 / 10), beats: false)
            host.sighting.relay = relay
            host.run(for: .milliseconds(token), beats: true)
        }
        #expect(
            host.failure == nil && host.actions.count { if case .killRelay = $0.action { true } else { false } } == 23
        )
    }

    @Test(arguments: tokens, [7, 30, 1000] as [Int64]) func aPauseOfTheWholeMachineIsNoSilence(
        _ token: Int64,
        _ tenths: Int64
    ) {
        var host = Host(token: token)
        host.now = host.now + .milliseconds(token * tenths / 10)
        // The guard is continued first.
        host.run(for: .milliseconds(20), beats: false)
        host.run(for: .seconds(5), beats: true)
        #expect(host.actions.isEmpty)
    }

    @Test func relaysThatDieAtOnceDoNotKeepACutOffNodeAlive() {
        var host = Host(token: 1000)
        let start = host.now
        for relay: Int32 in 8...50 {
            (host.sighting.relay, host.sighting.beat) = (relay, host.now)
            host.run(for: .milliseconds(70), beats: false)
        }
        #expect(host.failure.map { $0 - start < .seconds(2) } == true)
    }

    @Test func withoutADaemonThatNeedsTheRelayNothingFails() {
        var host = Host(token: 1000)
        host.hasDaemon = false
        host.run(for: .seconds(10), beats: false)
        #expect(host.actions.map(\.action) == [.killRelay(7), .cleanUp])
    }

    @Test func aBypassedRelayMayBeSilent() {
        var host = Host(token: 1000)
        host.sighting.timeouts = nil
        host.run(for: .seconds(10), beats: false)
        #expect(host.actions.isEmpty)
    }
}
