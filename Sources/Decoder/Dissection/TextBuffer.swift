import WireFormat

/// A text buffer that is filled incrementally and cleared as a whole. It reuses its memory, so a renderer allocates
/// nothing per packet.
public struct TextBuffer: Sendable {
    /// The text, followed by spare capacity.
    private var storage: [UInt8] = []
    /// Number of bytes of UTF-8.
    public private(set) var count = 0
    private let digits = DigitTable.shared

    public init() {}

    /// The text as UTF-8.
    public var bytes: ArraySlice<UInt8> { storage[..<count] }

    /// Makes room for `count` bytes.
    public mutating func reserve(_ count: Int) {
        if count > storage.count { grow(by: count - self.count) }
    }

    /// Empties the text and keeps its memory.
    public mutating func removeAll() {
        count = 0
    }

    /// Removes the last byte.
    mutating func removeLast() {
        count -= 1
    }

    /// Removes everything after the first `count` bytes.
    mutating func truncate(to count: Int) {
        self.count = min(count, self.count)
    }

    @inline(never)
    private mutating func grow(by room: Int) {
        storage.append(contentsOf: repeatElement(0, count: max(count + room, 2 * storage.count, 256) - storage.count))
    }

    /// Reserves `room` bytes and passes them to `write`, which returns the number that it wrote.
    @inline(__always)
    private mutating func extend(_ room: Int, _ write: (UnsafeMutablePointer<UInt8>) -> Int) {
        if storage.count &- count < room { grow(by: room) }
        let start = count
        count = storage.withUnsafeMutableBufferPointer { buffer in
            guard let base = buffer.baseAddress else { return start }
            return start &+ write(base + start)
        }
    }

    @inline(__always)
    mutating func append(byte: UInt8) {
        extend(1) {
            $0.pointee = byte
            return 1
        }
    }

    @inline(__always)
    mutating func append(_ more: UnsafeRawBufferPointer) {
        guard let source = more.baseAddress else { return }
        extend(more.count) {
            UnsafeMutableRawPointer($0).copyMemory(from: source, byteCount: more.count)
            return more.count
        }
    }

