import WireFormat

/// The subcommand of a recovery message (docs/protocol/cman-services.md#recovery-messages).
public enum DLMRecoveryCommand: UInt8, CaseIterable, Hashable, Sendable {
    case status = 1
    case recoverNames = 2
    case getMaster = 3
    case bulkLookup = 4
    case newLocks = 5
    case newLockIDs = 6
    case removeResourceData = 7

    public static func label(_ value: UInt64) -> StaticString? {
        switch value {
        case 1: "STATUS"
        case 2: "RECOVERNAMES"
        case 3: "GETMASTER"
        case 4: "BULKLOOKUP"
        case 5: "NEWLOCKS"
        case 6: "NEWLOCKIDS"
        case 7: "REMRESDATA"
        default: nil
        }
    }
}

/// A message of recovery (docs/protocol/cman-services.md#recovery-messages).
public struct DLMRecovery: WireStructure {
    /// The size in bytes without the data.
    static let size = 8
    /// The offset of the data length from the end of the header.
    static let dataLengthOffset = 4

    @usableFromInline static let statusLabels = [
        FlagLabel(1, "RESDIR_VALID"), FlagLabel(2, "RESDIR_ALL_VALID"), FlagLabel(4, "NODES_VALID"),
        FlagLabel(8, "NODES_ALL_VALID"),
    ]

    /// Set from the header.
    @usableFromInline var isReply = false
    /// Number of the message, which its reply repeats.
    public var messageID: UInt32 = 0
    @usableFromInline var dataLength: UInt16 = 0
    @usableFromInline var expanded: UInt8 = 0
    /// `DLMRecoveryCommand`.
    public var subcommand: UInt8 = 0
    /// STATUS, in the reply: how far recovery is.
    public var status: UInt8 = 0
    /// RECOVERNAMES, in the reply: resources and their masters.
    public var resources: [DLMResourceMaster] = []
    /// GETMASTER, in the reply: node id of the master.
    public var nodeID: UInt32 = 0
    /// A resource's name, where the command has one; otherwise the data as they are.
    public var data: [UInt8] = []

    public init() {}

    /// The message type; nil for a command that does not exist.
    public var command: DLMRecoveryCommand? { DLMRecoveryCommand(rawValue: subcommand) }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("msgid", &messageID, order: .little, .decimal)
        try visitor.field("datalen", &dataLength, order: .little, .decimal)
        try visitor.field("expanded", &expanded, .padding)
        try visitor.field("subcmd", &subcommand, .labelled(DLMRecoveryCommand.label))
        let holds = isReply ? command : nil
        let isDescribed = V.purpose == .describe
        if isDescribed || (holds == .status && dataLength == MemoryLayout<UInt8>.size) {
            try visitor.field("status", &status, .flags(Self.statusLabels))
        }
        if isDescribed || holds == .recoverNames { try visitor.list("resources", &resources) }
        // The one number that is big-endian (docs/protocol/cman-services.md#recovery-messages).
        if isDescribed || (holds == .getMaster && dataLength == MemoryLayout<UInt32>.size) {
            try visitor.field("nodeid", &nodeID, order: .big, .decimal)
        }
        let isName = !isReply && (command == .recoverNames || command == .getMaster || command == .removeResourceData)
        if isDescribed || V.purpose == .write || visitor.remaining > 0 {
            if visitor.includes(isName) { try visitor.field("data", &data, count: visitor.remaining, .text) }
            // A request without data is given one byte (reccomms.c:71-72@dlm-kernel).
            let format: FieldFormat = command == .status && !isReply ? DLMLabels.unset : .hexadecimal
            if visitor.includes(!isName) { try visitor.field("data", &data, count: visitor.remaining, format) }
        }
    }
}

/// A resource and the node that is its master, in big-endian order (docs/protocol/cman-services.md#recovery-messages).
/// The last one has no name.
public struct DLMResourceMaster: WireStructure {
    /// Node id of the master.
    public var nodeID: UInt32 = 0
    @usableFromInline var pad: UInt16 = 0
    /// The resource's name.
    public var name: [UInt8] = []

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("nodeid", &nodeID, order: .big, .decimal)
        var length = UInt16(truncatingIfNeeded: name.count)
        try visitor.field("length", &length, order: .big, .decimal)
        try visitor.field("pad", &pad, order: .big, .padding)
        try visitor.field("name", &name, count: Int(length), .text)
    }
}

/// A resource in the reply to NAMES, from the next generation on (docs/protocol/cman-services.md#next-generation).
public struct DLMResourceName: WireStructure {
    /// The resource's name.
    public var name: [UInt8] = []

    public init() {}

