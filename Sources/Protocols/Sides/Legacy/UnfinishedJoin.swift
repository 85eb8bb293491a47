import EngineKit

/// A legacy proxy is let in: what the next process of the bridge has to know if this one is killed before the join is over. The master of the
/// transition then waits for answers that only the proxies can give, and can wait for ever (docs/protocol/cman-membership.md#b6).
public struct UnfinishedJoin: Sendable, Hashable {
    /// The node whose proxy is let in.
    public var joiner: UInt32
    /// Who is a member once the join is over, `joiner` and other proxies included; ascending.
    public var members: [UInt32]
    /// Proxies among them that have not answered ENDTRANS.
    public var unanswered: Set<UInt32>
    /// When the proxy confirmed the list of members.
    public var confirmed: Instant

    /// A join with all its values.
    public init(joiner: UInt32, members: [UInt32], unanswered: Set<UInt32>, confirmed: Instant) {
        self.joiner = joiner
        self.members = members
        self.unanswered = unanswered
        self.confirmed = confirmed
    }
}
