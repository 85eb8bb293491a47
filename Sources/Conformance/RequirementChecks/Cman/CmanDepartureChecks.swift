import CmanWire
import WireFormat

/// What a node knows and has said about the departures of others.
struct CmanLosses {
    static let killed: UInt8 = 1
    static let removed: UInt8 = 3
    static let dead: UInt8 = 6
    static let noResponse: UInt8 = 7
    static let forced: UInt8 = 0x10

    struct Announcement {
        var id: UInt32
        var reason: UInt8
        /// The requirement that demands the transition after it.
        var requirement: CmanRequirement
        var mark: CmanMark
        /// Whether no other node has been declared dead since the cluster settled.
        var isOnlyOne: Bool
    }

    /// Its NODEDOWNs since its last STARTTRANS or STARTACK.
    var announced: [Announcement] = []
    /// The node that its latest NODEDOWN or reliable KILL names.
    var victim: UInt32 = 0
    var leave: (id: UInt32, reason: UInt8, mark: CmanMark)?
    var wasLeave = false
    /// Its latest KILL of a member.
    var kill: (id: UInt32, isReliable: Bool, members: Int?, mark: CmanMark)?
    /// The silent member that has acknowledged no copy of its latest message.
    var unanswered: (id: UInt32, copies: Int, mark: CmanMark)?

    /// The HELLOs of non-members in a row that its fellows have answered with KILL, and it has not.
    var tolerated = 0
    var stranger: (peer: CmanPeer, mark: CmanMark, isKilledByOthers: Bool)?

    static func isKnown(_ reason: UInt8) -> Bool { reason & ~forced <= noResponse }
}

/// LEAVE, KILL and NODEDOWN (docs/protocol/cman-membership.md#leaving, #node-failure and #partition).
extension CmanCluster {
    func check(_ leave: CmanLeave, _ message: CmanSent, from peer: CmanPeer) {
        let role = peer.life.role
        require(
            CmanLosses.isKnown(leave.reason),
            .leave,
            of: peer,
            in: message,
            else: "LEAVE has the reason \(leave.reason)"
        )
        if leave.reason == CmanLosses.removed { removedAt = message.time }
        if let following = role.following, role.settled?.isSure == true, openTransition(of: peer) != nil {
            require(
                message.targetID == following.master,
                .leave,
                of: peer,
                in: message,
                on: .complete(since: following.mark),
                else: "LEAVE goes to node \(message.targetID), but its master is node \(following.master)"
            )
        }
        noteTrouble(at: message.time)
        peer.life.isGoing = true
        peer.life.end = (message.time, .leave, "said LEAVE in frame \(message.frame)")
        guard let target = self.peer(withID: message.targetID) else { return }
        target.life.losses.leave = (message.sourceID, leave.reason, mark(target, at: message.time))
    }

    /// `message` is a HELLO.
    func checkHasGone(_ message: CmanSent, from peer: CmanPeer) {
        guard let end = peer.life.end, message.time - end.time > CmanTiming.farewell else { return }
        peer.life.end = nil
        // It may have joined again.
        guard peer.life.heartbeat.beat?.mark.run == peer.run else { return }
        let ground: CmanGround = end.requirement == .leave ? .own : .others
        require(
            false,
            end.requirement,
            of: peer,
            in: message,
            on: ground,
            else: "it is still a member, but \(end.cause)"
        )
    }

    func noteExpulsionReceived(_ ack: CmanSent, by peer: CmanPeer, from sender: CmanPeer) {
        guard peer.id != 0, sender.life.losses.victim == peer.id, peer.life.end == nil else { return }
        if sender.life.current?.kind == .nodeDown {
            verdicts.ledger.pass(.namedNodeLeaves)
            peer.life.end = (ack.time, .namedNodeLeaves, "acknowledged a NODEDOWN for itself in frame \(ack.frame)")
        } else if let settled = peer.life.role.settled, settled.mark.troubles + 1 == troubles,
            peer.life.role.roster?.contains(sender.id) ?? (peer.life.role.generation == sender.life.role.generation)
        {
            verdicts.ledger.pass(.killObeyed)
            peer.life.end = (ack.time, .killObeyed, "acknowledged a member's KILL in frame \(ack.frame)")
        }
    }

