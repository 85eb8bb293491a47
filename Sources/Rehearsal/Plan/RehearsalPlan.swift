import UpgradePreparation

/// The upgrade as it is to go: who moves when, what that costs, and what is done on each node.
public struct RehearsalPlan: Sendable {
    /// What stands between old and new nodes.
    public enum Kind: String, Sendable, Hashable, Encodable {
        /// `ringbridge relay`: from corosync 2 to corosync 3.
        case relay
        /// `ringbridge run`: from cman to corosync 3.
        case bridge
    }

    /// A node of the cluster.
    public struct Node: Sendable, Hashable {
        /// Its id.
        public var id: UInt32
        /// Its name.
        public var name: String
        /// Its address before it moves.
        public var oldAddress: String
        /// Its address afterwards.
        public var newAddress: String
        /// Its votes.
        public var votes: UInt32
    }

    /// What the others have of votes on one side while a node is away.
    public struct Quorum: Sendable, Hashable, Encodable {
        /// `cluster` where both sides count alike, otherwise the side.
        public var side: String
        /// Votes that are left.
        public var votes: UInt64
        /// Votes that are needed.
        public var needed: UInt64

        /// Whether the others go on.
        public var isQuorate: Bool { votes >= needed }
    }

    /// One node moves.
    public struct Step: Sendable {
        /// Place in `nodes`.
        public var node: Int
        /// Why it is this one's turn.
        public var reason: String
        /// The votes of the others meanwhile.
        public var quorum: [Quorum]
        /// Places in `nodes` of those of the others whose loss, too, would cost quorum meanwhile.
        public var indispensable: [Int]
        /// What is done on the node, in order.
        public var instructions: [String]
    }

    /// What stands between old and new nodes.
    public var kind: Kind
    /// The cluster's name, where the files have one.
    public var cluster: String?
    /// By id.
    public var nodes: [Node]
    /// In order.
    public var steps: [Step]
    /// How each side counts; the old one first.
    var rules: [VoteRules]
    /// Whether votes come from a device that no simulator has.
    var hasQuorumDevice: Bool { rules.contains { $0.deviceVotes > 0 } }

    /// Plans the moves of `nodes`, ascending by id.
    /// - Parameters:
    ///   - first: the node that goes first, where the operator has a say.
    ///   - instructions: what is done on a node.
    init(
        kind: Kind,
        cluster: String?,
        nodes: [Node],
        rules: [VoteRules],
        first: String? = nil,
        instructions: (Node) -> [String]
    ) {
        self.kind = kind
        self.cluster = cluster
        self.nodes = nodes
        self.rules = rules
        steps = []
        var waiting = Array(nodes.indices)
        while let last = waiting.last {
            let chosen = first.flatMap { name in steps.isEmpty && nodes.count == 2 ? waiting.first { nodes[$0].name == name } : nil }
            let spared = next(of: waiting)
            let node = chosen ?? spared ?? last
            let quorum = quorum(without: [node])
            steps.append(
                Step(
                    node: node,
                    reason: reason(for: node, of: waiting, isSpared: spared != nil, isChosen: chosen != nil),
                    quorum: quorum,
                    indispensable: nodes.indices.filter { other in
                        other != node && quorum.allSatisfy(\.isQuorate) && !isQuorate(without: [node, other])
                    },
                    instructions: instructions(nodes[node])
                )
            )
            waiting.removeAll { $0 == node }
        }
    }

    private var votes: UInt64 { nodes.reduce(0) { $0 + UInt64($1.votes) } }

    private func next(of waiting: [Int]) -> Int? {
        let margins = rules.map { $0.margin(of: votes) }
        guard kind == .relay, let ring = margins.max(by: { $0.needed < $1.needed }) else {
            return UpgradeOrder.next(of: waiting, votes: { nodes[$0].votes }, from: margins)
        }
        return UpgradeOrder.nextBesideRelay(of: waiting, votes: { nodes[$0].votes }, from: ring, count: nodes.count)
    }

    private func reason(for node: Int, of waiting: [Int], isSpared: Bool, isChosen: Bool) -> String {
        if waiting.count == 1 { return kind == .relay ? "the last old node: no older Pacemaker gets in after it" : "the last one" }
        let reason =
            isChosen
            ? "you chose it"
            : !isSpared
                ? "no node can be spared; this is the highest id"
                : node == waiting.last ? "highest id that is still old" : "the others can spare its votes"
        // Should old and new nodes lose each other then, neither half would go on.
        return 2 * (waiting.count - 1) == nodes.count ? "\(reason); do not rest after it, half way" : reason
    }

    // MARK: Quorum

    /// What all but `away` have of votes.
    func quorum(without away: Set<Int>) -> [Quorum] { quorum(of: Set(nodes.indices).subtracting(away)) }

    /// What `present` have of votes, on each side that counts in its own way.
    func quorum(of present: Set<Int>) -> [Quorum] {
        let votes = present.reduce(UInt64(0)) { $0 + UInt64(nodes[$1].votes) }
        let all = rules.map { rules in
            let margin = rules.margin(of: votes)
            return Quorum(side: rules.side, votes: margin.votes, needed: margin.needed)
        }
        guard let first = all.first, all.allSatisfy({ $0.votes == first.votes && $0.needed == first.needed }) else { return all }
        return [Quorum(side: "cluster", votes: first.votes, needed: first.needed)]
    }

    /// Whether the rest goes on without `away`.
    func isQuorate(without away: Set<Int>) -> Bool { quorum(without: away).allSatisfy(\.isQuorate) }
}
