/// Splits the text of a filter into tokens. Tokens depend on the context, because addresses and ranges contain
/// characters that are operators elsewhere.
struct FilterScanner {
    let text: String
    private let bytes: [UInt8]
    private(set) var position = 0

    init(_ text: String) {
        self.text = text
        bytes = Array(text.utf8)
    }

    func failure(_ reason: String, _ range: Range<Int>) -> FilterError {
        FilterError(reason: reason, text: text, range: range)
    }

    /// The position of the next token, or the end of the text.
    var here: Range<Int> { position..<min(position + 1, max(bytes.count, position)) }

    mutating func skipSpace() {
        while position < bytes.count, [0x20, 0x09, 0x0A, 0x0D].contains(bytes[position]) { position += 1 }
    }

    mutating func rewind(to earlier: Int) { position = earlier }

    var isAtEnd: Bool { position >= bytes.count }

    /// Consumes `symbol` if it comes next.
    mutating func consume(_ symbol: String) -> Bool {
        skipSpace()
        guard bytes[position...].starts(with: symbol.utf8) else { return false }
        position += symbol.utf8.count
        return true
    }

    /// Consumes the first of `symbols` that comes next. Longer symbols must precede their prefixes in the list.
    mutating func consumeFirst<Value>(of symbols: [(String, Value)]) -> Value? {
        symbols.first { self.consume($0.0) }?.1
    }

    private static func isNameByte(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"):
            true
        case UInt8(ascii: "_"), UInt8(ascii: "."), UInt8(ascii: "-"): true
        default: false
        }
    }

    /// The next word of letters, digits, dots, underscores and hyphens, without consuming it.
    mutating func peekName() -> (name: String, range: Range<Int>)? {
        skipSpace()
        var end = position
        while end < bytes.count, Self.isNameByte(bytes[end]) { end += 1 }
        guard end > position else { return nil }
        return (String(decoding: bytes[position..<end], as: UTF8.self), position..<end)
    }

    mutating func readName() -> (name: String, range: Range<Int>)? {
        guard let next = peekName() else { return nil }
        position = next.range.upperBound
        return next
    }

    /// Consumes `word` if it comes next.
    mutating func consume(word: String) -> Bool {
        guard let next = peekName(), next.name.lowercased() == word else { return false }
        position = next.range.upperBound
        return true
    }

    /// Reads a literal: quoted text, or everything up to a space, comma, bracket or range.
    mutating func readLiteral() throws(FilterError) -> FilterLiteral {
        skipSpace()
        guard position < bytes.count else { throw failure("a value is missing at the end", here) }
        if bytes[position] == UInt8(ascii: "\"") { return try readQuoted(isRaw: false) }
        if bytes[position...].starts(with: "r\"".utf8) {
            position += 1
            return try readQuoted(isRaw: true)
        }
        let start = position
        while position < bytes.count, !" \t\n\r,{}()&|\"".utf8.contains(bytes[position]),
            !bytes[position...].starts(with: "..".utf8)
        {
            position += 1
        }
        guard position > start else { throw failure("a value is expected here", here) }
        return FilterLiteral(bytes: Array(bytes[start..<position]), isQuoted: false, range: start..<position)
    }

    private mutating func readQuoted(isRaw: Bool) throws(FilterError) -> FilterLiteral {
        let start = position
        position += 1
        var value: [UInt8] = []
        while position < bytes.count {
            let byte = bytes[position]
            position += 1
            switch byte {
            case UInt8(ascii: "\""): return FilterLiteral(bytes: value, isQuoted: true, range: start..<position)
            case UInt8(ascii: "\\") where isRaw:
                // A backslash keeps a quotation mark from ending the text, and is itself kept.
                value.append(byte)
                if position < bytes.count, bytes[position] == UInt8(ascii: "\"") {
                    value.append(bytes[position])
                    position += 1
                }
            case UInt8(ascii: "\\"): try readEscape(into: &value)
            default: value.append(byte)
            }
        }
        throw failure("the text has no closing quotation mark", start..<bytes.count)
    }

    private mutating func readEscape(into value: inout [UInt8]) throws(FilterError) {
        let start = position - 1
        guard position < bytes.count else { throw failure("the text has no closing quotation mark", start..<position) }
        let byte = bytes[position]
        position += 1
        switch byte {
        case UInt8(ascii: "\\"), UInt8(ascii: "\""), UInt8(ascii: "'"): value.append(byte)
        case UInt8(ascii: "a"): value.append(7)
        case UInt8(ascii: "b"): value.append(8)
        case UInt8(ascii: "t"): value.append(9)
        case UInt8(ascii: "n"): value.append(10)
        case UInt8(ascii: "v"): value.append(11)
        case UInt8(ascii: "f"): value.append(12)
        case UInt8(ascii: "r"): value.append(13)
        case UInt8(ascii: "0")...UInt8(ascii: "7"):
            position -= 1
            value.append(UInt8(truncatingIfNeeded: readDigits(radix: 8, atMost: 3) ?? 0))
        case UInt8(ascii: "x"):
            guard let number = readDigits(radix: 16, atMost: 2) else {
                throw failure("\\x needs one or two hexadecimal digits", start..<position)
            }
            value.append(UInt8(truncatingIfNeeded: number))
        case UInt8(ascii: "u"), UInt8(ascii: "U"):
            let digits = byte == UInt8(ascii: "u") ? 4 : 8
            guard let number = readDigits(radix: 16, atMost: digits), let scalar = Unicode.Scalar(number) else {
                throw failure("there is no such character", start..<position)
            }
            value.append(contentsOf: String(scalar).utf8)
        default:
            throw failure(
                "there is no escape \\\(String(decoding: [byte], as: UTF8.self)); a backslash itself is \\\\",
                start..<position
            )
        }
    }

    private mutating func readDigits(radix: UInt32, atMost count: Int) -> UInt32? {
        var number: UInt32 = 0
        let start = position
        while position < bytes.count, position - start < count,
            let digit = Character(Unicode.Scalar(bytes[position])).hexDigitValue.map(UInt32.init), digit < radix
        {
            number = number * radix + digit
            position += 1
        }
        return position > start ? number : nil
    }
}

/// A value as written in a filter.
struct FilterLiteral {
    var bytes: [UInt8]
    var isQuoted: Bool
    var range: Range<Int>

    var string: String { String(decoding: bytes, as: UTF8.self) }
}
