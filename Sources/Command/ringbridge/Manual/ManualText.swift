/// Text in the language of manual pages, mdoc(7), which both man and mandoc show.
struct ManualText {
    /// Longer lines are split, as is conventional for mdoc sources.
    private static let lineLength = 78

    private(set) var text = ""

    /// A line that begins with a macro. `arguments` may contain macros, so pass plain text through `argument`.
    mutating func macro(_ name: String, _ arguments: String...) {
        text += ([".\(name)"] + arguments).joined(separator: " ") + "\n"
    }

    /// Starts a paragraph, unless it directly follows a heading.
    mutating func gap() {
        let last = text.split(separator: "\n").last ?? ""
        if !last.hasPrefix(".Sh"), !last.hasPrefix(".Ss") { macro("Pp") }
    }

    /// `text` as one argument of a macro, escaped so that it is not parsed as a macro.
    static func argument(_ text: String) -> String {
        let escaped = text.map { Self.escaped($0, isCode: true) }.joined()
        // A quotation mark inside a quoted argument is doubled.
        return "\"\\&\(escaped.replacing("\"", with: "\"\""))\""
    }

    /// Starts each sentence on a new line. Markdown's code spans and strong emphasis are shown in bold.
    mutating func prose(_ prose: String) {
        var line = ""
        var isCode = false
        var isBold = false
        let words = prose.split(whereSeparator: \.isWhitespace)
        for (index, word) in words.enumerated() {
            var shown = ""
            var rest = word
            while let character = rest.popFirst() {
                if character == "`" {
                    isCode.toggle()
                    shown += isCode ? "\\fB" : "\\fP"
                } else if !isCode, character == "*", rest.first == "*" {
                    rest.removeFirst()
                    isBold.toggle()
                    shown += isBold ? "\\fB" : "\\fP"
                } else {
                    shown += Self.escaped(character, isCode: isCode || word.first == "-")
                }
            }
            if !line.isEmpty, line.count + shown.count >= Self.lineLength { end(&line) }
            line += line.isEmpty ? shown : " \(shown)"
            if !isCode, index + 1 < words.count, Self.endsSentence(word) { end(&line) }
        }
        if !line.isEmpty { end(&line) }
    }

    /// Lines that are shown as they are.
    mutating func literal(_ lines: some Sequence<some StringProtocol>) {
        macro("Bd", "-literal -offset indent")
        for line in lines {
            var line = line.map { Self.escaped($0, isCode: true) }.joined()
            end(&line)
        }
        macro("Ed")
    }

    private mutating func end(_ line: inout String) {
        // A line that starts with one of these would be parsed as a macro.
        text += (line.first == "." || line.first == "'" ? "\\&" : "") + line + "\n"
        line = ""
    }

    private static func endsSentence(_ word: Substring) -> Bool {
        guard let last = word.last(where: { !")\"`*".contains($0) }) else { return false }
        return ".!?:".contains(last) && !["e.g.", "i.e.", "..."].contains(word)
    }

    private static func escaped(_ character: Character, isCode: Bool) -> String {
        switch character {
        case "\\": "\\e"
        // Unescaped, these become typographic characters, which cannot be pasted into a shell.
        case "-" where isCode: "\\-"
        case "'" where isCode: "\\(aq"
        case "`": "\\(ga"
        case "^": "\\(ha"
        case "~": "\\(ti"
        default: String(character)
        }
    }
}
