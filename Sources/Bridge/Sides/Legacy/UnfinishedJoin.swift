import EngineKit

/// The state of a legacy proxy's join, for the next bridge process in case this one is killed before the join
/// completes. The master of the transition then waits for answers that only the proxies can give, and can wait for ever
/// (docs/protocol/cman-membership.md#b6).
public struct UnfinishedJoin: Sendable, Hashable {
    /// The node whose proxy is joining.
    public var joiner: UInt32
    /// The members after the join, including `joiner` and other proxies, ascending.
    public var members: [UInt32]
    /// Proxies among them that have not answered ENDTRANS.
    public var unanswered: Set<UInt32>
    /// When the proxy confirmed the list of members.
    public var confirmed: Instant

    public init(joiner: UInt32, members: [UInt32], unanswered: Set<UInt32>, confirmed: Instant) {
        self.joiner = joiner
        self.members = members
        self.unanswered = unanswered
        self.confirmed = confirmed
    }
}
