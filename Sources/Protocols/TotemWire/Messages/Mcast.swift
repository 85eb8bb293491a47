import WireFormat

/// A message of the total order (docs/protocol/totem-messages.md#mcast). The payload is a totempg packet or, in
/// recovery, a whole mcast of the old ring.
public struct Mcast<Dialect: TotemDialect>: WireMessage, Equatable {
    public static var protocolName: StaticString { "totem" }
    public static var messageName: StaticString { TotemMessageKind.mcast.name }

    /// The value of `encapsulated` when the payload is a message of the old ring.
    public static var encapsulatedInRecovery: Int8 { 1 }
    /// The value of `encapsulated` otherwise.
    public static var notEncapsulated: Int8 { 2 }

    public var header = Dialect.Header()
    /// The sender. In 2005 the field is called `source`, and follows the ring id.
    public var systemFrom = Dialect.Address()
    /// Its place in the total order of its ring.
    public var sequence: UInt32 = 0
    /// A counter of the sender, informative.
    public var thisSequence: Int32 = 0
    public var ring = Dialect.Ring()
    /// Never set by the daemons; absent in 2005.
    public var nodeID: UInt32 = 0
    /// The delivery guarantee that the application requested. No dialect acts on it.
    public var guarantee: Int32 = 0
    /// The rest of the datagram.
    public var payload = ByteRange()

    public init() {}

    @inlinable
    @inline(__always)
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try header.visit(&visitor)
        if !Dialect.hasLayoutOf2005 { try visitor.structure("system_from", &systemFrom) }
        try visitor.sequenceNumber("seq", &sequence, of: Dialect.self)
        try visitor.field("this_seqno", &thisSequence)
        try visitor.ring(&ring, of: Dialect.self)
        if Dialect.hasLayoutOf2005 {
            try visitor.structure("source", &systemFrom)
        } else {
            try visitor.field("node_id", &nodeID, .padding)
        }
        try visitor.field("guarantee", &guarantee)
        try visitor.payload("payload", &payload)
    }
}
