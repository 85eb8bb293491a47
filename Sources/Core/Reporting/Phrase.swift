/// Lists and counts in messages.
package enum Phrase {
    private static let shortListLimit = 8
    private static let commaListLimit = 16

    /// `1 node`, `2 nodes`.
    package static func count(_ count: Int, _ noun: String) -> String { "\(count) \(noun)\(count == 1 ? "" : "s")" }

    /// `a, b and c`.
    package static func list(_ words: [String], conjunction: String = "and") -> String {
        guard words.count > 1, let last = words.last else { return words.joined() }
        return "\(words.dropLast().joined(separator: ", ")) \(conjunction) \(last)"
    }

    /// `a, b and c` in at most eight items, of which the last may be `5 more`.
    package static func shortList(_ words: [String]) -> String {
        guard words.count > shortListLimit else { return list(words) }
        let shown = Array(words.prefix(shortListLimit - 1))
        return list(shown + ["\(words.count - shown.count) more"])
    }

    /// `a, b, c`, followed by `and 5 more` if there are more than sixteen.
    package static func commaList(_ words: [String]) -> String {
        let shown = words.prefix(commaListLimit).joined(separator: ", ")
        return words.count > commaListLimit ? "\(shown) and \(words.count - commaListLimit) more" : shown
    }
}
