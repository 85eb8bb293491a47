import DaemonReplay
import Fixtures
import Foundation
import Testing

/// The page about replays.
enum ReplayPage {
    private static let file = "\(LibraryUnderTest.catalogue.directory)/docs/internals/replay.md"

    /// Replaces the rows that begin with the same dialect and engine with `totals`.
    static func renew(_ totals: [String]) throws {
        let key = { (row: String) in row.split(separator: "|").prefix(2) }
        let text = try String(contentsOfFile: file, encoding: .utf8)
        let lines = text.components(separatedBy: "\n").map { line in totals.first { key($0) == key(line) } ?? line }
        try lines.joined(separator: "\n").write(toFile: file, atomically: true, encoding: .utf8)
    }

    /// Every row of its tables, as cells.
    static var rows: [[String]] {
        get throws {
            let text = try String(contentsOfFile: file, encoding: .utf8)
            return text.split(separator: "\n").filter { $0.hasPrefix("| ") }.map { line in
                line.split(separator: "|").map { $0.trimmingCharacters(in: .whitespaces) }
            }
        }
    }
}

/// The files of replay results.
@Suite struct ReplayTableTests {
    private static let header = "recording\tnode\tlife\tengines\tsent\tequal\tdifferences\tfinding\treason\n"
    private static let line = "form\t1\tstarted\tring whole\t10\t8\t1\tframe 3: message\tbecause\n"
    private static let dialects =
        (try? FileManager.default.contentsOfDirectory(atPath: ReplayTable.folder).map {
            String($0.dropLast(".tsv".count))
        }.sorted()) ?? []

    @Test func thereAreTables() {
        #expect(
            Self.dialects == [
                "cman-5", "cman-kernel", "corosync-1", "corosync-2", "corosync-3", "openais-0.80", "totem-2005",
            ]
        )
    }

    @Test(arguments: dialects) func aTableIsAsItIsWritten(_ dialect: String) throws {
        let table = try ReplayTable(dialect: dialect)
        #expect(try table.text == String(contentsOfFile: table.file, encoding: .utf8))
        // A capture that is no longer replayed would keep its results forever.
        let played =
            dialect == KernelReplayTests.table ? KernelReplayTests.names.map { "\(dialect)/\($0)" } : ReplayTests.names
        #expect(table.names.map { "\(dialect)/\($0)" } == played.filter { $0.hasPrefix("\(dialect)/") })
    }

    @Test(arguments: dialects) func thePageHasTheTotals(_ dialect: String) throws {
        let page = try ReplayPage.rows.map { "| \($0.joined(separator: " | ")) |" }
        for row in try ReplayTable(dialect: dialect).totals(of: dialect) {
            #expect(page.contains(row), "docs/internals/replay.md lacks: \(row)")
        }
    }

    @Test func enginesShareALine() throws {
        let table = try ReplayTable(Self.header + Self.line, file: "x")
        #expect(table.results(of: "form").map(\.role.engine) == ["ring", "whole"])
        #expect(table.text == Self.header + Self.line)
    }

    @Test(arguments: [
        (line.replacing("\tbecause", with: ""), "x:2: has 8 cells, not 9"),
        (line.replacing("10", with: "ten"), "x:2: cells 5 to 7 must be numbers"),
        (line.replacing("\t8", with: "\t11"), "x:2: more packets are equal than were sent"),
        (line.replacing("ring whole", with: ""), "x:2: names no engine"),
        (line + line, "x:3: says again what line 2 says"),
    ])
    func aBadLineIsNamed(_ lines: String, _ message: String) {
        let error = #expect(throws: FixtureError.self) { try ReplayTable(Self.header + lines, file: "x") }
        #expect(error?.description == message)
    }

    @Test func numbersOnlyImprove() throws {
        var table = try ReplayTable(Self.header + Self.line, file: "x")
        let was = try #require(table.results(of: "form").first)
        func change(_ edit: (inout ReplayResult) -> Void) -> ReplayResult.Change {
            var result = was
            edit(&result)
            return result.change(since: was)
        }
        #expect(change { _ in } == .none)
        #expect(change { $0.equal = 9 } == .better)
        #expect(change { $0.equal = 7 } == .worse)
        #expect(change { ($0.equal, $0.sent) = (9, 12) } == .worse)
        #expect(change { ($0.equal, $0.differences) = (9, 2) } == .worse)
        #expect(change { $0.finding = "frame 4: message" } == .otherWords)

        // Of two new results the better one is written.
        var results = table.results(of: "form")
        results[0].equal = 9
        results[1].equal = 7
        table.renew("form", with: results)
        #expect(table.results(of: "form").map(\.equal) == [9, 8])
    }

    @Test func onlyPeopleCanExplainWhatTheDaemonDidOtherwise() throws {
        var result = try #require(try ReplayTable(Self.header + Self.line, file: "x").results(of: "form").first)
        #expect(!result.lacksReason)
        result.reason = ""
        #expect(result.lacksReason)
        result.role.engine = "ringbridge"
        #expect(!result.lacksReason)
        result.finding = "unexplained: frame 3"
        #expect(result.lacksReason)
    }
}
