import Glibc
import WireFormat

/// Walks over the start tags of an XML document, and checks that the elements nest.
///
/// A field of the decoder is a range of the packet's bytes, which XML libraries do not report for attributes. For the
/// same reason, entities stay as they are. The memory is reused for each document.
struct XMLTags {
    enum Failure: Error, Equatable {
        case malformed(offset: Int)
        /// The text names the limit.
        case exceeds(String)
    }

    /// A CIB inside a message has about 15 levels.
    static let depthLimit = 64
    static let attributeLimit = 1024

    /// The number of elements around the current one.
    private(set) var depth = 0
    private(set) var bytes = UnsafeRawBufferPointer(start: nil, count: 0)
    private var name = ByteRange()
    private var attributes: [(name: ByteRange, value: ByteRange)] = []
    private var openElements: [ByteRange] = []
    private var offset = 0
    private var end = 0
    private var hasRoot = false

    /// From the name of the current element to the end of its start tag.
    var range: ByteRange { ByteRange(start: name.start, count: offset - name.start) }

    /// Starts on the document at `range`, which may end with a NUL. All ranges refer to `bytes`.
    mutating func begin(_ bytes: UnsafeRawBufferPointer, _ range: ByteRange) {
        self.bytes = bytes
        offset = range.start
        end = bytes[range.range].firstIndex(of: 0) ?? range.end
        openElements.removeAll(keepingCapacity: true)
        hasRoot = false
    }

    /// Moves to the next start tag; false at the end of the document.
    mutating func next() throws(Failure) -> Bool {
        while skip(past: "<") {
            if take("/") {
                try readEndTag()
            } else if let close = takeOtherMarkup() {
                try require(skip(past: close))
            } else {
                try readStartTag()
                return true
            }
        }
        try require(hasRoot && openElements.isEmpty)
        return false
    }

    func isNamed(_ text: StaticString) -> Bool { bytes.holds(text, at: name) }

    /// The value of an attribute of the current element.
    subscript(attribute: StaticString) -> ByteRange? {
        attributes.first { bytes.holds(attribute, at: $0.name) }?.value
    }

    private mutating func readStartTag() throws(Failure) {
        depth = openElements.count
        try require(depth > 0 || !hasRoot)
        guard depth < Self.depthLimit else { throw .exceeds("\(Self.depthLimit) levels") }
        hasRoot = true
        name = try readName()
        attributes.removeAll(keepingCapacity: true)
        while !take("/>") {
            if take(">") { return openElements.append(name) }
            guard attributes.count < Self.attributeLimit else {
                throw .exceeds("\(Self.attributeLimit) attributes in one element")
            }
            try readAttribute()
        }
    }

    private mutating func readAttribute() throws(Failure) {
        let attribute = try readName()
        try require(take("="))
        skipSpaces()
        let start = offset + 1
        try require(take("'") ? skip(past: "'") : take("\"") && skip(past: "\""))
        attributes.append((attribute, ByteRange(start: start, count: offset - 1 - start)))
        skipSpaces()
    }

    private mutating func readEndTag() throws(Failure) {
        let closed = try readName()
        guard let open = openElements.popLast(), bytes[open.range].elementsEqual(bytes[closed.range]), take(">") else {
            throw .malformed(offset: closed.start)
        }
    }

    /// Enters a comment, a processing instruction or character data, and returns the text that ends it.
    private mutating func takeOtherMarkup() -> StaticString? {
        if take("!--") { return "-->" }
        if take("?") { return "?>" }
        if take("![CDATA[") { return "]]>" }
        return nil
    }

    /// Also skips the spaces after the name.
    private mutating func readName() throws(Failure) -> ByteRange {
        let start = offset
        while offset < end, Self.isOfName(bytes[offset]) { offset += 1 }
        try require(offset > start)
        defer { skipSpaces() }
        return ByteRange(start: start, count: offset - start)
    }

    /// More lenient than XML, because Pacemaker turns the names of parameters into attributes without checking them.
    private static func isOfName(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "<", ">", "/", "=", "\"", "'", "!": false
        default: byte > UInt8(ascii: " ")
        }
    }

    private mutating func skipSpaces() {
        while offset < end, bytes[offset] <= UInt8(ascii: " ") { offset += 1 }
    }

    @inline(__always)
    private mutating func take(_ text: StaticString) -> Bool {
        let next = ByteRange(start: offset, count: text.utf8CodeUnitCount)
        guard next.end <= end, bytes.holds(text, at: next) else { return false }
        offset = next.end
        return true
    }

    private mutating func skip(past text: StaticString) -> Bool {
        while let found = bytes[offset..<end].firstIndex(of: text.utf8Start[0]) {
            offset = found
            if take(text) { return true }
            offset += 1
        }
        offset = end
        return false
    }

    private func require(_ isWellFormed: Bool) throws(Failure) {
        if !isWellFormed { throw .malformed(offset: offset) }
    }
}

extension UnsafeRawBufferPointer {
    /// Whether the bytes at `range`, which must be inside the buffer, are `text`.
    @inline(__always)
    func holds(_ text: StaticString, at range: ByteRange?) -> Bool {
        guard let range, range.count == text.utf8CodeUnitCount, let baseAddress else { return false }
        return memcmp(baseAddress + range.start, text.utf8Start, range.count) == 0
    }

    /// The offset of the first `text` within `range`.
    func offset(of text: StaticString, in range: ByteRange) -> Int? {
        let count = text.utf8CodeUnitCount
        return range.range.dropLast(count - 1).first { holds(text, at: ByteRange(start: $0, count: count)) }
    }
}
