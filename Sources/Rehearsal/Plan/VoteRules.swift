import UpgradePreparation

/// How the nodes of one side count votes, as their file says it.
struct VoteRules: Sendable, Hashable {
    /// What the side is called.
    var side: String
    /// `expected_votes`, or the votes of all nodes.
    var expected: UInt64
    /// The votes of all nodes. Once they were there, the others need more than half of them, whatever is expected.
    var all: UInt64
    /// Whether one of two nodes is enough (`two_node`).
    var isOneEnough = false
    /// Whether anybody counts at all.
    var counts = true
    /// What a quorum device or a quorum disk adds.
    var deviceVotes: UInt64 = 0

    /// What nodes with `votes` together have, and need.
    func margin(of votes: UInt64) -> QuorumMargin {
        guard counts, !isOneEnough else { return QuorumMargin(votes: votes, needed: 1) }
        return QuorumMargin(votes: votes + deviceVotes, expected: max(expected, all) + deviceVotes)
    }
}
