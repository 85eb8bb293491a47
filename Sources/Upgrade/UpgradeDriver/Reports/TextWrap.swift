/// Breaks sentences at spaces. A command in backticks, and an option with its value, stay whole for copying.
package enum TextWrap {
    /// Longer lines are hard to read, however wide the terminal is.
    private static let widestLine = 120

    /// All lines but the first begin with `indent` spaces. The first `indent` characters are never broken.
    package static func lines(_ text: String, width: Int, indent: Int) -> [String] {
        let width = min(width, widestLine)
        var lines: [String] = []
        var line = String(text.prefix(indent))
        var length = indent
        for (index, unit) in units(of: text.dropFirst(indent)).enumerated() {
            let gap = index == 0 ? "" : " "
            if index > 0, length + gap.count + unit.count > width {
                lines.append(line)
                line = String(repeating: " ", count: indent) + unit
                length = indent + unit.count
            } else {
                line += gap + unit
                length += gap.count + unit.count
            }
        }
        return lines + [line]
    }

    /// Wraps each line of `text`, except the rows of tables, and commands, which are indented by four spaces.
    package static func paragraphs(_ text: String, width: Int) -> String {
        text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init).flatMap { line in
            let margin = line.prefix { $0 == " " }.count
            let isVerbatim = margin >= 4 || line.dropFirst(margin).contains("  ")
            return isVerbatim ? [line] : lines(line, width: width, indent: margin == 0 ? 0 : margin + 2)
        }.joined(separator: "\n")
    }

    private static func units(of text: Substring) -> [String] {
        var units: [String] = []
        var isQuoted = false
        var followsOption = false
        for word in text.split(separator: " ", omittingEmptySubsequences: false) {
            if isQuoted || followsOption { units[units.count - 1] += " \(word)" } else { units.append(String(word)) }
            if !word.count(where: { $0 == "`" }).isMultiple(of: 2) { isQuoted.toggle() }
            followsOption = word.hasPrefix("--") && word.last?.isLetter == true
        }
        return units
    }
}
