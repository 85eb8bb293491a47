import WireFormat

/// The payload of an mcast: messages and fragments, packed by totempg (docs/protocol/process-groups.md#packet).
public struct ProcessGroupPacket: WireMessage, Equatable {
    public static var protocolName: StaticString { "totempg" }
    public static var messageName: StaticString { "packet" }

    /// 0 since corosync 1, ignored by receivers.
    public var version: Int16 = 0
    /// 0 since corosync 2, ignored by receivers.
    public var type: Int16 = 0
    /// 0 when the last message ends here; otherwise the number of this fragment, 1...255.
    public var fragmented: UInt8 = 0
    /// 0 when the first message starts here; otherwise `fragmented` of the sender's previous packet.
    public var continuation: UInt8 = 0
    /// Number of bytes of each message, or piece of one, in `data`.
    public var messageLengths: [UInt16] = []
    /// The concatenated messages.
    public var data = ByteRange()

    public init() {}

    /// The number of bytes before the lengths.
    public static var fixedSize: Int { 8 }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("version", &version)
        try visitor.field("type", &type)
        try visitor.field("fragmented", &fragmented)
        try visitor.field("continuation", &continuation)
        var count = UInt16(truncatingIfNeeded: messageLengths.count)
        try visitor.field("msg_count", &count)
        try visitor.list("msg_lens", &messageLengths, count: Int(count), .decimal)
        try visitor.payload("data", &data)
    }

    /// Whether a daemon of `generation` can have sent these lengths. Up to corosync 2.4.3, a full packet was always
    /// sent at its maximum length, so bytes after the messages are meaningless
    /// (docs/protocol/process-groups.md#packet).
    @inlinable
    public func lengthsAreSound(in generation: TotemGeneration) -> Bool {
        let padding = data.count - messageLengths.reduce(0) { $0 + Int($1) }
        guard padding > 0 else { return padding == 0 }
        // A packet counts as full once it has no room beyond that for another length.
        return generation < .corosync2 || generation == .corosync2 && padding <= MemoryLayout<UInt16>.size
    }

    /// Whether the lengths add up to the data; daemons since 2.4.6 and 3.0.3 drop the packet otherwise
    /// (docs/protocol/process-groups.md#packet).
    @inlinable
    public var lengthsMatchData: Bool {
        messageLengths.reduce(0) { $0 + Int($1) } == data.count
    }
}
