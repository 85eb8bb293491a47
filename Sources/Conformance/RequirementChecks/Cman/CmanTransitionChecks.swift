import CmanWire
import WireFormat

/// A node's part in transitions.
struct CmanRole {
    /// The state after a transition, or between two.
    struct Settled {
        var generation: UInt32
        var members: Int
        /// Whether the capture shows that the node is in no transition. A HELLO alone does not.
        var isSure: Bool
        var mark: CmanMark
    }

    /// The transition of which it is master.
    struct Lead {
        var start: CmanTransitionStart
        var sequence: UInt16
        var mark: CmanMark
        /// Whether it is the first since the cluster settled.
        var isFirst: Bool
        /// Whether no other node has been master since then.
        var isUnrivalled: Bool
        /// Without the joining node.
        var members: Set<UInt32>?
        var isRemoval = false
        /// Where it went on to MASTERVIEW, and from there to JOINCONF or ENDTRANS.
        var viewed: (frame: Int, time: Double)?
        var decided: (frame: Int, time: Double)?
        var viewSequence: UInt16?
        var dissent: (peer: CmanPeer, sequence: UInt16)?
    }

    /// The transition of which it is a client.
    struct Following {
        var master: UInt32
        var generation: UInt32
        var mark: CmanMark
        var hasVoted = false
    }

    /// That of the latest transition that it has completed.
    var generation: UInt32?
    var roster: Set<UInt32>?
    var settled: Settled?
    var lead: Lead?
    var following: Following?
    var restarts = 0
    var ending: CmanEnding?
    var owesBarrier: CmanMark?

    var answer: (type: CmanJoinAnswer, run: Int)?
    var accepted: (name: [UInt8], mark: CmanMark)?
    var admission: CmanAdmission?
    /// Its latest JOINCONF in this transition.
    var configuration: CmanMark?
    var list: CmanOpenList?
    var view: (entries: [CmanNodeEntry], mark: CmanMark)?
}

/// A STARTTRANS.
struct CmanStart {
    var master: CmanPeer
    var fields: CmanTransitionStart
    var sequence: UInt16
    var time: Double
}

extension CmanTransitionReason {
    var requirement: CmanRequirement {
        switch self {
        case .newNode: .newNode
        case .removeNode: .removeNode
        case .anotherRemoveNode: .anotherRemoveNode
        case .newMaster: .newMaster
        case .check: .check
        case .restart: .restart
        case .deadMaster: .deadMaster
        }
    }
}

/// From STARTTRANS to the view vote (docs/protocol/cman-membership.md#transitions and #election). Most checks apply
/// only to a transition without a rival or a further death, because a node's queue delays its messages in the others.
extension CmanCluster {
    private static let mostRecentStarts = 64
    private static let mostRestarts = 10

    func isSure(_ peer: CmanPeer) -> Bool {
        peer.life.role.settled.map { $0.isSure && isCalm(peer, since: $0.mark) } ?? false
    }

    func isOrderly(_ lead: CmanRole.Lead, _ peer: CmanPeer) -> Bool { lead.isFirst && isCalm(peer, since: lead.mark) }

    /// Since when `peer` has certainly been in a transition; nil if it may not be.
    func openTransition(of peer: CmanPeer) -> CmanMark? {
        let role = peer.life.role
        // A client's barrier follows the end of the transition at once, but can wait in its queue.
        let following = role.owesBarrier == nil && ending?.generation ?? 0 <= role.following?.generation ?? 0
        let mark = role.lead?.mark ?? (following ? role.following?.mark : nil) ?? role.admission?.mark
        return mark.flatMap { isCalm(peer, since: $0) ? $0 : nil }
    }

