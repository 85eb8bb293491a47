import EngineKit

/// The votequorum options of corosync.conf, which are the same on every member (votequorum.5). All but `twoNode`
/// require corosync 2.
public struct VoteQuorumOptions: Sendable, Hashable {
    /// Which partition keeps quorum after an even split (`auto_tie_breaker_node`).
    public enum TieBreaker: Sendable, Hashable {
        /// The one with the lowest node id of the last quorate cluster.
        case lowest
        /// The one with the highest node id of the last quorate cluster.
        case highest
        /// The one with the first of these nodes that was there.
        case nodes([UInt32])
    }

    /// `two_node`: one of two nodes is enough. Implies `waitForAll` unless that is set. Not together with `tieBreaker`.
    public var twoNode = false
    /// `wait_for_all`: no quorum after a start until all nodes have been present at once. Nil follows `twoNode`.
    public var waitForAll: Bool?
    /// `allow_downscale`: expected votes fall when a node leaves for good. Implies `tracksExpectedVotes`.
    public var allowDownscale = false
    /// `last_man_standing`: expected votes follow the members down, each time when `lastManStandingWindow` has passed.
    public var lastManStanding = false
    /// `last_man_standing_window`.
    public var lastManStandingWindow = Interval.milliseconds(10_000)
    /// `auto_tie_breaker`, with its node; nil when it is off.
    public var tieBreaker: TieBreaker?
    /// `expected_votes_tracking`: expected votes never fall below the highest that were ever seen, which are kept over
    /// restarts (`ProcessorEvent.storeExpectedVotes`).
    public var tracksExpectedVotes = false

    /// Everything is off.
    public init() {}
}

/// Votes of a node, and how they are counted.
public struct VoteQuorumConfiguration: Sendable, Hashable {
    /// Votes of this node.
    public var votes: UInt32
    /// Votes of all configured nodes.
    public var expectedVotes: UInt32
    /// How votes are counted.
    public var options: VoteQuorumOptions
    /// The expected votes that were stored last (`ProcessorEvent.storeExpectedVotes`); 0 when there are none.
    public var storedExpectedVotes: UInt32 = 0
    /// Whether the node only follows the other members' quorum, and never announces that it is quorate. They would
    /// treat that as the end of `wait_for_all`, and adopt its expected votes.
    package var isObserver = false

    /// A node with `votes` out of `expectedVotes`.
    public init(votes: UInt32, expectedVotes: UInt32, options: VoteQuorumOptions = VoteQuorumOptions()) {
        self.votes = votes
        self.expectedVotes = expectedVotes
        self.options = options
    }
}
