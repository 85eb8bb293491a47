import WireFormat

/// Tests a link; the pong echoes it (docs/protocol/knet.md#ping-and-pong).
public struct KnetPing: WireStructure, Equatable {
    /// Number of the link.
    public var link: UInt8 = 0
    /// The sender's clock, opaque to the receiver.
    public var time = InlineBytes<16>()
    /// The sender's latest data sequence number.
    public var sequence: UInt16 = 0
    /// 1 for a periodic ping, 0 for one that announces the sequence number.
    public var timed: UInt8 = 0

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("link", &link)
        try visitor.field("time", &time.bytes, .decimal)
        try visitor.field("seq_num", &sequence, order: .big, .decimal)
        try visitor.field("timed", &timed)
    }
}

/// A path MTU probe, or its reply (docs/protocol/knet.md#path-mtu).
public struct KnetPMTUD: WireStructure, Equatable {
    /// Number of the link.
    public var link: UInt8 = 0
    /// The probe's size including IP and UDP headers and encryption overhead, in the byte order of the probe's sender.
    public var size: UInt16 = 0
    /// The probe's padding; empty in a reply.
    public var filling = ByteRange()

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("link", &link)
        try visitor.field("size", &size)
        try visitor.payload("data", &filling)
    }
}
