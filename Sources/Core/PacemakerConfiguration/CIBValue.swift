/// Pacemaker's notations for values.
package enum CIBValue {
    /// The score `INFINITY`.
    package static let infinity = 1_000_000

    package static func boolean(_ text: String) -> Bool? {
        switch text.lowercased() {
        case "true", "on", "yes", "y", "1": true
        case "false", "off", "no", "n", "0": false
        default: nil
        }
    }

    package static func score(_ text: String) -> Int? {
        let isNegative = text.hasPrefix("-")
        let digits = text.dropFirst(isNegative || text.hasPrefix("+") ? 1 : 0)
        guard digits == "INFINITY" || (!digits.isEmpty && digits.allSatisfy(isDigit)) else { return nil }
        return min(Int(digits) ?? infinity, infinity) * (isNegative ? -1 : 1)
    }

    /// The sum of two scores, in which -INFINITY outweighs INFINITY.
    package static func sum(_ left: Int, _ right: Int) -> Int {
        if min(left, right) <= -infinity { return -infinity }
        return max(left, right) >= infinity ? infinity : max(-infinity, min(left + right, infinity))
    }

    /// A duration such as `5`, `5s`, `2min` or `PT1M30S` in whole seconds, at most `infinity`; nil if `text` is none.
    package static func seconds(_ text: some StringProtocol) -> Int? {
        let text = String(text.drop(while: \.isWhitespace)).lowercased()
        if text.hasPrefix("pt") { return isoSeconds(text.dropFirst(2)) }
        let digits = text.prefix(while: isDigit)
        guard !digits.isEmpty else { return nil }
        let number = min(Int(digits) ?? .max, infinity * 1_000_000)
        // Pacemaker ignores a fraction, and all but the start of the unit.
        let unit = text.drop { isDigit($0) || $0 == "." }.drop(while: \.isWhitespace)
        if unit.hasPrefix("ms") { return min(number / 1000, infinity) }
        if unit.hasPrefix("us") { return number / 1_000_000 }
        return unitSeconds[unit.first ?? "s"].map { min(number * $0, infinity) }
    }

    private static let unitSeconds: [Character: Int] = ["s": 1, "m": 60, "h": 3600]

    private static func isoSeconds(_ text: Substring) -> Int? {
        var rest = text
        var total = 0
        repeat {
            let digits = rest.prefix(while: isDigit)
            rest = rest[digits.endIndex...]
            guard !digits.isEmpty, let factor = rest.popFirst().flatMap({ unitSeconds[$0] }) else { return nil }
            total = min(total + min(Int(digits) ?? infinity, infinity) * factor, infinity)
        } while !rest.isEmpty
        return total
    }

    private static func isDigit(_ character: Character) -> Bool { character.isASCII && character.isNumber }
}