    func inferRole(from said: CmanHeartbeat.Statement, of peer: CmanPeer) {
        let role = peer.life.role
        if role.generation == nil { peer.life.role.generation = said.generation }
        guard role.admission == nil else { return }
        if said.members == 1, peer.id != 0 {
            let isNew = role.settled?.members != 1 || role.settled?.generation != said.generation
            guard isNew || !isSure(peer) else { return }
            let isAtRest = troubles == 0 && (peer.life.founding.hasFormed || said.mark.time > CmanTiming.longestDelay)
            peer.life.role = CmanRole(generation: said.generation, roster: [peer.id], accepted: role.accepted)
            peer.life.role.settled = .init(generation: said.generation, members: 1, isSure: isAtRest, mark: said.mark)
        } else if role.settled == nil, role.lead == nil, role.following == nil, starts == 0, troubles == 0,
            ending == nil
        {
            peer.life.role.settled = .init(
                generation: said.generation,
                members: said.members,
                isSure: false,
                mark: said.mark
            )
        }
    }

    // MARK: The master

    func check(_ start: CmanTransitionStart, _ message: CmanSent, from peer: CmanPeer) {
        let role = peer.life.role
        let reason = CmanTransitionReason(rawValue: start.reason)
        let downs = peer.life.losses.announced
        let settled = role.settled.flatMap {
            $0.mark.run == peer.run && $0.mark.starts == starts && role.lead == nil && role.following == nil ? $0 : nil
        }
        let earlier = role.lead.flatMap {
            $0.isUnrivalled && $0.mark.run == peer.run && $0.mark.starts == starts ? $0 : nil
        }
        checkReason(start, after: settled, restarting: earlier, message, from: peer)
        let carrier = reason?.requirement ?? .laterJoin
        if let settled, settled.isSure || reason == .newNode, downs.count <= 1 {
            require(
                start.generation == settled.generation &+ 1,
                carrier,
                reason == .newNode ? .laterJoin : nil,
                of: peer,
                in: message,
                on: .complete(since: settled.mark),
                else: "STARTTRANS has the generation \(start.generation) after \(settled.generation)"
            )
        } else if let earlier, earlier.mark.troubles == troubles {
            let before = earlier.start.generation
            let complaint = "STARTTRANS has the generation \(start.generation) after its own \(before)"
            require(start.generation > before, carrier, of: peer, in: message, on: .others, else: complaint)
        }
        if reason == .newNode { checkNewNode(start, isOwnJoin: settled != nil, message, from: peer) }
        if settled != nil && reason == .removeNode || earlier != nil && reason == .anotherRemoveNode, !downs.isEmpty {
            require(
                downs.contains { $0.id == UInt32(bitPattern: start.nodeID) },
                carrier,
                peer.life.losses.leave?.id == UInt32(bitPattern: start.nodeID) ? .nodeDown : nil,
                of: peer,
                in: message,
                else: "STARTTRANS names node \(start.nodeID), but NODEDOWN named node \(downs[0].id)"
            )
        }
        peer.life.role.restarts = reason == .restart && role.lead?.mark.run == peer.run ? role.restarts + 1 : 0
        if reason == .restart {
            let count = peer.life.role.restarts
            let complaint = "it restarts its transition \(count) times in a row"
            require(count <= Self.mostRestarts + 1, .restartLimit, of: peer, in: message, else: complaint)
        }
        starts += 1
        highestGeneration = max(highestGeneration, start.generation)
        if recentStarts.count == Self.mostRecentStarts { recentStarts.removeFirst() }
        recentStarts.append(
            CmanStart(master: peer, fields: start, sequence: message.header.sequence, time: message.time)
        )
        // Another node's NODEDOWN takes a member away too.
        let hasAllLosses =
            settled.map { $0.mark.troubles == troubles || downs.count == 1 && downs[0].isOnlyOne } ?? false
        peer.life.role.lead = CmanRole.Lead(
            start: start,
            sequence: message.header.sequence,
            mark: mark(peer, at: message.time),
            isFirst: hasAllLosses && (settled?.isSure == true || reason == .newNode || !downs.isEmpty),
            isUnrivalled: settled?.isSure == true && hasAllLosses || earlier?.mark.troubles == troubles,
            members: hasAllLosses ? role.roster?.subtracting(downs.map(\.id)) : nil,
            isRemoval: downs.contains { $0.reason == CmanLosses.removed }
        )
        (peer.life.role.following, peer.life.role.view, peer.life.role.list) = (nil, nil, nil)
        (peer.life.role.configuration, peer.life.role.owesBarrier) = (nil, nil)
        peer.life.losses.announced = []
        peer.life.barrier.transition = nil
    }

