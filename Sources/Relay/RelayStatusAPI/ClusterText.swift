import Reporting
import UpgradeModel

/// The status of a relay, or of a node without one, as text.
package enum ClusterText {
    package static func render(_ status: RelayStatus, width: Int = .max) -> String {
        let refused = status.packets.refused.sorted { $0.key < $1.key }.map { "\($0.value) \($0.key)" }
        var lines = [
            "packets: \(status.packets.upgraded) from old nodes, \(status.packets.downgraded) to them, "
                + "\(status.packets.passedOn) between upgraded ones"
                + (refused.isEmpty ? "" : "; refused: \(refused.joined(separator: ", "))")
        ]
        if let latency = status.addedLatency {
            lines.append(
                "added latency: \(latency.meanMicroseconds) us on average, \(latency.longestMicroseconds) us at most"
            )
        }
        lines += status.notes.map { "note: \($0)" } + (status.recordings ?? []).map { "recording: \($0)" }
        let title = "cluster \(status.cluster), relay of \(name(of: status.node, in: status.nodes)): "
        return text(
            [title + (status.problems.isEmpty ? progress(status) : "needs attention")]
                + status.problems.map { "  \($0)" },
            table(status.nodes, status.observed, width),
            daemons(status.observed) + lines + ["next step: \(status.nextStep)"]
        )
    }

    package static func render(_ status: NodeStatus, width: Int = .max) -> String {
        let title = status.node.map { "cluster \(status.cluster), \(name(of: $0, in: status.nodes))" } ?? "this node"
        return text(
            ["\(title): \(status.problems.isEmpty ? "healthy" : "needs attention")"]
                + status.problems.map { "  \($0)" },
            table(status.nodes, status.observed, width),
            daemons(status.observed) + ["next step: \(status.nextStep)"]
        )
    }

    /// A line for each daemon that runs or is unknown.
    package static func daemons(_ observed: ClusterObservation?) -> [String] {
        func line<Value>(_ name: String, _ answer: Observed<Value>?, _ describe: (Value) -> String) -> String? {
            (answer?.value.map(describe) ?? answer?.reason.map { "unknown (\($0))" }).map { "\(name): \($0)" }
        }
        let corosync = line("corosync", observed?.corosync) { state in
            guard let quorum = state.quorum else { return "no quorum provider" }
            let device = state.isDeviceVoting.map {
                $0 ? "; the quorum device votes" : "; the quorum device does NOT vote on every node"
            }
            return
                """
                \(quorum.isQuorate ? "quorate" : "NOT quorate"), \(quorum.total) of \(quorum.expected) votes, \
                \(quorum.needed) needed\(device ?? "")
                """
        }
        let pacemaker = line("Pacemaker", observed?.pacemaker) { state in
            guard let dc = state.dc else { return "no DC" }
            let activity =
                state.isIdle.map { $0 && state.pending.isEmpty ? "idle" : "actions pending" } ?? "activity unknown"
            return "DC \(dc), \(activity), failures: \(state.failures.count)"
        }
        let dlm = line("DLM", observed?.dlm) {
            $0.map { $0.name + ($0.isRecovering ? " (recovering)" : "") }.joined(separator: ", ")
        }
        let stopped =
            observed?.corosync.state == .running && observed?.pacemaker == .absent ? "Pacemaker: not running" : nil
        return [corosync, pacemaker ?? stopped, line("SBD", observed?.sbd) { _ in "running" }, dlm].compactMap(\.self)
    }

    private static func text(_ head: [String], _ table: [String], _ rest: [String]) -> String {
        (head.map(\.visible) + table + rest.map(\.visible)).joined(separator: "\n") + "\n"
    }

    private static func name(of id: UInt32, in nodes: [RelayStatus.Node]) -> String {
        nodes.first { $0.id == id }?.name ?? "node \(id)"
    }

    private static func table(_ nodes: [RelayStatus.Node], _ observed: ClusterObservation?, _ width: Int) -> [String] {
        guard !nodes.isEmpty else { return [] }
        var columns: [(title: String, cell: (RelayStatus.Node) -> String)] = [
            ("node", \.name), ("id", { "\($0.id)" }), ("votes", { "\($0.votes)" }),
        ]
        if nodes.contains(where: { $0.standing != .unknown }) {
            columns.append(("corosync", { $0.standing == .silent ? "not heard" : $0.standing.rawValue }))
        }
        columns.append(("in the ring", { $0.isMember.map { $0 ? "yes" : "no" } ?? "unknown" }))
        if let pacemaker = observed?.pacemaker.value {
            columns.append(
                ("Pacemaker", { node in pacemaker.nodes.first { $0.id == node.id }?.state.rawValue ?? "unknown" })
            )
        }
        columns.append(("address", \.address))
        let rows = [columns.map(\.title)] + nodes.map { node in columns.map { $0.cell(node) } }
        return TextTable.lines(rows, width: width, keeping: columns.count - 1)
    }

    private static func progress(_ status: RelayStatus) -> String {
        switch status.progress {
        case .mixed: "\(status.nodes.count { $0.standing == .upgraded }) of \(status.nodes.count) nodes upgraded"
        case .complete: "every node is upgraded"
        case .aside where status.completion == .reopened:
            "every node is upgraded, and the upgrade is reopened for a rollback"
        case .aside where !status.unrecorded.isEmpty: "every node is upgraded, and the relays are bypassed"
        case .aside: "every node is upgraded, and the relays are not needed any more"
        }
    }
}
