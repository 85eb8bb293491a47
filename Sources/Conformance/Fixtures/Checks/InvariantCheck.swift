import RequirementChecks

extension RequirementReport {
    /// The outcome of the check `invariants` (docs/reference/fixtures.md#invariants). Nil if nothing was checked.
    var outcome: CheckOutcome? {
        let violations = violations
        guard violations.isEmpty else {
            let listed = violations.prefix(5).map(\.description)
            let more = violations.count - listed.count
            return .failed(listed.joined(separator: "; ") + (more > 0 ? " (and \(more) more)" : ""))
        }
        let good = requirements(.good).count
        return good > 0 ? .passed("\(good) requirements") : nil
    }
}
