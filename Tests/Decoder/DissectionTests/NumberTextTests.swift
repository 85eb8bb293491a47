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
