import Configuration
import Reporting

extension RehearsalReport {
    /// The plan as a table, the findings, and the result.
    public var text: String {
        var lines = [title, ""]
        if !plan.steps.isEmpty { lines += table + [""] + instructions + [""] }
        for finding in findings { lines += text(of: finding) + [""] }
        return (lines + [result]).map(\.visible).joined(separator: "\n") + "\n"
    }

    var title: String {
        let ways = plan.kind == .relay ? "from the old corosync.conf to the new, with the relay" : "from cman to Totem, with the bridge"
        return "\(plan.cluster.map { "\($0): " } ?? "")\(plan.nodes.count) nodes \(ways)"
    }

    private var table: [String] {
        let head = ["step", "node", "id", "votes of the others", "who may fail meanwhile", "why now"]
        let rows = plan.steps.enumerated().map { index, step in
            [
                "\(index + 1)", plan.nodes[step.node].name, "\(plan.nodes[step.node].id)", step.quorumText, plan.spareText(step),
                step.reason,
            ]
        }
        let all = [head] + rows
        let widths = head.indices.map { column in all.map { $0[column].visible.count }.max() ?? 0 }
        return all.map { row in
            let cells = row.enumerated().map { column, cell in
                column == row.count - 1 ? cell.visible : cell.visible + String(repeating: " ", count: widths[column] - cell.visible.count)
            }
            return cells.joined(separator: "  ")
        }
    }

    private var instructions: [String] {
        guard let step = plan.steps.first else { return [] }
        let node = plan.nodes[step.node]
        return ["On each node, here \(node.name):"] + step.instructions.enumerated().map { "  \($0.offset + 1). \($0.element)" }
    }

    private func text(of finding: RehearsalFinding) -> [String] {
        var lines = ["\(finding.severity.rawValue)  \(finding.place.map { "\($0): " } ?? "")\(finding.summary)"]
        lines.append("  cause: \(finding.cause)")
        lines.append("  to do: \(finding.remedy)")
        lines += finding.details.map { "  \($0)" }
        if let command = repetition(of: finding) { lines.append("  again: \(command)") }
        return lines
    }
}

extension RehearsalFinding {
    /// Where in the upgrade it happens.
    var place: String? {
        step.map { "step \($0)\(isOnTheWayBack ? " back" : "")\(node.map { " (\($0))" } ?? "")" }
    }
}

extension RehearsalPlan.Step {
    /// The votes that are left, on each side that counts in its own way.
    var quorumText: String {
        quorum.map { part in
            let count = "\(part.votes), \(part.needed) needed\(part.isQuorate ? "" : ": NO QUORUM")"
            return part.side == "cluster" ? count : "\(part.side): \(count)"
        }
        .joined(separator: "; ")
    }
}

extension RehearsalPlan {
    /// Who of the others may fail, too, while a node moves.
    func spareText(_ step: Step) -> String {
        guard step.quorum.allSatisfy(\.isQuorate) else { return "nobody" }
        let others = nodes.count - 1
        if step.indispensable.isEmpty { return "any one" }
        if step.indispensable.count == others { return "nobody" }
        return "any but \(step.indispensable.map { nodes[$0].name }.joined(separator: ", "))"
    }
}
