import Configuration
import PacemakerPreflight
import PreflightKit
import Reporting
import UpgradeModel

/// A condition that must hold before the first node is upgraded.
struct UpgradeCheck: Sendable {
    /// The topic, in a word or two.
    let subject: String
    /// Runs the check. An empty result means that there is nothing to report.
    let run: @Sendable (PreflightInput) -> [Finding]

    /// Every check, in the order of the report.
    static let all: [UpgradeCheck] = Array(
        [[platformCheck], ringChecks, sharedSettingChecks].joined()
    )
}

extension PreflightInput {
    /// Runs every check.
    public func check() -> UpgradeReport {
        if let corosync1 { return Corosync1.report(of: corosync1, cib: pacemaker, release: release) }
        if var check = knet?.check, let newFile = knet?.newFile {
            check.target = pacemakerTarget
            check.release = release
            check.hasPacemaker = hasPacemaker
            return UpgradeReport(results: check.check().results + [newFile])
        }
        let quorum = schedule.findings
        // The schedule and the relay both object to quorum options that corosync refuses. Once is enough.
        let isReported = quorum.contains { $0.subject == "quorum" && $0.severity == .critical }
        let repeated = Set(isReported ? (old.quorumConflicts + new.quorumConflicts).map(\.finding) : [])
        let generation = (ring.finding.map { [$0] } ?? []) + ring.misreadDefaults
        let files = results(of: UpgradeCheck.all).filter { !repeated.contains($0.about("")) }
        return UpgradeReport(results: generation + files + pacemakerFindings + quorum)
    }

    func results(of checks: [UpgradeCheck]) -> [Finding] {
        checks.flatMap { check in check.run(self).map { $0.about(check.subject) } }
    }
}
