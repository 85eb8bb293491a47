/// Hexadecimal numbers of a fixed width.
package enum Hex {
    /// `number`, padded with zeros to at least `width` digits.
    package static func digits(_ number: some UnsignedInteger, width: Int, uppercase: Bool = false) -> String {
        let text = String(number, radix: 16, uppercase: uppercase)
        return String(repeating: "0", count: max(0, width - text.count)) + text
    }

    /// Two lowercase digits for each byte.
    package static func string(_ bytes: [UInt8], separator: String = "") -> String {
        bytes.map { digits($0, width: 2) }.joined(separator: separator)
    }
}
