import WireFormat

/// Asks the representative to release a held token (docs/protocol/totem-messages.md#hold-cancel).
public struct HoldCancel<Dialect: TotemDialect>: WireMessage, Equatable {
    public static var protocolName: StaticString { "totem" }
    public static var messageName: StaticString { TotemMessageKind.holdCancel.name }

    public var header = Dialect.Header()
    /// The ring whose token is held.
    public var ring = Dialect.Ring()

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try header.visit(&visitor)
        try visitor.ring(&ring, of: Dialect.self)
    }
}
