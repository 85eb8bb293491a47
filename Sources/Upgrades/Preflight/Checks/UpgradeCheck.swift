import Configuration
import Reporting
import UpgradeModel

/// Something that must be right before the first node is upgraded.
struct UpgradeCheck: Sendable {
    /// What it looks at, in a word or two.
    let subject: String
    /// Looks at it. No result means that there is nothing to be said.
    let run: @Sendable (PreflightInput) -> [Finding]

    /// Every check, in the order of telling.
    static let all: [UpgradeCheck] = Array(
        [[platformCheck], ringChecks, sharedSettingChecks].joined()
    )
}

extension PreflightInput {
    /// Runs every check.
    public func check() -> UpgradeReport {
        let quorum = schedule.findings
        // The schedule and the relay both object to quorum options that corosync refuses. Once is enough.
        let isReported = quorum.contains { $0.subject == "quorum" && $0.severity == .critical }
        let repeated = Set(isReported ? (old.quorumConflicts + new.quorumConflicts).map(\.finding) : [])
        return UpgradeReport(
            results: results(of: UpgradeCheck.all).filter { !repeated.contains($0.about("")) } + pacemakerFindings + quorum
        )
    }

    func results(of checks: [UpgradeCheck]) -> [Finding] { checks.flatMap { check in check.run(self).map { $0.about(check.subject) } } }
}
