/// The decimal digits of numbers, one in each byte of a word, the first one lowest. A line has a dozen numbers, and to look four digits up
/// takes a tenth of the instructions that compute them.
struct DigitTable: Sendable {
    /// Asking for it is a call: who writes many numbers keeps a copy.
    static let shared = DigitTable()

    /// Written once, and never given back.
    nonisolated(unsafe) private let words: UnsafePointer<UInt32>

    private init() {
        let table = UnsafeMutablePointer<UInt32>.allocate(capacity: 10_000)
        for number in UInt32(0)..<10_000 {
            let (front, back) = (number / 100, number % 100)
            table[Int(number)] = front / 10 | (front % 10) << 8 | (back / 10) << 16 | (back % 10) << 24
        }
        words = UnsafePointer(table)
    }

    /// Of a number below 10,000.
    @inline(__always)
    func digits(four number: UInt32) -> UInt32 {
        assert(number < 10_000)
        return words[Int(number)]
    }

    /// Of a number below 100,000,000.
    @inline(__always)
    func digits(eight number: UInt32) -> UInt64 {
        UInt64(digits(four: number / 10_000)) | UInt64(digits(four: number % 10_000)) << 32
    }
}
