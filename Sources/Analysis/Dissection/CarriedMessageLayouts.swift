import TotemWire
import WireFormat

/// A table of messages above totempg, prepared for dissecting them: every layout is compiled for the field tree.
public final class CarriedMessageLayouts: Sendable {
    /// The messages that Ringbridge knows.
    public static let standard = CarriedMessageLayouts(ServiceMessages.self)

    /// Finds the row of a message.
    public let index: ServiceMessageIndex
    private let walks: [Collector.Walk]

    /// The messages of `table`.
    public init<Table: ServiceMessageTable>(_ table: Table.Type) {
        index = ServiceMessageIndex(table)
        var collector = Collector()
        Table.visit(&collector)
        walks = collector.walks
    }

    /// Reads the fields of the message `bytes`, which is that of `row`, and reports them.
    func dissect(_ bytes: ServiceMessageBytes, row: Int, _ dissector: inout WireDissector<FieldTree>) throws(WireError) {
        if let error = walks[row](bytes, &dissector) { throw error }
    }

    private struct Collector: ServiceMessageVisitor {
        /// What went wrong is returned: the compiler (6.3) crashes over such a closure that throws it.
        typealias Walk = @Sendable (ServiceMessageBytes, inout WireDissector<FieldTree>) -> WireError?

        var walks: [Walk] = []

        mutating func message<Layout: WireStructure>(
            _ row: ServiceMessageRow,
            _ body: (@Sendable (Layout) -> ServiceMessage.Body)?,
            _ layout: @escaping @Sendable (ServiceMessageBytes) -> Layout
        ) {
            walks.append { bytes, dissector in
                var message = layout(bytes)
                do throws(WireError) {
                    try message.visit(&dissector)
                    return nil
                } catch {
                    return error
                }
            }
        }
    }
}
