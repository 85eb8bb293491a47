import WireFormat

/// The header of every record of the DLM's line protocol (docs/protocol/cman-services.md#header).
public struct DLMHeader: Hashable, Sendable {
    /// In the next generation: a message about locks.
    @usableFromInline static let messageCommand: UInt8 = 1
    /// In the next generation: a message of recovery.
    @usableFromInline static let recoveryCommand: UInt8 = 2
    /// From version 3.2 on: numbers and options around another record.
    @usableFromInline static let optionsCommand: UInt8 = 3
    /// From version 3.2 on: which record the sender expects next.
    @usableFromInline static let acknowledgeCommand: UInt8 = 4
    /// From version 3.2 on: the sender will send no more.
    @usableFromInline static let finishCommand: UInt8 = 5

    /// The generation in the upper half; the unversioned header has none.
    public var version: UInt32 = 0
    /// The record type.
    public var command: UInt8 = 0
    /// 1 for the last record of a reply to a query. Not in the next generation.
    public var flags: UInt8 = 0
    /// Bytes of the record, the header included.
    public var length: UInt16 = 0
    /// The sender's lock, in its own byte order and of no meaning to others. Not in the next generation.
    public var lockID: UInt32 = 0
    /// The lockspace: the service manager's id of its group.
    public var lockspace: UInt32 = 0
    /// In an acknowledgement: number of the record that is expected next.
    public var sequence: UInt32 = 0
    /// The sender's node id, in the next generation.
    public var nodeID: UInt32 = 0
    @usableFromInline var pad: UInt8 = 0

    public init() {}

    /// Before the next generation: whether the record is about a lock, so that `lockID` is set.
    @inlinable package var hasLockID: Bool {
        let kind = DLMMessageKind(rawValue: UInt16(command))
        return kind != .removeResourceData && kind != .recoverMessage && kind != .recoverReply
    }

    @inlinable
    mutating func visit<V: WireVisitor>(_ visitor: inout V, of generation: DLMGeneration) throws(WireError) {
        if generation != .unversioned { try visitor.field("version", &version, order: .little, .hexadecimal) }
        guard generation < .second else { return try visitSecond(&visitor) }
        try visitor.field("cmd", &command, .labelled(DLMMessageKind.commandLabel))
        let kind = DLMMessageKind(rawValue: UInt16(command))
        try visitor.field(
            "flags",
            &flags,
            .flags([FlagLabel(1, "ENDQUERY")]),
            isSet: kind != .recoverMessage && kind != .recoverReply
        )
        try visitor.field("length", &length, order: .little, .decimal)
        let hasLock = hasLockID
        try visitor.field("lkid", &lockID, .hexadecimal, isSet: hasLock)
        try visitor.field("lockspace", &lockspace, order: .little, .hexadecimal)
    }

    @inlinable
    mutating func visitSecond<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        let isAcknowledgement = command == Self.acknowledgeCommand
        let hasLockspace = command != Self.finishCommand
        if visitor.includes(isAcknowledgement) { try visitor.field("seq", &sequence, order: .little, .decimal) }
        if visitor.includes(!isAcknowledgement) {
            try visitor.field("lockspace", &lockspace, .hexadecimal, isSet: hasLockspace)
        }
        try visitor.field("nodeid", &nodeID, order: .little, .decimal)
        try visitor.field("length", &length, order: .little, .decimal)
        try visitor.field("cmd", &command, .labelled(Self.commandLabel))
        try visitor.field("pad", &pad, .padding)
    }

    @inlinable
    static func commandLabel(_ value: UInt64) -> StaticString? {
        switch value {
        case 1: "DLM_MSG"
        case 2: "DLM_RCOM"
        case 3: "DLM_OPTS"
        case 4: "DLM_ACK"
        case 5: "DLM_FIN"
        default: nil
        }
    }
}

/// The prefix that version 3.2 adds to most records: a sequence number and options
/// (docs/protocol/cman-services.md#third-generation).
public struct DLMOptions: WireStructure {
    /// The size in bytes without the options.
    @usableFromInline static let size = 24
    /// The offset of the options' length.
    static let lengthOffset = 18

    @usableFromInline var version: UInt32 = 0
    /// The record's sequence number. The receiver drops duplicates, and acknowledges the number that it expects next.
    public var sequence: UInt32 = 0
    @usableFromInline var nodeID: UInt32 = 0
    @usableFromInline var length: UInt16 = 0
    @usableFromInline var command: UInt8 = 0
    @usableFromInline var pad: UInt8 = 0
    @usableFromInline var nextCommand: UInt8 = 0
    @usableFromInline var pad1: UInt8 = 0
    @usableFromInline var pad2: UInt32 = 0
    @usableFromInline var options: [UInt8] = []

    public init() {}

    /// The length of the options in `bytes`, which must hold at least `size` bytes.
    static func length(in bytes: UnsafeRawBufferPointer) -> UInt16 {
        UInt16(littleEndian: bytes.loadUnaligned(fromByteOffset: lengthOffset, as: UInt16.self))
    }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("version", &version, order: .little, .hexadecimal)
        try visitor.field("seq", &sequence, order: .little, .decimal)
        try visitor.field("nodeid", &nodeID, order: .little, .decimal)
        try visitor.field("length", &length, order: .little, .decimal)
        try visitor.field("cmd", &command, .labelled(DLMHeader.commandLabel))
        try visitor.field("pad", &pad, .padding)
        try visitor.field("nextcmd", &nextCommand, .labelled(DLMHeader.commandLabel))
        try visitor.field("pad1", &pad1, .padding)
        var count = UInt16(truncatingIfNeeded: options.count)
        try visitor.field("optlen", &count, order: .little, .decimal)
        try visitor.field("pad2", &pad2, order: .little, .padding)
        try visitor.field("opts", &options, count: Int(count), .hexadecimal)
    }
}
