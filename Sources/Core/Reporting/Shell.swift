/// Quoting for any shell.
package enum Shell {
    package static func quoted(_ text: String) -> String {
        // By scalar: a quote with a combining mark is another Character, but still ends the word.
        "'\(text.unicodeScalars.map { $0 == "'" ? "'\\''" : String($0) }.joined())'"
    }

    /// Quoted only if necessary.
    package static func word(_ text: String) -> String {
        let isPlain = text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "@%+=:,./_-".contains($0)) }
        return isPlain && !text.isEmpty ? text : quoted(text)
    }

    package static func line(_ words: [String]) -> String { words.map(word).joined(separator: " ") }
}
