import Dissection
import OutageLedger
import TotemWire

/// Follows the token: how long each node keeps it, and how long a rotation takes.
package struct TokenWatch {
    /// A node, as one capture shows it. A token's arrival and departure are timed within one capture.
    package struct Holder: Hashable {
        package var input: Int
        package var node: UInt32
    }

    /// What a node did with the token.
    package struct Passes {
        /// How often it passed the token on. This includes passes after a wait in an idle ring, which do not count as
        /// holds.
        package var count = 0
        /// How often it sent its last token again.
        package var repetitions = 0
        /// How often it lacked a message and asked for it.
        package var requests = 0
    }

    /// The times for which the token was held, or away.
    package struct Holding {
        package var count = 0
        /// The total and the maximum, in nanoseconds.
        package var total: Int64 = 0
        package var longest: Int64 = 0
        /// The frames around the longest hold.
        package var longestFrames = (from: 0, to: 0)

        package init() {}

        package mutating func add(_ other: Holding) {
            count += other.count
            total &+= other.total
            if other.longest > longest { (longest, longestFrames) = (other.longest, other.longestFrames) }
        }

        package mutating func add(_ duration: Int64, from first: Moment, to last: Moment) {
            count += 1
            total &+= duration
            if duration > longest {
                longest = duration
                longestFrames = (first.frame, last.frame)
            }
        }
    }

    /// A node held the token for long, and then passed it on without being prompted by a retransmission.
    package struct Pause {
        var holder: Holder
        package var from: Moment
        package var to: Moment

        package var node: UInt32 { holder.node }
    }

    /// The last token that was sent to a node.
    private struct Arrival {
        var ring: RingID
        /// When it was first and last sent.
        var first: Moment
        var last: Moment
        var tokenSequence: UInt32
        var sequence: UInt32
        var isPassedOn = false
    }

    package private(set) var passes: [UInt32: Passes] = [:]
    package private(set) var holds: [Holder: Holding] = [:]
    package private(set) var pauses = Bounded<Pause>()
    /// Rotations: how often the token came back to the node that sends it first in a ring.
    package private(set) var rotation = Holding()
    /// The number of tokens, without retransmissions.
    package private(set) var count = 0
    /// The longest holds since the last call of `removeLongest`.
    private var longestOfInterval: [Holder: (duration: Int64, frame: Int)] = [:]

    private var arrivals: [Holder: Arrival] = [:]
    /// The latest token to each node in any capture.
    private var latest: [UInt32: (tokenSequence: UInt32, time: Int64)] = [:]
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
        guard let token = receiver.flatMap({ latest[$0] }), token.tokenSequence == packet.facts.tokenSequence
        else { return false }
        return Moment(packet).time - token.time >= Self.longHolding
    }

    /// Counts a token that `sender` sent to `receiver`, once for all captures. Returns the time of the rotation that it
    /// completes.
    package mutating func process(_ packet: Dissection, from sender: UInt32, to receiver: UInt32?) -> Int64? {
        guard let ring = packet.ring, passes.count < Self.nodeLimit || passes[sender] != nil else { return nil }
        let now = Moment(packet)
        let isNew = packet.facts.repetition == nil
        if let receiver, latest.count < Self.nodeLimit || latest[receiver] != nil,
            isNew || latest[receiver]?.tokenSequence == packet.facts.tokenSequence
        {
            latest[receiver] = (packet.facts.tokenSequence, now.time)
        }
        guard isNew else {
            passes[sender, default: Passes()].repetitions += 1
            return nil
        }
        count += 1
        passes[sender, default: Passes()].count += 1
        processRequests(packet, of: sender)
        return processRotation(from: sender, in: ring, at: now)
    }

    /// Times a token in its own capture. Returns how long `sender` has kept it, unless the ring is idle.
    package mutating func time(_ packet: Dissection, from sender: UInt32, to receiver: UInt32?) -> Int64? {
        guard let ring = packet.ring else { return nil }
        defer { if let receiver { processArrival(packet, in: ring, at: Holder(input: packet.input, node: receiver)) } }
        let holder = Holder(input: packet.input, node: sender)
        guard packet.facts.repetition == nil, let arrival = arrivals[holder], !arrival.isPassedOn, arrival.ring == ring,
            arrival.tokenSequence &+ 1 == packet.facts.tokenSequence
        else { return nil }
        arrivals[holder]?.isPassedOn = true
        let now = Moment(packet)
        let duration = now.time - arrival.first.time
        // The representative holds the token of an idle ring for a while, so that it does not circulate needlessly.
        let isIdle =
            sender == ring.representative && arrival.sequence == packet.facts.sequence && packet.facts.requested.isEmpty
        let wasResent = arrival.last != arrival.first
        var holding = holds[holder] ?? Holding()
        if !wasResent, !isIdle || duration < Self.longHolding { holding.add(duration, from: arrival.first, to: now) }
        holds[holder] = holding
        guard !isIdle else { return nil }
        if duration > longestOfInterval[holder]?.duration ?? -1 { longestOfInterval[holder] = (duration, now.frame) }
        if duration >= Self.longHolding, !wasResent || now.time - arrival.last.time > Self.answerLimit {
            pauses.append(Pause(holder: holder, from: arrival.first, to: now))
        }
        return duration
    }

    private mutating func processArrival(_ packet: Dissection, in ring: RingID, at holder: Holder) {
        let now = Moment(packet)
        let facts = packet.facts
        if let known = arrivals[holder], known.ring == ring {
            let step = Int32(bitPattern: facts.tokenSequence &- known.tokenSequence)
            let isResent = facts.repetition?.kind == .token || now.time - known.last.time >= Self.longHolding
            if step == 0, isResent { arrivals[holder]?.last = now }
            if step == 0 || step < 0 && facts.repetition != nil { return }
        }
        guard arrivals.count < Self.nodeLimit || arrivals[holder] != nil else { return }
        arrivals[holder] = Arrival(
            ring: ring,
            first: now,
            last: now,
            tokenSequence: facts.tokenSequence,
            sequence: facts.sequence
        )
    }

    /// A node that adds sequence numbers to the token's retransmit list lacks those messages.
    private mutating func processRequests(_ packet: Dissection, of sender: UInt32) {
        guard !packet.facts.requested.isEmpty || !requested.isEmpty else { return }
        let added = packet.facts.requested.count { !requested.contains($0) }
        if added > 0 { passes[sender, default: Passes()].requests += added }
        requested = packet.facts.requested
    }

    private mutating func processRotation(from sender: UInt32, in ring: RingID, at now: Moment) -> Int64? {
        let start = rotationStart.flatMap { $0.ring == ring ? $0 : nil }
        guard start == nil || start?.node == sender else { return nil }
        rotationStart = (ring, sender, now)
        guard let start else { return nil }
        rotation.add(now.time - start.moment.time, from: start.moment, to: now)
        return now.time - start.moment.time
    }

    /// Returns and resets the longest holds since the last call.
    mutating func removeLongest() -> [Holder: (duration: Int64, frame: Int)] {
        defer { longestOfInterval = [:] }
        return longestOfInterval
    }
}
