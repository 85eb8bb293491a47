import WireFormat

/// A record of the kernel DLM's line protocol, which may span several segments
/// (docs/protocol/cman-services.md#kernel-dlm). Ringbridge only decodes this protocol.
public struct DLMRecord: Sendable {
    /// Prefix of the names of its fields.
    public static let protocolName: StaticString = "dlm"

    public enum Body: Sendable {
        case request(DLMRequest)
        case reply(DLMReply)
        case recovery(DLMRecovery)
        case query(DLMQuery)
        case queryReply(DLMQueryReply)
        case message(DLMMessage)
        case recoveryMessage(DLMRecoveryMessage)
        /// The record is only a header.
        case nothing
        /// A command that no version has.
        case unknown
    }

    /// The generation whose layouts it has.
    public let generation: DLMGeneration
    /// The message type; nil for a command that no version has.
    public let kind: DLMMessageKind?
    /// The prefix that version 3.2 adds, if any.
    public var options: DLMOptions?
    public var header = DLMHeader()
    public var body: Body
    /// The range of the bytes after the last field.
    public var trailing = ByteRange()

    /// A record of `kind` whose fields are all zero.
    public init(_ kind: DLMMessageKind, of generation: DLMGeneration) {
        self.generation = generation
        self.kind = kind
        header.command = kind.command
        header.version = generation.version ?? 0
        body = Self.body(kind, generation)
    }

    /// A record with the shape of `bytes` and no field read yet. `bytes` must have the length given in the record's
    /// header.
    public init(shapeOf bytes: UnsafeRawBufferPointer, of generation: DLMGeneration) {
        self.generation = generation
        guard generation == .third, bytes.count > 14, bytes[14] == DLMHeader.optionsCommand else {
            kind = Self.kind(of: bytes, generation)
            body = kind.map { Self.body($0, generation) } ?? .unknown
            header.command = kind?.command ?? 0
            shapeBody(like: bytes.dropFirst(generation.headerSize))
            return
        }
        options = DLMOptions()
        let end = bytes.count < DLMOptions.size ? bytes.count : DLMOptions.size + Int(DLMOptions.length(in: bytes))
        kind = end < bytes.count ? Self.kind(of: UnsafeRawBufferPointer(rebasing: bytes[end...]), generation) : nil
        body = kind.map { Self.body($0, generation) } ?? .unknown
        header.command = kind?.command ?? 0
        shapeBody(like: bytes.dropFirst(end + generation.headerSize))
    }

    /// Sets the properties of the body that a sequential read would find too late. `content` is the bytes after the
    /// header.
    private mutating func shapeBody(like content: Slice<UnsafeRawBufferPointer>) {
        switch body {
        case .reply(var reply):
            reply.answer = DLMReply.Answer(UnsafeRawBufferPointer(rebasing: content))
            body = .reply(reply)
        case .recoveryMessage(var message) where kind == .recoveryNamesReply:
            let start = generation == .third ? DLMRecoveryMessage.sizeOfThird : DLMRecoveryMessage.size
            message.nameCount = DLMResourceName.count(in: UnsafeRawBufferPointer(rebasing: content.dropFirst(start)))
            body = .recoveryMessage(message)
        default: break
        }
    }

    private static func kind(of bytes: UnsafeRawBufferPointer, _ generation: DLMGeneration) -> DLMMessageKind? {
        guard bytes.count >= generation.headerSize else { return nil }
        switch generation {
        case .unversioned: return DLMMessageKind(rawValue: UInt16(bytes[0]))
        case .first: return DLMMessageKind(rawValue: UInt16(bytes[4]))
        case .second, .third:
            if generation == .third, bytes[14] > DLMHeader.optionsCommand {
                return DLMMessageKind(rawValue: UInt16(bytes[14]) << 8)
            }
            guard bytes.count >= generation.headerSize + 4 else { return nil }
            let type = UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: generation.headerSize, as: UInt32.self))
            return DLMMessageKind(command: bytes[14], type: type)
        }
    }

    private static func body(_ kind: DLMMessageKind, _ generation: DLMGeneration) -> Body {
        switch kind {
        case .lookup, .lockRequest, .unlockRequest, .convertRequest, .lockGrant, .sendBlockingAST, .sendCompletionAST,
            .removeResourceData:
            var request = DLMRequest()
            request.kind = kind
            return .request(request)
        case .lockReply: return .reply(DLMReply())
        case .recoverMessage, .recoverReply:
            var recovery = DLMRecovery()
            recovery.isReply = kind == .recoverReply
            return .recovery(recovery)
        case .query: return .query(DLMQuery())
        case .queryReply: return .queryReply(DLMQueryReply())
        case .messageRequest, .messageConvert, .messageUnlock, .messageCancel, .messageRequestReply,
            .messageConvertReply,
            .messageUnlockReply, .messageCancelReply, .messageGrant, .messageBlockingAST, .messageLookup,
            .messageRemove,
            .messageLookupReply, .messagePurge:
            var message = DLMMessage()
            message.hasRanges = generation == .second
            return .message(message)
        case .recoveryStatus, .recoveryNames, .recoveryLookup, .recoveryLock, .recoveryStatusReply, .recoveryNamesReply,
            .recoveryLookupReply, .recoveryLockReply:
            var message = DLMRecoveryMessage()
            message.isOfThirdGeneration = generation == .third
            return .recoveryMessage(message)
        case .acknowledgement, .finish: return .nothing
        }
    }

    /// Visits every field, in wire order.
    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        if generation == .third, visitor.includes(options != nil) {
            var settings = options ?? DLMOptions()
            try visitor.structure("options", &settings)
            options = settings
        }
        try header.visit(&visitor, of: generation)
        switch body {
        case .request(var message):
            try message.visit(&visitor)
            body = .request(message)
        case .reply(var message):
            try message.visit(&visitor)
            body = .reply(message)
        case .recovery(var message):
            try message.visit(&visitor)
            body = .recovery(message)
        case .query(var message):
            try message.visit(&visitor)
            body = .query(message)
        case .queryReply(var message):
            try message.visit(&visitor)
            body = .queryReply(message)
        case .message(var message):
            try message.visit(&visitor)
            body = .message(message)
        case .recoveryMessage(var message):
            try message.visit(&visitor)
            body = .recoveryMessage(message)
        case .nothing, .unknown: break
        }
        if V.purpose == .read, visitor.remaining > 0 { try visitor.payload("trailing", &trailing) }
    }

    /// The resource that it names; empty when it names none.
    public var resourceName: [UInt8] {
        switch body {
        case .request(let request) where kind == .lookup || kind == .lockRequest || kind == .removeResourceData:
            request.name
        case .message(let message) where kind == .messageRequest || kind == .messageLookup || kind == .messageRemove:
            message.extra
        case .recovery(let recovery)
        where kind == .recoverMessage && (recovery.command == .getMaster || recovery.command == .removeResourceData):
            recovery.data
        case .recoveryMessage(let recovery) where kind == .recoveryLookup: recovery.data
        default: []
        }
    }
}
