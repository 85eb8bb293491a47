import WireFormat

/// A request about a lock, or a notice to its holder (docs/protocol/cman-services.md#requests).
public struct DLMRequest: WireStructure {
    /// The size in bytes without the name.
    static let size = 74
    /// Longest name of a resource.
    static let longestName = 64
    /// In `flags`: the lock has a value block; it covers a range.
    @usableFromInline static let valueBlockFlag: UInt32 = 0x8, rangeFlag: UInt32 = 0x2_0000

    /// The message type from the header, which determines the fields that are set.
    @usableFromInline var kind = DLMMessageKind.lockRequest
    /// The receiver's lock, in its byte order.
    public var remoteLockID: UInt32 = 0
    /// The receiver's parent lock.
    public var remoteParentID: UInt32 = 0
    /// DLM_LKF_* of the caller with a bit for ranges; in lock-grant other flags of the lock
    /// (docs/protocol/cman-services.md#requests).
    public var flags: UInt32 = 0
    /// Of a lock on a range: its first byte. Swapped to little-endian in lock-request and convert-request only.
    public var rangeStart: UInt64 = 0
    /// Of a lock on a range: its last byte.
    public var rangeEnd: UInt64 = 0
    /// In a notice: 0, or the bit pattern of a negative error number.
    public var status: UInt32 = 0
    /// The process that owns the lock, in the sender's byte order.
    public var pid: UInt32 = 0
    /// Number of changes of the lock value block.
    public var valueBlockSequence: UInt32 = 0
    /// The mode that is requested; in send-bast the mode of the lock that is blocked.
    public var requestedMode: UInt8 = 0
    /// Which notices the owner wants.
    public var notices: UInt8 = 0
    @usableFromInline var valueBlock = InlineArray<32, UInt8>(repeating: 0)
    /// The resource; zeros in convert-request and unlock-request.
    public var name: [UInt8] = []
    /// The byte that the structure reserves for a name, which grants and notices send unset.
    @usableFromInline var pad: UInt8?

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        // lockqueue.c:559-588, 628-790, ast.c:116-157@dlm-kernel
        let isRequest = kind == .lookup || kind == .lockRequest || kind == .convertRequest || kind == .unlockRequest
        let isGrant = kind == .lockGrant
        let isNotice = kind == .sendBlockingAST || kind == .sendCompletionAST
        try visitor.field("remlkid", &remoteLockID, .hexadecimal, isSet: kind != .removeResourceData)
        try visitor.field("remparid", &remoteParentID, .hexadecimal, isSet: isRequest)
        try visitor.field("request.flags", &flags, .hexadecimal, isSet: isRequest || isGrant)
        let hasRange = (kind == .lockRequest || kind == .convertRequest) && flags & Self.rangeFlag != 0
        try visitor.field("range_start", &rangeStart, .hexadecimal, isSet: hasRange)
        try visitor.field("range_end", &rangeEnd, .hexadecimal, isSet: hasRange)
        try visitor.status(&status, isSet: isNotice)
        try visitor.field("pid", &pid, .decimal, isSet: isRequest)
        try visitor.field("lvbseq", &valueBlockSequence, .decimal, isSet: isGrant)
        try visitor.field(
            "rqmode",
            &requestedMode,
            .labelled(DLMLabels.mode),
            isSet: isRequest || kind == .sendBlockingAST
        )
        try visitor.field("asts", &notices, .decimal, isSet: isRequest)
        try visitor.valueBlock("lvb", &valueBlock, isSet: isRequest || (isGrant && flags & Self.valueBlockFlag != 0))
        let isPadPresent = V.purpose == .read ? visitor.remaining == 1 : V.purpose == .describe || pad != nil
        let hasPad = (isGrant || isNotice) && isPadPresent
        try visitor.field("name", &name, count: hasPad ? 0 : visitor.remaining, .text)
        if hasPad {
            var byte = pad ?? 0
            try visitor.field("request.pad", &byte, .padding)
            pad = byte
        }
    }
}

