/// What originals do that breaks an invariant. Each case is as narrow as the history allows, and each has a seed of a cluster without ours
/// that shows it (docs/internals/simulation.md#what-is-excused). What they do is told in docs/protocol/cman-membership.md#known-bugs; what users can do
/// about it, and seeds that no case explains, stand in docs/limitations.md.
public enum HistoricalException: String, Sendable, Hashable, CaseIterable {
    /// An original delivers a message again: it recognises copies of the last reliable message only
    /// (docs/protocol/cman.md#acknowledgements).
    case lateCopy
    /// An original delivers what a node sends that it has given up, each copy anew and in the order of arrival
    /// (docs/protocol/cman.md#acknowledgements).
    case messageOfStranger
    /// An original counts an acknowledgement that comes late, or again, for the message that it waits for, which is then lost for some, or
    /// comes late for others (docs/protocol/cman-membership.md#b7).
    case staleAcknowledgement
    /// An original obeys a NODEDOWN of a node that is no member, and misses the named one in a view that others agree on
    /// (docs/protocol/cman-membership.md#b15).
    case nodeDownOfStranger
    /// An original forgets the joiner of a transition that began anew, and misses it in a view that others agree on
    /// (docs/protocol/cman-membership.md#b6).
    case forgottenJoiner
    /// An original that takes over from a dead master counts the vote of the node that was joining, which is no member
    /// (docs/protocol/cman-membership.md#b6).
    case countedJoiner
    /// An original takes the end of a transition that is not about it for its own, and is a member without an id
    /// (docs/protocol/cman-membership.md#joining).
    case memberWithoutID
    /// An original lets quorum go down for a node that is removed even where quorum is lost (docs/protocol/cman-membership.md#quorum).
    case decreasedQuorum
    /// A kernel holds that CHECK loses against another transition, a daemon that the lowest id wins: two such masters both give way, or
    /// neither does, and the cluster stays in transition (docs/protocol/cman-membership.md#election).
    case disputedElection
}
