import WireFormat

/// A function of a service that is decoded only up to the header: the locks, message queues and availability framework
/// of openais, whose messages use the native alignment of their C structures.
public struct OpaqueFunction: Sendable, Hashable {
    public let service: ClusterService
    /// Its number within the service.
    public let number: UInt16
    /// The generation that gives it this number.
    public let generation: TotemGeneration

    @usableFromInline
    init(_ service: ClusterService, number: UInt16, of generation: TotemGeneration) {
        self.service = service
        self.number = number
        self.generation = generation
    }
}

/// A message of an `OpaqueFunction`: the header, and bytes.
public struct OpaqueServiceMessage: ServiceStructure, Hashable {
    public static var protocolName: StaticString { "service" }
    public static var messageName: StaticString { "opaque" }

    public var header = ServiceHeader(of: .openais080)
    /// The bytes after the header.
    public var data = ByteRange()

    public init() {}

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.structure("header", &header)
        try visitor.payload("data", &data)
    }
}
