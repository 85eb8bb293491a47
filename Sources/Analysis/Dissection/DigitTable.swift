/// The decimal digits of the numbers below 1000 as text in a word, the first one lowest. A line has a dozen numbers, and to look three digits up
/// takes a fifth of the instructions that compute them.
struct DigitTable: Sendable {
    /// Asking for it is a call: who writes many numbers keeps a copy.
    static let shared = DigitTable()

    /// All numbers with zeros in front, then all without. Written once, and never given back.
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

    /// The digits without zeros in front; the highest byte says how many they are.
    @inline(__always)
    func firstGroup(_ number: UInt32) -> UInt32 {
        assert(number < 1000)
        return words[1000 &+ Int(number)]
    }
}
