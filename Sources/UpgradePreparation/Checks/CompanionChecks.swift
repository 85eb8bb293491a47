import Configuration
import Reporting

extension UpgradeCheck {
    /// What runs beside corosync and depends on it.
    static let companionChecks = [
        UpgradeCheck(subject: "sbd") { plan in
            guard let place = plan.pacemaker?.whereSBDIs else { return [] }
            return [
                .warn(
                    place,
                    "the cluster has SBD, which has to run on upgraded nodes, too",
                    remedy: "take its configuration along, and enable sbd.service there (docs/relay.md#beside-corosync)"
                )
            ]
        },
        UpgradeCheck(subject: "dlm") { plan in
            guard let place = plan.pacemaker?.whereDLMIs else { return [] }
            return [
                .warn(
                    place,
                    "the cluster has the DLM, which must use the same protocol and port on old and upgraded nodes",
                    remedy: "take /etc/dlm/dlm.conf along, and install all drop-ins from /usr/share/ringbridge (docs/shared-storage.md)"
                )
            ]
        },
        UpgradeCheck(subject: "not tried") { plan in
            guard let cib = plan.pacemaker else { return [] }
            return untried.compactMap { agent, what in
                cib.agents[agent].map { place in
                    .warn(
                        place,
                        "\(agent): nobody has tried \(what) with nodes of both versions",
                        remedy: "try it on a copy of the cluster, or stop the cluster for the upgrade"
                    )
                }
            }
        },
    ]

    /// Agents whose programs talk to their like on other nodes.
    private static let untried = [
        ("ocf:pacemaker:remote", "Pacemaker Remote"),
        ("ocf:pacemaker:booth-site", "booth"),
    ]
}

extension PacemakerCIB {
    /// Agents that start the DLM, or do not work without it.
    private static let dlmAgents = [
        "ocf:pacemaker:controld", "systemd:dlm", "service:dlm", "lsb:dlm", "ocf:heartbeat:lvmlockd", "ocf:heartbeat:clvm", "ocf:lvm2:clvmd",
    ]

    /// Where it says that the cluster has the DLM; nil where it does not.
    var whereDLMIs: ConfigurationPlace? { Self.dlmAgents.compactMap { agents[$0] }.first }

    /// Where it says that nodes are watched by SBD: with a shared disk or with a watchdog alone. Nil where it does not.
    fileprivate var whereSBDIs: ConfigurationPlace? {
        if let device = fencingDevices.first(where: { ["external/sbd", "fence_sbd"].contains($0.agent) }) { return device.place }
        return properties["have-watchdog"] == "true" ? place : nil
    }
}
