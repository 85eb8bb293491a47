import Reporting

/// The result of `ringbridge check`.
public struct UpgradeReport: Sendable {
    /// In the order in which they are shown.
    public var results: [Finding]
    /// What a good verdict permits.
    package var goal = "the upgrade"

    package init(results: [Finding]) {
        self.results = results
    }

    /// Whether the upgrade must not begin.
    public var hasFailed: Bool { results.contains { $0.severity == .critical } }

    /// What a good verdict would need, but was not checked.
    package var unchecked: [String] { omissions { if case .unchecked(let name) = $0 { name } else { nil } } }

    /// What the verdict is not about.
    package var leftOut: [String] { omissions { if case .leftOut(let name) = $0 { name } else { nil } } }

    private func omissions(_ name: (Finding.Omission) -> String?) -> [String] {
        var seen: Set<String> = []
        return results.compactMap(\.omission).compactMap(name).filter { seen.insert($0).inserted }
    }

    /// The exit status if no check has failed, but one did not run. 2 is taken by input that cannot be used.
    package static let uncheckedStatus: Int32 = 3

    package var exitStatus: Int32 { hasFailed ? 1 : unchecked.isEmpty ? 0 : Self.uncheckedStatus }

    /// A line for each result and each of its details, and a summary.
    public var text: String {
        let rows = results.flatMap {
            [[$0.verdict, $0.subject, $0.sentence]] + $0.details.map { ["", "", "  \($0)"] }
        }
        return (TextTable.lines(rows) + ["", verdict, ""]).joined(separator: "\n")
    }

    private var verdict: String {
        let failures = results.count { $0.severity == .critical }
        let warnings = results.count { $0.severity == .warning }
        var sentences: [String] = []
        if hasFailed {
            sentences.append("Do not begin: \(failures) of \(results.count { $0.severity != .notice }) checks failed.")
        }
        if !unchecked.isEmpty { sentences.append("Not checked: \(Phrase.list(unchecked)).") }
        if !hasFailed {
            sentences.append(unchecked.isEmpty ? "Nothing stops \(goal)." : "None of the other checks failed.")
            if warnings > 0 { sentences.append("Warnings: \(warnings).") }
        }
        if !leftOut.isEmpty { sentences.append("Left out: \(Phrase.list(leftOut)).") }
        return sentences.joined(separator: " ")
    }

    /// The report as one JSON object. Notes have their own list, so that `checks` has only its three verdicts.
    public func json() throws -> String { try JSON.line(document) }

    package var document: some Encodable {
        let notes = results.filter { $0.severity == .notice }
        let checks = results.filter { $0.severity != .notice }
        return Document(
            ready: exitStatus == 0,
            unchecked: unchecked.isEmpty ? nil : unchecked,
            leftOut: leftOut.isEmpty ? nil : leftOut,
            checks: checks.map(Entry.init),
            notes: notes.map(Entry.init)
        )
    }

    private struct Document: Encodable {
        var ready: Bool
        var unchecked: [String]?
        var leftOut: [String]?
        var checks: [Entry]
        var notes: [Entry]
    }

    private struct Entry: Encodable {
        var verdict: String
        var subject: String
        var file: String?
        var line: Int?
        var finding: String
        var remedy: String?
        var details: [String]?

        init(_ result: Finding) {
            verdict = result.verdict
            subject = result.subject
            file = result.place?.file
            line = result.place?.line
            finding = result.summary
            remedy = result.remedy
            details = result.details.isEmpty ? nil : result.details
        }
    }
}

extension UpgradeReport {
    /// The report of `plan`. What only a new system can show is left to the gates of `apply`, so it is no omission.
    package init(of findings: [Finding]) {
        results = findings
        for index in results.indices { results[index].omission = nil }
    }
}

extension Finding {
    /// The severity as `check` prints it.
    var verdict: String {
        switch severity {
        case .critical: "fail"
        case .warning: "warn"
        case .notice: "note"
        case .passed: "ok"
        }
    }
}
