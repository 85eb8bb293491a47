import Reporting

/// A relay's status as lines for people.
enum RelayStatusText {
    static func render(_ status: RelayStatus) -> String {
        var status = status
        // Names come from files.
        status.cluster = status.cluster.visible
        for index in status.nodes.indices { status.nodes[index].name = status.nodes[index].name.visible }
        let own = status.nodes.first { $0.id == status.node }?.name ?? "node \(status.node)"
        var lines = ["cluster \(status.cluster), relay of \(own): \(status.problems.isEmpty ? progress(status) : "needs attention")"]
        lines += status.problems.map { "  \($0)" }
        let width = max(4, status.nodes.map(\.name.count).max() ?? 0)
        lines.append("\(pad("node", width))  id      votes  corosync    in the ring  address")
        for node in status.nodes {
            let corosync = node.standing == "silent" ? "not heard" : node.standing
            lines.append(
                "\(pad(node.name, width))  \(pad("\(node.id)", 6))  \(pad("\(node.votes)", 5))  \(pad(corosync, 10))  \(pad(node.isMember.map { $0 ? "yes" : "no" } ?? "unknown", 11))  \(node.address)"
            )
        }
        let refused = status.packets.refused.sorted { $0.key < $1.key }.map { "\($0.value) \($0.key)" }
        lines.append(
            "packets: \(status.packets.upgraded) from old nodes, \(status.packets.downgraded) to them, \(status.packets.passedOn) between upgraded ones"
                + (refused.isEmpty ? "" : "; refused: \(refused.joined(separator: ", "))")
        )
        if let latency = status.addedLatency {
            lines.append("added latency: \(latency.meanMicroseconds) us on average, \(latency.longestMicroseconds) us at most")
        }
        if status.nodes.allSatisfy({ $0.isMember != nil }) {
            let votes = status.nodes.reduce(0) { $0 + $1.votes }
            let present = status.nodes.reduce(0) { $0 + ($1.isMember == true ? $1.votes : 0) }
            lines.append("votes in the ring: \(present) of \(votes)")
        }
        for note in status.notes ?? [] { lines.append("note: \(note.visible)") }
        for recording in status.recordings ?? [] { lines.append("recording: \(recording.visible)") }
        lines.append("next step: \(status.nextStep)")
        return lines.joined(separator: "\n") + "\n"
    }

    private static func progress(_ status: RelayStatus) -> String {
        switch status.progress {
        case "mixed": "\(status.nodes.count { $0.standing == "upgraded" }) of \(status.nodes.count) nodes upgraded"
        case "complete": "every node is upgraded"
        case _ where status.completion == "reopened": "every node is upgraded, and the upgrade is reopened for a rollback"
        case _ where !(status.unrecorded ?? []).isEmpty: "every node is upgraded, and the relays are bypassed"
        default: "every node is upgraded, and the relays are not needed any more"
        }
    }

    private static func pad(_ text: String, _ width: Int) -> String { text + String(repeating: " ", count: max(0, width - text.count)) }
}
