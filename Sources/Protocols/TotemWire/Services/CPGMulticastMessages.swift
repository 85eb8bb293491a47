import WireFormat

/// `cpg.mcast`: a message from a process to its group (docs/protocol/cpg.md#mcast).
public struct CPGMulticast: ServiceStructure, Hashable {
    public static var protocolName: StaticString { "cpg" }
    public static var messageName: StaticString { "mcast" }

    /// The size of the fields before the payload.
    public static let prefixCount = 184

    public var header = ServiceHeader()
    public var groupName = CPGName()
    /// Length of the process's message in bytes.
    public var msglen: UInt32 = 0
    /// Padding after `msglen`.
    public var pad1: UInt32 = 0
    /// Process id of the sender.
    public var pid: UInt32 = 0
    /// Padding after `pid`.
    public var pad2: UInt32 = 0
    /// The source, as filled in by the sender.
    public var source = ServiceMessageSource()
    /// The payload, including any trailing bytes.
    public var message = ByteRange()

    public init() {}

    /// The prefix of a message of `count` bytes to `groupName` from process `pid` of `node`.
    public init(groupName: CPGName, pid: UInt32, node: UInt32, count: Int) {
        header = ServiceHeader(.cpg, function: CPGFunction.mcast.rawValue, size: Self.prefixCount + count)
        self.groupName = groupName
        msglen = UInt32(truncatingIfNeeded: count)
        self.pid = pid
        source.nodeid = node
    }

    /// The payload without trailing bytes.
    @inlinable
    public var content: ByteRange { ByteRange(start: message.start, count: min(message.count, Int(msglen))) }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.structure("header", &header)
        try visitor.structure("group_name", &groupName)
        let start = visitor.offset
        try visitor.field("msglen", &msglen)
        try visitor.field("pad1", &pad1, .padding)
        try visitor.field("pid", &pid)
        try visitor.field("pad2", &pad2, .padding)
        try visitor.structure("source", &source)
        try visitor.payload("message", &message)
        if V.purpose == .read, Int(msglen) > message.count {
            throw WireError(.outOfBounds(value: Int(msglen), limit: message.count), field: "msglen", offset: start)
        }
    }
}

/// `cpg.partial-mcast`: a fragment of a message that exceeds the maximum size of a client request
/// (docs/protocol/cpg.md#partial-mcast).
public struct CPGPartialMulticast: ServiceStructure, Hashable {
    public static var protocolName: StaticString { "cpg" }
    public static var messageName: StaticString { "partial-mcast" }

    /// The position of the fragment (`type` on the wire; docs/protocol/cpg.md#partial-mcast).
    public enum Part: UInt32, Sendable, Hashable {
        case first = 1
        case continued = 2
        case last = 3
    }

    /// The size of the fields before the fragment.
    public static let prefixCount = 200

    public var header = ServiceHeader()
    public var groupName = CPGName()
    /// Length of the whole message in bytes.
    public var msglen: UInt32 = 0
    /// Padding after `msglen`.
    public var pad1: UInt32 = 0
    /// Length of this fragment in bytes.
    public var fraglen: UInt32 = 0
    /// Padding after `fraglen`.
    public var pad2: UInt32 = 0
    /// Process id of the sender.
    public var pid: UInt32 = 0
    /// Padding after `pid`.
    public var pad3: UInt32 = 0
    /// The position of the fragment: 1 first, 2 middle, 3 last.
    public var type: UInt32 = 0
    /// Padding after `type`.
    public var pad4: UInt32 = 0
    /// The source, as filled in by the sender.
    public var source = ServiceMessageSource()
    /// The fragment, including any trailing bytes.
    public var message = ByteRange()

    public init() {}

    /// The prefix of a fragment of `count` bytes, from a message of `total` bytes that process `pid` of `node` sends to
    /// `groupName`.
    public init(groupName: CPGName, pid: UInt32, node: UInt32, part: Part, count: Int, total: Int) {
        header = ServiceHeader(.cpg, function: CPGFunction.partialMcast.rawValue, size: Self.prefixCount + count)
        self.groupName = groupName
        msglen = UInt32(truncatingIfNeeded: total)
        fraglen = UInt32(truncatingIfNeeded: count)
        self.pid = pid
        type = part.rawValue
        source.nodeid = node
    }

    /// The fragment without trailing bytes.
    public var content: ByteRange { ByteRange(start: message.start, count: min(message.count, Int(fraglen))) }

    @usableFromInline
    static let types = FieldFormat.labelled { value in
        switch value {
        case 1: "first"
        case 2: "continued"
        case 3: "last"
        default: nil
        }
    }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.structure("header", &header)
        try visitor.structure("group_name", &groupName)
        try visitor.field("msglen", &msglen)
        try visitor.field("pad1", &pad1, .padding)
        let start = visitor.offset
        try visitor.field("fraglen", &fraglen)
        try visitor.field("pad2", &pad2, .padding)
        try visitor.field("pid", &pid)
        try visitor.field("pad3", &pad3, .padding)
        try visitor.field("type", &type, Self.types)
        try visitor.field("pad4", &pad4, .padding)
        try visitor.structure("source", &source)
        try visitor.payload("message", &message)
        if V.purpose == .read, Int(fraglen) > message.count {
            throw WireError(.outOfBounds(value: Int(fraglen), limit: message.count), field: "fraglen", offset: start)
        }
    }
}