/// The answer to a lock-request, unlock-request, convert-request or lookup (docs/protocol/cman-services.md#replies).
public struct DLMReply: WireStructure {
    /// The size on the wire, in bytes.
    static let size = 56

    /// The kind of reply, which determines the fields that are set (lockqueue.c:590-622, 798-1202@dlm-kernel).
    @usableFromInline package enum Answer: Sendable {
        /// To a lookup: the master.
        case master
        /// The lock is granted.
        case granted
        /// The lock waits, or cannot be granted.
        case notGranted
        /// To an unlock, or to a request that failed: nothing but the status.
        case status

        /// Classifies the reply at the start of `bytes`. A reply does not name its request, but only a lookup succeeds
        /// without a queue.
        init(_ bytes: UnsafeRawBufferPointer) {
            guard bytes.count >= 12 else {
                self = .status
                return
            }
            let state = UInt32(littleEndian: bytes.loadUnaligned(as: UInt32.self))
            switch Int32(littleEndian: bytes.loadUnaligned(fromByteOffset: 8, as: Int32.self)) {
            case 0: self = state == 0 ? .master : state == 2 ? .granted : .notGranted
            case DLMError.exists: self = .master
            case DLMError.again, DLMError.deadlock: self = .notGranted
            default: self = .status
            }
        }
    }

    /// Known before the fields are read, because the status comes after two fields that depend on it.
    @usableFromInline package internal(set) var answer = Answer.granted
    /// Whether the lock waits, is granted or converts (`DLMLabels.state`).
    public var lockState: UInt32 = 0
    /// In the reply to a lookup: node id of the master of the resource.
    public var nodeID: UInt32 = 0
    /// 0, or the bit pattern of a negative error number.
    public var status: UInt32 = 0
    /// The sender's lock, in its byte order.
    public var lockID: UInt32 = 0
    /// Flags of the lock status block.
    public var flags: UInt32 = 0
    /// Number of changes of the lock value block.
    public var valueBlockSequence: UInt32 = 0
    @usableFromInline var valueBlock = InlineArray<32, UInt8>(repeating: 0)

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        let isGranted = answer == .granted
        let hasLock = isGranted || answer == .notGranted
        try visitor.field("lockstate", &lockState, .labelled(DLMLabels.state), isSet: hasLock)
        try visitor.field("nodeid", &nodeID, .decimal, isSet: answer == .master)
        try visitor.status(&status, isSet: true)
        try visitor.field("reply.lkid", &lockID, .hexadecimal, isSet: hasLock)
        try visitor.field("reply.flags", &flags, .hexadecimal, isSet: isGranted)
        try visitor.field("lvbseq", &valueBlockSequence, .decimal, isSet: isGranted)
        try visitor.valueBlock("lvb", &valueBlock, isSet: isGranted && flags & DLMRequest.valueBlockFlag != 0)
    }
}

/// A message about a lock in the next generation (docs/protocol/cman-services.md#next-generation); all of it is
/// little-endian.
public struct DLMMessage: WireStructure {
    /// Bytes after the header, without `extra`.
    static let size = 88
    /// The same without ranges.
    static let sizeWithoutRanges = 72

    /// Whether locks have ranges; they lost them with the third generation.
    @usableFromInline var hasRanges = true

    /// Lower byte of a `DLMMessageKind`.
    public var type: UInt32 = 0
    /// Node id of the master in replies to a lookup.
    public var nodeID: UInt32 = 0
    /// The process that owns the lock.
    public var pid: UInt32 = 0
    /// The sender's lock.
    public var lockID: UInt32 = 0
    /// The receiver's lock.
    public var remoteLockID: UInt32 = 0
    @usableFromInline var parentLockID: UInt32 = 0
    @usableFromInline var parentRemoteID: UInt32 = 0
    @usableFromInline var externalFlags: UInt32 = 0
    @usableFromInline var statusBlockFlags: UInt32 = 0
    @usableFromInline var internalFlags: UInt32 = 0
    @usableFromInline var valueBlockSequence: UInt32 = 0
    @usableFromInline var hash: UInt32 = 0
    @usableFromInline var status: Int32 = 0
    /// The mode that is granted.
    public var grantedMode: Int32 = 0
    /// The mode that is asked for.
    public var requestedMode: Int32 = 0
    /// In a bast: the mode of the lock that is blocked.
    public var blockingMode: Int32 = 0
    @usableFromInline var notices: Int32 = 0
    /// In replies: 0 or a negative errno.
    public var result: Int32 = 0
    @usableFromInline var rangeStart: UInt64 = 0
    @usableFromInline var rangeEnd: UInt64 = 0
    /// The resource's name, or its lock value block.
    public var extra: [UInt8] = []

