/// Escapes text from packets and files, so that a browser never interprets it as markup.
package enum PageText {
    /// Escapes `text` for element content or an attribute value.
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

    /// `text` as a JSON string that is safe inside a script element.
    package static func json(_ text: String) -> String {
        var shown = ""
        for scalar in text.unicodeScalars { append(scalar, to: &shown) }
        // Otherwise `</script>` would close the element, and `<!--` would change how it is parsed.
        return JSON.quoted(shown).unicodeScalars.reduce(into: "") { $0 += $1 == "<" ? "\\u003c" : String($1) }
    }

    /// Invisible characters, including those that reverse the text direction, are shown as code points.
    private static func append(_ scalar: Unicode.Scalar, to text: inout String) {
        switch scalar.properties.generalCategory {
        case .control, .format, .lineSeparator, .paragraphSeparator, .privateUse, .unassigned:
            text += "[U+\(String(scalar.value, radix: 16, uppercase: true))]"
        default: text.unicodeScalars.append(scalar)
        }
    }
}
