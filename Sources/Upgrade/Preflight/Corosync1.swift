import Configuration
import PacemakerPreflight
import PreflightKit
import RelayConfiguration
import Reporting

/// Recognises corosync 1, whose corosync.conf would also pass for that of corosync 2.
package enum Corosync1 {
    /// Nil if the cluster is more recent, or if nothing shows its age. The CIB records what really ran, so it decides.
    static func refusal(of conf: CorosyncConf?, cib: PacemakerCIB?) -> ConfigurationError? {
        if let cib, let stack = cib.infrastructure {
            if stack == "corosync" { return nil }
            let evidence = "cluster-infrastructure is \(stack)"
            if stack == "cman" || stack.contains("openais") { return refusal(at: cib.place, because: evidence) }
            if stack.lowercased() == "heartbeat" { return refusal(at: cib.place, because: evidence, of: "Heartbeat") }
        }
        guard let conf else { return nil }
        if let provider = conf["quorum.provider"] {
            return provider.value == "quorum_cman" ? refusal(at: provider.place, because: "cman provides quorum") : nil
        }
        // Only corosync 2 has a nodelist, and it ignores a leftover `service` section.
        let plugIn = conf.pacemakerPlugIn
        guard let plugIn, conf.root.section("nodelist") == nil else { return nil }
        return refusal(at: plugIn.place, because: "Pacemaker is a plug-in, and there is no quorum provider")
    }

    /// The report of `check` for such a cluster, whose CIB has to work in a new one.
    static func report(of refusal: ConfigurationError, cib: PacemakerCIB?, release: String?) -> UpgradeReport {
        let findings: [Finding]? = cib.map { TargetChecks($0, route: .newCluster).findings(for: release) }
        let failure = refusal.finding.about(RelayFiles.Subject.oldRing.rawValue)
        return UpgradeReport(results: [failure] + (findings ?? [TargetChecks.missingCIB]))
    }

    /// Whether `error` is the refusal of such a cluster.
    package static func isCause(of error: ConfigurationError) -> Bool { error.remedy == remedy }

    private static let remedy =
        "schedule downtime, and take its CIB to a new cluster as "
        + "\(Documentation.path("docs/upgrade/convert-cluster-conf.md")) describes for Pacemaker on cman"

    private static func refusal(at place: ConfigurationPlace, because evidence: String, of stack: String = "corosync 1")
        -> ConfigurationError
    {
        ConfigurationError(
            place,
            "\(evidence), so this cluster runs \(stack), which allows no rolling upgrade",
            remedy: remedy
        )
    }
}