    func checkKill(_ message: CmanSent, from peer: CmanPeer) {
        let role = peer.life.role
        let wasCalm = role.settled.map { isCalm(peer, since: $0.mark) } ?? false
        guard message.targetID != 0 else { return checkKillOfStranger(message, wasCalm: wasCalm, from: peer) }
        let victim = self.peer(withID: message.targetID)
        noteTrouble(at: message.time)
        peer.life.losses.victim = message.targetID
        if message.isReliable { peer.life.role.lead?.dissent = nil }
        victim?.life.isGoing = true
        guard role.roster?.contains(message.targetID) ?? wasCalm, role.lead == nil, role.following == nil else {
            return
        }
        let members = wasCalm ? peer.life.heartbeat.latest?.members : nil
        peer.life.losses.kill = (message.targetID, message.isReliable, members, mark(peer, at: message.time))
    }

    private func checkKillOfStranger(_ message: CmanSent, wasCalm: Bool, from peer: CmanPeer) {
        let victim = self.peer(at: message.destination.address)
        guard let victim, !isMember(victim, beside: peer) || !wasCalm else {
            if let victim, let settled = peer.life.role.settled, settled.isSure {
                let complaint = "it treats the member \(victim.sender) as a stranger, and sends it KILL"
                require(false, .kill, of: peer, in: message, on: .complete(since: settled.mark), else: complaint)
            }
            return noteTrouble(at: message.time)
        }
        // Partitions that never merge are a lasting state, and no new trouble.
        if peer.life.role.roster?.contains(victim.id) != false { noteTrouble(at: message.time) }
        verdicts.ledger.pass(.partition)
        (peer.life.losses.stranger, peer.life.losses.tolerated) = (nil, 0)
        for other in peers where other.life.losses.stranger?.peer === victim && saysTheSame(other, as: peer) {
            other.life.losses.stranger?.isKilledByOthers = true
        }
    }

    private func saysTheSame(_ peer: CmanPeer, as other: CmanPeer) -> Bool {
        let (own, theirs) = (peer.life.heartbeat.latest, other.life.heartbeat.latest)
        return own != nil && own?.members == theirs?.members && own?.generation == theirs?.generation
    }

    /// `message` is a HELLO, which the quorate members of another partition must answer.
    func noteStranger(_ message: CmanSent, from stranger: CmanPeer) {
        guard troubles > 0 else { return }
        for peer in peers where peer !== stranger && peer.life.losses.stranger == nil {
            guard !saysTheSame(peer, as: stranger), peer.life.heartbeat.beat?.isQuorate == true,
                peer.life.role.lead == nil, peer.life.role.following == nil,
                link(peer, of: stranger).isVisible || link(stranger, of: peer).isVisible
            else { continue }
            peer.life.losses.stranger = (stranger, mark(peer, at: message.time), false)
        }
    }

    func check(_ down: CmanNodeDown, _ message: CmanSent, from peer: CmanPeer) {
        hasLatestVersion = true
        let role = peer.life.role
        let losses = peer.life.losses
        let victim = self.peer(withID: down.nodeID)
        require(
            (1...2 * Self.highestID).contains(down.nodeID) && down.nodeID != message.sourceID
                && CmanLosses.isKnown(down.reason),
            .nodeDown,
            of: peer,
            in: message,
            else: "NODEDOWN names node \(down.nodeID), with the reason \(down.reason)"
        )
        let settled = role.settled.flatMap {
            $0.mark.run == peer.run && $0.mark.starts == starts && losses.announced.isEmpty && $0.mark.time > diedAt
                ? $0 : nil
        }
        let leave = losses.leave.flatMap {
            $0.mark.run == peer.run && message.time - $0.mark.time < CmanTiming.race ? $0 : nil
        }
        if let settled, message.hasOneClock {
            if let roster = role.roster {
                let complaint = "NODEDOWN names node \(down.nodeID), which is no member"
                require(
                    roster.contains(down.nodeID),
                    .nodeDown,
                    of: peer,
                    in: message,
                    on: .complete(since: settled.mark),
                    else: complaint
                )
            }
            checkCause(of: down, leave: leave.map { ($0.id, $0.reason) }, since: settled, message, from: peer)
        }
        // The capture may have missed a silent node's LEAVE, but not this node's own KILL.
        if let unanswered = losses.unanswered, unanswered.id == down.nodeID, losses.victim != down.nodeID,
            losses.leave == nil, role.settled?.mark.run == peer.run
        {
            require(
                down.reason != CmanLosses.dead && down.reason != CmanLosses.killed,
                .noResponse,
                .nodeDown,
                down.reason == CmanLosses.dead ? .killBeforeDeath : nil,
                of: peer,
                in: message,
                else: "NODEDOWN gives the reason \(down.reason) for node \(down.nodeID), which has not responded"
            )
        }
        noteTrouble(at: message.time)
        if down.reason == CmanLosses.removed { removedAt = message.time }
        diedAt = message.time
        victim?.life.isGoing = true
        let wasLeave = losses.leave?.id == down.nodeID
        peer.life.losses.announced =
            losses.announced.suffix(peers.count) + [
                CmanLosses.Announcement(
                    id: down.nodeID,
                    reason: down.reason,
                    requirement: wasLeave ? .leaveAnnounced : .deathAnnounced,
                    mark: mark(peer, at: message.time),
                    isOnlyOne: settled != nil
                )
            ]
        (peer.life.losses.victim, peer.life.losses.wasLeave) = (down.nodeID, wasLeave)
        (peer.life.losses.kill, peer.life.losses.unanswered) = (nil, nil)
        if wasLeave { peer.life.losses.leave = nil }
    }

