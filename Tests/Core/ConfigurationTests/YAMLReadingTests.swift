import Configuration
import EngineKit
import Reporting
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

    @Test(arguments: ["stock:", "stock: 1", "[stock]", "{}", "[]", "- stock"], 0...2)
    func noEntryOfAListIsDropped(_ mistake: String, _ index: Int) throws {
        var entries = ["1", "2"]
        entries.insert(mistake, at: index)
        let root = try YAMLSection(text: "list:\n" + entries.map { "  - \($0)\n" }.joined(), file: "file")
        let errors = [
            #expect(throws: ConfigurationError.self) { try root.texts("list") },
            #expect(throws: ConfigurationError.self) { try root.numbers("list") as [Int]? },
            #expect(throws: ConfigurationError.self) { try root.requiredFile("list", from: "/") },
        ]
        for error in errors {
            #expect(error?.problem == "list[\(index)] is not a string")
            #expect(error?.place.line == index + 2)
        }
    }

    @Test(arguments: ["[a]", "{a: b}"]) func noKeyIsDropped(_ key: String) {
        let error = #expect(throws: YAMLProblem.self) { try YAMLNode.document("addresses:\n  \(key): 192.0.2.1\n") }
        #expect(error?.line == 2)
    }

    @Test func everyStringThatIsWrittenReadsBack() throws {
        let others = "\u{A0}\u{E9}\u{301}\u{2028}\u{2029}\u{202E}\u{E000}\u{FEFF}\u{FFFE}\u{1F600}\u{10FFFF}"
        let scalars = (UInt8(0)..<0xA0).map { Unicode.Scalar($0) } + Array(others.unicodeScalars)
        var random = RandomSource(seed: 1)
        for _ in 0..<3000 {
            var text = ""
            for _ in 0..<Int.random(in: 0...3, using: &random) {
                text.unicodeScalars.append(scalars[Int.random(in: scalars.indices, using: &random)])
            }
            for written in [YAMLText.scalar(text), YAMLText.quoted(text)] {
                let root = try YAMLNode.document("a: \(written)\nb: [\(written)]\n")
                #expect(root?["a"]?.text == text, "\(written)")
                #expect(root?["b"]?.sequence?.map(\.text) == [text], "\(written)")
            }
        }
    }

    @Test func levelsOfBracketsCount() {
        let text = String(repeating: "[", count: 70) + String(repeating: "]", count: 70)
        #expect(throws: YAMLProblem.self) { try YAMLNode.document(text) }
    }
}
