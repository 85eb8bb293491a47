import CmanWire
import TotemWire

/// Numeric data about rings, links and members, for code that follows a cluster over time. It is filled only with
/// `Interest.facts`. Properties that the message lacks stay zero.
public struct PacketFacts: Sendable {
    /// The way in which a packet repeats an earlier one.
    public enum Repetition: Sendable, Hashable {
        /// A token that is retransmitted because the next one did not arrive.
        case token
        /// A message that is retransmitted because a member lacks it.
        case retransmission
        /// A copy for another receiver, or over another ring or link.
        case copy
        /// A message of an old ring, inside a new one.
        case recovery
    }

    /// The kind of repetition, and the frame number of the original.
    public internal(set) var repetition: (kind: Repetition, frame: Int)?

    /// Token, join, commit token, ping, pong: whether the frame had all of its fields.
    package internal(set) var isComplete = false

    // MARK: Totem

    /// Token: the last message sent on the ring. Mcast: its own number.
    public internal(set) var sequence: UInt32 = 0
    /// Token, commit token: number of this hop.
    public internal(set) var tokenSequence: UInt32 = 0
    /// Token: all members have received every message up to this one.
    public internal(set) var allReceivedUpTo: UInt32 = 0
    /// Token: the node that lacks the next message; 0 if none does. In 2005, an IPv4 address as a number.
    public internal(set) var loweredBy: UInt32 = 0
    /// Token: the messages whose retransmission is requested.
    public internal(set) var requested: [UInt32] = []
    /// Join: all processors that the sender knows. Commit token: the members of the new ring. Node ids, or in 2005 IPv4
    /// addresses as numbers.
    public internal(set) var processors: [UInt32] = []
    /// Commit token: the ring that each of `processors` comes from, as far as the token has been filled in.
    package internal(set) var formerRings: [RingID] = []
    /// Join: the processors that the sender considers failed.
    public internal(set) var failed: [UInt32] = []
    /// Join: whether the sender is leaving cleanly.
    public internal(set) var isLeave = false
    /// Mcast: whether it carries a message of an old ring.
    public internal(set) var recovers = false

    // MARK: knet

    /// Ping, pong, probe: number of the link.
    public internal(set) var link: UInt8 = 0
    /// Identifies a ping and its pong. From a little-endian 64-bit host, it is the asker's monotonic clock in
    /// nanoseconds.
    public internal(set) var pingTime: UInt64 = 0

    /// The bytes of the message that came in other fragments.
    package internal(set) var earlierFragmentBytes = 0

    // MARK: Legacy cman

    public internal(set) var cman: CmanPacket?

    /// Resets all properties. Lists keep their capacity.
    mutating func removeAll() {
        repetition = nil
        isComplete = false
        earlierFragmentBytes = 0
        sequence = 0
        tokenSequence = 0
        allReceivedUpTo = 0
        loweredBy = 0
        requested.removeAll(keepingCapacity: true)
        processors.removeAll(keepingCapacity: true)
        formerRings.removeAll(keepingCapacity: true)
        failed.removeAll(keepingCapacity: true)
        isLeave = false
        recovers = false
        link = 0
        pingTime = 0
        if cman != nil { cman = nil }
    }

    mutating func record<Dialect: TotemDialect>(_ token: borrowing OrfToken<Dialect>) {
        isComplete = true
        sequence = token.sequence
        tokenSequence = token.tokenSequence
        allReceivedUpTo = token.allReceivedUpTo
        loweredBy = token.allReceivedUpToAddress
        for item in token.retransmitList { requested.append(item.sequence) }
    }

    mutating func record<Dialect: TotemDialect>(_ join: MemberJoin<Dialect>) {
        isComplete = true
        for processor in join.processors { processors.append(processor.nodeID) }
        for processor in join.failed { failed.append(processor.nodeID) }
        isLeave = join.isLeave && Dialect.generation != .totem2005
    }

    mutating func record<Dialect: TotemDialect>(_ token: CommitToken<Dialect>) {
        isComplete = true
        tokenSequence = token.tokenSequence
        for address in token.addresses { processors.append(address.nodeID) }
        for entry in token.entries.prefix(while: { RingID($0.ring) != RingID() }) {
            formerRings.append(RingID(entry.ring))
        }
    }

    mutating func record(_ ping: KnetPing) {
        isComplete = true
        link = ping.link
        pingTime = withUnsafeBytes(of: ping.time) { bytes in
            bytes.loadUnaligned(as: UInt64.self) &* 1_000_000_000
                &+ bytes.loadUnaligned(fromByteOffset: 8, as: UInt64.self)
        }
    }
}

extension Dissection {
    /// Records that the packet repeats the one in `frame`, if facts are requested.
    func note(_ kind: PacketFacts.Repetition, of frame: Int) {
        if interest.contains(.facts) { facts.repetition = (kind, frame) }
    }
}
