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
        var result = "\""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"": result += "\\\""
            case "\\": result += "\\\\"
            // Otherwise `</script>` would end the element, and `<!--` change how it is read.
            case "<": result += "\\u003c"
            default: append(scalar, to: &result)
            }
        }
        return result + "\""
    }

    /// Characters that are not seen, or that turn round what stands beside them, are shown by their numbers.
    private static func append(_ scalar: Unicode.Scalar, to text: inout String) {
        switch scalar.properties.generalCategory {
        case .control, .format, .lineSeparator, .paragraphSeparator, .privateUse, .unassigned:
            text += "[U+\(String(scalar.value, radix: 16, uppercase: true))]"
        default: text.unicodeScalars.append(scalar)
        }
    }

    package static func base64(_ bytes: [UInt8]) -> String {
        let letters = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/")
        var result = ""
        for start in stride(from: 0, to: bytes.count, by: 3) {
            let group = (0..<3).reduce(0) { $0 << 8 | (start + $1 < bytes.count ? Int(bytes[start + $1]) : 0) }
            for index in 0..<4 {
                result.append(start + index <= bytes.count ? letters[group >> (18 - 6 * index) & 63] : "=")
            }
        }
        return result
    }
}
