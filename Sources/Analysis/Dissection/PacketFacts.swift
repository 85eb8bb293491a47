import CmanWire
import TotemWire

/// What a packet says of rings, links and members, as numbers: for those who follow a cluster over time. It is filled where
/// `Interest.facts` asks for it; what the packet's message does not have keeps its zero.
public struct PacketFacts: Sendable {
    /// What a packet is another copy of, sent or received again.
    public enum Repetition: Sendable, Hashable {
        /// A token that its sender sends again, because the next one did not come.
        case token
        /// A message that is sent again, because somebody lacks it.
        case retransmission
        /// The same for another receiver, over another ring or another link.
        case copy
        /// A message of an old ring, inside a new one.
        case recovery
    }

    /// Which packet it repeats: how, and the number of its frame.
    public internal(set) var repetition: (kind: Repetition, frame: Int)?

    // MARK: Totem

    /// Token: the last message sent on the ring. Mcast: its own number.
    public internal(set) var sequence: UInt32 = 0
    /// Token, commit token: number of this hop.
    public internal(set) var tokenSequence: UInt32 = 0
    /// Token: everybody has every message up to this one.
    public internal(set) var allReceivedUpTo: UInt32 = 0
    /// Token: who lacks the next one; 0 when nobody does. In 2005 an IPv4 address as a number.
    public internal(set) var loweredBy: UInt32 = 0
    /// Token: the messages that members ask for.
    public internal(set) var requested: [UInt32] = []
    /// Join: everyone the sender knows of. Commit token: the members of the new ring. Node ids, in 2005 IPv4 addresses as numbers.
    public internal(set) var processors: [UInt32] = []
    /// Join: those of them that it holds to have failed.
    public internal(set) var failed: [UInt32] = []
    /// Join: whether the sender goes in an orderly way.
    public internal(set) var isLeave = false
    /// Mcast: whether it carries a message of an old ring.
    public internal(set) var recovers = false

    // MARK: knet

    /// Ping, pong, probe: number of the link.
    public internal(set) var link: UInt8 = 0
    /// Ping and pong: the clock of the one who pinged, by which a pong is known to belong to its ping.
    public internal(set) var pingTime: UInt64 = 0

    // MARK: legacy cman

    /// The packet.
    public internal(set) var cman: CmanPacket?

    /// Forgets everything; lists keep their memory.
    mutating func removeAll() {
        repetition = nil
        (sequence, tokenSequence, allReceivedUpTo, loweredBy) = (0, 0, 0, 0)
        requested.removeAll(keepingCapacity: true)
        processors.removeAll(keepingCapacity: true)
        failed.removeAll(keepingCapacity: true)
        (isLeave, recovers, link, pingTime) = (false, false, 0, 0)
        if cman != nil { cman = nil }
    }

    mutating func take<Dialect: TotemDialect>(_ token: borrowing OrfToken<Dialect>) {
        (sequence, tokenSequence) = (token.sequence, token.tokenSequence)
        (allReceivedUpTo, loweredBy) = (token.allReceivedUpTo, token.allReceivedUpToAddress)
        for item in token.retransmitList { requested.append(item.sequence) }
    }

    mutating func take<Dialect: TotemDialect>(_ join: MemberJoin<Dialect>) {
        for processor in join.processors { processors.append(processor.nodeID) }
        for processor in join.failed { failed.append(processor.nodeID) }
        isLeave = join.isLeave && Dialect.generation != .totem2005
    }

    mutating func take<Dialect: TotemDialect>(_ token: CommitToken<Dialect>) {
        tokenSequence = token.tokenSequence
        for address in token.addresses { processors.append(address.nodeID) }
    }

    mutating func take(_ ping: KnetPing) {
        link = ping.link
        pingTime = withUnsafeBytes(of: ping.time) { bytes in
            bytes.loadUnaligned(as: UInt64.self) &* 1_000_000_007 ^ bytes.loadUnaligned(fromByteOffset: 8, as: UInt64.self)
        }
    }
}

extension Dissection {
    /// Keeps that the packet is another copy of that in `frame`, where somebody asks for facts.
    func note(_ kind: PacketFacts.Repetition, of frame: Int) {
        if interest.contains(.facts) { facts.repetition = (kind, frame) }
    }
}
