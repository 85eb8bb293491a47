import Testing
import YAMLReading

@Suite struct YAMLReadingTests {
    @Test func anAliasStandsForItsNode() throws {
        let text = "a: &timers { join: 5 s }\nb: *timers\n"
        let entries = try #require(try YAMLNode.document(text)?.mapping)
        #expect(entries.map(\.key.text) == ["a", "b"])
        #expect(entries[1].value.mapping?.map(\.value.text) == ["5 s"])
    }

    /// Aliases can build a tree of any depth, and walking it would overflow the stack.
    @Test(arguments: [(30, true), (70, false), (100_000, false)]) func levelsOfAliasesCount(
        _ levels: Int,
        _ isRead: Bool
    ) throws {
        var text = "- &a0 [x]\n"
        for level in 1...levels { text += "- &a\(level) [*a\(level - 1)]\n" }
        if isRead {
            #expect(try YAMLNode.document(text) != nil)
        } else {
            #expect(throws: YAMLProblem.self) { try YAMLNode.document(text) }
        }
    }

    @Test func aCharacterThatIsNotAllowedIsFound() {
        let error = #expect(throws: YAMLProblem.self) { try YAMLNode.document("a: 1\nb: 2\nc: \u{1}\n") }
        #expect(error?.line == 3)
    }

    @Test func levelsOfBracketsCount() {
        let text = String(repeating: "[", count: 70) + String(repeating: "]", count: 70)
        #expect(throws: YAMLProblem.self) { try YAMLNode.document(text) }
    }
}