    private func checkReason(
        _ start: CmanTransitionStart,
        after settled: CmanRole.Settled?,
        restarting earlier: CmanRole.Lead?,
        _ message: CmanSent,
        from peer: CmanPeer
    ) {
        let role = peer.life.role
        let reason = CmanTransitionReason(rawValue: start.reason)
        let downs = peer.life.losses.announced
        var due: (reason: CmanTransitionReason, further: CmanRequirement?, mark: CmanMark)?
        if let settled {
            if let admission = role.admission {
                if admission.mark.troubles == troubles { due = (.newNode, .laterJoin, admission.mark) }
            } else if let down = downs.first {
                if settled.isSure { due = (.removeNode, down.requirement, settled.mark) }
            } else if reason == .removeNode {
                return checkUnannouncedLoss(UInt32(bitPattern: start.nodeID), since: settled, message, from: peer)
            } else if reason == .newNode, settled.isSure {
                let answer = role.answer.flatMap {
                    $0.run == peer.run && peer.life.latestKind == .joinAck ? $0.type : nil
                }
                let complaint = "it starts a join that it has not accepted with JOINACK OK"
                let ground = CmanGround.complete(since: settled.mark)
                return require(
                    false,
                    .accept,
                    answer?.requirement ?? .laterJoin,
                    of: peer,
                    in: message,
                    on: ground,
                    else: complaint
                )
            } else if settled.isSure, settled.mark.troubles == troubles {
                due = (.check, nil, settled.mark)
            }
        } else if let earlier {
            if !downs.isEmpty {
                due = (.anotherRemoveNode, nil, earlier.mark)
            } else if reason != .removeNode || role.configuration == nil, earlier.mark.troubles == troubles {
                due = role.configuration == nil || reason == .restart ? (.restart, nil, earlier.mark) : nil
            }
        } else if let following = role.following, role.lead == nil, following.mark.run == peer.run,
            following.mark.starts == starts, self.peer(withID: following.master)?.life.isGoing == true,
            role.owesBarrier == nil, ending?.generation ?? 0 <= following.generation
        {
            due = (.deadMaster, .succession, following.mark)
            checkSuccessor(message, since: following.mark, from: peer)
        }

        guard let due else {
            let complaint = "STARTTRANS has the reason \(start.reason)"
            return require(reason != nil, reason?.requirement ?? .check, of: peer, in: message, else: complaint)
        }
        require(
            reason == due.reason,
            due.reason.requirement,
            due.further,
            reason?.requirement,
            of: peer,
            in: message,
            on: reason == nil ? .own : .complete(since: due.mark),
            else: "STARTTRANS has the reason \(start.reason) instead of \(due.reason.rawValue)"
        )
    }

    private func checkSuccessor(_ message: CmanSent, since mark: CmanMark, from peer: CmanPeer) {
        guard let roster = peer.life.role.roster,
            let lowest = roster.filter({ self.peer(withID: $0)?.life.isGoing == false }).min()
        else { return }
        require(
            peer.id <= lowest,
            .succession,
            .deadMaster,
            of: peer,
            in: message,
            on: .unless({ [unowned self] in self.peer(withID: lowest)?.life.isGoing != false }, since: mark),
            else: "it succeeds the dead master, although node \(lowest) has a lower id"
        )
    }

