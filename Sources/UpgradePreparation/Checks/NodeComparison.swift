import Configuration
import Reporting
import WireFormat

/// Compares the nodes of the two files. Ring and Pacemaker know them by id, name and address.
enum NodeComparison {
    static func results(_ plan: UpgradePlan) -> [Finding] {
        let (old, new) = (plan.old.nodes, plan.new.nodes)
        var results: [Finding] = []
        for node in old {
            if let counterpart = new.first(where: { $0.id == node.id }) {
                results += differences(node, counterpart)
            } else {
                let finding = "node \(node.id) (\(node.label)) is missing"
                results.append(.fail(plan.new.settings.place, finding, remedy: "list every node that the old file has, with the same id"))
            }
        }
        for node in new where !old.contains(where: { $0.id == node.id }) {
            let finding = "node \(node.id) (\(node.label)) is not in the old file"
            results.append(.fail(node.place, finding, remedy: "add nodes before the upgrade or after it"))
        }
        return results.isEmpty ? [.ok("\(old.count) in both files, with the same ids, names, addresses and votes")] : results
    }

    private static func differences(_ old: RingNode, _ new: RingNode) -> [Finding] {
        var results: [Finding] = []
        if let name = old.name, new.pacemakerName != name {
            results.append(
                .fail(
                    new.place,
                    "node \(new.id) is called \(new.pacemakerName ?? "nothing") instead of \(name)",
                    remedy: "write name: \(name); under another name it is a new node to Pacemaker"
                )
            )
        }
        if old.address != new.address {
            let finding = "node \(new.id) is at \(new.address) instead of \(old.address)"
            let remedy = "write ring0_addr: \(old.address)"
            let areNumbers = IPAddress(old.address) != nil && IPAddress(new.address) != nil
            results.append(
                areNumbers
                    ? .fail(new.place, finding, remedy: remedy)
                    : .warn(new.place, finding, remedy: "\(remedy), unless both lead to the same address on every node")
            )
        }
        if old.votes != new.votes {
            let finding = "node \(new.id) has \(new.votes) votes instead of \(old.votes)"
            results.append(.fail(new.place, finding, remedy: "write quorum_votes: \(old.votes)"))
        }
        return results
    }
}
