import RelayStatusAPI
import TestSupport
import UpgradeModel

extension RelayStatus {
    /// The relay of node 1, in a cluster whose nodes are `o`ld, `u`pgraded or not heard (`-`).
    package static func sample(_ kinds: String, progress: RelayState.Progress = .mixed) -> RelayStatus {
        var status = RelayStatus(
            cluster: "shop",
            node: 1,
            processID: 4712,
            started: 1_700_000_000,
            time: StatusTime.fresh,
            progress: progress,
            hasDaemon: true,
            hasGuard: true,
            nodes: zip(UInt32(1)..., kinds).map { id, kind in
                Node(
                    id: id,
                    name: "node\(id)",
                    address: "10.0.0.\(id)",
                    votes: 1,
                    standing: kind == "o" ? .old : kind == "u" ? .upgraded : .silent,
                    isMember: true
                )
            },
            packets: Packets(upgraded: 1, downgraded: 2, passedOn: 3, refused: ["of an unknown address": 4], unsent: 0)
        )
        status.clock = StatusTime.freshClock
        return status
    }
}

extension ClusterObservation {
    /// What the daemons of node 1 say of a healthy cluster of three, in which `members` are in the ring.
    package static func sample(members: [UInt32] = [1, 2, 3]) -> ClusterObservation {
        var (corosync, pacemaker) = (CorosyncState(), PacemakerState())
        (corosync.cluster, corosync.node, corosync.token, corosync.tokenWait, corosync.pacemakerNodes) = (
            "shop", 1, 3000, 20, members
        )
        corosync.nodes = (1...3).map { .init(id: $0, name: "node\($0)", address: "10.0.0.\($0)", votes: 1) }
        (corosync.members, corosync.quorum) = (
            members.map { .init(id: $0, votes: 1) }, QuorumMargin(total: UInt64(members.count), expected: 3)
        )
        (pacemaker.dc, pacemaker.isIdle, pacemaker.nodes) = (
            "node3", true, members.map { .init(id: $0, name: "node\($0)", state: .online) }
        )
        return ClusterObservation(
            corosync: .running(corosync),
            pacemaker: .running(pacemaker),
            dlm: .running([Lockspace(name: "shared", isRecovering: false)])
        )
    }
}
