import WireFormat

/// ACK: acknowledges the `acknowledgement` in its header. In cman-2a, whose header lacks that field, it acknowledges
/// its own `sequence` (docs/protocol/cman-messages.md#ack and #earlier-generations).
public struct CmanAck: Sendable {
    /// Target port of the message that is acknowledged.
    public var remotePort: UInt8 = 0
    /// Bit 0: the port has no listener. Daemons invert this bit.
    public var status: UInt8 = 0
    @usableFromInline var pad: UInt8 = 0
    /// In cman-2a: number of the message that arrived.
    public var sequence: UInt16 = 0
    @usableFromInline var tailPad: UInt16 = 0

    public init() {}

    @inlinable
    mutating func visit<V: WireVisitor>(_ visitor: inout V, of generation: CmanGeneration) throws(WireError) {
        try visitor.field("remote_port", &remotePort)
        try visitor.field("status", &status)
        try visitor.field("pad", &pad, .padding)
        guard generation == .cman2a else { return }
        try visitor.field("acked_seq", &sequence, order: .little, .decimal)
        try visitor.field("tail_pad", &tailPad, order: .little, .padding)
    }
}

/// LISTENREQ and LISTENRESP: whether a program listens on a port (docs/protocol/cman-messages.md#listenreq).
public struct CmanListenQuery: WireStructure {
    /// The port in question.
    public var port: UInt8 = 0
    /// In LISTENRESP: 1 when a program listens.
    public var listening: UInt8 = 0
    @usableFromInline var pad: UInt8 = 0
    /// Chosen by the requester, and returned unchanged.
    public var tag: UInt16 = 0

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("port", &port)
        try visitor.field("listening", &listening)
        try visitor.field("pad", &pad, .padding)
        try visitor.field("tag", &tag, order: .little, .hexadecimal)
    }
}

/// PORTCLOSED: a program closed its port (docs/protocol/cman-messages.md#portclosed).
public struct CmanPortClosed: WireStructure {
    public var port: UInt8 = 0

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("port", &port)
    }
}

/// BARRIER: a node waits at a barrier, or has seen all others wait (docs/protocol/cman-messages.md#barrier).
public struct CmanBarrierMessage: WireStructure {
    /// Longest name.
    public static let maximumNameLength = 32

    /// `CmanBarrierPhase`.
    public var phase: UInt8 = 0
    @usableFromInline var pad: UInt16 = 0
    @usableFromInline var flags: UInt32 = 0
    @usableFromInline var nodes: UInt32 = 0
    @usableFromInline var nameField = InlineArray<33, UInt8>(repeating: 0)
    @usableFromInline var tailPad = InlineArray<3, UInt8>(repeating: 0)

    public init() {}

    /// The barrier's name. The setter truncates a longer one.
    public var name: [UInt8] {
        get {
            var text: [UInt8] = []
            for index in nameField.indices {
                guard nameField[index] != 0 else { break }
                text.append(nameField[index])
            }
            return text
        }
        set {
            for index in nameField.indices {
                nameField[index] = index < newValue.count && index < Self.maximumNameLength ? newValue[index] : 0
            }
        }
    }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("subcmd", &phase, .labelled(CmanBarrierPhase.label))
        try visitor.field("pad", &pad, order: .little, .padding)
        try visitor.field("barrier.flags", &flags, order: .little, .padding)
        try visitor.field("nodes", &nodes, order: .little, .padding)
        try visitor.field("name", &nameField, .text)
        try visitor.field("tail_pad", &tailPad, .padding)
    }
}
