import Dissection
import TotemWire

/// Follows the token: how long each node keeps it, and how long a rotation takes.
struct TokenWatch {
    /// The token hold times of a node.
    struct Holding {
        var count = 0
        /// The total and the maximum, in nanoseconds.
        var total: Int64 = 0
        var longest: Int64 = 0
        /// The frames around the longest hold.
        var longestFrames = (from: 0, to: 0)
        /// How often it passed the token on. This includes passes after a wait in an idle ring, which do not count as
        /// holds.
        var passes = 0
        /// How often it sent its last token again.
        var repetitions = 0
        /// How often it lacked a message and asked for it.
        var requests = 0

        mutating func add(_ duration: Int64, from first: Moment, to last: Moment) {
            count += 1
            total &+= duration
            if duration > longest {
                longest = duration
                longestFrames = (first.frame, last.frame)
            }
        }
    }

    /// A node held the token for long, and then passed it on without being prompted by a retransmission.
    struct Pause {
        var node: UInt32
        var from: Moment
        var to: Moment
    }

    /// The last token that was sent to a node.
    private struct Arrival {
        var ring: RingID
        /// When it was first and last sent.
        var first: Moment
        var last: Moment
        var tokenSequence: UInt32
        var sequence: UInt32
    }

    private(set) var holdings: [UInt32: Holding] = [:]
    private(set) var pauses = Bounded<Pause>()
    /// Rotations: how often the token came back to the node that sends it first in a ring.
    private(set) var rotation = Holding()
    /// The number of tokens, without retransmissions.
    private(set) var count = 0
    /// The hold time and the rotation time that the latest packet completed.
    private(set) var newest: (holding: Int64?, rotation: Int64?)
    /// The longest hold since the last call of `removeLongest`.
    private var longestOfInterval: (duration: Int64, node: UInt32, frame: Int)?

    private var arrivals: [UInt32: Arrival] = [:]
    private var requested: [UInt32] = []
    private var rotationStart: (ring: RingID, node: UInt32, moment: Moment)?

    private static let nodeLimit = 4096
    /// An unexplained hold longer than this is remarkable. It is half of the time that corosync waits before it
    /// retransmits a token.
    static let longHolding = 100 * Span.millisecond
    /// A node that passes the token on this soon after a retransmission is responding to that retransmission.
    static let answerLimit = 20 * Span.millisecond

    /// Whether a repeated token comes too late to be a copy for another ring.
    func isResent(_ packet: Dissection, to receiver: UInt32?) -> Bool {
        guard let arrival = receiver.flatMap({ arrivals[$0] }), arrival.tokenSequence == packet.facts.tokenSequence
        else { return false }
        return Moment(packet).time - arrival.last.time >= Self.longHolding
    }

    /// Processes a token that `sender` sent to `receiver`.
    mutating func process(_ packet: Dissection, from sender: UInt32, to receiver: UInt32?) {
        guard let ring = packet.ring, holdings.count < Self.nodeLimit || holdings[sender] != nil else { return }
        let now = Moment(packet)
        newest = (nil, nil)
        if packet.facts.repetition != nil {
            holdings[sender, default: Holding()].repetitions += 1
            guard let receiver, arrivals[receiver]?.tokenSequence == packet.facts.tokenSequence else { return }
            arrivals[receiver]?.last = now
            return
        }
        count += 1
        holdings[sender, default: Holding()].passes += 1
        processRequests(packet, of: sender)
        if let arrival = arrivals[sender], arrival.ring == ring,
            arrival.tokenSequence &+ 1 == packet.facts.tokenSequence
        {
            let duration = now.time - arrival.first.time
            // The representative holds the token of an idle ring for a while, so that it does not circulate needlessly.
            let isIdle =
                sender == ring.representative && arrival.sequence == packet.facts.sequence
                && packet.facts.requested.isEmpty
            if !isIdle { newest.holding = duration }
            if !isIdle, duration > longestOfInterval?.duration ?? -1 {
                longestOfInterval = (duration, sender, now.frame)
            }
            let wasResent = arrival.last != arrival.first
            if !wasResent, !isIdle || duration < Self.longHolding {
                holdings[sender, default: Holding()].add(duration, from: arrival.first, to: now)
            }
            if !isIdle, duration >= Self.longHolding, !wasResent || now.time - arrival.last.time > Self.answerLimit {
                pauses.append(Pause(node: sender, from: arrival.first, to: now))
            }
        }
        processRotation(packet, from: sender, in: ring, at: now)
        guard let receiver, arrivals.count < Self.nodeLimit || arrivals[receiver] != nil else { return }
        arrivals[receiver] = Arrival(
            ring: ring,
            first: now,
            last: now,
            tokenSequence: packet.facts.tokenSequence,
            sequence: packet.facts.sequence
        )
    }

    /// A node that adds sequence numbers to the token's retransmit list lacks those messages.
    private mutating func processRequests(_ packet: Dissection, of sender: UInt32) {
        guard !packet.facts.requested.isEmpty || !requested.isEmpty else { return }
        let added = packet.facts.requested.count { !requested.contains($0) }
        if added > 0 { holdings[sender, default: Holding()].requests += added }
        requested = packet.facts.requested
    }

    private mutating func processRotation(_ packet: Dissection, from sender: UInt32, in ring: RingID, at now: Moment) {
        if let start = rotationStart, start.ring == ring {
            guard start.node == sender else { return }
            newest.rotation = now.time - start.moment.time
            rotation.add(now.time - start.moment.time, from: start.moment, to: now)
        }
        rotationStart = (ring, sender, now)
    }

    /// Returns and resets the longest hold since the last call.
    mutating func removeLongest() -> (duration: Int64, node: UInt32, frame: Int)? {
        defer { longestOfInterval = nil }
        return longestOfInterval
    }
}
