import TotemWire
import WireFormat

/// A table of the messages above totempg, with every layout specialised for the field tree.
public final class CarriedMessageLayouts: Sendable {
    /// The messages that Ringbridge knows.
    public static let standard = CarriedMessageLayouts()

    /// Finds the row of a message.
    public let index = ServiceMessageIndex.standard
    private let walks: [Collector.Walk]

    private init() {
        var collector = Collector()
        ServiceMessages.visit(&collector)
        walks = collector.walks
    }

    /// Reads and reports the fields of `bytes`, with the layout of `row`.
    func dissect(_ bytes: ServiceMessageBytes, row: Int, _ dissector: inout WireDissector<FieldTree>) throws(WireError)
    {
        if let error = walks[row](bytes, &dissector) { throw error }
    }

    private struct Collector: ServiceMessageVisitor {
        /// The error is returned, because the Swift 6.3 compiler crashes on such a closure if it throws.
        typealias Walk = @Sendable (ServiceMessageBytes, inout WireDissector<FieldTree>) -> WireError?

        var walks: [Walk] = []

        mutating func message<Layout: WireStructure>(
            _ row: ServiceMessageRow,
            _ body: @escaping @Sendable (Layout) -> ServiceMessage.Body,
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
