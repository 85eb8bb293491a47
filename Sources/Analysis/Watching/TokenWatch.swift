import Dissection
import TotemWire

/// Follows the token: how long each node keeps it, how long a rotation takes, and where it stood still.
struct TokenWatch {
    /// How long a node had the token, over all times.
    struct Holding {
        var count = 0
        /// Nanoseconds together, and at most.
        var total: Int64 = 0
        var longest: Int64 = 0
        /// The frames between which it was longest.
        var longestFrames = (from: 0, to: 0)
        /// How often it passed the token on, also after it had waited in an idle ring, which is no holding.
        var passes = 0
        /// How often it sent its last token again.
        var repetitions = 0
        /// How often it lacked a message and asked for it.
        var requests = 0
        /// Holdings by the number of bits of their microseconds, for the distribution.
        private var buckets = InlineArray<40, UInt32>(repeating: 0)

        mutating func add(_ duration: Int64, from first: Moment, to last: Moment) {
            count += 1
            total += duration
            let bits = UInt64.bitWidth - UInt64(max(0, duration) / 1000).leadingZeroBitCount
            buckets[min(bits, buckets.count - 1)] &+= 1
            if duration > longest { (longest, longestFrames) = (duration, (first.frame, last.frame)) }
        }

        /// What 99 of 100 holdings do not exceed, rounded up to a power of two of microseconds, in nanoseconds.
        var usual: Int64 {
            var seen = 0
            for index in buckets.indices {
                seen += Int(buckets[index])
                if seen * 100 >= count * 99 { return min(longest, (1 << Int64(index)) * 1000) }
            }
            return longest
        }
    }

    /// A time in which the token did not go on.
    struct Stall {
        /// Why, as far as packets tell.
        enum Cause {
            /// The receiver was silent, and went on by itself.
            case receiverStoodStill
            /// The receiver passed it on as soon as it was sent again: it had not come.
            case tokenWasLost
            /// It was sent again, and nothing says more.
            case unclear
            /// The ring ended with it.
            case ringEnded
        }

        var ring: RingID
        /// Who had passed it on, and to whom.
        var sender: UInt32
        var receiver: UInt32
        /// The token's first frame, and the last time it was sent again.
        var first: Moment
        var lastRepetition: Moment?
        var repetitions = 0
        /// When it went on.
        var end: Moment?
        var cause = Cause.unclear
        /// Whether nothing at all came from the receiver for as long as it could have had the token.
        var receiverWasSilent = false
        /// Whether the receiver proved that it stood still: it answered a ping late.
        var isProven = false

        var duration: Int64 { max(0, (end ?? lastRepetition ?? first).time - first.time) }
    }

    /// The last token that was sent to a node.
    private struct Arrival {
        var stall: Stall
        var tokenSequence: UInt32
        var sequence: UInt32
    }

    private(set) var holdings: [UInt32: Holding] = [:]
    private(set) var stalls: [Stall] = []
    /// Times in which nobody passed a token on, whatever the ring.
    private(set) var standstills: [(from: Int64, to: Int64)] = []
    /// Stalls that found no room.
    private(set) var omittedStalls = 0
    /// Rotations: how often the token came back to the node that sends it first in a ring.
    private(set) var rotation = Holding()
    /// Tokens, without those sent again.
    private(set) var count = 0
    /// What the last packet ended: how long a node had had the token, and how long the token had taken to come round.
    private(set) var newest: (holding: Int64?, rotation: Int64?)
    /// The longest holding since somebody asked last.
    private var longestOfInterval: (duration: Int64, node: UInt32, frame: Int)?

    private var arrivals: [UInt32: Arrival] = [:]
    private var lastPass: Int64?
    private var latest: UInt32?
    private var requested: [UInt32] = []
    private var rotationStart: (ring: RingID, node: UInt32, moment: Moment)?

    private static let stallLimit = 10_000
    private static let nodeLimit = 4096
    /// A node that keeps the token longer than that without a reason is remarkable: half of what corosync waits before it sends a token again.
    static let longHolding = 100 * Span.millisecond
    /// A ring whose token has not gone on for so long stands still: in an idle one it goes round several times a second.
    private static let standstill = 500 * Span.millisecond
    private static let standstillLimit = 500
    /// Who passes the token on so soon after it came again, did so because it came.
    static let answerLimit = 20 * Span.millisecond

