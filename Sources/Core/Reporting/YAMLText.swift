/// Writes strings so that YAML reads them back unchanged.
package enum YAMLText {
    /// `text` as it is if that is unambiguous, and otherwise in quotes.
    package static func scalar(_ text: String) -> String {
        let isPlain =
            !text.isEmpty && text.utf8.first != UInt8(ascii: "-") && text.utf8.first != UInt8(ascii: " ")
            && text.utf8.last != UInt8(ascii: " ") && Double(text) == nil
            && !["true", "false", "null", "yes", "no", "on", "off"].contains(text.lowercased())
            && text.unicodeScalars.allSatisfy { scalar in
                switch scalar {
                case "a"..."z", "A"..."Z", "0"..."9", "-", "_", ".", "/", " ", "(", ")", "+", ";": true
                default: !scalar.isASCII && isPrintable(scalar)
                }
            }
        return isPlain ? text : quoted(text)
    }

    /// `text` in double quotes.
    package static func quoted(_ text: String) -> String {
        var quoted = "\""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"": quoted += "\\\""
            case "\\": quoted += "\\\\"
            case "\n": quoted += "\\n"
            case "\t": quoted += "\\t"
            case _ where isPrintable(scalar): quoted.unicodeScalars.append(scalar)
            case _ where scalar.isASCII: quoted += "\\x\(Hex.digits(scalar.value, width: 2))"
            default: quoted += "\\U\(Hex.digits(scalar.value, width: 8))"
            }
        }
        return quoted + "\""
    }

    /// YAML forbids some of the others, and takes some for line breaks.
    private static func isPrintable(_ scalar: Unicode.Scalar) -> Bool {
        ![.control, .format, .lineSeparator, .paragraphSeparator, .spaceSeparator, .unassigned]
            .contains(scalar.properties.generalCategory) || scalar == " "
    }
}
