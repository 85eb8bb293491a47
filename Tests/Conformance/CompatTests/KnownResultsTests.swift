import EngineKit
import Fixtures
import Testing

@testable import Compat

@Suite struct KnownResultsTests {
    @Test func onlyAChangeFails() throws {
        let failing = try Samples.run { $0.has("b") ? RunFailure(.failed, "ghost") : nil }.results
        let known = try KnownResults(yaml: KnownResults(failing).yaml, file: "known.yaml")
        #expect(try Samples.report(failing).exitStatus == 1)
        #expect(try Samples.report(failing, known: known).exitStatus == 0)
        let fixed = try Samples.report(Samples.run { _ in nil }.results, known: known)
        #expect(fixed.exitStatus == 1)
        #expect(fixed.text.contains("changed: a+b/kill/encrypted/old: pass; expected defect of b"))
        let moved = try Samples.run { $0.has("a") ? RunFailure(.failed, "ghost") : nil }.results
        #expect(try Samples.report(moved, known: known).exitStatus == 1)
    }

    @Test func aFileWithoutAFormatToleratesTheCasesThatItPredates() throws {
        func status(_ yaml: String, _ outcome: (Schedule.Task) -> RunFailure?) throws -> Int32 {
            let known = try KnownResults(yaml: yaml, file: "known.yaml")
            return try Samples.report(Samples.run([.form, .votes], outcome).results, known: known).exitStatus
        }
        let failure = RunFailure(.failed, "no ring")
        let refusal = RunFailure(.unsupported, "too old")
        #expect(try status("cells:\n  a+b/form/encrypted/old: incompatible\n") { $0.isMixed ? failure : nil } == 0)
        #expect(try status("cells: {}\n") { $0.trial.scenario == .votes ? refusal : nil } == 0)
        #expect(try status("cells: {}\n") { $0.trial.scenario == .votes ? failure : nil } == 1)
        #expect(try status(KnownResults([]).yaml) { $0.trial.scenario == .votes ? refusal : nil } == 1)
        #expect(throws: FixtureError.self) { try status("format: 5\ncells: {}\n") { _ in nil } }
    }

    @Test func anEarlierFileMayExpectTheRaceInStaleConfig() throws {
        let passed = try Samples.run([.staleConfig]) { _ in nil }.results
        let failed = try Samples.run([.staleConfig]) { $0.isMixed ? RunFailure(.failed, "no exit") : nil }.results
        func status(_ results: [CellResult], format: Int) throws -> Int32 {
            let yaml = "format: \(format)\ncells:\n  '*/stale-config/*': defect of a\n"
            return try Samples.report(results, known: KnownResults(yaml: yaml, file: "known.yaml")).exitStatus
        }
        #expect(try status(passed, format: 2) == 0)
        #expect(try status(failed, format: 2) == 1)
        #expect(try status(passed, format: 3) == 1)
    }

    /// The new build's packets contradict the decoder's layouts, whether or not it runs alone.
    @Test(arguments: [("b", Verdict.incompatible), ("a", .defect(of: ["a"]))])
    func onlyTheNewBuildMayHaveALayoutOfItsOwn(build: String, verdict: Verdict) throws {
        var failure = RunFailure(.failed, "a wrong length")
        failure.isOfLayout = true
        let results = try Samples.run { $0.has(build) ? failure : nil }.results
        #expect(results.map(\.verdict) == [verdict])
        for format in [3, 4] {
            let known = try KnownResults(
                yaml: "format: \(format)\ncells:\n  '*': defect of \(build)\n",
                file: "known.yaml"
            )
            #expect(known.allows(results[0]) == (format == 3 || build == "a"))
        }
    }

    @Test func theFirstPatternThatMatchesCounts() throws {
        let known = try KnownResults(
            yaml: "cells:\n  '*/kill/plain/*': unsupported\n  '*/kill/*': defect, flaky\n",
            file: "known.yaml"
        )
        #expect(known.expected(of: "a+b/kill/plain/old") == ["unsupported"])
        #expect(known.allows(.defect(of: ["a"]), of: "a+b/kill/hashed/old"))
        #expect(known.allows(.pass, of: "a+b/kill/hashed/old"))
        #expect(!known.allows(.incompatible, of: "a+b/kill/hashed/old"))
        #expect(!known.allows(.unsupported, of: "a+b/form/plain/old"))
        #expect(try KnownResults(yaml: KnownResults([]).yaml, file: "known.yaml").entries.isEmpty)
    }

    @Test(arguments: [
        "cells:\n  a: laboratory failure\n", "cells:\n  a: passs\n", "cell:\n  a: pass\n", "cells:\n  a: ''\n", "- a\n",
        "",
    ])
    func aMistakeIsRefused(_ text: String) {
        #expect(throws: FixtureError.self) { try KnownResults(yaml: text, file: "known.yaml") }
    }

    @Test(arguments: 0..<4 as Range<UInt64>)
    func patternsMatchLikeRegularExpressions(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        func word(_ letters: String) -> String {
            String(
                (0..<Int.random(in: 0...6, using: &random)).compactMap { _ in letters.randomElement(using: &random) }
            )
        }
        for _ in 0..<200 {
            let (name, pattern) = (word("ab/"), word("ab/**"))
            let isMatch = try Regex(pattern.replacing("*", with: ".*")).wholeMatch(in: name) != nil
            #expect(Wildcard.matches(name, pattern) == isMatch, "\(name) against \(pattern)")
        }
        for pattern in ["?", "[a]", "\\a"] {
            #expect(Wildcard.matches(pattern, pattern))
            #expect(!Wildcard.matches("a", pattern))
        }
    }
}
