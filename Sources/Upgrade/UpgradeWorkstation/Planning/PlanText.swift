import PreflightKit
import Reporting
import UpgradeDriver

/// The output of `plan`.
extension Planner.Result {
    /// `next` ends the text unless a check has failed. Without `isVerbose`, a failure stands alone.
    package func text(width: Int, next: String, isVerbose: Bool) -> String {
        var lines: [String] = []
        if isVerbose || !report.hasFailed {
            lines = outlookLines(isVerbose ? outlook : outlook.filter { !finePrint.contains($0) }, width: width)
        }
        if !report.hasFailed { lines.append(TextWrap.paragraphs(schedule, width: width)) }
        lines += checkLines(of: report.results.filter { isVerbose || isEssential($0) }, width: width)
        return lines.joined(separator: "\n") + (report.hasFailed ? "" : TextWrap.paragraphs(next, width: width))
    }

    /// In a move from cman, the notes only explain, unless they say what was not checked.
    private func isEssential(_ finding: Finding) -> Bool {
        guard !report.hasFailed else { return finding.severity == .critical }
        guard finding.severity == .notice else { return finding.severity == .warning }
        return !plan.method.leavesCman || finding.summary.hasPrefix("not ")
    }

    /// What concerns the whole cluster, and then a paragraph for each service.
    private func outlookLines(_ outlook: [String], width: Int) -> [String] {
        let services = (plan.cman?.services.map(\.name) ?? []) + plan.addresses.map(\.service)
        let known = Set(services)
        var general: [String] = []
        var byService: [String: [String]] = [:]
        for sentence in outlook {
            guard let colon = sentence.firstRange(of: ": "), known.contains(String(sentence[..<colon.lowerBound]))
            else {
                general += Self.generalLines(sentence.visible, width: width)
                continue
            }
            let item = "  - \(sentence[colon.upperBound...])".visible
            byService[String(sentence[..<colon.lowerBound]), default: []] += TextWrap.lines(
                item,
                width: width,
                indent: 4
            )
        }
        var paragraphs: [[String]] = []
        // Services with the same lines share a paragraph.
        let sharers = Dictionary(grouping: byService.keys) { byService[$0] ?? [] }.mapValues(Set.init)
        for name in services {
            guard let items = byService[name], let equals = sharers[items] else { continue }
            let names = services.filter { equals.contains($0) && byService.removeValue(forKey: $0) != nil }
            paragraphs.append(TextWrap.lines(Phrase.list(names).visible, width: width, indent: 0) + items)
        }
        return ([general] + paragraphs).filter { !$0.isEmpty }.flatMap { $0 + [""] }
    }

    /// Changes of versions that do not fit on one line get a line each.
    static func generalLines(_ sentence: String, width: Int) -> [String] {
        let wrapped = TextWrap.lines(sentence, width: width, indent: 2)
        guard wrapped.count > 1, let colon = sentence.firstRange(of: ": ") else { return wrapped }
        let changes: [Substring] = sentence[colon.upperBound...].dropLast().split(separator: ",")
        guard changes.allSatisfy({ $0.contains(" -> ") }) else { return wrapped }
        let items: [String] = changes.map { change in "  " + String(change.drop(while: \.isWhitespace)) }
        return TextWrap.lines("\(sentence[..<colon.lowerBound]):", width: width, indent: 2) + items
    }

    /// The failed checks come last, where the reader is. The verdict is about all checks.
    private func checkLines(of findings: [Finding], width: Int) -> [String] {
        let shown = findings.filter { $0.severity != .critical } + findings.filter { $0.severity == .critical }
        let verdict = shown.allSatisfy { $0.severity == .passed } ? "ok" : "fail"
        let indent = "\(verdict)    ".count + (shown.map(\.subject.count).max() ?? 0)
        func lines(of report: UpgradeReport) -> [Substring] {
            report.text.split(separator: "\n", omittingEmptySubsequences: false)
        }
        let rows = shown.isEmpty ? [] : lines(of: UpgradeReport(of: shown)).dropLast(2)
        return (rows + lines(of: report).suffix(2)).flatMap {
            TextWrap.lines(String($0), width: width, indent: indent)
        }
    }
}
