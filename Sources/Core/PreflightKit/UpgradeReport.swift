import Reporting

/// The result of `ringbridge check`.
public struct UpgradeReport: Sendable {
    /// In the order in which they are shown.
    public var results: [Finding]

    package init(results: [Finding]) {
        self.results = results
    }

    /// Whether the upgrade must not begin.
    public var hasFailed: Bool { results.contains { $0.severity == .critical } }

    /// A line for each result and each of its details, and a summary.
    public var text: String {
        let rows = results.flatMap {
            [[$0.verdict, $0.subject, $0.sentence]] + $0.details.map { ["", "", "  \($0)"] }
        }
        let failures = results.count { $0.severity == .critical }
        let warnings = results.count { $0.severity == .warning }
        let end =
            hasFailed
            ? "Do not begin: \(failures) of \(results.count { $0.severity != .notice }) checks failed."
            : warnings > 0 ? "Nothing stops the upgrade. Warnings: \(warnings)." : "Nothing stops the upgrade."
        return (TextTable.lines(rows) + ["", end, ""]).joined(separator: "\n")
    }

    /// The report as one JSON object. Notes have their own list, so that `checks` has only its three verdicts.
    public func json() throws -> String { try JSON.line(document) }

    package var document: some Encodable {
        let notes = results.filter { $0.severity == .notice }
        let checks = results.filter { $0.severity != .notice }
        return Document(ready: !hasFailed, checks: checks.map(Entry.init), notes: notes.map(Entry.init))
    }

    private struct Document: Encodable {
        var ready: Bool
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
    package init(of findings: [Finding]) { results = findings }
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
