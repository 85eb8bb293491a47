internal import Dissection
internal import WireFormat

/// One decoded packet.
public struct Packet: Sendable, CustomStringConvertible {
    /// The value of a field. A literal compares with it, as in `value == 3` or `value == "alpha"`.
    public enum Value: Sendable, Hashable, ExpressibleByIntegerLiteral, ExpressibleByStringLiteral {
        /// A time is in nanoseconds.
        case number(Int128)
        /// An IP address is text too.
        case text(String)
        /// A payload, a digest or other binary data.
        case bytes([UInt8])

        /// A number.
        public init(integerLiteral value: Int128) { self = .number(value) }

        /// A text.
        public init(stringLiteral value: String) { self = .text(value) }
    }

    /// Its number in the capture, from 1 on.
    public let frame: Int
    /// The kind of its message, such as `hello` or `token`.
    public let message: String
    private let values: [String: [Value]]

    static let catalogue = FieldCatalogue()

    init(_ packet: Dissection, values: [String: [NamedValues.Value]]) {
        frame = packet.frame
        message = packet.message.description
        self.values = values.mapValues { list in
            list.map { value in
                switch value {
                case .number(let number): .number(number)
                case .text(let text): .text(text)
                case .bytes(let bytes): .bytes(bytes)
                }
            }
        }
    }

    /// The first value of the field `name`; nil if this packet has none. It throws if no packet could have one.
    public subscript(name: String) -> Value? {
        get throws { try values(of: name).first }
    }

    /// All values of a field that `ringbridge fields` lists, in the order of the wire. It throws for any other name.
    public func values(of name: String) throws -> [Value] {
        if let found = values[name] { return found }
        guard NamedValues.hasValues(name, in: Self.catalogue) else {
            throw UsageError("\(name) is no field with a value; `ringbridge fields` lists those")
        }
        return []
    }

    /// Its frame number, and the summary that `ringbridge decode` prints.
    public var description: String {
        guard case .text(let summary)? = values["summary"]?.first else { return "frame \(frame): \(message)" }
        return "frame \(frame): \(summary)"
    }
}
