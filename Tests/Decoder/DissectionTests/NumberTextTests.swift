import TestSupport
import Testing

@testable import Dissection

/// Numbers and bytes are written several digits at once.
@Suite struct NumberTextTests {
    private func text(_ write: (inout TextBuffer) -> Void) -> String {
        var text = TextBuffer()
        write(&text)
        return String(decoding: text.bytes, as: UTF8.self)
    }

    @Test(.slow, arguments: [1, 1000, 1001, 1_000_000, 4_294_967, 1_000_000_000, 1_001_001_001_001_001] as [UInt64])
    func anyDigitsInAnyPlace(factor: UInt64) {
        let numbers = (1..<10_000).flatMap { [$0 * factor - 1, $0 * factor] }
        #expect(numbers.filter { number in text { $0.append(number) } != "\(number)" }.isEmpty)
    }

    @Test func anyBytesInHexadecimal() {
        let all = (0..<273).map { UInt8(truncatingIfNeeded: $0) }
        for start in 0..<256 {
            for count in [0, 7, 8, 17] {
                let bytes = all[start..<start + count]
                let expected = bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
                #expect(text { text in bytes.withUnsafeBytes { text.append(hexadecimal: $0) } } == expected)
            }
        }
    }

    /// Every byte in every column, every length of the last row, and offsets of four and of six digits.
    @Test(arguments: Array(0...33) + [4112, 65_553]) func anyBytesInADump(count: Int) {
        func digits(_ number: Int, _ width: Int) -> String {
            String(String(number + 0x1000_0000, radix: 16).suffix(width))
        }
        let bytes = (0..<count).map { (index: Int) in UInt8(truncatingIfNeeded: index % 257) }
        var expected = ""
        for start in stride(from: 0, to: count, by: 16) {
            let row = bytes[start..<min(start + 16, count)]
            expected += digits(start, start > 0xFFFF ? 6 : 4) + " "
            expected += row.map { " " + digits(Int($0), 2) }.joined()
            expected += String(repeating: "   ", count: 17 - row.count)
            let shown: [UInt8] = row.map { $0 < 32 || $0 > 126 ? UInt8(ascii: ".") : $0 }
            expected += String(decoding: shown, as: UTF8.self) + "\n"
        }
        #expect(text { text in bytes.withUnsafeBytes { HexRenderer.append($0, to: &text) } } == expected)
    }

    @Test(arguments: [
        ("\"", "&quot;"), ("&", "&amp;"), ("<", "&lt;"), (">", "&gt;"), ("\u{FFFE}", "\u{FFFD}"),
        ("\u{FFFF}", "\u{FFFD}"), ("\u{FF21}", "\u{FF21}"), ("'", "'"),
    ])
    func whatXMLWantsEscapedIsFoundInEveryPlace(character: String, escaped: String) {
        for before in 0..<70 {
            for behind in [0, 1, 40] {
                let (head, tail) = (String(repeating: "a", count: before), String(repeating: "z", count: behind))
                let written = text { text in
                    text.append("<")
                    text.appendAttribute { $0.append(head + character + tail) }
                }
                #expect(written == "<\(head)\(escaped)\(tail)")
            }
        }
    }

    @Test(arguments: [("\"", "\\\""), ("\\", "\\\\"), ("\u{1F}", "\\u001f"), ("\0", "\\u0000"), ("→", "→")])
    func whatJSONWantsEscapedIsFoundInEveryPlace(character: String, escaped: String) {
        for before in 0..<20 {
            for behind in 0..<10 {
                let (head, tail) = (String(repeating: "a", count: before), String(repeating: "z", count: behind))
                #expect(text { $0.append(quoted: (head + character + tail).utf8) } == "\"\(head)\(escaped)\(tail)\"")
            }
        }
    }

    @Test func phrasesAndNamesOfAnyLength() {
        for count in 0..<80 {
            let bytes = (0..<count).map { UInt8(40 + $0) }
            let twice = text { text in
                (bytes + [0]).withUnsafeBufferPointer { all in
                    text.write(atMost: 2 * count) { line in
                        line.append(phrase: UnsafeRawBufferPointer(rebasing: UnsafeRawBufferPointer(all).dropLast()))
                        if let start = all.baseAddress { line.append(short: start, count) }
                    }
                }
            }
            #expect(Array(twice.utf8) == bytes + bytes)
        }
    }

    @Test func theLongestNumbers() {
        #expect(text { $0.append(UInt64.max) } == "18446744073709551615")
        #expect(text { $0.append(Int64.min) } == "-9223372036854775808")
    }

    @Test func secondsHaveNineDecimals() {
        #expect(text { $0.append(seconds: 7) } == "0.000000007")
        #expect(text { $0.append(seconds: -12_999_999_999) } == "-12.999999999")
    }
}
