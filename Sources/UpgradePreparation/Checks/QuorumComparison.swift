import Configuration
import Reporting

/// Compares the quorum sections of the two files.
enum QuorumComparison {
    /// Options that decide who is quorate, or that sbd, dlm_controld and corosync-qnetd act on.
    private static let decisive: Set<String> = [
        "provider", "two_node", "wait_for_all", "last_man_standing", "auto_tie_breaker", "auto_tie_breaker_node", "allow_downscale",
        "device.model", "device.votes", "device.net.algorithm", "device.net.tie_breaker",
    ]

    /// What both versions take for an option that is not written.
    private static let defaults: [String: String] = [
        "two_node": "0", "last_man_standing": "0", "auto_tie_breaker": "0", "auto_tie_breaker_node": "lowest", "allow_downscale": "0",
        "device.net.algorithm": "ffsplit", "device.net.tie_breaker": "lowest",
    ]

    static func results(_ plan: UpgradePlan) -> [Finding] {
        let (old, new) = (plan.old.settings.entries(of: "quorum"), plan.new.settings.entries(of: "quorum"))
        var results: [Finding] = []
        for path in Set(old.keys).union(new.keys).sorted() {
            let option = String(path.dropFirst("quorum.".count))
            guard value(of: option, in: old) != value(of: option, in: new) else { continue }
            let place = (new[path] ?? old[path])?.place
            let finding = "\(path): \(new[path]?.value ?? "nothing") instead of \(old[path]?.value ?? "nothing")"
            if decisive.contains(option) {
                results.append(.fail(place, finding, remedy: "make it equal: old and upgraded nodes would disagree about who may go on"))
            } else {
                results.append(.warn(place, finding, remedy: "make it equal, unless you know that old and new nodes may count differently"))
            }
        }
        return results.isEmpty ? [.ok("the same options")] : results
    }

    /// The effective value. `two_node` implies `wait_for_all`.
    private static func value(of option: String, in entries: [String: CorosyncSettings.Entry]) -> String? {
        if let entry = entries["quorum.\(option)"] { return entry.value }
        return option == "wait_for_all" ? value(of: "two_node", in: entries) : defaults[option]
    }
}
