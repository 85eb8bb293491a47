extension String {
    /// The string escaped for a terminal, so that input cannot inject escape sequences. If it contains a control
    /// character, each byte of such a character becomes `\xNN` and each backslash is doubled.
    package var visible: String {
        guard unicodeScalars.contains(where: Self.isControl) else { return self }
        var result = ""
        for scalar in unicodeScalars {
            if Self.isControl(scalar) {
                for byte in UTF8.encode(scalar).map(Array.init) ?? [] {
                    result += "\\x" + Hex.digits(byte, width: 2)
                }
            } else {
                result += scalar == "\\" ? "\\\\" : String(scalar)
            }
        }
        return result
    }

    /// Whether a terminal would do more than print `scalar` or advance the cursor. Format characters count because some
    /// of them reverse the text direction.
    private static func isControl(_ scalar: Unicode.Scalar) -> Bool {
        scalar != "\t"
            && [.control, .format, .lineSeparator, .paragraphSeparator].contains(scalar.properties.generalCategory)
    }
}
