import Testing

/// The bytes that `text` spells with two hexadecimal digits each.
func bytes(hexadecimal text: String) throws -> [UInt8] {
    let digits = Array(text)
    return try stride(from: 0, to: digits.count, by: 2).map {
        try #require(UInt8(String(digits[$0...].prefix(2)), radix: 16))
    }
}
