/// What only the daemons of a cman cluster log. All their other lines map to the events of corosync and Pacemaker.
public enum CmanEvent: Sendable, Hashable {
    /// A line that has a meaning only together with its neighbours. `CmanFragments` replaces all of them.
    public enum Fragment: Sendable, Hashable {
        /// corosync 1 formed a ring, whose members are on another line.
        case ring
        /// The headings of CLM's lists of addresses.
        case present, left, joined
        case address(String)
        /// rgmanager names the resource that failed, but not its service.
        case failure(PacemakerEvent.Action, resource: String)
        case stopping(service: String)
    }

    /// The node no longer updates its block on the quorum disk.
    case evicted(node: UInt32)
    case heuristicFailed
    /// Too many heuristics have failed.
    case scoreLost
    /// The writer cannot read or write the quorum disk in time.
    case quorumDiskFailed
    /// A node that had been dropped came back without a restart, and was killed. Nil for the writer.
    case returnedWithState(name: String?)
    /// Nil for the writer.
    case joinRefused(name: String?)
    case transitionStuck
    /// The other nodes have a newer cluster.conf.
    case configOutdated
    case fragment(Fragment)
}
