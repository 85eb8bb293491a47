/// Known behaviour of the original implementations that violates an invariant. Each case is as narrow as the history
/// allows, and each has a seed that shows it in a cluster without Ringbridge nodes
/// (docs/internals/simulation.md#what-is-excused). docs/protocol/cman-membership.md#known-bugs describes the behaviour;
/// docs/limitations.md has the workarounds, and the seeds that no case explains.
public enum HistoricalException: String, Sendable, Hashable, CaseIterable {
    /// An original delivers a message again: it recognises copies of the last reliable message only
    /// (docs/protocol/cman.md#acknowledgements).
    case lateCopy
    /// An original delivers the messages of a node that it has declared dead, every copy and in order of arrival
    /// (docs/protocol/cman.md#acknowledgements).
    case messageOfStranger
    /// An original counts an acknowledgement that comes late, or again, for the message that it waits for, which is
    /// then lost for some, or comes late for others (docs/protocol/cman-membership.md#b7).
    case staleAcknowledgement
    /// An original obeys a NODEDOWN of a node that is no member, and misses the named one in a view that others agree
    /// on (docs/protocol/cman-membership.md#b15).
    case nodeDownOfStranger
    /// An original forgets the joiner of a restarted transition, and misses it in a view that the other members agree
    /// on (docs/protocol/cman-membership.md#b6).
    case forgottenJoiner
    /// An original that takes over from a dead master counts the vote of the node that was joining, which is no member
    /// (docs/protocol/cman-membership.md#b6).
    case countedJoiner
    /// An original mistakes the end of another node's transition for its own, and becomes a member without an id
    /// (docs/protocol/cman-membership.md#joining).
    case memberWithoutID
    /// An original lets quorum go down for a node that is removed even where quorum is lost
    /// (docs/protocol/cman-membership.md#quorum).
    case decreasedQuorum
    /// To a kernel CHECK loses against another transition; to a daemon the lowest id wins. Two such masters both give
    /// way, or neither does, and the cluster stays in transition (docs/protocol/cman-membership.md#election).
    case disputedElection
}
