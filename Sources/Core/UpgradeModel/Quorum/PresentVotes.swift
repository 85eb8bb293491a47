/// The votes that the nodes of both sides have now, whether the driver or an administrator has shifted them. The
/// fencing, the standby bridge, `status` and the driver all count with it (docs/internals/migration-design.md#votes).
public struct PresentVotes: Sendable, Equatable {
    /// By node id.
    package let configured: [UInt32: UInt32]
    /// The votes that nodes were last seen with. A node that has left cleanly has none.
    package var seen: [UInt32: UInt32] = [:]
    /// What a node counts with until it is seen, if a file gives it less than `configured`.
    private let assumed: [UInt32: UInt32]
    private let configuredMajority: UInt64

    /// `expected` is the highest total that any file has, which includes a quorum disk. Neither `two_node` nor lowered
    /// expected votes lower the majority, because two partitions could each claim them.
    public init(configured: [UInt32: UInt32], assumed: [UInt32: UInt32] = [:], expected: UInt64 = 0) {
        self.configured = configured
        self.assumed = configured.merging(assumed.filter { configured[$0.key] != nil }, uniquingKeysWith: min)
        configuredMajority = max(expected, configured.values.reduce(0) { $0 + UInt64($1) }) / 2 + 1
    }

    package subscript(node: UInt32) -> UInt32 { seen[node] ?? assumed[node] ?? 0 }

    package mutating func note(_ votes: [UInt32: UInt32]) { seen.merge(votes) { _, new in new } }

    /// Whether no other partition can have a majority too.
    package func isMajority(_ nodes: some Sequence<UInt32>) -> Bool {
        total(of: nodes) >= max(configuredMajority, total(of: configured.keys) / 2 + 1)
    }

    /// The same, if no vote had been shifted.
    package func isConfiguredMajority(_ nodes: some Sequence<UInt32>) -> Bool {
        nodes.reduce(0) { $0 + UInt64(configured[$1, default: 0]) } >= configuredMajority
    }

    /// Nil if all of `members` have their configured votes.
    package func shift(among members: Set<UInt32>, name: (UInt32) -> String) -> ShiftedVotes? {
        let nodes = members.sorted().compactMap { id in
            configured[id].map { ShiftedVotes.Node(name: name(id), votes: self[id], configuredVotes: $0) }
        }
        let shifted = nodes.filter { $0.votes != $0.configuredVotes }
        guard !shifted.isEmpty else { return nil }
        let needed = members.sorted().filter { id in
            let others = members.subtracting([id])
            return !isMajority(others) && (self[id] > configured[id, default: 0] || isConfiguredMajority(others))
        }
        return ShiftedVotes(nodes: shifted, quorumDependsOn: needed.map(name))
    }

    private func total(of nodes: some Sequence<UInt32>) -> UInt64 { nodes.reduce(0) { $0 + UInt64(self[$1]) } }
}
