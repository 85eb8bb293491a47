import WireFormat

/// `evs.mcast`: an application message to groups of extended virtual synchrony (docs/protocol/openais-services.md#evs).
/// The numbers in front of the groups have four bytes in openais 0.80 and eight in corosync 1.
public struct EVSMulticast: ServiceStructure, Hashable {
    public static var protocolName: StaticString { "evs" }
    public static var messageName: StaticString { "mcast" }

    /// A group's name, 32 bytes.
    public struct Group: WireStructure, Hashable {
        public var key = InlineBytes<32>()

        public init() {}

        @inlinable
        public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
            try visitor.field("key", &key.bytes, .text)
        }
    }

    public var header = ServiceHeader(of: .openais080)
    /// Number of groups.
    public var groupEntries: UInt64 = 0
    /// Length of the program's message in bytes.
    public var msgLength: UInt64 = 0
    public var groups: [Group] = []
    /// The program's message.
    public var message = ByteRange()

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.structure("header", &header)
        if header.generation == .openais080 {
            var entries = UInt32(truncatingIfNeeded: groupEntries)
            try visitor.field("group_entries", &entries)
            var length = UInt32(truncatingIfNeeded: msgLength)
            try visitor.field("msg_len", &length)
            groupEntries = UInt64(entries)
            msgLength = UInt64(length)
        } else {
            try visitor.field("group_entries", &groupEntries)
            try visitor.field("msg_len", &msgLength)
        }
        try visitor.list("groups", &groups, count: Int(clamping: groupEntries))
        try visitor.payload("message", &message)
    }
}
