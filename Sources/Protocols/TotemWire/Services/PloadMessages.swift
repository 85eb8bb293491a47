import WireFormat

/// Functions of the pload service (docs/protocol/totem-services.md#pload).
public enum PloadFunction: UInt16, Sendable, Hashable, CaseIterable {
    case start = 0
    case mcast = 1
}

/// `pload.start`: every node must send the given number and size of messages, as a benchmark
/// (docs/protocol/totem-services.md#pload).
public struct PloadStart: ServiceStructure, Hashable {
    public static var protocolName: StaticString { "pload" }
    public static var messageName: StaticString { "start" }

    public var header = ServiceHeader()
    /// A code for the messages; corosync 1 only.
    public var msgCode: UInt32 = 0
    /// Messages to send.
    public var msgCount: UInt32 = 0
    /// Size of each in bytes.
    public var msgSize: UInt32 = 0
    /// Pause between them; corosync 1 only.
    public var timeInterval: UInt32 = 0

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.structure("header", &header)
        if header.generation <= .corosync1 { try visitor.field("msg_code", &msgCode) }
        try visitor.field("msg_count", &msgCount)
        try visitor.field("msg_size", &msgSize)
        if header.generation <= .corosync1 { try visitor.field("time_interval", &timeInterval) }
    }
}

/// `pload.mcast`: a benchmark message with meaningless content (docs/protocol/totem-services.md#pload).
public struct PloadMulticast: ServiceStructure, Hashable {
    public static var protocolName: StaticString { "pload" }
    public static var messageName: StaticString { "mcast" }

    public var header = ServiceHeader()
    /// The load.
    public var data = ByteRange()

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.structure("header", &header)
        try visitor.payload("data", &data)
    }
}
