import Reporting
import UpgradeModel

/// Something that must be right before the first node is upgraded.
struct UpgradeCheck: Sendable {
    /// What it looks at, in a word or two.
    let subject: String
    /// Looks at it. No result means that there is nothing to be said.
    let run: @Sendable (UpgradePlan) -> [Finding]

    /// Every check, in the order of telling.
    static let all: [UpgradeCheck] = Array(
        [ringChecks, sharedSettingChecks, hostChecks, relayChecks, pacemakerChecks, companionChecks, twoNodeChecks].joined()
    )
}

extension UpgradePlan {
    /// Runs every check.
    public func check() -> UpgradeReport {
        UpgradeReport(results: UpgradeCheck.all.flatMap { check in check.run(self).map { $0.about(check.subject) } } + schedule.findings)
    }
}
