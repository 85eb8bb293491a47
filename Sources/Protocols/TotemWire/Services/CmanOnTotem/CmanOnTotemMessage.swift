import WireFormat

/// A message of cman on Totem: the header, a command if the port is 0, and the body (docs/protocol/cman-on-totem.md).
public struct CmanOnTotemMessage: WireMessage {
    public static var protocolName: StaticString { "cman" }
    public static var messageName: StaticString { "data" }

    /// The body that follows the command.
    public enum Body: Sendable {
        case ack
        case portOpened(CmanOnTotemPort)
        case portClosed(CmanOnTotemPort)
        case barrier(CmanOnTotemBarrier)
        case transition(CmanOnTotemTransition)
        case killNode(CmanOnTotemKill)
        case leave(CmanOnTotemLeave)
        case reconfigure(CmanOnTotemReconfigure)
        case portEnquiry
        case portStatus(CmanOnTotemPortStatus)
        case fenceStatus(CmanOnTotemFenceStatus)
        case joinRequest(CmanOnTotemJoinRequest)
        case joinConfirmation(CmanOnTotemJoinConfirmation)
        /// An application message.
        case data(ByteRange)
        /// An unknown command on port 0. The rest of the message is trailing bytes.
        case unknown(command: UInt8)
        /// A message to port 0 that has no command.
        case none
    }

    /// The underlying Totem generation, which distinguishes the first cman from its successors.
    public let generation: TotemGeneration
    public var header = CmanOnTotemHeader()
    public var body: Body

    /// An application message of no bytes on corosync 1.
    public init() {
        self.init(.data, of: .corosync1)
    }

    /// A message of `kind` on `generation` whose fields are all zero.
    public init(_ kind: CmanOnTotemKind, of generation: TotemGeneration) {
        self.generation = generation
        body =
            switch kind {
            case .ack: .ack
            case .portOpened: .portOpened(CmanOnTotemPort())
            case .portClosed: .portClosed(CmanOnTotemPort())
            case .barrier: .barrier(CmanOnTotemBarrier(of: generation))
            case .transition: .transition(CmanOnTotemTransition(hasVotes: generation == .corosync1))
            case .killNode: .killNode(CmanOnTotemKill(of: generation))
            case .leave: .leave(CmanOnTotemLeave())
            case .reconfigure: .reconfigure(CmanOnTotemReconfigure())
            case .portEnquiry: .portEnquiry
            case .portStatus: .portStatus(CmanOnTotemPortStatus())
            case .fenceStatus: .fenceStatus(CmanOnTotemFenceStatus())
            case .joinRequest: .joinRequest(CmanOnTotemJoinRequest())
            case .joinConfirmation: .joinConfirmation(CmanOnTotemJoinConfirmation())
            case .data: .data(ByteRange())
            }
    }

    /// A message of `kind` of the shape that `bytes` have, with no field read yet.
    @usableFromInline
    init(_ kind: CmanOnTotemKind, _ bytes: ServiceMessageBytes) {
        self.init(kind, of: bytes.generation)
        if kind == .transition, bytes.payload.count > CmanOnTotemHeader.byteCount {
            let content = UnsafeRawBufferPointer(rebasing: bytes.payload[CmanOnTotemHeader.byteCount...])
            body = .transition(CmanOnTotemTransition(matching: content, of: generation, byteOrder: bytes.byteOrder))
        }
    }

    /// A message that no row of the table has: to port 0, without a command or with one that cman does not have.
    package init(matching bytes: ServiceMessageBytes) {
        self.init(.data, of: bytes.generation)
        body =
            bytes.payload.count > CmanOnTotemHeader.byteCount
            ? .unknown(command: bytes.payload[CmanOnTotemHeader.byteCount]) : .none
    }

    /// The message type; nil for an unknown command.
    public var kind: CmanOnTotemKind? {
        switch body {
        case .ack: .ack
        case .portOpened: .portOpened
        case .portClosed: .portClosed
        case .barrier: .barrier
        case .transition: .transition
        case .killNode: .killNode
        case .leave: .leave
        case .reconfigure: .reconfigure
        case .portEnquiry: .portEnquiry
        case .portStatus: .portStatus
        case .fenceStatus: .fenceStatus
        case .joinRequest: .joinRequest
        case .joinConfirmation: .joinConfirmation
        case .data: .data
        case .unknown, .none: nil
        }
    }

    /// The command on port 0.
    @inlinable
    var command: UInt8? {
        if case .unknown(let command) = body { command } else { kind?.command }
    }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try header.visit(&visitor)
        if var command { try visitor.field("cmd", &command, CmanOnTotemKind.commandLabels(of: generation)) }
        switch body {
        case .ack, .portEnquiry, .unknown, .none: break
        case .portOpened(var message):
            try message.visit(&visitor)
            body = .portOpened(message)
        case .portClosed(var message):
            try message.visit(&visitor)
            body = .portClosed(message)
        case .barrier(var message):
            try message.visit(&visitor)
            body = .barrier(message)
        case .transition(var message):
            try message.visit(&visitor)
            body = .transition(message)
        case .killNode(var message):
            try message.visit(&visitor)
            body = .killNode(message)
        case .leave(var message):
            try message.visit(&visitor)
            body = .leave(message)
        case .reconfigure(var message):
            try message.visit(&visitor)
            body = .reconfigure(message)
        case .portStatus(var message):
            try message.visit(&visitor)
            body = .portStatus(message)
        case .fenceStatus(var message):
            try message.visit(&visitor)
            body = .fenceStatus(message)
        case .joinRequest(var message):
            try message.visit(&visitor)
            body = .joinRequest(message)
        case .joinConfirmation(var message):
            try message.visit(&visitor)
            body = .joinConfirmation(message)
        case .data(var range):
            try visitor.payload("data", &range)
            body = .data(range)
        }
    }
}
