import CArchive
import Glibc

/// The unread part of a line. It does not own the bytes.
struct Cursor {
    private var start: UnsafePointer<UInt8>?
    private(set) var count: Int

    init(_ bytes: UnsafeRawBufferPointer) {
        start = bytes.baseAddress?.assumingMemoryBound(to: UInt8.self)
        count = bytes.count
    }

    var bytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: start, count: count) }
    var text: String { String(decoding: bytes, as: UTF8.self) }
    var isEmpty: Bool { count == 0 }

    /// The byte at `offset`; 0 beyond the end.
    subscript(offset: Int) -> UInt8 {
        guard let start, offset >= 0, offset < count else { return 0 }
        return start[offset]
    }

    func contains(_ byte: UInt8) -> Bool { start.map { memchr($0, Int32(byte), count) != nil } ?? false }

    func prefix(_ length: Int) -> Cursor {
        var result = self
        if length < count { result.count = length }
        return result
    }

    mutating func advance(_ length: Int) {
        let length = length < count ? length : count
        start = start?.advanced(by: length)
        count -= length
    }

    func starts(with word: StaticString) -> Bool {
        guard let start, count >= word.utf8CodeUnitCount else { return false }
        return memcmp(start, word.utf8Start, word.utf8CodeUnitCount) == 0
    }

    func equals(_ word: StaticString) -> Bool { count == word.utf8CodeUnitCount && starts(with: word) }

    func equals(_ other: [UInt8]) -> Bool {
        guard let start, count == other.count else { return count == other.count }
        return memcmp(start, other, count) == 0
    }

    /// Where `word`, which is not empty, first occurs.
    func offset(of word: [UInt8]) -> Int? {
        guard let start, let found = memmem(start, count, word, word.count) else { return nil }
        return UnsafeRawPointer(found) - UnsafeRawPointer(start)
    }

    /// Consumes `word` if it comes next.
    @discardableResult
    mutating func skip(_ word: StaticString) -> Bool {
        guard starts(with: word) else { return false }
        advance(word.utf8CodeUnitCount)
        return true
    }

    mutating func skipSpaces() {
        while self[0] == 0x20 || self[0] == 0x09 { advance(1) }
    }

    mutating func trimEnd() {
        while count > 0, self[count - 1] <= 0x20 { count -= 1 }
    }

    /// Consumes everything before the first space or one of the `stops`.
    mutating func word(until stops: StaticString = "") -> Cursor {
        var length = 0
        while self[length] > 0x20, memchr(stops.utf8Start, Int32(self[length]), stops.utf8CodeUnitCount) == nil {
            length += 1
        }
        defer { advance(length) }
        return prefix(length)
    }

    /// Consumes up to `limit` digits, and at least `minimum`. `limit` is at most 18.
    mutating func number(minimum: Int = 1, limit: Int = 18) -> Int? {
        var value = 0
        var length = 0
        while length < limit, self[length] >= 0x30, self[length] <= 0x39 {
            value = value * 10 + Int(self[length] - 0x30)
            length += 1
        }
        guard length >= minimum else { return nil }
        advance(length)
        return value
    }
}

/// A message in which `{}` matches any text. The pattern is anchored at the start of a line, but not at its end.
struct Pattern: Sendable, ExpressibleByStringLiteral {
    private let literals: [[UInt8]]
    /// The first byte of every match; nil if the pattern begins with `{}`.
    let initial: UInt8?

    init(stringLiteral template: String) {
        literals = template.split(separator: "{", omittingEmptySubsequences: false).map {
            Array($0.utf8.drop { $0 == 0x7D })
        }
        initial = literals[0].first
    }

    /// The text that each `{}` matched. Matching is non-greedy, but a final `{}` gets the rest of the line.
    func match(_ line: Cursor) -> [Cursor]? {
        if let initial, line[0] != initial { return nil }
        var rest = line
        guard rest.prefix(literals[0].count).equals(literals[0]) else { return nil }
        rest.advance(literals[0].count)
        var values: [Cursor] = []
        for literal in literals.dropFirst() {
            guard let length = literal.isEmpty ? rest.count : rest.offset(of: literal) else { return nil }
            values.append(rest.prefix(length))
            rest.advance(length + literal.count)
        }
        return values
    }
}