    public init() {}

    /// Whether it answers a request, convert, unlock or cancel.
    @inlinable package var isLockReply: Bool {
        (DLMMessageKind.messageRequestReply.type...DLMMessageKind.messageCancelReply.type).contains(type)
    }

    /// Whether it is the error reply of a node that has no such lock or resource. Only `remoteLockID` and `result` mean
    /// anything then.
    @inlinable package var isRefusal: Bool { isLockReply && lockID == 0 && result != 0 }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("type", &type, order: .little, .labelled(DLMMessageKind.messageTypeLabel))
        // Linux 6.1.195, fs/dlm/lock.c:3621-3881 and 6295-6309
        let kind = DLMMessageKind(command: DLMHeader.messageCommand, type: type)
        let isAboutLock = kind != .messageRemove && kind != .messageLookupReply && kind != .messagePurge
        try visitor.field("message.nodeid", &nodeID, .decimal, isSet: kind != .messageRemove)
        try visitor.field("pid", &pid, .decimal, isSet: isAboutLock || kind == .messagePurge)
        try visitor.field("lkid", &lockID, .hexadecimal, isSet: isAboutLock || kind == .messageLookupReply)
        try visitor.field("remid", &remoteLockID, .hexadecimal, isSet: isAboutLock)
        // No lock has id 0: a node that refuses a request answers with a blank one.
        let hasLock = isAboutLock && !(isLockReply && lockID == 0)
        try visitor.field("parent_lkid", &parentLockID, .hexadecimal, isSet: false)
        try visitor.field("parent_remid", &parentRemoteID, .hexadecimal, isSet: false)
        try visitor.field("exflags", &externalFlags, .flags(DLMLabels.lockFlags), isSet: hasLock)
        try visitor.field("sbflags", &statusBlockFlags, .hexadecimal, isSet: hasLock)
        try visitor.field("flags", &internalFlags, .hexadecimal, isSet: hasLock)
        try visitor.field("lvbseq", &valueBlockSequence, .decimal, isSet: hasLock)
        try visitor.field("hash", &hash, .hexadecimal, isSet: hasLock || kind == .messageRemove)
        try visitor.field("status", &status, .labelled(DLMLabels.state), isSet: hasLock)
        try visitor.field("grmode", &grantedMode, .labelled(DLMLabels.mode), isSet: hasLock)
        try visitor.field("rqmode", &requestedMode, .labelled(DLMLabels.mode), isSet: hasLock)
        try visitor.field("bastmode", &blockingMode, .labelled(DLMLabels.mode), isSet: kind == .messageBlockingAST)
        try visitor.field("asts", &notices, .decimal, isSet: hasLock)
        let hasResult = isLockReply || kind == .messageGrant || kind == .messageLookupReply
        try visitor.field("result", &result, .labelled(DLMLabels.result), isSet: hasResult)
        if hasRanges {
            try visitor.field("range_start", &rangeStart, .hexadecimal, isSet: hasLock)
            try visitor.field("range_end", &rangeEnd, .hexadecimal, isSet: hasLock)
        }
        let isNamed = [DLMMessageKind.messageRequest, .messageLookup, .messageRemove].contains { $0.type == type }
        if visitor.includes(isNamed) { try visitor.field("extra", &extra, count: visitor.remaining, .text) }
        if visitor.includes(!isNamed) { try visitor.field("extra", &extra, count: visitor.remaining, .hexadecimal) }
    }
}
