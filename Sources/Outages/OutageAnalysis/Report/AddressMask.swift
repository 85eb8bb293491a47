import WireFormat

/// Replaces every IP address in a text with one from the ranges for documentation (RFC 5737, RFC 3849), the same one
/// each time.
public struct AddressMask {
    private var standIns: [IPAddress: String] = [:]

    public init() {}

    /// `text` with placeholders for its addresses.
    public mutating func apply(to text: String) -> String {
        var result: [UInt8] = []
        var word: [UInt8] = []
        for byte in text.utf8 {
            let scalar = Unicode.Scalar(byte)
            if byte < 0x80,
                scalar.properties.isAlphabetic || ("0"..."9").contains(scalar) || scalar == "." || scalar == ":"
            {
                word.append(byte)
            } else {
                result += masked(word) + [byte]
                word.removeAll(keepingCapacity: true)
            }
        }
        return String(decoding: result + masked(word), as: UTF8.self)
    }

    private mutating func masked(_ word: [UInt8]) -> [UInt8] {
        let colon = UInt8(ascii: ":")
        let dot = UInt8(ascii: ".")
        if word.count(where: { $0 == colon }) >= 2 {
            // Punctuation may follow.
            for end in [word.count, word.count - 1] {
                if let standIn = standIn(for: word[..<end]) { return standIn + word[end...] }
            }
        }
        guard word.count(where: { $0 == dot }) >= 3 else { return word }
        // IPv4 addresses also occur before ports and inside file names.
        func isDigit(_ index: Int) -> Bool {
            word.indices.contains(index) && (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(word[index])
        }
        var result: [UInt8] = []
        var start = 0
        while start < word.count {
            let ends = isDigit(start) && !isDigit(start - 1) ? Array(start + 1...min(word.count, start + 15)) : []
            if let end = ends.last(where: {
                !isDigit($0) && IPAddress(String(decoding: word[start..<$0], as: UTF8.self))?.family == .ipv4
            }) {
                result += standIn(for: word[start..<end]) ?? Array(word[start..<end])
                start = end
            } else {
                result.append(word[start])
                start += 1
            }
        }
        return result
    }

    private mutating func standIn(for word: ArraySlice<UInt8>) -> [UInt8]? {
        guard word.count > 2, let address = IPAddress(String(decoding: word, as: UTF8.self)) else { return nil }
        let number = standIns.count + 1
        let hexadecimal = "\(String(number >> 16, radix: 16)):\(String(number & 0xFFFF, radix: 16))"
        let standIn =
            standIns[address]
            ?? (address.family == .ipv4 && number < 255 ? "192.0.2.\(number)" : "2001:db8::\(hexadecimal)")
        standIns[address] = standIn
        return Array(standIn.utf8)
    }
}
