import DaemonReplay
import Fixtures
import Foundation
import Synchronization
import TestSupport
import Testing

/// Runs our engines in place of all captured daemons. The results are in Tests/Conformance/DaemonReplay/Results, and
/// docs/internals/replay.md explains how to read and update them.
@Suite(.slow) struct ReplayTests {
    private static let variable = "RINGBRIDGE_RENEW_REPLAYS"
    private static let command = "\(variable)=1 make test TESTS=ReplayTests"
    private static let isRenewing = ProcessInfo.processInfo.environment[variable] == "1"

    /// The tables, by dialect. An update rewrites them and the page's totals after each capture.
    private static let tables = Mutex<[String: ReplayTable]>([:])

    private static func table(_ dialect: String) throws -> ReplayTable {
        try tables.withLock { tables in
            if let table = tables[dialect] { return table }
            let table = try ReplayTable(dialect: dialect)
            tables[dialect] = table
            return table
        }
    }

    private static func renew(_ dialect: String, _ recording: String, with results: [ReplayResult]) throws {
        try tables.withLock { tables in
            tables[dialect]?.renew(recording, with: results)
            guard let table = tables[dialect] else { return }
            try table.text.write(toFile: table.file, atomically: true, encoding: .utf8)
            try ReplayPage.renew(table.totals(of: dialect))
        }
    }

    /// The fixtures whose daemons are played. The tables have no results for kernel nodes and proxies.
    static let names = LibraryUnderTest.names.filter { name in
        !name.hasPrefix("cman-kernel/") && !name.hasPrefix("bridge/")
            && (try? LibraryUnderTest.catalogue.fixture(name)).flatMap(ReplayedFixture.init) != nil
    }

    /// Each recording is played once, and nothing may get worse.
    @Test(arguments: names.sampled) func sendsWhatTheDaemonsSent(_ name: String) throws {
        let fixture = try LibraryUnderTest.catalogue.fixture(name)
        let dialect = fixture.settings.dialect
        let recording = String(name.dropFirst(dialect.count + 1))
        let table = try Self.table(dialect)
        let earlier = table.results(of: recording)
        let results = try #require(ReplayedFixture(fixture)).results(after: earlier)
        #expect(!results.isEmpty)
        if Self.isRenewing { try Self.renew(dialect, recording, with: results) }
        for result in results {
            let place = table.place(of: result.role)
            #expect(!result.lacksReason, "\(place): \(result.role): write into the last cell why: \(result.finding)")
            guard let was = earlier.first(where: { $0.role == result.role }) else {
                if !Self.isRenewing { Issue.record("\(place): \(result.role) is new; write it with: \(Self.command)") }
                continue
            }
            let change = result.change(since: was)
            guard change != .none, change == .worse || !Self.isRenewing else { continue }
            let advice =
                change == .worse ? "if that is meant, change the line by hand" : "write it with: \(Self.command)"
            Issue.record(
                "\(place): \(result.role) \(change.rawValue): \(result.words), before: \(was.words); \(advice)"
            )
        }
        for was in earlier where !Self.isRenewing && !results.contains(where: { $0.role == was.role }) {
            Issue.record(
                "\(table.place(of: was.role)): \(was.role) is not played any more; remove it with: \(Self.command)"
            )
        }
    }
}

extension ReplayResult {
    fileprivate var words: String {
        "\(equal) of \(sent) equal, \(differences) differences\(finding.isEmpty ? "" : ", \(finding)")"
    }
}
