extension String {
    /// The same for a terminal, which must not obey what a file says: with a control character in it, each of those stands as `\xNN`, byte by
    /// byte, and each backslash twice.
    package var visible: String {
        guard unicodeScalars.contains(where: Self.isControl) else { return self }
        var result = ""
        for scalar in unicodeScalars {
            if Self.isControl(scalar) {
                for byte in UTF8.encode(scalar).map(Array.init) ?? [] {
                    result += "\\x" + (byte < 0x10 ? "0" : "") + String(byte, radix: 16)
                }
            } else {
                result += scalar == "\\" ? "\\\\" : String(scalar)
            }
        }
        return result
    }

    /// Whether a terminal does something else than to show it or to go to the right. Among the format characters are those that turn the
    /// direction of text.
    private static func isControl(_ scalar: Unicode.Scalar) -> Bool {
        scalar != "\t" && [.control, .format, .lineSeparator, .paragraphSeparator].contains(scalar.properties.generalCategory)
    }
}
