/// Writes XML for programs. Unlike `PageText`, it keeps every character.
package enum XMLText {
    /// The value of an attribute, for use between double quotes.
    package static func attribute(_ value: String) -> String {
        guard
            value.utf8.contains(where: {
                $0 < UInt8(ascii: " ") || $0 == UInt8(ascii: "&") || $0 == UInt8(ascii: "<") || $0 == UInt8(ascii: "\"")
            })
        else { return value }
        var result = ""
        for scalar in value.unicodeScalars {
            switch scalar {
            case "&": result += "&amp;"
            case "<": result += "&lt;"
            case "\"": result += "&quot;"
            // A parser would turn these into spaces.
            case "\t", "\n", "\r": result += "&#\(scalar.value);"
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result
    }
}
