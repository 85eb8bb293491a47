import Configuration
import Reporting

extension UpgradeCheck {
    /// Settings that the ring itself does not compare, but that votequorum and the programs above corosync must find equal on all nodes
    /// (docs/preparing.md#settings-that-other-programs-read).
    static let sharedSettingChecks = [
        UpgradeCheck(subject: "quorum", run: QuorumComparison.results),
        UpgradeCheck(subject: "cluster_name", run: clusterName),
        UpgradeCheck(subject: "rrp_mode", run: lockProtocol),
        UpgradeCheck(subject: "links", run: links),
        UpgradeCheck(subject: "ip_version", run: addressFamily),
    ]

    private static func clusterName(_ plan: UpgradePlan) -> [Finding] {
        let (old, new) = (plan.old.settings["totem.cluster_name"], plan.new.settings["totem.cluster_name"])
        guard old?.value != new?.value else { return [] }
        let place = new?.place ?? plan.new.settings.place
        let finding =
            "\(new?.value ?? "nothing") instead of \(old?.value ?? "nothing"): GFS2, OCFS2, lvmlockd and the quorum device "
            + "would take upgraded nodes for another cluster"
        let remedy = restoring("cluster_name", old)
        let matters = plan.mayUseDLM || plan.old.settings["quorum.device.model"] != nil
        return [matters ? .fail(place, finding, remedy: remedy) : .warn(place, finding, remedy: remedy)]
    }

    private static func lockProtocol(_ plan: UpgradePlan) -> [Finding] {
        func transport(_ entry: CorosyncSettings.Entry?) -> String { (entry?.value ?? "none") == "none" ? "TCP" : "SCTP" }
        let (old, new) = (plan.old.settings["totem.rrp_mode"], plan.new.settings["totem.rrp_mode"])
        guard transport(old) != transport(new) else { return [] }
        let place = new?.place ?? plan.new.settings.place
        let finding = "the DLM would use \(transport(new)) on upgraded nodes and \(transport(old)) on old ones, and hang on all of them"
        let remedy = restoring("rrp_mode", old)
        guard !plan.mayUseDLM else { return [.fail(place, finding, remedy: remedy)] }
        return [.warn(place, "\(finding); the CIB has no DLM, but dlm.service can start one", remedy: remedy)]
    }

    private static func links(_ plan: UpgradePlan) -> [Finding] {
        func addresses(_ settings: CorosyncSettings) -> Set<String> {
            Set(settings.nodes.flatMap { $0.secondAddresses }.map { $0.value })
        }
        guard plan.mayUseDLM, addresses(plan.old.settings) != addresses(plan.new.settings) else { return [] }
        let place = plan.new.settings.place
        let finding = "the files differ beyond ring0_addr, so the DLM would know each node by different addresses on old and upgraded nodes"
        let remedy = "if you use the DLM, keep the old file's ring1_addr, which needs knet, and add no link before the upgrade is over"
        return [plan.pacemaker == nil ? .warn(place, finding, remedy: remedy) : .fail(place, finding, remedy: remedy)]
    }

    private static func addressFamily(_ plan: UpgradePlan) -> [Finding] {
        guard plan.new.settings.hasHostNames else { return [] }
        let old = plan.old.settings.usesIPv6 ? "ipv6" : "ipv4"
        let entry = plan.new.settings["totem.ip_version"]
        guard !(entry?.value ?? "ipv6-4").hasPrefix(old) else { return [] }
        return [
            .warn(
                entry?.place ?? plan.new.settings.place,
                "upgraded nodes would resolve a host name that has both IPv4 and IPv6 addresses differently from corosync 2",
                remedy: "write ip_version: \(old) into the new file"
            )
        ]
    }

    /// How to make `key` of the new file what it is in the old one.
    private static func restoring(_ key: String, _ old: CorosyncSettings.Entry?) -> String {
        old.map { "write \(key): \($0.value) into the totem section of the new file" } ?? "remove \(key) from the new file"
    }
}

extension UpgradePlan {
    /// Whether the cluster has the DLM, or there is no CIB that says otherwise.
    fileprivate var mayUseDLM: Bool { pacemaker == nil || pacemaker?.whereDLMIs != nil }
}
