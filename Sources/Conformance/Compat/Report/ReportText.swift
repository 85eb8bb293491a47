import CompatWire
import Reporting

extension CompatReport {
    /// The matrix for a terminal.
    package var text: String {
        var lines = TextTable.lines(
            [["build", "version", "libraries loaded"]] + builds.map { [$0.name, $0.versions, shortLibraries(of: $0)] }
        )
        for section in sections {
            lines += ["", "\(section.pair.name): \(Self.tally(section.results))", ""]
            let rows = section.cases.map { scenario in
                [scenario.rawValue]
                    + section.profiles.map { profile in
                        if scenario == .seeded { return Self.tally(section[scenario, profile]) }
                        let texts = section[scenario, profile].map { $0.verdict.text + ($0.isInherited ? "*" : "") }
                        return Set(texts).count > 1 ? texts.joined(separator: " | ") : texts.first ?? "-"
                    }
            }
            lines += TextTable.lines([["case"] + section.profiles.map(\.rawValue)] + rows)
            if rows.joined().contains(where: { $0.contains(" | ") }) {
                lines.append("A | B: with the old | the new build as representative")
            }
            if section.results.contains(where: \.isInherited) { lines.append("*: not run; the result of form") }
            for group in section.problems {
                let result = group[0]
                let more = group.count > 1 ? " and \(group.count - 1) more" : ""
                lines += ["", "\(result.cell.name)\(more): \(result.verdict.text)"]
                lines += result.explanation.map { "    " + $0.visible }
            }
            lines += [""] + section.wireLines.map(\.visible)
            if !section.rules.isEmpty {
                lines += ["", "Rules of the upgrade:"] + section.rules.map { "    " + $0.text.visible }
            }
        }
        let changes = results.compactMap { result in
            change(of: result).map { "changed: \(result.cell.name): \($0)".visible }
        }
        return (lines + [""] + changes + [conclusion]).map { $0 + "\n" }.joined()
    }

    /// The paths of libknet and its modules.
    private func shortLibraries(of build: Build) -> String {
        let paths = libraries(of: build).filter {
            $0.contains("libknet") || $0.contains("/crypto_") || $0.contains("libtotem")
        }
        return paths.isEmpty ? "-" : paths.joined(separator: " ")
    }
}

extension CellResult {
    /// Why the cell has not passed, beginning with the daemons' first complaint and the first difference on the wire.
    var explanation: [String] {
        let files = evidence?.directory.map { "files: \($0)" }
        let command = verdict == .unsupported ? nil : "repeat: \(cell.command)"
        let rules = verdict == .restricted ? [] : rules.map { "rule: " + $0.text }
        let details = [silence, hint.map { "hint: " + $0 }, controlSummary, files, command].compactMap { $0 }
        return quotations + (firstDifference?.lines() ?? []) + [reason] + rules + details
    }
}

extension CompatReport.Section {
    /// The pair's wire diff and coverage.
    var wireLines: [String] {
        guard let differences = wireDifferences else { return [coverageLine] }
        let changes = WireDiff(results).lines
        var lines = [changes.isEmpty && differences.isEmpty ? "Wire diff: \(emptyWireDiff)." : "Wire diff:"] + changes
        if !differences.isEmpty {
            lines += [""] + TextTable.lines([WireDifference.columns] + differences.map(\.row))
        }
        return lines + ["", coverageLine]
    }

    /// Why the wire diff has no entry.
    var emptyWireDiff: String { hasTraffic ? "none" : "not made, because no mixed cluster has run" }

    var coverageLine: String {
        hasFormedRing ? Coverage(self).text : "Coverage: none, because no mixed cluster has formed a ring."
    }
}

extension CompatCase {
    /// What `--list` prints.
    package static var listing: String {
        let rows = allCases.map { scenario in
            let profiles =
                scenario.defaultProfiles == CompatProfile.allCases ? ["all"] : scenario.defaultProfiles.map(\.rawValue)
            return [
                scenario.rawValue, scenario.purpose.summary, profiles.joined(),
                scenario.purpose.requirements.joined(separator: " "),
            ]
        }
        let quick = allCases.filter(quickSet.contains).map(\.rawValue).joined(separator: " ")
        let table = TextTable.lines([["case", "what happens", "default profiles", "requirements"]] + rows)
        return (table + ["", "--quick runs: \(quick)"]).map { $0 + "\n" }.joined()
    }
}
