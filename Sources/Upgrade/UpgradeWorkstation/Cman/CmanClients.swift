import CmanTools
import Reporting
import UpgradeDriver

/// Finds the programs that use cman besides its own daemons. Only they need the bridge.
enum CmanClients {
    /// The names of the processes that have loaded one of the cluster's libraries.
    static let query = ShellCommand(
        .inventory,
        ["list_cman_clients"],
        text: "the processes that use cman's libraries"
    )

    static var limitsOfSearch: Finding {
        let summary =
            "only the stock daemons have loaded cman's libraries; "
            + "not checked: programs that are stopped, linked statically, or open cman's socket themselves"
        let remedy = "if you have such a program, see \(Documentation.path("docs/upgrade/bridge.md"))"
        return Finding(.notice, about: "method", summary, remedy: remedy)
    }

    /// Those of RHEL 4, 5 and 6. Pacemaker's are left out, because `plan` refuses it on cman.
    private static let stockPrograms: Set<Substring> = [
        "ccsd", "ccs_tool", "cman_tool", "cmannotifyd", "aisexec", "corosync", "groupd", "group_tool", "qdiskd",
        "fenced", "fence_tool", "fence_node", "fence_xvmd", "fence_virtd", "dlm_controld", "dlm_tool", "gfs_controld",
        "clurgmgrd", "rgmanager", "clurmtabd", "clustat", "clusvcadm", "clulog", "clufindhostname", "cpglockd",
        "clvmd", "clogd", "cmirrord", "modclusterd", "modcluster", "ricci", "foghorn",
    ]

    /// `answers` are the nodes' outputs for `query`, or nil where it failed.
    static func question(_ answers: [(node: String, output: String?)]) -> OpenQuestion? {
        let facts = answers.compactMap { node, output -> String? in
            guard let output else { return "it is unknown which programs use cman on \(node)" }
            let others = Set(output.split(separator: "\n")).subtracting(stockPrograms).sorted().map(String.init)
            return others.isEmpty ? nil : "\(Phrase.shortList(others)) on \(node) may use cman"
        }
        guard !facts.isEmpty else { return nil }
        return OpenQuestion(
            .splitPrograms,
            "A cutover splits the nodes into two clusters, and \(facts.joined(separator: "; ")). A program that runs "
                + "in both gets no messages or locks from its other half, and each half may elect a master. "
                + "May those programs be split?"
        )
    }
}
