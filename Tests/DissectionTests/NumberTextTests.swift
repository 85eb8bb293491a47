import Testing

@testable import Dissection

/// Numbers are written without divisions, several digits at once.
@Suite struct NumberTextTests {
    private func text(_ write: (inout TextBuffer) -> Void) -> String {
        var text = TextBuffer()
        write(&text)
        return String(decoding: text.bytes, as: UTF8.self)
    }

    @Test(arguments: [1, 10_000, 10_001, 100_000_000, 1_000_100_010_001] as [UInt64])
    func anyFourDigitsInAnyPlace(factor: UInt64) {
        let wrong = (0..<10_000).map { $0 * factor }.filter { number in text { $0.append(number) } != "\(number)" }
        #expect(wrong.isEmpty)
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
