import WireFormat

/// The parts specific to one Totem generation: the common header, the identities of a processor and of a ring, and
/// limits.
///
/// From openais 0.80 to corosync 3, the messages differ only in these three structures
/// (docs/protocol/totem-messages.md). So every message is generic over its dialect, and a new dialect is one more
/// conforming type. Only the dialect of 2005 has further differences, which its messages document.
public protocol TotemDialect: Sendable {
    /// The common header of every message.
    associatedtype Header: TotemHeader
    /// `srp_addr`: how a processor is named in messages.
    associatedtype Address: TotemAddress
    /// `memb_ring_id`: how a ring is named.
    associatedtype Ring: TotemRing

    static var generation: TotemGeneration { get }

    /// The byte order of the sender of `datagram`, or nil when the datagram does not begin like one of this dialect.
    static func byteOrder(of datagram: UnsafeRawBufferPointer) -> ByteOrder?

    /// The offset of the message type in the common header.
    static var typeOffset: Int { get }
    /// Whether messages have the layout of 2005: no `system_from`, and fixed-size lists
    /// (docs/protocol/totem-messages.md).
    static var hasLayoutOf2005: Bool { get }
    /// The maximum number of retransmission requests in a token (RETRANSMIT_ENTRIES_MAX).
    static var retransmitEntriesLimit: Int { get }
    /// The maximum number of processors in a list (PROCESSOR_COUNT_MAX).
    static var processorLimit: Int { get }
    /// Longest token in bytes: the daemons' token buffer.
    static var tokenSizeLimit: Int { get }

    /// The ring `sequence` whose representative is `representative`.
    static func ring(of representative: Address, sequence: UInt64) -> Ring

    /// Refuses a ring that a receiver of this dialect refuses. `offset` is the ring's place.
    static func check(_ ring: Ring, at offset: Int) throws(WireError)
}

extension TotemDialect {
    /// Its name in listings, e.g. `corosync-3`.
    @inlinable
    public static var name: StaticString { generation.name }

    @inlinable
    public static var hasLayoutOf2005: Bool { false }

    @inlinable
    public static var retransmitEntriesLimit: Int { 30 }

    @inlinable
    public static var processorLimit: Int { 384 }

    @inlinable
    public static var tokenSizeLimit: Int { 1500 }

    @inlinable
    public static func check(_ ring: Ring, at offset: Int) throws(WireError) {}
}

/// The common header of a Totem message.
public protocol TotemHeader: WireStructure, Equatable {
    /// Which message follows, as a number; `TotemMessageKind` names them.
    var type: Int8 { get set }
    /// For mcast: 1 in recovery, 2 otherwise; 0 for everything else.
    var encapsulated: Int8 { get set }
    /// The sender's node id, 0 in a LEAVE; nil if the header has no such field, as in 2005.
    var sender: UInt32? { get }

    /// Names the sender, where the header names one.
    mutating func setSender(_ nodeID: UInt32)
}

/// The identity of a processor (`srp_addr`).
public protocol TotemAddress: WireStructure, Hashable {
    /// Its node id; in 2005, when there were none, its IPv4 address as a number.
    var nodeID: UInt32 { get }

    /// Node `nodeID`, whose address on ring i is `addresses[i]`. The dialect keeps only what it can represent.
    init(nodeID: UInt32, at addresses: [IPAddress])

    /// The key by which daemons compare and sort processors: the node id, or before corosync 3 the address on the first
    /// ring (docs/protocol/totem-ring.md#representative).
    var identity: TotemIdentity { get }

    /// Whether it marks the processor as leaving, as in a LEAVE of corosync 1 and 2: node id 0 with an address.
    var isLeaving: Bool { get }

    /// The same processor, marked as leaving.
    var leaving: Self { get }
}

extension TotemAddress {
    @inlinable
    public var isLeaving: Bool { false }

    @inlinable
    public var leaving: Self { self }
}

/// The key that distinguishes processors: a node id, or the family and bytes of an IP address.
public struct TotemIdentity: Sendable, Hashable {
    /// The address family by Linux's numbers; 0 for a node id.
    public var family: UInt16
    /// The first eight bytes of the address, most significant first; 0 for a node id.
    public var high: UInt64
    /// The other eight of an IPv6 address; or the node id.
    public var low: UInt64

    /// The processor of node `nodeID`.
    @inlinable
    public init(nodeID: UInt32) {
        family = 0
        high = 0
        low = UInt64(nodeID)
    }

    /// The processor at `address`; of an IPv4 address four bytes count.
    @inlinable
    public init(_ address: TotemIPAddress) {
        family = address.family
        high = address.family == TotemIPAddress.ipv4Family ? address.high & 0xFFFF_FFFF_0000_0000 : address.high
        low = address.family == TotemIPAddress.ipv4Family ? 0 : address.low
    }

    /// Order by node id, or by address in network order (docs/protocol/totem-ring.md#representative).
    @inlinable
    public static func precedes(_ left: TotemIdentity, _ right: TotemIdentity) -> Bool {
        (left.family, left.high, left.low) < (right.family, right.high, right.low)
    }
}

/// The identity of a ring (`memb_ring_id`). Equal means every byte the same, as daemons compare with memcmp.
public protocol TotemRing: WireStructure, Hashable {
    /// Node id of its representative; in 2005 the representative's IPv4 address as a number.
    var representativeNodeID: UInt32 { get }
    /// Its sequence number; grows with every ring.
    var sequence: UInt64 { get }

    /// The representative's address including its unused bytes, from openais 0.80 to corosync 2; nil in other dialects.
    var representativeAddress: TotemIPAddress? { get }
}

extension TotemRing {
    @inlinable
    public var representativeAddress: TotemIPAddress? { nil }
}

extension WireVisitor {
    /// Visits a ring id, and validates it as receivers of `dialect` do.
    @inlinable
    @inline(__always)
    mutating func ring<Dialect: TotemDialect>(_ ring: inout Dialect.Ring, of dialect: Dialect.Type) throws(WireError) {
        let start = offset
        try structure("ring_id", &ring)
        if Self.purpose == .read { try dialect.check(ring, at: start) }
    }
}
