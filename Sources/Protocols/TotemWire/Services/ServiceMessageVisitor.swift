import WireFormat

/// Visits the rows of `ServiceMessages` in order. It is specialised for each message's layout, so that no field goes
/// through a witness table.
public protocol ServiceMessageVisitor {
    /// A message. `layout` makes one whose fields are all zero, of the shape that the given bytes have. `body` puts it
    /// into a case of `ServiceMessage.Body`.
    mutating func message<Layout: WireStructure>(
        _ row: ServiceMessageRow,
        _ body: @escaping @Sendable (Layout) -> ServiceMessage.Body,
        _ layout: @escaping @Sendable (ServiceMessageBytes) -> Layout
    )
}

/// A message as received, for layouts that differ between senders.
public struct ServiceMessageBytes {
    /// The whole message; empty when writing or describing.
    public var payload: UnsafeRawBufferPointer
    /// The generation of its sender.
    public var generation: TotemGeneration
    /// The byte order of its sender.
    public var byteOrder: ByteOrder

    /// The message `payload`.
    @inlinable
    public init(_ payload: UnsafeRawBufferPointer, of generation: TotemGeneration, byteOrder: ByteOrder) {
        self.payload = payload
        self.generation = generation
        self.byteOrder = byteOrder
    }

    /// No message.
    @inlinable
    public init(noneOf generation: TotemGeneration) {
        self.init(UnsafeRawBufferPointer(start: nil, count: 0), of: generation, byteOrder: .little)
    }
}

extension ServiceMessageVisitor {
    /// A message that begins with the header of the services.
    @inlinable
    mutating func message<Layout: ServiceLayout>(
        _ kind: ServiceMessageKind,
        _ body: @escaping @Sendable (Layout) -> ServiceMessage.Body,
        _ name: StaticString,
        _ place: ServiceMessagePlace,
        _ generations: ClosedRange<TotemGeneration>,
        _ summary: ServiceSummaryPart...
    ) {
        message(ServiceMessageRow(name, place, generations, summary: summary, kind: kind), body) {
            Layout(of: $0.generation)
        }
    }
}
