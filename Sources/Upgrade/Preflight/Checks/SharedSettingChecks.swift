import Configuration
import PacemakerPreflight
import RelayConfiguration
import Reporting

extension UpgradeCheck {
    /// Settings that the ring itself does not compare, but that votequorum and the programs above corosync must find
    /// equal on all nodes (docs/reference/preflight.md#settings-that-other-programs-read).
    static let sharedSettingChecks = [
        UpgradeCheck(subject: "quorum", run: QuorumComparison.results),
        UpgradeCheck(subject: "cluster_name", run: clusterName),
        UpgradeCheck(subject: "rrp_mode", run: lockProtocol),
        UpgradeCheck(subject: "links", run: links),
        UpgradeCheck(subject: "ip_version", run: addressFamily),
    ]

    private static func clusterName(_ plan: PreflightInput) -> [Finding] {
        guard plan.old.clusterName != plan.new.clusterName else { return [] }
        let matters = plan.mayUseDLM || plan.old["quorum.device.model"] != nil
        let consequence = "GFS2, OCFS2, lvmlockd and the quorum device would treat upgraded nodes as another cluster"
        return [plan.difference(in: "totem.cluster_name", matters ? .critical : .warning, consequence)]
    }

    private static func lockProtocol(_ plan: PreflightInput) -> [Finding] {
        func transport(_ conf: CorosyncConf) -> String {
            (conf["totem.rrp_mode"]?.value ?? "none") == "none" ? "TCP" : "SCTP"
        }
        let old = transport(plan.old)
        let new = transport(plan.new)
        guard old != new else { return [] }
        let consequence = "the DLM would use \(new) on upgraded nodes and \(old) on old nodes, and hang on all of them"
        guard !plan.mayUseDLM else { return [plan.difference(in: "totem.rrp_mode", .critical, consequence)] }
        return [
            plan.difference(
                in: "totem.rrp_mode",
                .warning,
                "\(consequence) (the CIB has no DLM, but dlm.service can start one)"
            )
        ]
    }

    private static func links(_ plan: PreflightInput) -> [Finding] {
        func addresses(_ conf: CorosyncConf) -> Set<String> { Set(conf.nodes.flatMap { $0.addresses.dropFirst() }) }
        guard plan.mayUseDLM, plan.files.areComparable, addresses(plan.old) != addresses(plan.new) else { return [] }
        let summary =
            """
            the files differ in ring1_addr or further links, \
            so the DLM would know each node by different addresses on old and upgraded nodes
            """
        guard plan.pacemaker == nil else {
            return [
                .fail(
                    plan.new.file,
                    summary,
                    remedy: "keep the old file's ring1_addr, which needs knet, and add links only after the upgrade"
                )
            ]
        }
        return [
            .warn(
                plan.new.file,
                summary,
                remedy: "pass cib.xml with --cib to show that the cluster has no DLM, or keep the old file's ring1_addr"
            )
        ]
    }

    private static func addressFamily(_ plan: PreflightInput) -> [Finding] {
        let old = plan.old.usesIPv6 || plan.old.addressOrder == .ipv6First ? "ipv6" : "ipv4"
        let new = plan.new.addressOrder.rawValue
        guard plan.new.hasHostNames, !new.hasPrefix(old) else { return [] }
        let summary = "upgraded nodes would resolve host names with ip_version \(new), but the old nodes use \(old)"
        return [
            .warn(plan.new.place(of: "totem.ip_version"), summary, remedy: "set ip_version: \(old) in the new file")
        ]
    }
}

extension PreflightInput {
    /// Whether the cluster has the DLM, or there is no CIB that rules it out.
    fileprivate var mayUseDLM: Bool { pacemaker == nil || pacemaker?.whereDLMIs != nil }

    /// Reports that the two files differ at `path`, and what follows from that.
    func difference(in path: String, _ severity: Finding.Severity, _ consequence: String) -> Finding {
        Finding(
            severity,
            at: new.place(of: path),
            """
            \(path) is \(new[path]?.value ?? "not set"), but \(old[path]?.value ?? "not set") in the old file: \
            \(consequence)
            """,
            remedy: old[path].map { "set \($0.line) in the new file" } ?? "remove it from the new file"
        )
    }
}