    private func checkNewNode(_ start: CmanTransitionStart, isOwnJoin: Bool, _ message: CmanSent, from peer: CmanPeer) {
        let id = UInt32(bitPattern: start.nodeID)
        require(
            (1...2 * Self.highestID).contains(id) && !start.addresses.isEmpty && !start.nodeName.isEmpty
                || !hasLatestVersion || !isOwnJoin,
            .newNode,
            of: peer,
            in: message,
            on: .others,
            else: "STARTTRANS announces the id \(id), \(start.addresses.count) addresses and a name of "
                + "\(start.nodeName.count) bytes"
        )
        checkSocketAddresses(start.addresses, .newNode, message, from: peer)
        guard isOwnJoin, let request = peer.life.role.admission?.request else { return }
        checkID(id, for: request, .newNode, message, from: peer)
        let addresses = start.addresses.map(\.endpoint)
        let former = settings.nodes[request.nodeName]
        let hasAddresses = addresses == request.addresses.map(\.endpoint) || addresses == former?.addresses
        require(
            start.votes == request.votes && start.expectedVotes == request.expectedVotes
                && start.nodeName == request.nodeName
                && (hasAddresses || !settings.isFromFounding && settings.nodes.isEmpty),
            .newNode,
            former != nil && !hasAddresses ? .keptID : nil,
            of: peer,
            in: message,
            on: .complete(since: peer.life.role.settled?.mark ?? mark(peer, at: message.time)),
            else: "STARTTRANS does not repeat the votes, the addresses and the name from JOINREQ"
        )
    }

    /// A node list or ENDTRANS must follow the earlier steps of its master.
    func checkTurn(of message: CmanSent, from peer: CmanPeer) {
        let role = peer.life.role
        let place = (frame: message.frame, time: message.time)
        defer {
            if message.kind == .masterView {
                if role.lead?.viewed == nil { peer.life.role.lead?.viewed = place }
            } else if role.lead?.decided == nil {
                peer.life.role.lead?.decided = place
            }
            if message.kind == .joinConf { peer.life.role.configuration = mark(peer, at: message.time) }
        }
        if message.kind == .joinConf { checkConfiguration(message, from: peer) }
        if let lead = role.lead {
            guard isOrderly(lead, peer), message.kind != .masterView else { return }
            require(
                lead.viewed != nil,
                .laterJoin,
                .masterView,
                of: peer,
                in: message,
                on: .complete(since: lead.mark),
                else: "it sends \(message.name) without a MASTERVIEW"
            )
            if let dissent = lead.dissent, link(peer, of: dissent.peer).sequence == dissent.sequence {
                let complaint = "it goes on without killing \(dissent.peer.sender), which disagrees with its view"
                require(false, .dissenterKilled, .dissent, of: peer, in: message, else: complaint)
            }
            return
        }
        guard let settled = role.settled, settled.mark.run == peer.run, settled.mark.starts == starts,
            settled.isSure || role.admission != nil
        else { return }
        if settled.members > 1 {
            guard settled.mark.troubles == troubles || settled.members > 2 && peer.life.losses.announced.count == 1
            else { return }
            require(
                false,
                .laterJoin,
                peer.life.losses.announced.first?.requirement ?? .newNode,
                of: peer,
                in: message,
                on: .complete(since: settled.mark),
                else: "it sends \(message.name) to a cluster of \(settled.members) members without a STARTTRANS"
            )
        } else if role.configuration == nil {
            let answer = role.answer.flatMap { peer.life.latestKind == .joinAck ? $0.type.requirement : nil }
            require(
                role.admission != nil,
                .firstJoin,
                .accept,
                answer,
                of: peer,
                in: message,
                else: "it sends \(message.name) without a JOINACK OK"
            )
        }
    }

    private func checkConfiguration(_ message: CmanSent, from peer: CmanPeer) {
        let role = peer.life.role
        if let admission = role.admission, let joiner = admission.joiner, admission.mark.run == peer.run,
            role.lead.map({ isOrderly($0, peer) }) ?? true, !isGroup(message.destination.address)
        {
            require(
                message.destination.address == joiner.address
                    || joiner.life.announced.contains(message.destination.address)
                    || admission.request == nil,
                .joinConf,
                .toNewcomer,
                of: peer,
                in: message,
                on: .others,
                else: "JOINCONF goes to \(message.destination.address) instead of the joining node"
            )
        }
        guard let earlier = role.configuration, earlier.run == peer.run, message.hasOneClock else { return }
        // The daemon's timer can be late by one HELLO (docs/protocol/cman-membership.md#b2).
        let interval = message.time - earlier.time
        require(
            (CmanTiming.hello / 2...2.2 * CmanTiming.hello).contains(interval),
            .joinConfRepeated,
            of: peer,
            in: message,
            else: "it repeats JOINCONF after \(Int(interval * 1000)) ms"
        )
    }

