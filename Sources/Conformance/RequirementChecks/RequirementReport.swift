/// What a capture shows about one requirement.
public struct RequirementFinding: Sendable, Hashable {
    public enum Verdict: String, Sendable, Hashable {
        case good, bad
        /// The capture has no situation in which the requirement could be refuted.
        case notChecked = "not checked"
    }

    public let requirement: RequirementID
    /// How often the capture put it to the test.
    public let checks: Int
    /// One for each sender that broke it.
    public private(set) var violations: [Violation]
    /// The violations of further senders, if there are too many senders to list.
    public let unlistedViolations: Int

    public var verdict: Verdict { !violations.isEmpty ? .bad : checks > 0 ? .good : .notChecked }

    /// For senders whose node ids the capture shows only later.
    func renaming(_ senders: [Sender: Sender]) -> RequirementFinding {
        var renamed = self
        for index in violations.indices {
            renamed.violations[index].sender = senders[violations[index].sender] ?? violations[index].sender
        }
        return renamed
    }
}

/// What a capture shows about all requirements that have a check.
public struct RequirementReport: Sendable, Hashable {
    /// In the order of `RequirementID.all`.
    public let findings: [RequirementFinding]
    /// What the capture has, but no check could look into, with the remedy.
    public let gaps: [String]

    /// The earliest first, because later ones may be its consequences.
    public var violations: [Violation] { findings.flatMap(\.violations).sorted { $0.frame < $1.frame } }

    public func requirements(_ verdict: RequirementFinding.Verdict) -> [RequirementID] {
        findings.filter { $0.verdict == verdict }.map(\.requirement)
    }
}
