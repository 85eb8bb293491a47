/// The first difference between what two builds send as one kind of message.
package struct WireChange: Sendable, Encodable, Equatable {
    /// In the order in which they are likely to explain a failure.
    package enum Kind: String, Sendable, Encodable, CaseIterable {
        /// Another dialect or encryption.
        case format
        case renumbered
        /// The services are synchronised in another order.
        case order
        /// Fields have moved, or the message is shorter.
        case layout
        /// A field has another value for the same action.
        case value
        /// Another port or compression.
        case setting
        /// All known fields are in place, and more bytes follow.
        case appended
        /// The decoder has no layout that fits, so the message could not be compared.
        case unknown
    }

    /// The bytes that one build has at the offset of the difference.
    package struct Excerpt: Sendable, Encodable, Equatable {
        static let byteCount = 16

        package var build: String
        /// In hexadecimal; empty if the message ends before the offset.
        package var bytes: String
        /// Of the whole message.
        package var length: Int
        package var capture: String
        package var frame: Int

        init(of message: SentMessage, at offset: Int, build: String) {
            let shown = message.bytes.dropFirst(offset).prefix(Self.byteCount)
            self.build = build
            bytes = shown.map { ($0 < 0x10 ? "0" : "") + String($0, radix: 16) }.joined(separator: " ")
            length = message.length
            capture = message.capture
            frame = message.frame
        }
    }

    package var kind: Kind
    package var message: String
    package var field: String?
    /// From the start of the message.
    package var offset: Int
    package var summary: String
    /// The old build's first. A build that has not sent the message has none.
    package var excerpts: [Excerpt]
}
