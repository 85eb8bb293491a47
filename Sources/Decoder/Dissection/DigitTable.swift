/// The decimal digits of the numbers below 1000, each packed into a word with the first digit lowest. A line has a
/// dozen numbers, and looking up three digits takes a fifth of the instructions needed to compute them.
struct DigitTable: Sendable {
    /// Each access costs a call, so code that writes many numbers keeps a copy.
    static let shared = DigitTable()

    /// All numbers with leading zeros, then all without. Written once and never freed.
    nonisolated(unsafe) private let words: UnsafePointer<UInt32>

    private init() {
        let table = UnsafeMutablePointer<UInt32>.allocate(capacity: 2000)
        for number in UInt32(0)..<1000 {
            let text = number / 100 | (number / 10 % 10) << 8 | (number % 10) << 16 | 0x30_3030
            let count: UInt32 = number < 10 ? 1 : number < 100 ? 2 : 3
            table[Int(number)] = text
            table[1000 + Int(number)] = text >> (8 * (3 - count)) | count << 24
        }
        words = UnsafePointer(table)
    }

    /// Three digits.
    @inline(__always)
    func group(_ number: UInt32) -> UInt32 {
        assert(number < 1000)
        return words[Int(number)]
    }

    /// The digits without leading zeros. The highest byte holds their count.
    @inline(__always)
    func firstGroup(_ number: UInt32) -> UInt32 {
        assert(number < 1000)
        return words[1000 &+ Int(number)]
    }
}