    func checkNomination(_ start: CmanTransitionStart, _ message: CmanSent, from peer: CmanPeer) {
        let now = mark(peer, at: message.time)
        let lead = peer.life.role.lead
        peer.life.role.lead = nil
        peer.life.role.admission = nil
        starts += 1
        require(
            message.targetID <= message.sourceID || lead?.start.reason == CmanTransitionReason.check.rawValue,
            .election,
            .nominate,
            of: peer,
            in: message,
            else: "it nominates node \(message.targetID), which has a higher id"
        )
        guard let lead, lead.mark.gaps == now.gaps, peer.life.role.settled?.isSure == true,
            recentStarts.count < Self.mostRecentStarts
        else { return }
        let isForwarded = recentStarts.contains {
            let sent = $0.fields
            return $0.master !== peer && sent.reason == start.reason && sent.generation == start.generation
                && sent.nodeID == start.nodeID && sent.nodeName == start.nodeName
        }
        require(
            isForwarded,
            .nominate,
            of: peer,
            in: message,
            on: .complete(since: peer.life.role.settled?.mark ?? lead.mark),
            else: "NOMINATE repeats no STARTTRANS of another master"
        )
    }

    // MARK: The clients

    func check(_ answer: CmanStartAck, _ message: CmanSent, from peer: CmanPeer) {
        let role = peer.life.role
        let now = mark(peer, at: message.time)
        let master = self.peer(withID: message.targetID)
        let start = recentStarts.last { $0.master === master && $0.fields.generation == answer.generation }
        (peer.life.role.lead, peer.life.role.admission, peer.life.role.owesBarrier) = (nil, nil, nil)
        peer.life.role.following = .init(master: message.targetID, generation: answer.generation, mark: now)
        peer.life.losses.announced = []
        peer.life.barrier.transition = nil
        guard message.targetID != 0, message.hasOneClock else { return }
        guard let start, let master else {
            guard let latest = recentStarts.last, let settled = role.settled,
                settled.isSure || master?.life.role.lead?.isFirst == true,
                recentStarts.count < Self.mostRecentStarts
            else { return }
            let isMisdirected = latest.fields.generation == answer.generation
            return require(
                false,
                .startAck,
                isMisdirected ? .toMember : nil,
                of: peer,
                in: message,
                on: .complete(since: settled.mark),
                else: "STARTACK has the generation \(answer.generation), which node \(message.targetID) has not started"
            )
        }
        let number = message.header.acknowledgement
        require(
            number != 0 && number.lead(over: start.sequence) >= 0 || message.sourceID == 0
                || link(peer, of: master).sequence == start.sequence && !message.isOriginal,
            .headerAck,
            link(peer, of: master).sequence == start.sequence ? nil : .replyExpected,
            of: peer,
            in: message,
            on: .complete(since: now),
            else: "STARTACK acknowledges message \(number) instead of the STARTTRANS, \(start.sequence)"
        )
        if let following = role.following, following.mark.run == peer.run {
            require(
                following.master != message.targetID || following.generation != answer.generation,
                .startAck,
                of: peer,
                in: message,
                on: .others,
                else: "it answers one STARTTRANS twice"
            )
        }
        if let own = role.following?.generation ?? role.lead?.start.generation ?? role.settled?.generation {
            let complaint = "it answers a STARTTRANS of the generation \(answer.generation), although it has \(own)"
            require(
                answer.generation >= own,
                .oldGeneration,
                .startAck,
                of: peer,
                in: message,
                on: .others,
                else: complaint
            )
        }
        let byCheck = CmanTransitionReason.check.rawValue
        if let lead = role.lead, lead.mark.run == peer.run, lead.start.reason != byCheck, lead.isFirst {
            require(
                message.targetID < message.sourceID,
                .election,
                of: peer,
                in: message,
                on: .complete(since: lead.mark),
                else: "it yields to node \(message.targetID), which has a higher id"
            )
        }
        if let lead = master.life.role.lead, let viewed = lead.viewed, lead.sequence == start.sequence,
            message.isOriginal,
            isOrderly(lead, master), lead.members?.contains(peer.id) == true,
            role.following?.generation != answer.generation
        {
            let complaint = "it sends MASTERVIEW before the STARTACK of \(peer.sender)"
            verdicts.charge(master, [.laterJoin], on: .complete(since: lead.mark), at: viewed, complaint)
        }
    }