    /// Takes a token that `sender` sent to `receiver`.
    mutating func take(_ packet: Dissection, from sender: UInt32, to receiver: UInt32?, _ activity: NodeDirectory.Activity?) {
        guard let ring = packet.ring, holdings.count < Self.nodeLimit || holdings[sender] != nil else { return }
        let now = Moment(packet)
        newest = (nil, nil)
        if let repetition = packet.facts.repetition {
            guard repetition.kind == .token else { return }
            holdings[sender, default: Holding()].repetitions += 1
            guard let receiver, arrivals[receiver]?.tokenSequence == packet.facts.tokenSequence else { return }
            arrivals[receiver]?.stall.repetitions += 1
            arrivals[receiver]?.stall.lastRepetition = now
            return
        }
        count += 1
        if let lastPass, now.time - lastPass >= Self.standstill, standstills.count < Self.standstillLimit {
            standstills.append((lastPass, now.time))
        }
        lastPass = now.time
        holdings[sender, default: Holding()].passes += 1
        takeRequests(packet, of: sender)
        if let arrival = arrivals[sender], arrival.stall.ring == ring, arrival.tokenSequence &+ 1 == packet.facts.tokenSequence {
            let duration = now.time - arrival.stall.first.time
            // The representative keeps the token of an idle ring for a while, so that it does not go round for nothing.
            let isIdle = sender == ring.representative && arrival.sequence == packet.facts.sequence && packet.facts.requested.isEmpty
            if !isIdle { newest.holding = duration }
            if !isIdle, duration > longestOfInterval?.duration ?? -1 { longestOfInterval = (duration, sender, now.frame) }
            if arrival.stall.repetitions == 0, !isIdle || duration < Self.longHolding {
                holdings[sender, default: Holding()].add(duration, from: arrival.stall.first, to: now)
            }
            if arrival.stall.repetitions > 0 || (duration >= Self.longHolding && !isIdle) { end(arrival.stall, at: now, activity) }
        }
        takeRotation(packet, from: sender, in: ring, at: now)
        latest = receiver
        guard let receiver, arrivals.count < Self.nodeLimit || arrivals[receiver] != nil else { return }
        arrivals[receiver] = Arrival(
            stall: Stall(ring: ring, sender: sender, receiver: receiver, first: now),
            tokenSequence: packet.facts.tokenSequence,
            sequence: packet.facts.sequence
        )
    }

    /// Who adds numbers to the token's list lacks those messages.
    private mutating func takeRequests(_ packet: Dissection, of sender: UInt32) {
        guard !packet.facts.requested.isEmpty || !requested.isEmpty else { return }
        let added = packet.facts.requested.count { !requested.contains($0) }
        if added > 0 { holdings[sender, default: Holding()].requests += added }
        requested = packet.facts.requested
    }

    private mutating func takeRotation(_ packet: Dissection, from sender: UInt32, in ring: RingID, at now: Moment) {
        if let start = rotationStart, start.ring == ring {
            guard start.node == sender else { return }
            newest.rotation = now.time - start.moment.time
            rotation.add(now.time - start.moment.time, from: start.moment, to: now)
        }
        rotationStart = (ring, sender, now)
    }

    /// The longest holding since the last call.
    mutating func takeLongest() -> (duration: Int64, node: UInt32, frame: Int)? {
        defer { longestOfInterval = nil }
        return longestOfInterval
    }

    /// Judges a stall that `now` ended.
    private mutating func end(_ stall: Stall, at now: Moment, _ activity: NodeDirectory.Activity?) {
        var stall = stall
        stall.end = now
        let answer = now.time - (stall.lastRepetition ?? stall.first).time
        let wasSilent =
            activity.map { $0.burst.frame <= now.frame && ($0.beforeBurst?.time ?? stall.first.time) <= stall.first.time } ?? false
        stall.receiverWasSilent = wasSilent
        if let late = activity?.latePong, late.time > stall.first.time {
            (stall.cause, stall.isProven) = (.receiverStoodStill, true)
        } else if stall.repetitions > 0, answer <= Self.answerLimit {
            stall.cause = .tokenWasLost
        } else if wasSilent, activity.map({ now.time - $0.burst.time <= Self.answerLimit }) == true {
            stall.cause = .receiverStoodStill
        }
        add(stall)
    }

    private mutating func add(_ stall: Stall) {
        guard stalls.count < Self.stallLimit else { return omittedStalls += 1 }
        stalls.append(stall)
    }

    /// The token that `ring` ended with: who should have passed it on. Asked for once, when the ring has been left.
    mutating func takeLast(of ring: RingID) -> Stall? {
        guard let latest, var stall = arrivals[latest]?.stall, stall.ring == ring else { return nil }
        arrivals[latest] = nil
        stall.cause = .ringEnded
        add(stall)
        return stall
    }
}
