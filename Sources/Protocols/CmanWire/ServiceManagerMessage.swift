import WireFormat

/// A message of the kernel's service manager, on port 2 (docs/protocol/cman-services.md#messages).
public struct CmanServiceManagerMessage: WireStructure {
    /// The size in bytes without data.
    public static let headerSize = 16

    /// Command of a `CmanMessageKind` of port 2.
    public var type: UInt8 = 0
    /// `CmanServiceStatus` in replies.
    public var status: UInt8 = 0
    /// Number of the requester's event; replies repeat it.
    public var eventID: UInt16 = 0
    /// Id of the service group, the level in the upper byte.
    public var globalID: UInt32 = 0
    /// In JOIN_REP: the sender's next free group number.
    public var lastID: UInt32 = 0
    /// 0 fence, 1 DLM, 2 GFS, 3 user. Replies do not set it.
    public var level: UInt16 = 0
    /// JOIN_REQ: name of the group. Other messages: their data, but for JSTOP_REQ.
    public var data: [UInt8] = []
    /// JSTOP_REQ: the new number of members.
    public var memberCount: UInt32?
    /// The length in replies that senders leave unset.
    @usableFromInline var unsetLength: UInt16 = 0

    public init() {}

    /// Whether `message`, starting at its type, is the service manager's: its length field matches, or it is a reply,
    /// in which that field is uninitialised.
    public static func matches(_ message: UnsafeRawBufferPointer) -> Bool {
        guard message.count >= headerSize,
            let kind = CmanMessageKind(port: CmanPort.serviceManager, command: message[0])
        else {
            return false
        }
        if kind.isUnsetServiceReply { return message.count == headerSize }
        return message.count == headerSize + (Int(message[headerSize - 2]) | Int(message[headerSize - 1]) << 8)
    }

    public var kind: CmanMessageKind? { CmanMessageKind(port: CmanPort.serviceManager, command: type) }

    @inlinable
    static func levelLabel(_ value: UInt64) -> StaticString? {
        switch value {
        case 0: "fence"
        case 1: "DLM"
        case 2: "GFS"
        case 3: "user"
        default: nil
        }
    }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("type", &type, .labelled(CmanMessageKind.serviceManagerLabel))
        // Most replies are built on the stack, with only type, status and event id set. JOIN_REP adds two ids
        // (docs/protocol/cman-services.md#messages).
        let isUnset = kind?.isUnsetServiceReply ?? false
        let isJoinReply = kind == .joinReply
        let isReply = isUnset || isJoinReply
        try visitor.field("status", &status, isReply ? .labelled(CmanServiceStatus.label) : .padding)
        try visitor.field("sevent_id", &eventID, order: .little, .decimal)
        try visitor.field("global_sgid", &globalID, order: .little, isUnset ? .padding : .hexadecimal)
        try visitor.field("global_lastid", &lastID, order: .little, isJoinReply ? .decimal : .padding)
        try visitor.field("level", &level, order: .little, isReply ? .padding : .labelled(Self.levelLabel))
        if isUnset { return try visitor.field("length", &unsetLength, order: .little, .padding) }
        let countBytes = UInt16(MemoryLayout<UInt32>.size)
        var length = memberCount == nil ? UInt16(truncatingIfNeeded: data.count) : countBytes
        try visitor.field("length", &length, order: .little, .decimal)
        if visitor.includes(kind == .joinRequest) {
            try visitor.field("data_JOIN_REQ", &data, count: Int(length), .text)
        }
        let hasCount = kind == .joinStopRequest && length == countBytes
        if visitor.includes(hasCount) {
            var count = memberCount ?? 0
            try visitor.field("data_JSTOP_REQ", &count, order: .big, .decimal)
            memberCount = count
        }
        if visitor.includes(kind != .joinRequest && !hasCount && length > 0) {
            try visitor.field("data", &data, count: Int(length), .hexadecimal)
        }
    }
}
