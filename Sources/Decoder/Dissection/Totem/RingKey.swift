import TotemWire
import WireFormat

/// A ring of any generation. Rings of openais 0.80 and corosync 1 with equal ids are the same ring, because these
/// generations can share one.
struct RingKey: Hashable {
    /// The generation, with corosync 1 mapped to openais 0.80.
    var layout: TotemGeneration
    /// Representative and sequence number.
    var id: RingID

    init(_ ring: some TotemRing, in generation: TotemGeneration) {
        layout = generation == .corosync1 ? .openais080 : generation
        id = RingID(ring)
    }
}

extension RingID {
    /// Converts the ring id of any generation.
    init(_ ring: some TotemRing) {
        self.init(representative: ring.representativeNodeID, sequence: ring.sequence)
    }
}

/// The position of an mcast, in any generation.
struct McastPosition {
    var generation: TotemGeneration
    var ring: RingKey
    /// Node id of the sender; in 2005 its IPv4 address as a number.
    var sender: UInt32
    var sequence: UInt32
    /// The sender's own counter of its mcasts (`this_seqno`).
    var counter: Int32
    var byteOrder: ByteOrder

    init<Dialect: TotemDialect>(_ mcast: Mcast<Dialect>, _ generation: TotemGeneration, _ byteOrder: ByteOrder) {
        self.generation = generation
        ring = RingKey(mcast.ring, in: generation)
        sender = mcast.systemFrom.nodeID
        sequence = mcast.sequence
        counter = mcast.thisSequence
        self.byteOrder = byteOrder
    }
}
