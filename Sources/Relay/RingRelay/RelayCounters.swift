/// A relay's statistics since its start.
public struct RelayCounters: Sendable, Hashable {
    /// Packets from old nodes to the local daemon.
    public var upgraded: UInt64 = 0
    /// Packets of the daemon for old nodes.
    public var downgraded: UInt64 = 0
    /// Packets between upgraded nodes, which stay as they are.
    public var passedOn: UInt64 = 0
    /// Packets that were dropped to wait for an earlier one, or because they would have made a ring form again.
    public var withheld: UInt64 = 0
    /// Packets that could not be used.
    public var refused: UInt64 = 0
    /// JOINs that were kept from completing the consensus of a second candidate.
    public var restrainedJoins: UInt64 = 0
    /// Commit tokens started because no member would have.
    public var startedTokens: UInt64 = 0
}
