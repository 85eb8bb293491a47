import CmanTools
import Reporting

/// Finds the programs that use cman besides its own daemons. Only they need the bridge.
enum CmanClients {
    /// The names of the processes that have loaded one of the cluster's libraries.
    static let query = ShellCommand(
        .inventory,
        ["list_cman_clients"],
        text: "the processes that use cman's libraries"
    )

    private static let stockPrograms: Set<Substring> = [
        "ccsd", "cman_tool", "fenced", "clurgmgrd", "clurmtabd", "clustat", "clusvcadm", "clvmd", "qdiskd",
        "modclusterd", "ricci",
    ]

    /// `answers` are the nodes' outputs for `query`, or nil where it failed.
    static func findings(_ answers: [(node: String, output: String?)]) -> [Finding] {
        let remedy = """
            if a program sends messages between the nodes through cman, plan the bridge with --new-address, \
            and first port the program to libcpg: see \(Documentation.path("docs/upgrade/cman-programs.md"))
            """
        var findings = answers.compactMap { node, output -> Finding? in
            guard let output else {
                return .warn("not checked: which programs use cman on \(node)", remedy: remedy, about: "method")
            }
            let others = Set(output.split(separator: "\n")).subtracting(stockPrograms).sorted().map(String.init)
            guard !others.isEmpty else { return nil }
            let summary = "\(Phrase.list(others)) on \(node) may use cman, which cutover splits into two clusters"
            return .warn(summary, remedy: remedy, about: "method")
        }
        if findings.isEmpty {
            let summary =
                "only the stock daemons have loaded cman's libraries; "
                + "not checked: programs that are stopped, linked statically, or open cman's socket themselves"
            findings.append(Finding(.notice, about: "method", summary, remedy: remedy))
        }
        return findings
    }
}
