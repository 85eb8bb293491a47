import TotemWire

/// Judges merge detects and hold cancels, and their absence (docs/protocol/totem-ring.md#idle-ring).
struct IdleChecks {
    let cluster: Cluster
    let ring: Ring

    /// The default of `seqno_unchanged_const`, with a margin.
    private static let rotationsBeforeHold = 35

    func judge(_ fields: TotemFields, from member: Member) {
        guard fields.kind == .mergeDetect else {
            ring.lastCancel = cluster.now.time
            ring.followsHold = false
            cluster.ledger.pass(.holdCancel)
            return cluster.fulfil(.cancelHold, .cancelHold, by: member.id)
        }
        let represents = ring.id.representative == member.id
        cluster.require(
            represents,
            .mergeDetect,
            of: member.id,
            "it announces ring \(ring.id), which it does not represent"
        )
        cluster.fulfil(.announceRing, .announceRing, by: member.id)
    }

    func judge(_ pass: Pass, after previous: Pass?, from member: Member) {
        guard let last = ring.last, ring.isOrdered, ring.members.count > 1 else { return }
        let now = cluster.now.time
        let wasHeld = ring.idleTokens > Self.rotationsBeforeHold * ring.members.count
        guard last.sequence == pass.sequence else {
            if wasHeld, ring.followsHold, pass.added != nil {
                let complaint = "it has a message to send, but lets the representative hold the token"
                cluster.miss(.cancelHold, .cancelHold, of: member.id, complaint)
            }
            (ring.idleTokens, ring.unannouncedSince, ring.followsHold) = (0, nil, false)
            return
        }
        ring.idleTokens += 1
        guard member.position == 0 else { return }
        if let previous {
            let isCancelled =
                ring.lastCancel.map { $0 >= previous.arrival.time &- 20 * Nanoseconds.millisecond } ?? false
            ring.followsHold = wasHeld && now &- previous.arrival.time > 20 * Nanoseconds.millisecond && !isCancelled
        }
        let since = ring.unannouncedSince ?? now
        ring.unannouncedSince = since
        // Three times the default of `merge`. The timer starts with a token, so one packet per visit is all that is
        // due.
        guard now &- since > 600 * Nanoseconds.millisecond, cluster.hasBroadcasts || cluster.isKnet,
            pass.arrival.isInOrder
        else {
            return
        }
        ring.unannouncedSince = now
        cluster.miss(.announceRing, .announceRing, of: member.id, "it does not announce its idle ring \(ring.id)")
    }
}
