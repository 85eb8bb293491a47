/// The outcome of a matrix, and what its four formats share.
package struct CompatReport: Sendable {
    /// The cells of one pair.
    struct Section: Sendable {
        var pair: Pair
        var results: [CellResult]

        var cases: [CompatCase] {
            CompatCase.allCases.filter { scenario in results.contains { $0.cell.scenario == scenario } }
        }
        var profiles: [CompatProfile] {
            (CompatProfile.allCases + [.config]).filter { profile in results.contains { $0.cell.profile == profile } }
        }

        var rules: [UpgradeRule] { Set(results.flatMap(\.rules)).sorted { $0.text < $1.text } }

        /// Whether a mixed cluster has got as far as sending packets.
        var hasTraffic: Bool { results.contains { $0.runs.contains(where: \.hasTraffic) } }

        var hasFormedRing: Bool { results.contains(where: \.hasFormedRing) }

        /// A result for each representative.
        subscript(scenario: CompatCase, profile: CompatProfile) -> [CellResult] {
            results.filter { $0.cell.scenario == scenario && $0.cell.profile == profile }
        }

        /// The cells that were run and have not passed, those with the same verdict and reason together.
        var problems: [[CellResult]] {
            var groups: [[CellResult]] = []
            for result in results where result.verdict != .pass && !result.isInherited {
                let same = groups.firstIndex {
                    $0[0].verdict == result.verdict && $0[0].reason == result.reason
                        && $0[0].cell.seed == result.cell.seed
                        && $0[0].complaints.first?.pattern == result.complaints.first?.pattern
                }
                if let same { groups[same].append(result) } else { groups.append([result]) }
            }
            return groups
        }
    }

    let builds: [Build]
    let results: [CellResult]
    let known: KnownResults?
    let version: String
    let seconds: Double

    var sections: [Section] {
        var sections: [Section] = []
        for result in results {
            if sections.last?.pair != result.cell.pair { sections.append(Section(pair: result.cell.pair, results: [])) }
            sections[sections.count - 1].results.append(result)
        }
        return sections
    }

    /// The libraries that the daemons of a build have loaded.
    func libraries(of build: Build) -> [String] {
        Set(results.flatMap { $0.runs + $0.controls.flatMap(\.runs) }.flatMap { $0.libraries[build.name] ?? [] })
            .sorted()
    }

    /// Whether a result lets the command succeed.
    func isAccepted(_ result: CellResult) -> Bool {
        known?.allows(result) ?? result.verdict.isAcceptable
    }

    /// What was expected of a cell whose result differs from the known one.
    func change(of result: CellResult) -> String? {
        guard let known, !isAccepted(result) else { return nil }
        return "\(result.verdict.text); expected \(known.expected(of: result.cell.name).joined(separator: " or "))"
    }

    var hasTestedNothing: Bool { known == nil && results.allSatisfy { $0.verdict == .unsupported } }

    /// 0 if every result is accepted, 1 if not, and 2 if the laboratory has failed.
    package var exitStatus: Int32 {
        if results.contains(where: { $0.verdict == .laboratoryFailure }) { return 2 }
        return results.allSatisfy(isAccepted) && !hasTestedNothing ? 0 : 1
    }

    /// `48 pass, 2 defect`.
    static func tally(_ results: [CellResult]) -> String {
        let kinds = results.map(\.verdict.kind)
        return [
            "pass", "restricted", "incompatible", "defect", "refused", "flaky", "unsupported", "laboratory failure",
        ]
        .filter(kinds.contains).map { kind in "\(kinds.count { $0 == kind }) \(kind)" }.joined(separator: ", ")
    }

    /// The last line.
    var conclusion: String {
        let changes = known == nil ? "" : "; \(results.count { !isAccepted($0) }) differ from the known results"
        let nothing = hasTestedNothing ? "; no cell could be run" : ""
        let ruleCount = Set(sections.flatMap(\.rules).map(\.rule)).count
        let rules = ruleCount == 0 ? "" : "; the upgrade has \(ruleCount) \(ruleCount == 1 ? "rule" : "rules")"
        return "\(exitStatus == 0 ? "OK" : "FAILED"): \(Self.tally(results)) in \(Int(seconds)) s\(changes)\(nothing)"
            + "\(rules); not tested: \(untested.joined(separator: ", "))"
    }
}

extension CellResult {
    var hasFormedRing: Bool { runs.contains { $0.failure == nil || $0.hasFormedRing } }

    /// The complaints, except one that the reason quotes already.
    var quotations: [String] {
        let reason = reason
        let unquoted = complaints.filter { complaint in
            let words = complaint.line.drop { $0 != "]" }.dropFirst(2)
            return !reason.contains(words.isEmpty ? complaint.line[...] : words)
        }
        return unquoted.map(\.text)
    }

    /// Saves a search of the logs.
    var silence: String? { hasFailedRun && complaints.isEmpty ? "no daemon has logged a complaint" : nil }

    /// What to do instead, if that is known.
    var hint: String? { verdict == .pass ? nil : cell.pair.hint }

    /// How the builds have fared alone, if they were run alone.
    var controlSummary: String? {
        guard !controls.isEmpty else { return nil }
        return controls.map { "\($0.build) alone passed \($0.runs.count { $0.failure == nil }) of \($0.runs.count)" }
            .joined(
                separator: "; "
            )
    }
}
