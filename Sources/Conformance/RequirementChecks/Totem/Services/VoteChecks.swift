import TotemWire

/// What a member has said about its votes and its configuration on one ring.
struct VoteState {
    var report: VoteQuorumNodeInfo?
    var hasReportedDevice = false
    /// The reports of all members of its old ring, if they are known.
    var former: [UInt32: VoteQuorumNodeInfo]?
    var configurationVersion: UInt64 = 0
    /// Its daemon has never been in a ring with others.
    var isFirstRing = false
}

/// Judges votequorum (docs/protocol/votequorum.md) and the comparison of configuration versions.
struct VoteChecks {
    let cluster: Cluster
    let ring: Ring

    func judge(_ info: VoteQuorumNodeInfo, _ delivery: Delivery) {
        let (member, frame) = (delivery.member, delivery.frame)
        let flags = VoteQuorumFlags(rawValue: info.flags)
        guard info.nodeid != 0 else {
            member.services.votes.hasReportedDevice = true
            guard ring.services.isWhole, !ring.isDisturbed else { return }
            let isKnown = member.services.votes.report != nil
            cluster.require(
                isKnown,
                .nodeInfo,
                of: member.id,
                in: frame,
                "it sends the quorum device's nodeinfo before its own"
            )
            return
        }
        let isSound = info.nodeid == member.id && info.expectedVotes > 0
        let complaint = "its nodeinfo is that of node \(info.nodeid) with \(info.expectedVotes) expected votes"
        let isFirst = member.services.votes.report == nil
        member.services.votes.report = info
        ring.services.lastReport = delivery.item.sequence
        guard cluster.require(isSound, .nodeInfo, of: member.id, in: frame, complaint) else { return }
        cluster.highestExpectedVotes = max(cluster.highestExpectedVotes, Int(info.expectedVotes))
        if flags.contains(.qdeviceRegistered) {
            (ring.services.hasQuorumDevice, cluster.hasQuorumDevice) = (true, true)
        }
        if flags.contains(.leaving) {
            member.expectEnd(.leaving, "said LEAVING in frame \(frame)", delivery, in: cluster)
        }
        if isFirst, !cluster.hasQuorumDevice, ring.services.isWhole { judgeQuorum(info, flags, delivery) }
    }

    func judge(_ mcast: CMAPMulticast, _ delivery: Delivery) {
        guard mcast.reason == CMAPMulticast.Reason.sync.rawValue, let version = mcast.configurationVersion else {
            return
        }
        delivery.member.services.votes.configurationVersion = version
        let highest = ring.members.map(\.services.votes.configurationVersion).max() ?? 0
        for member in ring.members where member.services.votes.isFirstRing {
            let own = member.services.votes.configurationVersion
            guard own > 0, own < highest else { continue }
            let reason = "has the configuration version \(own), and frame \(delivery.frame) has shown it \(highest)"
            member.expectEnd(.configurationVersion, reason, delivery, in: cluster)
        }
    }

    /// Call it when the ring has synchronised, and the capture has all its messages.
    func judgeCompletion() {
        guard cluster.layout >= .corosync2 else { return }
        for member in ring.members where member.services.sync.services?.contains(5) == true {
            let state = member.services.votes
            let complaint =
                "it does not send \(state.report == nil ? "its own" : "the quorum device's") nodeinfo on ring \(ring.id)"
            cluster.require(state.report != nil && state.hasReportedDevice, .nodeInfo, of: member.id, complaint)
        }
    }

    /// A node sends QUORATE while a ring forms, so it may be the state of the ring before, or count the votes that have
    /// arrived since.
    private func judgeQuorum(_ info: VoteQuorumNodeInfo, _ flags: VoteQuorumFlags, _ delivery: Delivery) {
        let member = delivery.member
        guard let origin = member.entry?.ring, !ring.services.hasReconfigured else { return }
        let companions = ring.members.filter { $0.entry?.ring == origin }
        // A node that is alone may form its ring without a packet.
        let wasAlone =
            cluster.ring(origin).map { $0.isOrdered && $0.members.count == 1 }
            ?? (companions.count == 1 && origin.representative == member.id && ring.members.count > 1)
        guard let former = wasAlone ? [:] : member.services.votes.former else { return }
        if flags.contains(.quorate) {
            var known = former
            for other in ring.members {
                guard let report = other.services.votes.report, report.votes >= known[other.id]?.votes ?? 0 else {
                    continue
                }
                known[other.id] = report
            }
            let votes = known.values.reduce(0) { $0 + Int($1.votes) }
            let expected = known.values.reduce(info.expectedVotes) { min($0, $1.expectedVotes) }
            // With two_node or a tie-breaker, half of the votes can be enough.
            let complaint = "node \(member.id) says QUORATE, but knows of only \(votes) of \(expected) expected votes"
            cluster.require(2 * votes >= Int(expected), .quorate, of: member.id, in: delivery.frame, complaint)
        } else if flags.isDisjoint(with: [.waitForAllStatus, .first]) {
            let votes = companions.reduce(0) {
                $0 + Int(min(former[$1.id]?.votes ?? 0, $1.services.votes.report?.votes ?? .max))
            }
            let expected = max(cluster.highestExpectedVotes, former.values.reduce(0) { $0 + Int($1.votes) })
            let complaint =
                "node \(member.id) does not say QUORATE, but has kept \(votes) of \(expected) expected votes"
            cluster.require(2 * votes <= expected, .quorate, of: member.id, in: delivery.frame, complaint)
        }
    }
}
