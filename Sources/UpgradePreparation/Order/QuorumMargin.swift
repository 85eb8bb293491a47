/// What a part of a cluster has of votes, and what it needs to go on.
package struct QuorumMargin: Sendable, Hashable {
    /// Votes that are there.
    package var votes: UInt64
    /// Votes without which nobody may work.
    package var needed: UInt64

    /// `votes` are there, and `needed` are needed.
    package init(votes: UInt64, needed: UInt64) {
        self.votes = votes
        self.needed = needed
    }

    /// `votes` are there, and more than half of what is expected is needed: of `expected`, or of what is there if that is more.
    package init(votes: UInt64, expected: UInt64) {
        self.init(votes: votes, needed: max(votes, expected) / 2 + 1)
    }

    /// Whether there are enough.
    package var isQuorate: Bool { votes >= needed }

    /// The same while `votes` of them are away.
    package func without(_ votes: UInt32) -> QuorumMargin {
        QuorumMargin(votes: self.votes > votes ? self.votes - UInt64(votes) : 0, needed: needed)
    }
}
