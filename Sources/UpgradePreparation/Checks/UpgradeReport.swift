import Configuration
import FoundationEssentials

/// What all checks found.
public struct UpgradeReport: Sendable {
    /// In the order of telling.
    public var results: [CheckResult]

    /// Whether the upgrade must not begin.
    public var hasFailed: Bool { results.contains { $0.verdict == .fail } }

    /// A line for each result, and one that sums up.
    public var text: String {
        let width = results.map(\.subject.count).max() ?? 0
        let lines = results.map { result in
            let subject = result.subject + String(repeating: " ", count: width - result.subject.count)
            let verdict = (result.verdict.rawValue + "  ").prefix(4)
            let place = result.place.map { "\($0): " } ?? ""
            return "\(verdict)  \(subject)  \(place)\(result.finding)\(result.remedy.map { "; \($0)" } ?? "")".visible
        }
        let counts = [CheckResult.Verdict.fail, .warn].map { verdict in results.count { $0.verdict == verdict } }
        let end =
            hasFailed
            ? "Do not begin: \(counts[0]) of \(results.count) checks failed."
            : counts[1] > 0 ? "Nothing stops the upgrade. Warnings: \(counts[1])." : "Nothing stops the upgrade."
        return (lines + ["", end, ""]).joined(separator: "\n")
    }

    /// The same as one JSON object: `{"ready": ..., "checks": [{"verdict", "subject", "file", "line", "finding", "remedy"}]}`.
    public func json() throws -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let document = Document(
            ready: !hasFailed,
            checks: results.map {
                Document.Check(
                    verdict: $0.verdict,
                    subject: $0.subject,
                    file: $0.place?.file,
                    line: $0.place?.line,
                    finding: $0.finding,
                    remedy: $0.remedy
                )
            }
        )
        return String(decoding: try encoder.encode(document), as: UTF8.self) + "\n"
    }

    private struct Document: Encodable {
        struct Check: Encodable {
            var verdict: CheckResult.Verdict
            var subject: String
            var file: String?
            var line: Int?
            var finding: String
            var remedy: String?
        }

        var ready: Bool
        var checks: [Check]
    }
}
