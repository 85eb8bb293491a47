import Fixtures
import Reporting
import YAMLReading

/// The results that a run is expected to have (`--expect`). A cell that no entry matches is expected to pass.
package struct KnownResults: Sendable {
    struct Entry: Sendable, Equatable {
        /// A cell's name, in which `*` matches anything.
        var pattern: String
        var results: [String]
    }

    private(set) var entries: [Entry] = []
    /// 1 if the file names none.
    private var format = Self.currentFormat

    private static let currentFormat = 4
    /// The cases that came with each format.
    private static let addedCases: [Int: Set<CompatCase>] = [
        2: [.cfgKill, .cfgShutdown, .keyChange, .votes, .cancelWait, .quorumDevice, .groupLeave, .partialMessages],
        3: [
            .bursts, .lossAndKill, .lossAndJoin, .twoNodeStale, .twoNodeFaults, .pacemakerJoin, .pacemakerChanges,
            .pacemakerFencing, .messageSizes, .killMidMessage, .killInSync, .restartOrder, .lateJoins, .staleClient,
            .groupRejoin, .seeded,
        ],
        4: [.idle, .retransmitBurst],
    ]
    /// Earlier formats have no `restricted`, and come from runs that skipped a feature which a build lacked.
    private static let firstFormatWithRules = 3
    /// Earlier formats call a new build defective if its packets merely do not fit the decoder's layouts.
    private static let firstFormatWithOwnLayouts = 4
    private static let words = ["pass", "restricted", "incompatible", "defect", "refused", "unsupported", "flaky"]

    package init(contentsOf path: String) throws { try self.init(yaml: LibraryFile.text(path), file: path) }

    init(yaml: String, file: String) throws {
        let root = try YAMLFile(text: yaml, path: file)
        try root.allowOnly(["format", "cells"])
        format = try root.number("format", 1...Self.currentFormat) ?? 1
        for (pattern, entry) in try root.section("cells")?.entries ?? [] {
            let results = try entry.requiredText(pattern).split(separator: ",").map { String($0.drop { $0 == " " }) }
            guard !results.isEmpty, results.allSatisfy({ Self.words.contains($0) || $0.hasPrefix("defect of ") }) else {
                let remedy = "use \(Self.words.joined(separator: ", ")) or 'defect of BUILD'"
                throw entry.error("the result is unknown", key: pattern, remedy: remedy)
            }
            entries.append(Entry(pattern: pattern, results: results))
        }
    }

    /// What a run has found. A laboratory failure is never a known result.
    init(_ results: [CellResult]) {
        entries = results.filter { ![.pass, .laboratoryFailure].contains($0.verdict) }.map {
            Entry(pattern: $0.cell.name, results: [$0.verdict.word])
        }
    }

    var yaml: String {
        let lines = entries.map {
            "  \(YAMLText.scalar($0.pattern)): \(YAMLText.scalar($0.results.joined(separator: ", ")))\n"
        }
        return "format: \(format)\n" + (lines.isEmpty ? "cells: {}\n" : "cells:\n" + lines.joined())
    }

    /// The results that the first matching entry allows.
    func expected(of cell: String) -> [String] {
        entries.first { Wildcard.matches(cell, $0.pattern) }?.results ?? ["pass"]
    }

    func allows(_ verdict: Verdict, of cell: String) -> Bool {
        let hasPassed = verdict == .pass || verdict == .restricted
        // Stored files may call a refusal `unsupported`.
        if verdict == .refused, expected(of: cell).contains(Verdict.unsupported.word) { return true }
        return expected(of: cell).contains { $0 == verdict.word || $0 == verdict.kind || $0 == "flaky" && hasPassed }
    }

    /// A case that the file predates is judged as if there were no file, unless it only repeats the result of `form`.
    func allows(_ result: CellResult) -> Bool {
        if allows(result.verdict, of: result.cell.name) { return true }
        if format < Self.firstFormatWithOwnLayouts, result.verdict == .incompatible,
            allows(.defect(of: [result.cell.pair.new.build.name]), of: result.cell.name)
        {
            return true
        }
        let scenario = result.cell.scenario
        let isNamed = entries.contains { $0.pattern.contains(scenario.rawValue) }
        let isNewCase = !isNamed && Self.addedCases.contains { $0.key > format && $0.value.contains(scenario) }
        if format < Self.firstFormatWithRules {
            // Its known failure was the race that is now in `stale-client`.
            if scenario == .staleConfig, result.verdict == .pass { return true }
            if result.verdict == .restricted, allows(.pass, of: result.cell.name) { return true }
            let wasSkipped = scenario.feature != nil && (isNewCase || allows(.unsupported, of: result.cell.name))
            let isOneSided = result.verdict == .incompatible && result.cell.trial.oneSidedFeature != nil
            if wasSkipped, result.verdict.isAcceptable || isOneSided { return true }
        }
        guard isNewCase else { return false }
        guard result.isInherited else { return result.verdict.isAcceptable }
        var form = result.cell
        form.scenario = .form
        form.seed = nil
        return allows(result.verdict, of: form.name)
    }
}