    /// How many names `bytes` hold before the length that ends the list; nil if the list has no end.
    static func count(in bytes: UnsafeRawBufferPointer) -> Int? {
        var offset = 0
        var count = 0
        while offset + 2 <= bytes.count {
            let length = UInt16(bigEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt16.self))
            if length == 0 || length == .max { return count }
            offset += 2 + Int(length)
            count += 1
        }
        return nil
    }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        var length = UInt16(truncatingIfNeeded: name.count)
        try visitor.field("length", &length, order: .big, .decimal)
        try visitor.field("name", &name, count: Int(length), .text)
    }
}

/// A message of recovery in the next generation (docs/protocol/cman-services.md#next-generation).
public struct DLMRecoveryMessage: WireStructure {
    /// Bytes after the header, without what its type adds.
    static let size = 16
    /// The same in the third generation.
    static let sizeOfThird = 32

    /// Whether it is laid out as in the third generation.
    @usableFromInline var isOfThirdGeneration = false

    /// Lower byte of a `DLMMessageKind`.
    public var type: UInt32 = 0
    /// In a reply to a status: its bits; to a lookup: node id of the master, or a negative errno.
    public var result: Int32 = 0
    /// Number of the message, which its reply repeats.
    public var messageID: UInt64 = 0
    /// Third generation: which recovery the sender is in.
    public var sequence: UInt64 = 0
    /// Third generation, of a reply: the sequence of the request.
    public var replySequence: UInt64 = 0
    /// In a status reply: the settings that must match on all nodes; nil if the sender lacks the lockspace
    /// (docs/protocol/cman-services.md#next-generation).
    public var configuration: DLMLockspaceConfiguration?
    /// In a lock and its reply: the lock. The reply is in the sender's own byte order
    /// (docs/protocol/cman-services.md#next-generation).
    public var lock = DLMRecoveredLock()
    /// In the reply to NAMES: resources of which the sender is the master.
    public var resources: [DLMResourceName] = []
    /// How many of them a reader finds; nil if there is no list.
    @usableFromInline package internal(set) var nameCount: Int?
    /// The length that ends the list.
    @usableFromInline var endOfNames = UInt16.max
    /// A resource's name in requests, a lock value block after a lock, the unused rest of the buffer after `resources`.
    public var data: [UInt8] = []

    public init() {}

    /// In the reply to NAMES: whether the sender has more names than fit.
    public var hasMoreNames: Bool { endOfNames == 0 }

    @inlinable
    static func endOfNamesLabel(_ value: UInt64) -> StaticString? { value == 0 ? "more follow" : "last" }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("type", &type, order: .little, .labelled(DLMMessageKind.recoveryTypeLabel))
        let kind = DLMMessageKind(command: DLMHeader.recoveryCommand, type: type)
        try visitor.field(
            "result",
            &result,
            .decimal,
            isSet: kind == .recoveryStatusReply || kind == .recoveryLookupReply
        )
        try visitor.field("id", &messageID, order: .little, .hexadecimal)
        if isOfThirdGeneration {
            let isReply = type >= DLMMessageKind.recoveryStatusReply.type
            try visitor.field("rcom.seq", &sequence, order: .little, .decimal)
            try visitor.field("rcom.seq_reply", &replySequence, .decimal, isSet: isReply)
        }
        let hasConfiguration = V.purpose == .read ? visitor.remaining > 0 : configuration != nil
        if visitor.includes(kind == .recoveryStatusReply && hasConfiguration) {
            var settings = configuration ?? DLMLockspaceConfiguration()
            // Version 3.1 made it longer.
            if V.purpose == .read {
                settings.hasSlots = isOfThirdGeneration && visitor.remaining >= DLMLockspaceConfiguration.sizeWithSlots
            }
            if V.purpose == .describe { settings.hasSlots = isOfThirdGeneration }
            try visitor.structure("config", &settings)
            configuration = settings
        }
        if visitor.includes(kind == .recoveryLock || kind == .recoveryLockReply) {
            lock.hasRanges = !isOfThirdGeneration
            lock.isReply = kind == .recoveryLockReply
            try visitor.structure("lock", &lock)
        }
        let hasNames = kind == .recoveryNamesReply && (nameCount != nil || !resources.isEmpty)
        if visitor.includes(hasNames) {
            try visitor.list("resources", &resources, count: nameCount ?? 0)
            try visitor.field("names_end", &endOfNames, order: .big, .labelled(Self.endOfNamesLabel))
        }
        if V.purpose != .read || visitor.remaining > 0 {
            let isName = kind == .recoveryNames || kind == .recoveryLookup
            let format: FieldFormat = hasNames ? DLMLabels.unset : .hexadecimal
            if visitor.includes(isName) { try visitor.field("data", &data, count: visitor.remaining, .text) }
            if visitor.includes(!isName) { try visitor.field("data", &data, count: visitor.remaining, format) }
        }
    }
}

