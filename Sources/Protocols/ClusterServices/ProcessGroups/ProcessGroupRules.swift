import TotemWire

/// The differences between the generations of CPG (docs/protocol/cpg.md).
struct ProcessGroupRules: Sendable {
    /// Which downlist is applied.
    enum DownLists: Sendable {
        /// Only the member with the lowest node id fills its list; every list is applied when it arrives
        /// (docs/protocol/cpg.md#downlist).
        case ofTheLowest
        /// One of all lists is chosen, and applied when they have arrived (docs/protocol/cpg.md#downlist).
        case chosen
        /// Each member applies its own list (docs/protocol/cpg.md#downlist).
        case own
    }

    var downLists: DownLists
    /// Whether clients get one event for each process of a departed node, rather than one for each group.
    var reportsGoneProcessesOneByOne: Bool
    /// Whether clients get one event for each process in a joinlist, rather than one for each group.
    var reportsListedProcessesOneByOne: Bool
    /// Whether joinlists are applied only at activation, when unlisted processes are removed.
    var keepsJoinLists: Bool
    /// Whether a message is delivered only when a process of its sender's node is known in the group.
    var deliversFromKnownNodesOnly: Bool
    /// Longest message of a client in bytes: what fits into one message of Totem with CPG's own bytes, or, since
    /// corosync 2, what is sent in pieces.
    var largestMessage: Int

    /// The rules of `generation`.
    init(of generation: TotemGeneration) {
        downLists =
            switch generation {
            case .totem2005, .openais080: .ofTheLowest
            case .corosync1: .chosen
            case .corosync2, .corosync3: .own
            }
        reportsGoneProcessesOneByOne = generation <= .corosync1
        reportsListedProcessesOneByOne = generation <= .corosync2
        keepsJoinLists = generation >= .corosync1
        deliversFromKnownNodesOnly = generation >= .corosync1
        largestMessage = generation >= .corosync2 ? PartialMessages.largestMessage : ProcessGroupService.largestPiece
    }
}
