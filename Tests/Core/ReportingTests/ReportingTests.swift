import Foundation
import Reporting
import Testing

@Suite struct ReportingTests {
    @Test func columnsAreAlignedAfterEscaping() {
        #expect(TextTable.lines([["a\u{1B}", "b"], ["cd", "e"]]) == ["a\\x1b  b", "cd     e"])
    }

    @Test func columnsThatDoNotFitAreDroppedFromTheRight() {
        let rows = [["node", "id", "address"], ["a", "1", "192.0.2.1"]]
        #expect(TextTable.lines([["10", "1"], ["2", "30"]], numbers: [0, 1]) == ["10   1", " 2  30"])
        #expect(TextTable.lines(rows, width: 10) == ["node  id", "a     1"])
        #expect(TextTable.lines(rows, width: 1, keeping: 2) == ["node  id", "a     1"])
    }

    @Test(arguments: ["", "plain/ä", "\"", "\\", "a\nb\t\u{0}\u{1F}\u{7F}", "\u{2028}</script>"])
    func aQuotedStringReadsBack(_ text: String) throws {
        #expect(try JSON.read(String.self, from: JSON.quoted(text).utf8) == text)
        #expect(!JSON.quoted(text).utf8.contains { $0 < 0x20 })
    }

    @Test func aStringCannotEndAScriptElement() {
        #expect(PageText.json("</script><\u{301}") == "\"\\u003c/script>\\u003c\u{301}\"")
    }
}
