import Reporting

/// The output of `decode -z requirements` (docs/analysis/decoding.md#checking-the-requirements).
extension RequirementReport {
    /// Bad if any requirement is broken, and good if at least one was checked and every packet could be read.
    public var verdict: RequirementFinding.Verdict {
        let verdicts = Set(findings.map(\.verdict))
        return verdicts.contains(.bad) ? .bad : verdicts.contains(.good) && gaps.isEmpty ? .good : .notChecked
    }

    /// The violations, the requirements that were not checked, and the verdict.
    package var text: String {
        var lines = violations.map(\.description)
        for finding in findings where finding.unlistedViolations > 0 {
            lines.append("further senders break \(finding.requirement) \(finding.unlistedViolations) times")
        }
        let (good, bad, unchecked) = (requirements(.good), requirements(.bad), requirements(.notChecked))
        // The requirements of a protocol that the capture does not have would only fill the screen.
        let hasCman = (good + bad).contains(where: \.isOfKernelCman)
        let hasTotem = (good + bad).contains { !$0.isOfKernelCman }
        let named = unchecked.filter { $0.isOfKernelCman ? hasCman : hasTotem }.map(\.description)
        let absent = (hasCman ? [] : ["all of kernel cman"]) + (hasTotem ? [] : ["all of Totem"])
        if !unchecked.isEmpty { lines.append("not checked: " + (named + absent).joined(separator: ", ")) }
        lines += gaps.map { "not checked: \($0)" }
        let word = verdict == .good ? "OK" : verdict == .bad ? "FAILED" : "NOT CHECKED"
        lines.append("\(word): \(bad.count) requirements broken, \(good.count) met, \(unchecked.count) not checked")
        return lines.map { $0 + "\n" }.joined()
    }

    /// One object for each violation, and then the summary.
    package func jsonLines() throws -> String {
        try violations.map { try JSON.line(ViolationObject($0)) }.joined() + JSON.line(SummaryObject(self))
    }
}

private struct ViolationObject: Encodable {
    var type = "violation"
    var requirement: String
    var node: UInt32?
    var address: String?
    var frame: Int
    var count: Int
    var text: String

    init(_ violation: Violation) {
        (requirement, text) = (violation.requirement.description, violation.complaint)
        (frame, count) = (violation.frame, violation.count)
        switch violation.sender {
        case .node(let id): node = id
        case .address: address = violation.sender.description
        }
    }
}

private struct SummaryObject: Encodable {
    var type = "summary"
    var verdict: String
    var good: [String]
    var bad: [String]
    var unchecked: [String]
    var gaps: [String]

    init(_ report: RequirementReport) {
        gaps = report.gaps
        verdict = report.verdict == .notChecked ? "not-checked" : report.verdict.rawValue
        good = report.requirements(.good).map(\.description)
        bad = report.requirements(.bad).map(\.description)
        unchecked = report.requirements(.notChecked).map(\.description)
    }
}

extension RequirementID {
    fileprivate var isOfKernelCman: Bool { CmanRequirement(rawValue: description) != nil }
}
