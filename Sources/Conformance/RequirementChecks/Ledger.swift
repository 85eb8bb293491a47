/// What one family of checks has found. It is a class, so that all of the family's checks can share it.
final class Ledger<Requirement: CheckedRequirement> {
    private struct Key: Hashable {
        var requirement: Int
        var sender: Sender
    }

    /// A cluster has far fewer members. The bound is for captures with random node ids.
    private static var mostSenders: Int { 512 }

    /// By requirement: how often it was put to the test, and how many senders have broken it.
    @exclusivity(unchecked) private var checks = [Int](repeating: 0, count: Requirement.allCases.count)
    private var senders = [Int](repeating: 0, count: Requirement.allCases.count)
    /// By requirement: the violations of senders beyond `mostSenders`.
    private var unlisted = [Int](repeating: 0, count: Requirement.allCases.count)
    private var violations: [Key: Violation] = [:]

    /// Records a test of `requirement`. Call it only where the capture can tell; otherwise nothing has been checked.
    @inline(__always)
    func require(
        _ holds: Bool,
        _ requirement: Requirement,
        of sender: @autoclosure () -> Sender,
        in frame: Int,
        _ complaint: @autoclosure () -> String
    ) {
        if holds { pass(requirement) } else { fail(requirement, of: sender(), in: frame, complaint()) }
    }

    /// Records that a sender has met `requirement`.
    @inline(__always)
    func pass(_ requirement: Requirement) {
        checks[requirement.index] &+= 1
    }

    /// Records that `sender` has broken `requirement`.
    @inline(never)
    func fail(_ requirement: Requirement, of sender: Sender, in frame: Int, _ complaint: @autoclosure () -> String) {
        let key = Key(requirement: requirement.index, sender: sender)
        checks[key.requirement] &+= 1
        if violations[key] != nil {
            violations[key]?.count += 1
        } else if senders[key.requirement] < Self.mostSenders {
            senders[key.requirement] += 1
            let id = RequirementID(requirement)
            violations[key] = Violation(requirement: id, sender: sender, frame: frame, complaint: complaint())
        } else {
            unlisted[key.requirement] += 1
        }
    }

    var findings: [RequirementFinding] {
        let found = Dictionary(grouping: violations) { $0.key.requirement }
        return Requirement.allCases.map { requirement in
            let own = found[requirement.index, default: []].map(\.value)
            return RequirementFinding(
                requirement: RequirementID(requirement),
                checks: checks[requirement.index],
                violations: own.sorted { ($0.frame, $0.sender) < ($1.frame, $1.sender) },
                unlistedViolations: unlisted[requirement.index]
            )
        }
    }
}
