import Reporting

/// An upgrade as it is planned: which node leaves when, and what that means for quorum.
public struct UpgradeSchedule: Sendable {
    /// The program that connects old and upgraded nodes.
    public enum Kind: String, Sendable, Hashable, Encodable {
        /// `ringbridge relay`: from corosync 2 to 3, or from udpu to knet.
        case relay
        /// `ringbridge bridge`: from cman to Totem.
        case bridge
    }

    /// A node of the cluster.
    public struct Node: Sendable, Hashable {
        public var id: UInt32
        public var name: String
        /// Its address before the upgrade.
        public var oldAddress: String
        /// Its address afterwards.
        public var newAddress: String

        package init(id: UInt32, name: String, oldAddress: String, newAddress: String) {
            self.id = id
            self.name = name
            self.oldAddress = oldAddress
            self.newAddress = newAddress
        }
    }

    /// The old or the upgraded nodes, which count votes by their own file.
    package struct Side: Sendable {
        package var name: String
        package var whole: Partition
        /// The position of a key of its quorum section, or else the file.
        package var place: @Sendable (String?) -> ConfigurationPlace?

        package init(_ name: String, _ rules: QuorumRules, place: @escaping @Sendable (String?) -> ConfigurationPlace?)
        {
            self.name = name
            whole = Partition(rules)
            self.place = place
        }
    }

    /// The votes of the remaining nodes on one side.
    public struct Quorum: Sendable, Hashable, Encodable {
        /// `cluster` if both sides count alike.
        public var side: String
        public var votes: UInt64
        public var needed: UInt64
        /// Whether they are certain to keep quorum.
        public var isQuorate: Bool
    }

    /// The upgrade of one node.
    public struct Step: Sendable {
        /// Index in `nodes`.
        public var node: Int
        /// Why it is this node's turn.
        public var reason: String
        /// The votes of the remaining nodes during the step.
        public var quorum: [Quorum]
        /// Indices of the other nodes whose loss would cost quorum meanwhile.
        public var indispensable: [Int]
    }

    public let kind: Kind
    /// The cluster's name, if the files have one.
    public let cluster: String?
    /// By id.
    public let nodes: [Node]
    /// In order.
    public private(set) var steps: [Step] = []
    /// The sides that count votes, the old one first.
    package let sides: [Side]
    /// Whether Pacemaker runs resources without quorum (`no-quorum-policy=ignore`).
    package var ignoresQuorum = false

    /// Plans the upgrade of `nodes`, which are ascending by id. Of two nodes, the one named `first` goes first.
    /// `order` has the ids of all nodes, if their order is already decided.
    package init(kind: Kind, cluster: String?, nodes: [Node], sides: [Side], first: String? = nil, order: [UInt32] = [])
    {
        self.kind = kind
        self.cluster = cluster
        self.nodes = nodes
        self.sides = sides
        let rests = nodes.map { node in sides.map { $0.whole.stopping(node.id) } }
        var waiting = Array(nodes.indices)
        while let last = waiting.last {
            let chosen = steps.isEmpty && nodes.count == 2 ? waiting.first { nodes[$0].name == first } : nil
            let spared = UpgradeOrder.next(of: waiting) { rests[$0].allSatisfy(\.isSafe) }
            let planned = waiting.first { nodes[$0].id == order.dropFirst(steps.count).first }
            let node = planned ?? chosen ?? spared ?? last
            let reason =
                planned ?? chosen != nil
                ? (planned == nil ? "you chose it" : "the plan's order")
                : spared == nil
                    ? "no node can be spared; this is the highest id"
                    : node == last ? "highest id that is still old" : "quorum holds without its votes"
            let final =
                kind == .relay
                ? "the last old node: the point of no return with a newer Pacemaker" : "the last old node"
            let isHalfWay = UpgradeOrder.isHalfWay(upgraded: steps.count + 1, of: nodes.count)
            steps.append(
                Step(
                    node: node,
                    reason: waiting.count == 1
                        ? final : reason + (isHalfWay ? "; upgrade the next node right after it" : ""),
                    quorum: quorum(of: rests[node]),
                    indispensable: indispensable(in: rests[node], without: node)
                )
            )
            waiting.removeAll { $0 == node }
        }
    }

    /// The votes of the node at `index` on the old side.
    package func votes(of index: Int) -> UInt64 { sides.first?.whole.rules.votes(of: [nodes[index].id]) ?? 1 }

    /// Whether votes come from a quorum device or a quorum disk.
    package var hasQuorumDevice: Bool { sides.contains { $0.whole.rules.device != nil } }

    /// Whether the others keep quorum when the nodes at `away` are lost at once.
    package func isQuorate(without away: Set<Int>) -> Bool {
        sides.allSatisfy { $0.whole.losing(Set(away.map { nodes[$0].id })).isSafe }
    }

    private func indispensable(in rests: [Partition], without node: Int) -> [Int] {
        guard rests.allSatisfy(\.isSafe) else { return [] }
        let others = nodes.indices.filter { $0 != node }
        // Only a node with enough votes, or a small partition, needs the full calculation. The shortcut keeps large
        // clusters fast.
        func needs(_ rest: Partition, _ id: UInt32) -> Bool {
            let spare = rest.margin.total - (rest.hasDevice ? rest.rules.device?.votes ?? 0 : 0)
            return spare < rest.margin.needed + rest.rules.votes(of: [id]) && !rest.losing([id]).isSafe
        }
        return others.filter { other in others.count == 1 || rests.contains { needs($0, nodes[other].id) } }
    }

    private func quorum(of rests: [Partition]) -> [Quorum] {
        let all = zip(sides, rests).map {
            Quorum(side: $0.name, votes: $1.margin.total, needed: $1.margin.needed, isQuorate: $1.isSafe)
        }
        var common = all.first ?? Quorum(side: "", votes: UInt64(nodes.count - 1), needed: 0, isQuorate: true)
        guard all.allSatisfy({ ($0.votes, $0.needed, $0.isQuorate) == (common.votes, common.needed, common.isQuorate) })
        else { return all }
        common.side = "cluster"
        return [common]
    }
}
