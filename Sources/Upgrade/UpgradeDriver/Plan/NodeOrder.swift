import Applications
import Reporting
import UpgradeModel

/// The order in which the cluster nodes leave.
extension UpgradePlan {
    /// Takes `chosen`, or else puts the nodes with the least to move first, so that each primary moves once.
    package mutating func reorder(in survey: ClusterSurvey, chosen: [String]) -> [Finding] {
        let partition = clusterNodes.lazy.compactMap { survey[$0.name]?.observed.corosync.value?.partition }.first
        let instances = snapshot(of: survey).instances ?? []
        func byLoad(_ list: [Node]) -> [Node] {
            let services = Dictionary(grouping: instances.filter(\.isService), by: \.node).mapValues(\.count)
            let primaries = Dictionary(grouping: replicated, by: \.primary).mapValues(\.count)
            func load(_ node: Node) -> (Int, Int) { (primaries[node.name] ?? 0, services[node.name] ?? 0) }
            return list.sorted { load($0) < load($1) }
        }
        // A remote node may not have a newer Pacemaker than any cluster node.
        let remote = byLoad(nodes.filter { $0.kind != .cluster })
        guard chosen.isEmpty else {
            if let error = error(inOrder: chosen, partition) { return [error] }
            nodes = chosen.compactMap { self[$0] } + remote.filter { !chosen.contains($0.name) }
            return [.ok("the nodes leave in the order of --order", about: "order")]
        }
        var members = byLoad(clusterNodes)
        var findings: [Finding] = []
        if let decisive = tieBreaker(in: members, partition) {
            members.removeAll { $0 == decisive }
            members.insert(decisive, at: clusterNodes.count / 2)
            let summary =
                "the quorum rules put \(decisive.name) later than its services would: \(Self.tieBreakerReason)"
            findings.append(Finding(.notice, about: "order", summary))
        }
        nodes = members + remote
        return findings
    }

    private static let tieBreakerReason =
        "it breaks a tie, so if the relays failed half way, the old nodes would lose quorum to the upgraded ones"

    /// The node in the first half of `members` through which that half would outvote the other.
    private func tieBreaker(in members: [Node], _ partition: Partition?) -> Node? {
        let half = members.count / 2
        guard method == .relay, let partition, UpgradeOrder.isHalfWay(upgraded: half, of: members.count) else {
            return nil
        }
        func oldHalfLoses(_ order: [Node]) -> Bool {
            let upgraded = Set(order.prefix(half).map(\.id))
            return !partition.losing(upgraded).isSafe && partition.losing(Set(order.suffix(half).map(\.id))).isSafe
        }
        guard oldHalfLoses(members) else { return nil }
        return members.prefix(half).first { node in !oldHalfLoses(members.filter { $0 != node } + [node]) }
    }

    private func error(inOrder chosen: [String], _ partition: Partition?) -> Finding? {
        let names = clusterNodes.map(\.name)
        let remedy = "list each of \(Phrase.commaList(names)) once, and any remote nodes after them"
        if let unknown = chosen.first(where: { self[$0] == nil }) {
            return .fail("--order: the cluster has no node called \(unknown)", remedy: remedy, about: "order")
        }
        guard Set(chosen).count == chosen.count, Set(chosen.prefix(names.count)) == Set(names) else {
            return .fail("--order leaves out or repeats a cluster node", remedy: remedy, about: "order")
        }
        return tieBreaker(in: chosen.prefix(names.count).compactMap { self[$0] }, partition).map {
            .fail(
                "\($0.name) comes too early: \(Self.tieBreakerReason)",
                remedy: "put it in the second half",
                about: "order"
            )
        }
    }
}
