/// Text from packets and files in a page: it stays text.
package enum PageText {
    /// `text` between tags or in an attribute.
    package static func html(_ text: String) -> String {
        var result = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "&": result += "&amp;"
            case "<": result += "&lt;"
            case ">": result += "&gt;"
            case "\"": result += "&quot;"
            case "'": result += "&#39;"
            default: append(scalar, to: &result)
            }
        }
        return result
    }

    /// `text` as a string of JSON that may stand in a page's script element.
    package static func json(_ text: String) -> String {
        var shown = ""
        for scalar in text.unicodeScalars { append(scalar, to: &shown) }
        // Otherwise `</script>` would end the element, and `<!--` change how it is read.
        return JSON.quoted(shown).unicodeScalars.reduce(into: "") { $0 += $1 == "<" ? "\\u003c" : String($1) }
    }

    /// Characters that are not seen, or that turn round what stands beside them, are shown by their numbers.
    private static func append(_ scalar: Unicode.Scalar, to text: inout String) {
        switch scalar.properties.generalCategory {
        case .control, .format, .lineSeparator, .paragraphSeparator, .privateUse, .unassigned:
            text += "[U+\(String(scalar.value, radix: 16, uppercase: true))]"
        default: text.unicodeScalars.append(scalar)
        }
    }
}