    /// The first NODEDOWN since the cluster settled must agree with what came before it.
    private func checkCause(
        of down: CmanNodeDown,
        leave: (id: UInt32, reason: UInt8)?,
        since settled: CmanRole.Settled,
        _ message: CmanSent,
        from peer: CmanPeer
    ) {
        let losses = peer.life.losses
        let ground = CmanGround.complete(since: settled.mark)
        func expect(_ id: UInt32, _ reason: UInt8, _ first: CmanRequirement, _ second: CmanRequirement?) {
            require(
                down.nodeID == id && down.reason == reason,
                .nodeDown,
                first,
                second,
                of: peer,
                in: message,
                on: ground,
                else:
                    "NODEDOWN names node \(down.nodeID) with the reason \(down.reason), not node \(id) with \(reason)"
            )
        }
        let silence = self.peer(withID: losses.kill?.id ?? down.nodeID)?.life.heartbeat.beat.map {
            message.time - $0.mark.time
        }
        if let leave, leave.id == down.nodeID, losses.kill == nil {
            let isOfRemoval = (leave.reason == CmanLosses.removed) != (down.reason == CmanLosses.removed)
            expect(leave.id, leave.reason, .leaveAnnounced, isOfRemoval ? .removal : nil)
        } else if let kill = losses.kill {
            // A KILL with NOACK is for a silent node, and a reliable one for an administrator's victim.
            let isSilent = silence ?? .infinity > CmanTiming.deadNode - CmanTiming.hello
            guard down.reason != CmanLosses.noResponse || losses.unanswered == nil,
                losses.leave == nil || kill.isReliable
            else { return }
            if kill.isReliable {
                expect(kill.id, CmanLosses.killed, isSilent ? .kill : .requestedKill, isSilent ? .killBeforeDeath : nil)
            } else {
                expect(
                    kill.id,
                    CmanLosses.dead,
                    isSilent ? .missedHeartbeats : .requestedKill,
                    isSilent ? .deathAnnounced : .kill
                )
            }
        } else if down.reason == CmanLosses.dead,
            settled.isSure || message.time - settled.mark.time > CmanTiming.heardAgain
        {
            let complaint = "it declares node \(down.nodeID) dead without having sent it a KILL"
            require(false, .killBeforeDeath, of: peer, in: message, on: ground, else: complaint)
        } else if down.reason == CmanLosses.noResponse {
            checkWasUnanswered(down, since: settled, message, from: peer)
        } else if settled.isSure, let victim = self.peer(withID: down.nodeID), !victim.life.isGoing {
            // Its LEAVE would have a sequence number, so the next packet of a running node shows that there was none.
            let (run, time) = (victim.run, message.time)
            let mayHaveLeft = { [unowned victim] in victim.run != run || victim.numberedAt <= time }
            let complaint = "NODEDOWN names node \(down.nodeID), which has neither left nor been killed"
            require(
                false,
                .nodeDown,
                of: peer,
                in: message,
                on: .unless(mayHaveLeft, since: settled.mark),
                else: complaint
            )
        }
    }

    private func checkWasUnanswered(
        _ down: CmanNodeDown,
        since settled: CmanRole.Settled,
        _ message: CmanSent,
        from peer: CmanPeer
    ) {
        guard let sent = peer.life.previous, sent.mark.time > settled.mark.time,
            let victim = self.peer(withID: down.nodeID),
            link(victim, of: peer).sequence != sent.sequence, sent.target == 0 || sent.target == down.nodeID,
            peer.life.losses.unanswered?.id ?? down.nodeID == down.nodeID
        else {
            guard settled.isSure, settled.mark.troubles == troubles else { return }
            let complaint = "it declares node \(down.nodeID) unresponsive, but has no unacknowledged message for it"
            return require(
                false,
                .noResponse,
                .nodeDown,
                of: peer,
                in: message,
                on: .complete(since: settled.mark),
                else: complaint
            )
        }
        // The number of retransmissions is a setting, but there is one each second.
        let seconds = Int(message.time - sent.mark.time)
        require(
            sent.copies > 1,
            .retransmission,
            .noResponse,
            of: peer,
            in: message,
            on: .absences(max(min(seconds - 1, 5), Self.fewestCopies - 1)),
            else: "it declares node \(down.nodeID) unresponsive without a retransmission"
        )
    }

