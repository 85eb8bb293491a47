import Configuration
import RelayConfiguration
import Reporting
import UpgradeModel

extension RehearsalReport {
    /// The plan as a table, the findings, and the result.
    public var text: String {
        var rest = plan.steps.isEmpty ? [] : [""] + firstInstructions + [""]
        rest += findings.flatMap { text(of: $0) + [""] }
        if let sample { rest.append(sample.text(plan)) }
        rest.append(result)
        return ([title.visible, ""] + (plan.steps.isEmpty ? [] : table) + rest.map(\.visible)).joined(separator: "\n")
            + "\n"
    }

    var title: String {
        let ways =
            plan.kind == .relay
            ? "from the old corosync.conf to the new, with the relay" : "from cman to Totem, with the bridge"
        return "\(plan.cluster.map { "\($0): " } ?? "")\(plan.nodes.count) nodes \(ways)"
    }

    private var table: [String] {
        let head = ["step", "node", "id", "remaining votes", "may also fail", "reason"]
        let rows = plan.steps.enumerated().map { index, step in
            [
                "\(index + 1)", plan.nodes[step.node].name, "\(plan.nodes[step.node].id)", step.quorumText,
                plan.spareText(step),
                step.reason,
            ]
        }
        return TextTable.lines([head] + rows)
    }

    private var firstInstructions: [String] {
        guard let step = plan.steps.first else { return [] }
        let node = plan.nodes[step.node]
        return ["On each node, starting with \(node.name):"]
            + instructions[step.node].enumerated().map { "  \($0.offset + 1). \($0.element)" }
    }

    private func text(of entry: RehearsalFinding) -> [String] {
        let finding = entry.finding
        var lines = ["\(finding.severity.rawValue)  \(entry.place.map { "\($0): " } ?? "")\(finding.summary)"]
        lines += ["  cause: \(entry.cause)", "  to do: \(finding.remedy ?? "")"] + finding.details.map { "  \($0)" }
        if let command = repetition(of: entry) { lines.append("  repeat: \(command)") }
        return lines
    }
}

extension RehearsalFinding {
    /// The step of the upgrade or rollback in which the finding occurs.
    var place: String? {
        step.map { "step \($0)\(isRollback ? " of the rollback" : "")\(node.map { " (\($0))" } ?? "")" }
    }
}

extension UpgradeSchedule.Step {
    /// The remaining votes, for each side if the sides count differently.
    var quorumText: String {
        quorum.map { part in
            let count = "\(part.votes), \(part.needed) needed\(part.isQuorate ? "" : ": NO QUORUM")"
            return part.side == "cluster" ? count : "\(part.side): \(count)"
        }
        .joined(separator: "; ")
    }
}

extension UpgradeSchedule {
    /// Which other nodes may fail while the step's node is offline.
    func spareText(_ step: Step) -> String {
        guard step.quorum.allSatisfy(\.isQuorate) else { return "nobody" }
        let others = nodes.count - 1
        if step.indispensable.isEmpty { return "any one" }
        if step.indispensable.count == others { return "nobody" }
        return "any but \(step.indispensable.map { nodes[$0].name }.joined(separator: ", "))"
    }
}
