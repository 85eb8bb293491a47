/// The votes that a partition has, and those that it needs.
public struct QuorumMargin: Sendable, Hashable, Codable {
    /// The votes that are present, with those of a quorum device.
    public var total: UInt64
    /// The votes of the whole cluster.
    public var expected: UInt64
    /// The quorum.
    public var needed: UInt64
    /// Not always `total >= needed`: a tie-breaker grants quorum with fewer votes, and `wait_for_all` withholds it with
    /// more.
    public var isQuorate: Bool

    package init(total: UInt64, expected: UInt64, needed: UInt64, isQuorate: Bool? = nil) {
        self.total = total
        self.expected = expected
        self.needed = needed
        self.isQuorate = isQuorate ?? (total >= needed)
    }

    /// A plain majority of what is expected, or of what is present if that is more. With `twoNode`, one vote is enough.
    package init(total: UInt64, expected: UInt64, twoNode: Bool = false) {
        self.init(total: total, expected: expected, needed: twoNode ? 1 : max(total, expected) / 2 + 1)
    }

    /// The margin after `votes` have left, if no tie-breaker applies.
    package func without(_ votes: UInt32) -> QuorumMargin {
        QuorumMargin(total: total - min(total, UInt64(votes)), expected: expected, needed: needed)
    }
}