    /// Appends a constant text.
    @inline(__always)
    public mutating func append(_ text: StaticString) {
        append(UnsafeRawBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    // Disfavoured so that a literal becomes a StaticString, and not a String that is constructed on every call.
    @_disfavoredOverload
    package mutating func append(_ text: String) {
        append(bytes: text.utf8)
    }

    mutating func append(bytes more: some Collection<UInt8>) {
        let isContiguous: Void? = more.withContiguousStorageIfAvailable { append(UnsafeRawBufferPointer($0)) }
        if isContiguous == nil {
            for byte in more { append(byte: byte) }
        }
    }

    // MARK: Writing into reserved room

    /// Reserves `room` bytes, of which `body` writes as many as it needs.
    @inline(__always)
    mutating func write(atMost room: Int, _ body: (inout TextWriter) -> Void) {
        let digits = digits
        extend(room &+ TextWriter.overrun) {
            var writer = TextWriter($0, room: room, digits)
            body(&writer)
            return writer.place - $0
        }
    }

    /// Appends another text.
    @inline(__always)
    mutating func append(contentsOf other: borrowing TextBuffer) {
        other.withBytes { append($0) }
    }

    /// Calls `body` with the text, without copying it.
    @inline(__always)
    package borrowing func withBytes(_ body: (UnsafeRawBufferPointer) -> Void) {
        let count = count
        storage.withUnsafeBytes { body(UnsafeRawBufferPointer(start: $0.baseAddress, count: count)) }
    }

    // MARK: Numbers

    @inline(__always)
    package mutating func append(_ number: some BinaryInteger) {
        append("", number)
    }

    /// Appends a constant text, followed by a number.
    @inline(__always)
    package mutating func append(_ label: StaticString, _ number: some BinaryInteger) {
        let isNegative = number < 0
        let magnitude = UInt64(number.magnitude)
        write(atMost: label.utf8CodeUnitCount + TextWriter.Limit.number) {
            $0.append(label)
            if isNegative { $0.append(byte: UInt8(ascii: "-")) }
            $0.append(magnitude)
        }
    }

    /// A number with at least `width` digits.
    mutating func append(magnitude: UInt64, width: Int = 1) {
        write(atMost: max(width, TextWriter.Limit.number)) { $0.append(magnitude: magnitude, width: width) }
    }

    /// `0x` and at least `width` hexadecimal digits.
    mutating func append(hexadecimal number: UInt64, width: Int = 1) {
        write(atMost: max(width, 16) + 2) { $0.append(hexadecimal: number, width: width) }
    }

    mutating func append(hexadecimalByte byte: UInt8) {
        write(atMost: 2) { $0.append(hexadecimalByte: byte) }
    }

    /// Two hexadecimal digits per byte.
    mutating func append(hexadecimal run: UnsafeRawBufferPointer) {
        write(atMost: 2 * run.count) { $0.append(hexadecimalOf: run) }
    }

    /// A time or duration in nanoseconds as seconds with nine decimals.
    package mutating func append(seconds nanoseconds: Int64) {
        write(atMost: TextWriter.Limit.seconds) { $0.append(seconds: nanoseconds) }
    }

    // MARK: Addresses

    @inline(__always)
    mutating func append(_ address: IPAddress) {
        write(atMost: TextWriter.Limit.address) { $0.append(address) }
    }

    /// `address:port`, IPv6 as `[address]:port`.
    mutating func append(_ endpoint: Endpoint) {
        if let number = endpoint.address.ipv4Number {
            write(atMost: 21) {
                $0.append(ipv4: number)
                $0.append(byte: UInt8(ascii: ":"))
                $0.append(UInt32(endpoint.port))
            }
        } else {
            append(byte: UInt8(ascii: "["))
            append(endpoint.address)
            append("]:")
            append(magnitude: UInt64(endpoint.port))
        }
    }

    /// Spaces up to column `column`, counted in bytes from `start`.
    mutating func pad(to column: Int, from start: Int) {
        while count - start < column { append(byte: UInt8(ascii: " ")) }
    }

    // MARK: Untrusted text

    /// Appends untrusted text from a packet. UTF-8 without control and format characters is copied unchanged. In any
    /// other text, every byte that is not printable ASCII becomes `\xNN`, and a backslash becomes `\\`.
    package mutating func append(foreign text: UnsafeRawBufferPointer) {
        guard !isPlain(text) else { return append(text) }
        for byte in text {
            switch byte {
            case UInt8(ascii: "\\"): append("\\\\")
            case 0x20..<0x7F: append(byte: byte)
            default:
                append("\\x")
                append(hexadecimalByte: byte)
            }
        }
    }

    /// Appends an untrusted name or comment from a file, with the same escapes.
    mutating func append(foreign text: consuming String) {
        text.withUTF8 { append(foreign: UnsafeRawBufferPointer($0)) }
    }

    private func isPlain(_ text: UnsafeRawBufferPointer) -> Bool {
        var ascii = true
        for byte in text {
            if byte < 0x20 || byte == 0x7F { return false }
            if byte >= 0x80 { ascii = false }
        }
        return ascii || Self.isPrintable(text)
    }

    /// Whether `text` is UTF-8 that a terminal displays without side effects. The format characters include those that
    /// change the direction of text.
    @inline(never)
    private static func isPrintable(_ text: UnsafeRawBufferPointer) -> Bool {
        guard let string = String(validating: text, as: UTF8.self) else { return false }
        return string.unicodeScalars.allSatisfy { scalar in
            if scalar.isASCII { return true }
            switch scalar.properties.generalCategory {
            case .control, .format, .lineSeparator, .paragraphSeparator: return false
            default: return true
            }
        }
    }

    // MARK: JSON

    /// Appends an escaped JSON string. `text` is UTF-8.
    mutating func append(quoted text: some Collection<UInt8>) {
        let isContiguous: Void? = text.withContiguousStorageIfAvailable { append(quoted: UnsafeRawBufferPointer($0)) }
        if isContiguous == nil {
            Array(text).withUnsafeBytes { append(quoted: $0) }
        }
    }

    mutating func append(quoted text: UnsafeRawBufferPointer) {
        append(byte: UInt8(ascii: "\""))
        append(escaped: text)
        append(byte: UInt8(ascii: "\""))
    }

    /// The inside of a JSON string.
    mutating func append(escaped text: UnsafeRawBufferPointer) {
        guard Self.needsEscapes(text) else { return append(text) }
        for byte in text { append(escaped: byte) }
    }

    /// Whether a byte below 0x20, a quote or a backslash is in `text`.
    private static func needsEscapes(_ text: UnsafeRawBufferPointer) -> Bool {
        // Tests eight bytes at once. A byte is below a small `limit` if subtracting the limit sets its upper bit, which
        // was clear before. Bytes after the first match may be marked too, which does not matter.
        @inline(always)
        func marks(at place: Int) -> UInt64 {
            let ones: UInt64 = 0x0101_0101_0101_0101
            let word = text.loadUnaligned(fromByteOffset: place, as: UInt64.self)
            let quotes = word ^ (ones &* UInt64(UInt8(ascii: "\"")))
            let backslashes = word ^ (ones &* UInt64(UInt8(ascii: "\\")))
            return ((word &- (ones &* 0x20)) | (quotes &- ones) | (backslashes &- ones)) & ~word
        }
        guard text.count >= 8 else {
            return text.contains { $0 < 0x20 || $0 == UInt8(ascii: "\"") || $0 == UInt8(ascii: "\\") }
        }
        // The last eight bytes may overlap the previous word.
        var found = marks(at: text.count &- 8)
        for word in 0..<text.count / 8 { found |= marks(at: 8 &* word) }
        return found & 0x8080_8080_8080_8080 != 0
    }

    private mutating func append(escaped byte: UInt8) {
        switch byte {
        case UInt8(ascii: "\""): append("\\\"")
        case UInt8(ascii: "\\"): append("\\\\")
        case 0..<0x20:
            append("\\u00")
            append(hexadecimalByte: byte)
        default: append(byte: byte)
        }
    }

    /// A JSON string of a protocol's text: `append(foreign:)`, escaped.
    mutating func append(quotedForeign text: UnsafeRawBufferPointer) {
        guard !isPlain(text) else { return append(quoted: text) }
        var escaped = TextBuffer()
        escaped.append(foreign: text)
        append(quoted: escaped.bytes)
    }

    mutating func append(quoted text: StaticString) {
        append(quoted: UnsafeRawBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }
}

/// A list of texts that share one buffer and are cleared together.
public struct TextList: Sendable {
    private var buffer = TextBuffer()
    /// The end offset of each text. Entries after the first `count` are stale.
    private var ends: [Int] = []
    public private(set) var count = 0

    public init() {}

    public var isEmpty: Bool { count == 0 }

    mutating func removeAll() {
        count = 0
        buffer.removeAll()
    }

    /// Drops all texts but the first.
    mutating func keepFirst() {
        guard count > 1 else { return }
        count = 1
        buffer.truncate(to: ends[0])
    }

    /// Adds the text that `build` appends to its argument.
    mutating func add(_ build: (inout TextBuffer) -> Void) {
        build(&buffer)
        endText()
    }

    /// Adds a number between two constant texts.
    @inline(never)
    mutating func add(_ before: StaticString, _ number: Int, _ behind: StaticString = "") {
        @inline(always)
        func write(_ line: inout TextWriter) {
            line.append(phrase: UnsafeRawBufferPointer(start: before.utf8Start, count: before.utf8CodeUnitCount))
            line.append(number)
            if behind.utf8CodeUnitCount > 0 { line.append(behind) }
        }
        buffer.write(atMost: before.utf8CodeUnitCount + TextWriter.Limit.number + behind.utf8CodeUnitCount, write)
        endText()
    }

    @inline(__always)
    private mutating func endText() {
        if count < ends.count { ends[count] = buffer.count } else { ends.append(buffer.count) }
        count += 1
    }

    /// The text at `index` as UTF-8.
    public subscript(index: Int) -> ArraySlice<UInt8> {
        precondition(index < count)
        return buffer.bytes[(index == 0 ? 0 : ends[index - 1])..<ends[index]]
    }

    /// Calls `body` with the text at `index`, without copying it.
    @inline(__always)
    borrowing func withBytes(at index: Int, _ body: (UnsafeRawBufferPointer) -> Void) {
        let range = (index == 0 ? 0 : ends[index - 1])..<ends[index]
        buffer.withBytes { body(UnsafeRawBufferPointer(rebasing: $0[range])) }
    }

    /// Bytes of all texts together.
    var byteCount: Int { buffer.count }

    /// All texts.
    public var strings: [String] { (0..<count).map { String(decoding: self[$0], as: UTF8.self) } }
}
