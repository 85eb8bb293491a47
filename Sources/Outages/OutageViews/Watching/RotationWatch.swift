import Captures
import Dissection
import OutageLedger
import TotemWire

/// Follows the token's rotations, which are visible from any one node: delays, stalls, and persistent retransmit
/// requests.
package struct RotationWatch {
    /// A rotation that was slow although the ring had work to do.
    package struct Delay {
        package var from: Moment
        package var to: Moment
        /// Its place among the rotations that were not idle.
        package var place: Int
        /// Whether the token came back as soon as it had been sent again.
        package var endedByResend: Bool

        package var duration: Int64 { to.time - from.time }
    }

    /// A message that stayed on the token's retransmit list.
    package struct StuckMessage {
        var sequence: UInt32
        package var requests: Period
        /// The node that lacks it, from the token's `aru_addr`.
        package var lacking: UInt32
    }

    /// The token of an idle ring stopped until a node timed out, although the representative was running and no member
    /// was missing.
    package struct Timeout {
        var representative: UInt32
        package var from: Moment
        package var to: Moment
    }

    package private(set) var delays = Bounded<Delay>()
    package private(set) var closedStalls = Bounded<(from: Moment, to: Moment)>()
    package private(set) var stuck = Bounded<StuckMessage>()
    package private(set) var idleTimeouts = Bounded<Timeout>()
    /// The number of members of the latest ring, from the hops between two visits of the token.
    package private(set) var ringSize: Int?
    /// The same for the ring that the recording begins in.
    private(set) var firstRingSize: Int?

    private var start: (ring: RingID, node: UInt32, moment: Moment, hop: UInt32, sequence: UInt32)?
    /// Whether the latest rotation carried messages. Otherwise the representative may hold the token
    /// (`seqno_unchanged_const`).
    private var hadMessages = false
    private var hasGathered = false
    private var count = 0
    /// The latest token that was not sent again.
    package private(set) var lastPass: Moment?
    private var lastResend: Moment?
    private var lastHop: UInt32 = 0
    /// The latest resend of the newest token. An older token has arrived already.
    private var lastUsefulResend: Moment?
    private var mergeDetects = 0
    private var lastHoldCancel = Moment(time: 0)
    /// The first hold cancel of this rotation: from then on the ring has work.
    private var wakeUp: Moment?
    private var joins: Period?
    private var request: StuckMessage?

    /// A rotation on a local network takes a few milliseconds.
    private static let slow = 100 * Span.millisecond
    /// A token that stays away for this long has stopped, unless the representative holds it.
    private static let stall = 500 * Span.millisecond

    /// When the token stopped, including a stop that lasts until the latest sign that nodes were waiting for it.
    package var stalls: [(from: Moment, to: Moment)] {
        guard let lastPass, let end = waitingUntil(after: lastPass) else { return closedStalls.all }
        return closedStalls.all + [(lastPass, end)]
    }

    private func waitingUntil(after pass: Moment) -> Moment? {
        if let joins, joins.duration >= TrafficWatch.longGathering { return joins.last }
        return lastResend.flatMap { $0.frame > pass.frame ? $0 : nil }
    }

    mutating func processHoldCancel(at now: Moment) {
        lastHoldCancel = now
        wakeUp = wakeUp ?? now
    }

    mutating func processMergeDetect(_ packet: Dissection) {
        if packet.ring == start?.ring, packet.facts.repetition == nil { mergeDetects += 1 }
    }

    /// After a leave, this vantage point may see no token for a long time. A truncated token is as good as unseen.
    mutating func loseSight() {
        lastPass = nil
        start = nil
        joins = nil
    }

    mutating func processJoin(at now: Moment) {
        hasGathered = true
        if joins?.extend(to: now) == nil { joins = Period(now) }
    }

    mutating func processToken(_ packet: Dissection, from sender: UInt32) {
        guard let ring = packet.ring else { return }
        let now = Moment(packet)
        let facts = packet.facts
        if facts.repetition != nil {
            // A hold cancel makes the representative send its token again, whether or not it still has it.
            let isCalledFor = sender == ring.representative && now.time - lastHoldCancel.time < Self.slow
            guard !isCalledFor else { return }
            lastResend = now
            if facts.tokenSequence == lastHop { lastUsefulResend = now }
            return
        }
        let isBusy = start?.ring == ring && hadMessages
        if let lastPass, now.time - lastPass.time >= Self.stall, isBusy || waitingUntil(after: lastPass) != nil {
            closedStalls.append((lastPass, now))
        }
        if let start, start.ring != ring, !hadMessages, mergeDetects >= 2, let lastPass, let joins,
            joins.first.time - lastPass.time >= Self.stall, joins.duration < TrafficWatch.longGathering
        {
            idleTimeouts.append(Timeout(representative: start.ring.representative, from: lastPass, to: now))
        }
        lastPass = now
        joins = nil
        lastHop = facts.tokenSequence
        mergeDetects = 0
        processRequests(facts, at: now)
        if let start, start.ring == ring {
            guard start.node == sender else { return }
            ringSize = Int(facts.tokenSequence &- start.hop)
            if !hasGathered { firstRingSize = ringSize }
            let resend = lastResend.flatMap { $0.frame > start.moment.frame ? $0 : nil }
            if isBusy || resend != nil || wakeUp != nil {
                count += 1
                let isAnswer =
                    lastUsefulResend.map { $0.frame > start.moment.frame && now.time - $0.time < Self.slow / 2 }
                    ?? false
                let delay = Delay(
                    from: isBusy || resend != nil ? start.moment : wakeUp ?? now,
                    to: now,
                    place: count,
                    endedByResend: isAnswer
                )
                if delay.duration >= Self.slow { delays.append(delay) }
            }
            hadMessages = facts.sequence != start.sequence
        }
        wakeUp = nil
        start = (ring, sender, now, facts.tokenSequence, facts.sequence)
    }

    /// A lost message arrives after one retransmission or a few. One that cannot pass keeps the token's `aru` where it
    /// is.
    private mutating func processRequests(_ facts: PacketFacts, at now: Moment) {
        guard facts.allReceivedUpTo != facts.sequence else { return request = nil }
        guard var known = request, known.sequence == facts.allReceivedUpTo &+ 1,
            now.time - known.requests.last.time < Threshold.sameRequest
        else {
            return request = StuckMessage(
                sequence: facts.allReceivedUpTo &+ 1,
                requests: Period(now),
                lacking: facts.loweredBy
            )
        }
        known.requests.extend(to: now)
        if facts.loweredBy != 0 { known.lacking = facts.loweredBy }
        request = known
        guard known.requests.count >= 40 else { return }
        if stuck.all.last?.requests.first == known.requests.first {
            stuck.changeLast { $0 = known }
        } else {
            stuck.append(known)
        }
    }
}

private enum Threshold {
    /// A ring that lacks a message passes the token without holding it, so the requests for the message are closer than
    /// this.
    static let sameRequest = Span.second
}
