import RequirementChecks

extension RequirementReport {
    /// The outcome of the check `invariants` (docs/reference/fixtures.md#invariants). Nil if nothing was checked.
    /// `skips` has the ids of the requirements that the capture is known to break.
    func outcome(skipping skips: Set<String>) -> CheckOutcome? {
        let violations = violations.filter { !skips.contains($0.requirement.description) }
        guard violations.isEmpty else {
            let listed = violations.prefix(5).map(\.description)
            let more = violations.count - listed.count
            return .failed(listed.joined(separator: "; ") + (more > 0 ? " (and \(more) more)" : ""))
        }
        let good = requirements(.good).count
        return good > 0 ? .passed("\(good) requirements") : nil
    }
}
