import Reporting
import Testing

@testable import Configuration

/// How a file's text is escaped for a terminal.
@Suite struct VisibleTextTests {
    @Test(arguments: [
        ("plain \\ text\twith ümläuts", "plain \\ text\twith ümläuts"), ("\u{1B}[31mred \\", "\\x1b[31mred \\\\"),
        ("\u{9B}2J", "\\xc2\\x9b2J"),
        ("a\u{202E}b", "a\\xe2\\x80\\xaeb"), ("one\ntwo", "one\\x0atwo"),
    ]) func showsControlCharacters(_ text: String, _ visible: String) {
        #expect(text.visible == visible)
    }

    @Test func messagesShowThem() {
        let error = ConfigurationError(ConfigurationPlace(file: "a", line: 1), "\u{1B}c", remedy: "mend it")
        #expect(error.description == "a:1: \\x1bc; mend it")
    }
}