    func check(_ vote: CmanViewAck, _ message: CmanSent, from peer: CmanPeer) {
        let role = peer.life.role
        peer.life.role.following?.hasVoted = true
        guard let following = role.following else { return checkHasAnswered(message, from: peer) }
        guard let master = self.peer(withID: following.master), following.mark.run == peer.run, message.hasOneClock,
            following.mark.starts == starts, following.mark.troubles == troubles
        else { return }
        let carrier: CmanRequirement = vote.opinion == 1 ? .agreement : .dissent
        let ground = CmanGround.complete(since: following.mark)
        let lead = master.life.role.lead ?? ending.flatMap { $0.master === master ? $0.lead : nil }
        guard let lead, lead.isFirst, lead.start.generation == following.generation else { return }
        require(
            message.targetID == following.master && !following.hasVoted,
            carrier,
            message.targetID == following.master ? .laterJoin : .toMember,
            of: peer,
            in: message,
            on: ground,
            else: "it sends a second VIEWACK, or one to node \(message.targetID), which is not its master"
        )
        guard let view = lead.viewSequence, !following.hasVoted else { return }
        let number = message.header.acknowledgement
        require(
            number != 0 && number.lead(over: view) >= 0 || message.sourceID == 0,
            .headerAck,
            link(peer, of: master).sequence == view ? nil : .replyExpected,
            of: peer,
            in: message,
            on: ground,
            else: "VIEWACK acknowledges message \(number) instead of the MASTERVIEW, \(view)"
        )
        if let decided = lead.decided,
            message.isOriginal
                || message.time - peer.acknowledgedAt < CmanTiming.race
                    && message.time - decided.time < CmanTiming.race,
            lead.members?.contains(peer.id) == true
        {
            let complaint = "it goes on before the VIEWACK of \(peer.sender)"
            verdicts.charge(master, [.laterJoin], on: ground, at: decided, complaint)
        }
        if vote.opinion != 1 { master.life.role.lead?.dissent = (peer, message.header.sequence) }
        guard lead.members != nil, let settled = role.settled, settled.isSure,
            settings.isFromFounding || vote.opinion == 1
        else { return }
        require(
            vote.opinion == 1,
            .agreement,
            .dissent,
            .masterView,
            of: peer,
            in: message,
            on: .complete(since: settled.mark),
            else: "VIEWACK has the opinion \(vote.opinion), although the view is the one that it knows"
        )
    }

    /// `message` shows that `peer` takes part in a transition, so it must have answered that transition's start.
    func checkHasAnswered(_ message: CmanSent, from peer: CmanPeer) {
        guard let settled = peer.life.role.settled, settled.mark.run == peer.run, peer.life.role.lead == nil,
            settled.mark.starts + 1 == starts, recentStarts.last?.master !== peer,
            settled.isSure || recentStarts.last?.master.life.role.settled != nil
        else { return }
        require(
            false,
            .startAck,
            .laterJoin,
            of: peer,
            in: message,
            on: .complete(since: settled.mark),
            else: "it sends \(message.name), but has not answered the STARTTRANS"
        )
    }

    func checkProbe(_ message: CmanSent, from peer: CmanPeer) {
        guard let following = peer.life.role.following, following.mark.run == peer.run, following.mark.starts == starts,
            following.mark.troubles == troubles,
            message.targetID == following.master || (message.byte(1) ?? 0) & CmanHello.masterFlag != 0
        else { return }
        require(
            message.targetID == following.master && (message.byte(1) ?? 0) & CmanHello.masterFlag != 0,
            .probe,
            of: peer,
            in: message,
            on: .complete(since: following.mark),
            else: "its probe lacks the flag MASTER, or does not go to its master, node \(following.master)"
        )
    }
}
