import WireFormat

/// A display filter, which selects the packets to show. It is compiled once and evaluated without allocating. The
/// language is a subset of Wireshark's; see docs/analysis/decoding.md#display-filters.
public struct DisplayFilter: Sendable {
    enum Node: Sendable {
        case and(Int, Int)
        case or(Int, Int)
        case not(Int)
        /// An index into the tests.
        case test(Int)
    }

    private let nodes: [Node]
    private let tests: [FilterTest]
    /// The location of the values for each test.
    private let sources: [FieldReader.Source]
    private let root: Int
    private var reader: FieldReader

    /// Compiles `text`. Every name is looked up in `catalogue`, and every value is checked against the type of its
    /// field.
    public init(_ text: String, catalogue: FieldCatalogue) throws(FilterError) {
        var parser = FilterParser(text, catalogue: catalogue)
        root = try parser.parse()
        nodes = parser.nodes
        tests = parser.tests
        var reader = FieldReader()
        sources = tests.map { reader.source(of: $0.field) }
        self.reader = reader
    }

    /// The names that the filter looks up. A field is found only if it is in the dissector's `selection`.
    public var references: [FieldReference] { tests.map(\.field) }

    /// Whether `packet` matches the filter.
    public mutating func admits(_ packet: Dissection) -> Bool {
        evaluate(root, packet)
    }

    private mutating func evaluate(_ index: Int, _ packet: Dissection) -> Bool {
        switch nodes[index] {
        case .and(let left, let right): evaluate(left, packet) && evaluate(right, packet)
        case .or(let left, let right): evaluate(left, packet) || evaluate(right, packet)
        case .not(let operand): !evaluate(operand, packet)
        case .test(let place): tests[place].holds(for: packet, from: sources[place], &reader)
        }
    }
}

/// Why a filter cannot be used, and where in its text.
public struct FilterError: Error, Sendable, CustomStringConvertible {
    /// The problem and its remedy.
    public var reason: String
    /// The filter.
    public var text: String
    /// The offending part of the text, in UTF-8 bytes.
    public var range: Range<Int>

    /// The reason, followed by the filter with the offending part marked.
    public var description: String {
        let bytes = Array(text.utf8)
        // Columns count characters, not bytes.
        let before = String(decoding: bytes[..<min(range.lowerBound, bytes.count)], as: UTF8.self).count
        let marked = String(
            decoding: bytes[min(range.lowerBound, bytes.count)..<min(range.upperBound, bytes.count)],
            as: UTF8.self
        ).count
        let mark = "^" + String(repeating: "~", count: max(0, marked - 1))
        return "display filter: \(reason)\n    \(text)\n    \(String(repeating: " ", count: before))\(mark)"
    }
}
