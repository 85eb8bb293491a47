/// What an administrator or a client asks of one node, and that node announces to the ring.
package enum NodeRequest: Sendable, Hashable, CustomStringConvertible {
    /// `corosync-cfgtool -k`.
    case kill(Int)
    /// `corosync-cfgtool -H`.
    case shutDown
    /// `corosync-quorumtool -v`, for the node's own votes.
    case setVotes(Int)
    /// Sets `quorum.cancel_wait_for_all` in cmap.
    case cancelWaitForAll
    case device(DeviceRequest, name: String)
    /// The CPG client exits, and the daemon keeps running.
    case leaveGroup
    /// A new CPG client starts.
    case joinGroup
    /// The CPG client calls `cpg_leave`, and keeps its handle.
    case callLeave
    /// The CPG client calls `cpg_join` on the handle with which it has left.
    case callJoin

    package var description: String {
        switch self {
        case .kill(let node): "run corosync-cfgtool -k \(node)"
        case .shutDown: "run corosync-cfgtool -H"
        case .setVotes(let votes): "run corosync-quorumtool -v \(votes)"
        case .cancelWaitForAll: "cancel wait_for_all"
        case .device(.register, _): "register the quorum device"
        case .device(.castVote, _): "cast the quorum device's vote"
        case .device(.rename, _): "rename the quorum device"
        case .device(.unregister, _): "unregister the quorum device"
        case .leaveGroup: "stop the CPG client"
        case .joinGroup: "start the CPG client"
        case .callLeave: "call cpg_leave"
        case .callJoin: "call cpg_join again"
        }
    }
}

/// A call of votequorum's interface for quorum devices.
package enum DeviceRequest: Sendable, Hashable {
    case register
    case castVote
    case rename(to: String)
    case unregister
}
