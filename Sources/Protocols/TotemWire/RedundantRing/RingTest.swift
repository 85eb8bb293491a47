import WireFormat

/// The two messages of the redundant ring protocol, by the `type` of the common header.
public enum RingTestKind: Int8, Sendable, Hashable, CaseIterable {
    /// Tests a faulty ring.
    case active = 6
    /// The ring works again, and all processors must re-enable it.
    case activate = 7

    /// The message's name in listings.
    public var name: StaticString {
        switch self {
        case .active: "ring-test-active"
        case .activate: "ring-test-activate"
        }
    }
}

/// A packet of the redundant ring protocol of corosync 1 and 2. It circulates on a faulty ring instead of a token, to
/// test whether the ring has recovered (docs/protocol/totem-messages.md#ring-test). It has its own header, and never
/// reaches the single ring protocol.
public struct RingTest: WireMessage, Hashable {
    public static var protocolName: StaticString { "totem" }
    public static var messageName: StaticString { "ring-test" }

    /// The size on the wire, in bytes.
    public static let size = 12

    /// 6 or 7; `RingTestKind` names them.
    public var type: Int8 = 0
    /// 0.
    public var encapsulated: Int8 = 0
    /// The ring under test.
    public var ringNumber: Int32 = 0
    /// The node that started the test.
    public var activator: Int32 = 0

    public init() {}

    /// A message of `kind`.
    public init(_ kind: RingTestKind, ringNumber: Int32, activator: Int32) {
        type = kind.rawValue
        self.ringNumber = ringNumber
        self.activator = activator
    }

    /// The kind of ring test in `datagram` and its sender's byte order; nil if it is not a ring test.
    @inlinable
    public static func identify(_ datagram: UnsafeRawBufferPointer) -> (RingTestKind, ByteOrder)? {
        guard let order = EndianDetector.byteOrder(of: datagram),
            let kind = RingTestKind(rawValue: Int8(bitPattern: datagram[0]))
        else {
            return nil
        }
        return (kind, order)
    }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("type", &type, .labelled { RingTestKind(rawValue: Int8(truncatingIfNeeded: $0))?.name })
        try visitor.field("encapsulated", &encapsulated)
        try EndianDetector.visit(&visitor)
        try visitor.field("ring_number", &ringNumber)
        try visitor.field("nodeid_activator", &activator)
    }
}
