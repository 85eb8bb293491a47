/// The parts of a packet to dissect. Parts that are not requested cost nothing.
public struct Interest: OptionSet, Sendable {
    public let rawValue: UInt16

    public init(rawValue: UInt16) {
        self.rawValue = rawValue
    }

    /// The message type and the dialect.
    public static let message = Interest(rawValue: 1)
    /// The sender, the ring, and the protocols above UDP.
    public static let origin = Interest(rawValue: 2)
    /// Messages that are completed above the outer protocol.
    public static let carried = Interest(rawValue: 4)
    /// The one-line summary, with problems and notes.
    public static let text = Interest(rawValue: 8)
    /// Every field.
    public static let fields = Interest(rawValue: 16)
    /// Numeric data about rings, links and members (`Dissection.facts`).
    public static let facts = Interest(rawValue: 32)
    /// The bytes of cman's data and of the services' messages (`Dissection.payloads`). It needs `carried`.
    package static let payloads = Interest(rawValue: 64)
    /// The datagram inside a security envelope (`Dissection.payloads`).
    static let plaintext = Interest(rawValue: 128)
    /// The bytes of each layer (`Dissection.layers`).
    package static let layers = Interest(rawValue: 256)
    /// All that can be shown.
    public static let everything: Interest = [.message, .origin, .carried, .text, .fields]
}
