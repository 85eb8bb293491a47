import WireFormat

/// Announces this ring to other rings (docs/protocol/totem-messages.md#merge-detect).
public struct MergeDetect<Dialect: TotemDialect>: WireMessage, Equatable {
    public static var protocolName: StaticString { "totem" }
    public static var messageName: StaticString { TotemMessageKind.mergeDetect.name }

    public var header = Dialect.Header()
    /// The sending representative. In 2005 only the UDP source identifies it.
    public var systemFrom = Dialect.Address()
    public var ring = Dialect.Ring()

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try header.visit(&visitor)
        if !Dialect.hasLayoutOf2005 { try visitor.structure("system_from", &systemFrom) }
        try visitor.ring(&ring, of: Dialect.self)
    }
}
