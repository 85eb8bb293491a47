import WireFormat

/// The identity of a ring of openais 0.80 to corosync 2: `memb_ring_id`, 30 bytes
/// (docs/protocol/totem.md#memb_ring_id).
public struct AddressedRingID: TotemRing {
    /// The representative's address, including garbage bytes.
    public var representative = TotemIPAddress()
    public var sequence: UInt64 = 0

    public init() {}

    @inlinable
    public init(representative: TotemIPAddress, sequence: UInt64) {
        self.representative = representative
        self.sequence = sequence
    }

    @inlinable
    public var representativeNodeID: UInt32 { representative.nodeID }

    @inlinable
    public var representativeAddress: TotemIPAddress? { representative }

    @inlinable
    @inline(__always)
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.structure("rep", &representative)
        try visitor.field("seq", &sequence)
    }
}
