import Bridging
import CmanNode
import EngineKit
import WireFormat

/// Makes proxies leave the legacy side one at a time, and only after their last acknowledgements have gone out.
///
/// LEAVE goes to one member, which masters a transition (docs/protocol/cman-membership.md#leaving). If another node
/// leaves before that is over, the master waits for its answer until it times out. Members also keep waiting for a node
/// that left without their knowledge, and send nothing else meanwhile. So a proxy keeps its address, and acknowledges,
/// until no such messages arrive.
struct Farewells: Sendable {
    /// The proxy that left last, with the time and generation.
    var latest: (node: UInt32, at: Instant, generation: UInt32)?
    /// When a proxy last saw a transition end.
    var transitionEnded: Instant?

    /// How much earlier than LEAVE the last acknowledgements go out.
    static let acknowledgementLead = Interval.milliseconds(20)
    /// Time after a transition for members to send what it held up. A broadcast that crosses a NODEDOWN costs its
    /// sender a timeout.
    static let settleTime = Interval.milliseconds(100)
}

extension LegacySide {
    /// Members retransmit an unacknowledged message once in this time.
    private var repetition: Interval {
        configuration.legacy.timers.retransmit + configuration.legacy.timers.retransmit / 4
    }

    /// The next deadline for sending a LEAVE or removing an ended proxy.
    var farewellDeadline: Instant? {
        var earliest: Instant?
        for index in proxies.indices {
            if let end = proxies[index].lingersUntil { earliest = min(end, earliest ?? end) }
            if let turn = turn(of: index) { earliest = earliest.map { min($0, turn) } ?? turn }
        }
        return earliest
    }

    /// Makes the withdrawn proxies leave whose turn has come.
    mutating func sendDueLeaves(at now: Instant, into effects: inout BridgeEffects) {
        while let index = proxies.indices.first(where: { turn(of: $0).map { $0 <= now } ?? false }),
            let reason = proxies[index].farewell?.reason
        {
            proxies[index].farewell = nil
            proxies[index].departure = reason
            run(index, at: now, into: &effects) {
                // Without a native member, no transition is worth waiting for.
                if $0.isOrphaned { $0.resign(at: now, into: &$1) } else { $0.leave(reason: reason, at: now, into: &$1) }
            }
            lingerWhereLeft(at: now)
        }
    }

    /// The earliest time at which a proxy may leave. Nil if it is not withdrawn, while it finishes its join, or while
    /// another proxy is leaving.
    private func turn(of index: Int) -> Instant? {
        guard let notBefore = proxies[index].farewell?.notBefore, !proxies[index].isBeingAdmitted else { return nil }
        guard proxies[index].isMember, !proxies[index].node.isOrphaned else {
            return notBefore
        }
        guard !proxies.contains(where: { $0.departure != nil && $0.end == nil }) else { return nil }
        guard let latest = farewells.latest else { return notBefore }
        let timers = configuration.legacy.timers
        // Without a NODEDOWN, the LEAVE was lost and there is no transition to wait for.
        guard !proxies[index].node.isMember(latest.node) else { return max(notBefore, latest.at + timers.retransmit) }
        let limit = latest.at + timers.acknowledgementTimeout + timers.retransmit * 2
        guard proxies[index].node.generation != latest.generation, !proxies[index].node.isInTransition,
            let ended = farewells.transitionEnded
        else { return max(notBefore, limit) }
        return max(notBefore, min(limit, ended + Farewells.settleTime))
    }

    /// Another host is using the address of `node`. Its proxy sends LEAVE unless it already has, and nothing more.
    mutating func addressLost(_ node: UInt32, at now: Instant, into effects: inout BridgeEffects) {
        guard let index = index(of: node) else { return }
        endResumption(.unconfirmed, at: now, into: &effects)
        let reason = proxies[index].farewell?.reason ?? proxies[index].departure ?? .down
        proxies[index].isLeaving = true
        proxies[index].farewell = nil
        run(index, at: now, into: &effects) { $0.resign(reason: reason, at: now, into: &$1) }
        lingerWhereLeft(at: now)
        stopLingering(node, at: now)
        finishInput(at: now, into: &effects)
    }

    /// Removes the proxy of `node` if it has left, because the node itself is back.
    mutating func stopLingering(_ node: UInt32, at now: Instant) {
        guard let index = index(of: node), proxies[index].lingersUntil != nil else { return }
        proxies[index].lingersUntil = nil
        removeEndedProxies(at: now)
    }

    /// Keeps withdrawn proxies for a moment after they have left.
    mutating func lingerWhereLeft(at now: Instant) {
        for index in proxies.indices
        where proxies[index].end != nil && proxies[index].isMember && proxies[index].isLeaving {
            proxies[index].isMember = false
            proxies[index].lingersUntil = now + repetition
            farewells.latest = (proxies[index].id, now, proxies[index].node.generation)
            isStale = true
        }
    }

    /// Extends the wait of a departed proxy that had to acknowledge a message, since more may follow.
    mutating func lingerOn(_ index: Int, at now: Instant) {
        guard proxies[index].isLingering(at: now) else { return }
        proxies[index].lingersUntil = now + repetition
    }
}
