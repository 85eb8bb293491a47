import Configuration
import Reporting

/// Compares the quorum sections of the two files.
enum QuorumComparison {
    /// Options that decide who is quorate, or that sbd, dlm_controld and corosync-qnetd act on.
    private static let decisive: Set<String> = [
        "provider", "two_node", "wait_for_all", "last_man_standing", "auto_tie_breaker", "auto_tie_breaker_node",
        "allow_downscale",
        "device.model", "device.votes", "device.net.algorithm", "device.net.tie_breaker",
    ]

    /// The defaults, which are the same in both versions.
    private static let defaults: [String: String] = [
        "two_node": "0", "last_man_standing": "0", "auto_tie_breaker": "0", "auto_tie_breaker_node": "lowest",
        "allow_downscale": "0",
        "device.net.algorithm": "ffsplit", "device.net.tie_breaker": "lowest",
    ]

    static func results(_ plan: PreflightInput) -> [Finding] {
        let old = plan.old.quorumSection
        let new = plan.new.quorumSection
        guard plan.pacemaker == nil || old["provider"] != nil || new["provider"] != nil else {
            let remedy = "set provider: corosync_votequorum in the quorum section of both files"
            return [.fail(plan.old.file, "there is no quorum provider, and Pacemaker needs one", remedy: remedy)]
        }
        let results = Set(old.keys).union(new.keys).sorted().filter { value(of: $0, in: old) != value(of: $0, in: new) }
            .map { option in
                decisive.contains(option)
                    ? plan.difference(
                        in: "quorum.\(option)",
                        .critical,
                        "old and upgraded nodes would disagree about quorum"
                    )
                    : plan.difference(
                        in: "quorum.\(option)",
                        .warning,
                        "old and upgraded nodes may count votes differently"
                    )
            }
        return results.isEmpty ? [.ok("the same options in both files")] : results
    }

    /// The effective value. `two_node` implies `wait_for_all`.
    private static func value(of option: String, in section: [String: CorosyncConf.Entry]) -> String? {
        section[option]?.value ?? (option == "wait_for_all" ? value(of: "two_node", in: section) : defaults[option])
    }
}
