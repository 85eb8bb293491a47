import BridgeStandby
import Bridging
import EngineKit
import Sides

/// The active bridge's repetition of the standby's `ReachTest`.
struct ReachComparison {
    /// The members that have answered the standby.
    let reached: Set<UInt32>
    /// Those that have not answered this bridge yet.
    var silent: Set<UInt32>
    var tally: LegacyTally
    var rounds = 0
    var nextRound: Instant

    static let mostRounds = 2
    /// The standby's test began at most this long before its challenge is taken up.
    static let oldestChallenge = StandbyMachine.period * 5
}

/// Gives the proxies to a standby that reaches more of the legacy members
/// (docs/internals/standby-design.md#a-bridge-that-has-lost-one-side).
extension BridgeMachine {
    mutating func compareReach(at now: Instant, into effects: inout BridgeEffects) {
        guard isActive else { return askRepeatedly(standby?.takeTestedMembers(at: now) ?? [], into: &effects) }
        guard var comparison = reachComparison.take() ?? newComparison(at: now) else { return }
        guard comparison.nextRound <= now else { return reachComparison = comparison }
        let tally = engine.legacyTally
        // Members do not answer during a transition, or after they have left.
        guard tally.changes == comparison.tally.changes else { return }
        let answering = comparison.silent.filter {
            tally.hellos[$0, default: 0] - comparison.tally.hellos[$0, default: 0] > 1
        }
        comparison.silent.subtract(answering)
        // A swap must gain a member and lose none, so that the bridges never swap back and forth.
        guard answering.isSubset(of: comparison.reached), !comparison.silent.isDisjoint(with: comparison.reached) else {
            return
        }
        guard comparison.rounds < ReachComparison.mostRounds else { return standDown(losing: .legacy, at: now) }
        askRepeatedly(comparison.silent, into: &effects)
        comparison.tally = tally
        comparison.rounds += 1
        comparison.nextRound = now + StandbyMachine.period
        reachComparison = comparison
    }

    private mutating func newComparison(at now: Instant) -> ReachComparison? {
        guard let challenge = standby?.takeChallenge(), !isStopping, sharesRingWithStandby(at: now) else { return nil }
        // The members may have answered the standby just before a transition, in which they answer nobody.
        if let change = engine.legacyTally.lastChange, now - change < ReachComparison.oldestChallenge { return nil }
        let side = engine.status(at: now).sides.legacy
        let reached = Set(challenge).subtracting(side.proxies.map(\.node))
        let members = reached.union(side.natives.map(\.id))
        return ReachComparison(reached: reached, silent: members, tally: engine.legacyTally, nextRound: now)
    }

    /// Otherwise the proxies' votes could let the standby's node fence this one.
    private func sharesRingWithStandby(at now: Instant) -> Bool {
        guard let host = rules.hostNode, let standby, standby.rules.peerNode != nil, standby.ring != nil else {
            return true
        }
        return !standby.doubts.totem && standby.peerRing(at: now)?.members.contains(host) == true
    }

    private func askRepeatedly(_ members: Set<UInt32>, into effects: inout BridgeEffects) {
        for _ in 0..<ReachTest.requests { engine.askForHellos(of: members.sorted(), into: &effects) }
    }
}
