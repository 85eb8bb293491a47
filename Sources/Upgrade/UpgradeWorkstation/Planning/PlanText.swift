import PreflightKit
import Reporting
import UpgradeDriver

/// The output of `plan`.
extension Planner.Result {
    /// `next` ends the text unless a check has failed.
    package func text(width: Int, next: String) -> String {
        let rest = report.hasFailed ? "" : "\n" + TextWrap.paragraphs(schedule + next, width: width)
        return (outlookLines(width: width) + checkLines(width: width)).joined(separator: "\n") + rest
    }

    /// What concerns the whole cluster, and then a paragraph for each service.
    private func outlookLines(width: Int) -> [String] {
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
        let paragraphs = services.compactMap { name in byService.removeValue(forKey: name).map { [name.visible] + $0 } }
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

    /// The failed checks come last, where the reader is.
    private func checkLines(width: Int) -> [String] {
        var report = report
        report.results =
            report.results.filter { $0.severity != .critical } + report.results.filter { $0.severity == .critical }
        let verdict = report.results.allSatisfy { $0.severity == .passed } ? "ok" : "fail"
        let indent = "\(verdict)    ".count + (report.results.map(\.subject.count).max() ?? 0)
        return report.text.split(separator: "\n", omittingEmptySubsequences: false).flatMap {
            TextWrap.lines(String($0), width: width, indent: indent)
        }
    }
}
