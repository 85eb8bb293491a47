import Fixtures
import Foundation

/// The results of all replays of one dialect: a file of `Tests/Conformance/DaemonReplay/Results`.
///
/// It has one line for each life of each daemon, or more where the engines differ, with tabs between the cells:
/// recording, node, life, engines, sent, equal, differences, finding, reason (`ReplayResult`).
public struct ReplayTable: Sendable {
    /// The directory of the tables in this checkout.
    public static let folder = URL(fileURLWithPath: "\(#filePath)").deletingLastPathComponent().path + "/Results"

    /// The first line.
    static let header = "recording\tnode\tlife\tengines\tsent\tequal\tdifferences\tfinding\treason"

    /// Its path.
    public let file: String
    private var recordings: [String: [ReplayResult]] = [:]
    /// The line number of each role, from 1.
    private var lines: [ReplayResult.Role: Int] = [:]

    /// The table of `dialect`; an empty one where there is no file.
    public init(dialect: String) throws(FixtureError) {
        let file = "\(Self.folder)/\(dialect).tsv"
        let text = FileManager.default.fileExists(atPath: file) ? try LibraryFile.text(file) : "\(Self.header)\n"
        try self.init(text, file: file)
    }

    /// Reads `text`; errors name `file` and the line.
    public init(_ text: String, file: String) throws(FixtureError) {
        self.file = file
        for (index, line) in text.split(separator: "\n", omittingEmptySubsequences: false).enumerated() {
            let place = "\(file):\(index + 1)"
            if index == 0 {
                guard line == Self.header else { throw FixtureError(place, "the first line must be: \(Self.header)") }
            } else if !line.isEmpty {
                try take(line, index + 1, place)
            }
        }
    }

    private mutating func take(_ line: Substring, _ number: Int, _ place: String) throws(FixtureError) {
        let cells = line.split(separator: "\t", omittingEmptySubsequences: false).map(String.init)
        guard cells.count == 9 else { throw FixtureError(place, "has \(cells.count) cells, not 9") }
        let counts = cells[4...6].compactMap { Int($0) }
        guard counts.count == 3, counts.allSatisfy({ $0 >= 0 }) else {
            throw FixtureError(place, "cells 5 to 7 must be numbers")
        }
        guard counts[1] <= counts[0] else { throw FixtureError(place, "more packets are equal than were sent") }
        guard !cells[3].isEmpty else { throw FixtureError(place, "names no engine") }
        for engine in cells[3].split(separator: " ") {
            var result = ReplayResult(
                .init(recording: cells[0], node: cells[1], life: cells[2], engine: String(engine))
            )
            (result.sent, result.equal, result.differences) = (counts[0], counts[1], counts[2])
            (result.finding, result.reason) = (cells[7], cells[8])
            if let other = lines.updateValue(number, forKey: result.role) {
                throw FixtureError(place, "says again what line \(other) says")
            }
            recordings[result.role.recording, default: []].append(result)
        }
    }

    /// The names of the recordings, in order.
    public var names: [String] { recordings.keys.sorted() }

    /// The results of `recording`.
    public func results(of recording: String) -> [ReplayResult] { recordings[recording] ?? [] }

    /// Where the table has `role`.
    public func place(of role: ReplayResult.Role) -> String { lines[role].map { "\(file):\($0)" } ?? file }

    /// Replaces the results of `recording` with `results`, except where the earlier one is better.
    public mutating func renew(_ recording: String, with results: [ReplayResult]) {
        let earlier = self.results(of: recording)
        recordings[recording] = results.map { result in
            earlier.first { $0.role == result.role && result.change(since: $0) == .worse } ?? result
        }
    }

    /// The file's text. Engines with the same result for a life share a line.
    public var text: String {
        var lines = [Self.header]
        for name in names {
            var rest = results(of: name)[...]
            while let first = rest.popFirst() {
                var engines = [first.role.engine]
                while let next = rest.first, first.isSame(as: next) {
                    engines.append(next.role.engine)
                    rest.removeFirst()
                }
                let numbers = [first.sent, first.equal, first.differences].map(String.init)
                let cells = [first.role.recording, first.role.node, first.role.life, engines.joined(separator: " ")]
                lines.append((cells + numbers + [first.finding, first.reason]).joined(separator: "\t"))
            }
        }
        return lines.joined(separator: "\n") + "\n"
    }

    /// The `replay` check of `fixture`, from its stored results: whether the engines sent everything that the daemons
    /// sent.
    public static func outcome(_ fixture: Fixture) throws -> CheckOutcome {
        let dialect = fixture.settings.dialect
        let results = try ReplayTable(dialect: dialect).results(of: String(fixture.name.dropFirst(dialect.count + 1)))
        let played = results.filter { $0.sent > 0 }
        let whole = played.count(where: \.isWhole)
        return whole > 0
            ? .passed("\(whole) of \(played.count) replays are whole") : .skipped("no replay of it is whole")
    }

    /// Rows of Markdown: for each engine how many lives it played, how many of them are whole, and how many packets are
    /// equal.
    public func totals(of dialect: String) -> [String] {
        let played = names.flatMap(results).filter { $0.sent > 0 }
        var engines: [String] = []
        for result in played where !engines.contains(result.role.engine) { engines.append(result.role.engine) }
        return engines.map { engine in
            let lives = played.filter { $0.role.engine == engine }
            let packets = (lives.reduce(0) { $0 + $1.equal }, lives.reduce(0) { $0 + $1.sent })
            return
                "| \(dialect) | \(engine) | \(lives.count) | \(lives.count(where: \.isWhole)) | \(packets.0) of \(packets.1) |"
        }
    }
}

extension ReplayResult {
    /// Whether another engine has the same result for the same life.
    fileprivate func isSame(as other: ReplayResult) -> Bool {
        var other = other
        other.role.engine = role.engine
        return self == other
    }
}