    /// A REMNODE transition without the master's NODEDOWN.
    func checkUnannouncedLoss(_ id: UInt32, since settled: CmanRole.Settled, _ message: CmanSent, from peer: CmanPeer) {
        let losses = peer.life.losses
        guard settled.isSure || losses.leave != nil || losses.kill != nil else { return }
        require(
            false,
            losses.leave != nil ? .leaveAnnounced : .deathAnnounced,
            .nodeDown,
            of: peer,
            in: message,
            on: .complete(since: settled.mark),
            else: "it starts the removal of node \(id) without a NODEDOWN"
        )
    }

    /// By the time of a later HELLO, a node has acted on the departures that it knows of.
    func checkLosses(_ said: CmanHeartbeat.Statement, _ message: CmanSent, from peer: CmanPeer) {
        guard troubles > 0 else { return }
        let losses = peer.life.losses
        if case .hello(let hello) = message.body {
            checkTwoNodeQuorum(
                isQuorate: hello.flags & CmanHello.quorateFlag != 0,
                members: said.members,
                message,
                from: peer
            )
        }
        // Whatever it owes may wait behind a message that is being retransmitted.
        let isIdle = peer.life.current.map { message.time - $0.lastTime > CmanTiming.heardAgain } ?? true
        func isOverdue(_ mark: CmanMark) -> Bool {
            isIdle && mark.run == peer.run && mark.starts == starts && message.time - mark.time > CmanTiming.farewell
        }
        if let kill = losses.kill, isOverdue(kill.mark), kill.members != nil {
            peer.life.losses.kill = nil
            let complaint = "it has sent KILL to the member node \(kill.id), but no NODEDOWN"
            let ground = CmanGround.complete(since: kill.mark)
            require(
                false,
                .deathAnnounced,
                .nodeDown,
                said.members == kill.members ? .kill : .missedHeartbeats,
                of: peer,
                in: message,
                on: ground,
                else: complaint
            )
        } else if let leave = losses.leave, isOverdue(leave.mark), let settled = peer.life.role.settled,
            said.members < settled.members,
            settled.mark.time > diedAt
        {
            peer.life.losses.leave = nil
            let complaint = "it has dropped node \(leave.id) after its LEAVE, but sent no NODEDOWN"
            require(
                false,
                .leaveAnnounced,
                .nodeDown,
                of: peer,
                in: message,
                on: .complete(since: leave.mark),
                else: complaint
            )
        } else if let down = losses.announced.first, isOverdue(down.mark), down.isOnlyOne, said.members > 1,
            peer.life.role.settled?.isSure == true
        {
            peer.life.losses.announced = []
            let complaint = "it has sent NODEDOWN for node \(down.id), but starts no transition"
            require(false, down.requirement, of: peer, in: message, on: .complete(since: down.mark), else: complaint)
        } else if let unanswered = losses.unanswered, isOverdue(unanswered.mark), unanswered.mark.time > diedAt,
            said.members >= peer.life.role.settled?.members ?? .max,
            self.peer(withID: unanswered.id).map({ $0.heardAt < unanswered.mark.time && !$0.life.isGoing }) == true
        {
            peer.life.losses.unanswered = nil
            let complaint =
                "node \(unanswered.id) has acknowledged none of \(unanswered.copies) copies, but is not declared dead"
            require(false, .noResponse, of: peer, in: message, on: .absences(unanswered.copies), else: complaint)
        }
        guard let stranger = losses.stranger, message.time - stranger.mark.time > CmanTiming.race else { return }
        peer.life.losses.stranger = nil
        guard stranger.isKilledByOthers, stranger.mark.run == peer.run else { return }
        peer.life.losses.tolerated += 1
        let complaint = "it does not answer the HELLOs of \(stranger.peer.sender) with KILL, as its fellows do"
        if losses.tolerated >= 2 {
            require(false, .partition, .kill, of: peer, in: message, on: .others, else: complaint)
        }
    }
}