/// Settings of a lockspace (docs/protocol/cman-services.md#next-generation).
public struct DLMLockspaceConfiguration: WireStructure {
    @usableFromInline var valueBlockLength: UInt32 = 0
    @usableFromInline var flags: UInt32 = 0
    @usableFromInline var unused: UInt64 = 0

    /// Bytes with slots.
    @usableFromInline static let sizeWithSlots = 32
    /// Whether it includes the nodes' slots, which number them for file systems.
    @usableFromInline var hasSlots = false
    @usableFromInline var slotFlags: UInt32 = 0
    @usableFromInline var ownSlot: UInt16 = 0
    @usableFromInline var slotCount: UInt16 = 0
    @usableFromInline var generation: UInt32 = 0
    @usableFromInline var unusedNumber: UInt32 = 0

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("lvblen", &valueBlockLength, order: .little, .decimal)
        try visitor.field("lsflags", &flags, order: .little, .hexadecimal)
        if hasSlots {
            try visitor.field("flags", &slotFlags, order: .little, .hexadecimal)
            try visitor.field("our_slot", &ownSlot, order: .little, .decimal)
            try visitor.field("num_slots", &slotCount, order: .little, .decimal)
            try visitor.field("generation", &generation, order: .little, .decimal)
            try visitor.field("unused1", &unusedNumber, order: .little, .padding)
        }
        try visitor.field("unused", &unused, order: .little, .padding)
    }
}

/// A lock that its holder reports to the new master (docs/protocol/cman-services.md#next-generation).
public struct DLMRecoveredLock: WireStructure {
    /// Whether the master has filled in its lock id and the result. Set from the message type.
    @usableFromInline var isReply = false
    @usableFromInline var pid: UInt32 = 0
    /// The sender's lock.
    public var lockID: UInt32 = 0
    @usableFromInline var remoteLockID: UInt32 = 0
    @usableFromInline var parentLockID: UInt32 = 0
    @usableFromInline var parentRemoteID: UInt32 = 0
    @usableFromInline var externalFlags: UInt32 = 0
    @usableFromInline var flags: UInt32 = 0
    @usableFromInline var valueBlockSequence: UInt32 = 0
    /// In the reply: 0 or a negative error number.
    public var result: Int32 = 0
    /// The mode that is asked for; -1 if none is.
    public var requestedMode: Int8 = 0
    /// The mode that is granted; -1 if none is.
    public var grantedMode: Int8 = 0
    @usableFromInline var status: Int8 = 0
    @usableFromInline var notices: Int8 = 0
    @usableFromInline var waitType: UInt16 = 0
    @usableFromInline var nameLength: UInt16 = 0
    @usableFromInline var pad: UInt32 = 0
    /// Whether locks have ranges; they lost them with the third generation.
    @usableFromInline var hasRanges = true
    @usableFromInline var ranges = InlineArray<4, UInt64>(repeating: 0)
    @usableFromInline var nameField = InlineArray<64, UInt8>(repeating: 0)

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("ownpid", &pid, order: .little, .decimal)
        try visitor.field("lkid", &lockID, order: .little, .hexadecimal)
        let isReply = isReply
        try visitor.field("remid", &remoteLockID, .hexadecimal, isSet: isReply)
        try visitor.field("parent_lkid", &parentLockID, .hexadecimal, isSet: false)
        try visitor.field("parent_remid", &parentRemoteID, .hexadecimal, isSet: false)
        try visitor.field("exflags", &externalFlags, order: .little, .flags(DLMLabels.lockFlags))
        try visitor.field("flags", &flags, order: .little, .hexadecimal)
        try visitor.field("lvbseq", &valueBlockSequence, order: .little, .decimal)
        try visitor.field("result", &result, .labelled(DLMLabels.result), isSet: isReply)
        try visitor.field("rqmode", &requestedMode, .labelled(DLMLabels.mode))
        try visitor.field("grmode", &grantedMode, .labelled(DLMLabels.mode))
        try visitor.field("status", &status, .labelled(DLMLabels.state))
        try visitor.field("asts", &notices)
        try visitor.field("wait_type", &waitType, order: .little, .decimal)
        try visitor.field("namelen", &nameLength, order: .little, .decimal)
        if hasRanges {
            // The compiler aligns what follows to eight bytes.
            try visitor.field("pad", &pad, order: .little, .padding)
            try visitor.field("range0", &ranges[0], order: .little, .hexadecimal)
            try visitor.field("range1", &ranges[1], order: .little, .hexadecimal)
            try visitor.field("range2", &ranges[2], order: .little, .hexadecimal)
            try visitor.field("range3", &ranges[3], order: .little, .hexadecimal)
        }
        try visitor.field("name", &nameField, .text)
    }
}
