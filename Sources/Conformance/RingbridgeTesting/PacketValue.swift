internal import Dissection
internal import Glibc
internal import Synchronization
internal import Testing
internal import WireFormat

extension Packet {
    /// The value of a field: a number, a text or bytes. A literal compares with it, as in `value == 3` or
    /// `value == "alpha"`, and so does a number's name, as in `value == "NEWNODE"`.
    ///
    /// A comparison that could not be true for any packet, such as that of a number with a misspelt name, fails the
    /// current test.
    public struct Value: Sendable, ExpressibleByIntegerLiteral, ExpressibleByStringLiteral {
        private let content: NamedValues.Value
        /// Nil for a value that the test has made.
        private let field: String?

        init(_ content: NamedValues.Value, field: String? = nil) {
            self.content = content
            self.field = field
        }

        /// A number.
        public init(integerLiteral value: Int128) { self = .number(value) }

        /// A text, an IP address, or the name of a number.
        public init(stringLiteral value: String) { self = .text(value) }

        /// A number to compare with.
        public static func number(_ number: Int128) -> Value { Value(.number(number)) }

        /// A text to compare with.
        public static func text(_ text: String) -> Value { Value(.text(text)) }

        /// Bytes to compare with.
        public static func bytes(_ bytes: [UInt8]) -> Value { Value(.bytes(bytes)) }

        /// Its number, if it is one. A time is in nanoseconds.
        public var number: Int128? { if case .number(let number, _) = content { number } else { nil } }

        /// The name of its number, or those of the flags that are set in it.
        public var names: [String] { if case .number(_, let names) = content { names } else { [] } }

        /// Its text, if it is a text or an IP address.
        public var text: String? {
            switch content {
            case .text(let text): text
            case .address(let address): address.description
            case .number, .bytes: nil
            }
        }

        /// Its bytes, if it is a payload, a digest or other binary data.
        public var bytes: [UInt8]? { if case .bytes(let bytes) = content { bytes } else { nil } }
    }
}

extension Packet.Value: CustomStringConvertible {
    /// Such as `1 (NEWNODE)`, `"alpha"` or `bytes 01ff`.
    public var description: String {
        switch content {
        case .number(let number, let names): names.isEmpty ? "\(number)" : "\(number) (\(names.joined(separator: " ")))"
        case .address(let address): address.description
        case .text(let text): text.debugDescription
        case .bytes(let bytes): "bytes " + bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
        }
    }
}

extension Packet.Value: Comparable {
    /// As in a display filter, a name may be written in any case, and a flag's name matches if the flag is set.
    public static func == (left: Self, right: Self) -> Bool {
        let (value, other) = left.field == nil ? (right, left) : (left, right)
        switch (value.content, other.content) {
        case (.number(_, let names), .text(let name)) where other.field == nil && name.first?.isNumber != true:
            if names.contains(where: { $0.lowercased() == name.lowercased() }) { return true }
            value.requirePossible(name)
            return false
        case (.text(let text), .text(let expected)) where text != expected && other.field == nil:
            value.requirePossible(expected)
            return false
        default: return order(left, right) == 0
        }
    }

    /// Numbers and addresses are ordered by value, and texts and bytes as in a dictionary.
    public static func < (left: Self, right: Self) -> Bool { order(left, right) == -1 }

    /// Nil for values of different kinds.
    private static func order(_ left: Self, _ right: Self) -> Int? {
        func sign<Ordered: Comparable>(_ left: Ordered, _ right: Ordered) -> Int {
            left < right ? -1 : left == right ? 0 : 1
        }
        switch (left.content, right.content) {
        case (.number(let left, _), .number(let right, _)): return sign(left, right)
        case (.text(let left), .text(let right)): return sign(left, right)
        case (.bytes(let left), .bytes(let right)):
            return left == right ? 0 : left.lexicographicallyPrecedes(right) ? -1 : 1
        default:
            if let left = left.address, let right = right.address { return sign(left, right) }
            fail("\(left.phrase) cannot be compared with \(right.phrase), which is of another kind")
            return nil
        }
    }

    private var address: IPAddress? {
        switch content {
        case .address(let address): address
        case .text(let text): IPAddress(text)
        case .number, .bytes: nil
        }
    }

    private var phrase: String { field.map { "\(self) of \($0)" } ?? description }

    /// What the compiler of filters says against each comparison; nil for nothing. Asking it takes a millisecond.
    private static let objections = Mutex<[String: String?]>([:])

    private func requirePossible(_ text: String) {
        guard let field else { return }
        let escaped = text.utf8.map { byte in
            let isPlain = (0x20..<0x7F).contains(byte) && !"\"\\".utf8.contains(byte)
            return isPlain ? String(UnicodeScalar(byte)) : "\\x" + (byte < 16 ? "0" : "") + String(byte, radix: 16)
        }
        let filter = "\(field) == \"\(escaped.joined())\""
        let objection: String? = Self.objections.withLock { objections in
            if let known = objections[filter] { return known }
            var objection: String?
            do throws(FilterError) {
                _ = try DisplayFilter(filter, catalogue: Packet.catalogue)
            } catch {
                objection = error.reason
            }
            objections[filter] = .some(objection)
            return objection
        }
        if let objection { Self.fail("\(filter) is never true: \(objection)") }
    }

    /// An operator cannot throw. Outside Swift Testing, as in XCTest, there is no test to fail either.
    private static func fail(_ reason: String) {
        guard Test.current == nil else {
            Issue.record(Comment(rawValue: reason))
            return
        }
        let line = "RingbridgeTesting: \(reason)\n"
        _ = write(STDERR_FILENO, line, line.utf8.count)
    }
}
