import ClusterServices
import Configuration
import EngineKit
import PacemakerPreflight
import Reporting
import TotemNode
import UpgradeModel

extension PreflightInput {
    /// The findings of `PacemakerPreflight`, each with its own subject.
    var pacemakerFindings: [Finding] {
        let schedule = schedule
        let order = schedule.steps.map { schedule.nodes[$0.node].id }
        let members = order.compactMap { id in new.nodes.first { $0.id == id } ?? old.nodes.first { $0.id == id } }
        let upgrade = pacemaker.map { cib in
            var upgrade = PacemakerUpgrade(
                cib: cib,
                members: members.map { PacemakerUpgrade.Member(id: $0.id, name: $0.pacemakerName, place: $0.place) },
                clusterName: old["totem.cluster_name"]?.value,
                target: pacemakerTarget
            )
            upgrade.isTwoNode = old.quorumOptions.twoNode
            return upgrade
        }
        let withoutCIB = hasPacemaker ? PacemakerUpgrade.missingCIB : PacemakerUpgrade.absence
        var findings: [Finding] = upgrade?.findings() ?? [withoutCIB]
        if let release {
            findings +=
                pacemaker.map { TargetChecks($0, route: .rolling).findings(aboutName: release) }
                ?? TargetChecks.findings(withoutCIBAbout: release)
        }
        return findings + (members.count == 2 ? [guardReminder] : [])
    }

    private var guardReminder: Finding {
        Finding(
            .notice,
            about: PacemakerUpgrade.Subject.twoNodeGuard.rawValue,
            "without the guard, a relay failure makes both nodes fence each other",
            remedy:
                "install corosync's drop-in from /usr/share/ringbridge on the upgraded node: it starts the guard, "
                + "which replaces a "
                + "failed relay before the token timeout (\(old.timers.token.milliseconds) ms)"
        )
    }
}
