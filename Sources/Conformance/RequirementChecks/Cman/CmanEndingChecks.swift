import CmanWire
import WireFormat

/// An ENDTRANS, and the completion barrier that follows it.
final class CmanEnding {
    unowned let master: CmanPeer
    let fields: CmanEndTrans
    let mark: CmanMark
    /// Nil if the master was alone.
    var lead: CmanRole.Lead?
    /// Nil unless the capture has the master's node list.
    var roster: Set<UInt32>?
    /// The number of RECONFIGs so far.
    var changes = 0
    var highestExpectedVotes: UInt32 = 0
    var waiting: Set<UInt32> = []
    var complete: Set<UInt32> = []
    /// The first node that sent COMPLETE.
    var firstComplete: (index: Int, frame: Int, time: Double)?

    init(_ fields: CmanEndTrans, of master: CmanPeer, mark: CmanMark) {
        self.fields = fields
        self.master = master
        self.mark = mark
    }

    var generation: UInt32 { fields.generation }
    var isOfTwoNodes: Bool { fields.quorum == 1 && fields.totalVotes == 2 }
}

/// A node's barrier messages.
struct CmanBarrierState {
    /// The completion barrier at which it waits or has waited.
    var transition: (generation: UInt32, isComplete: Bool, mark: CmanMark)?
    /// The barriers of applications at which it waits, and those that it has just completed.
    var others: [[UInt8]: (isComplete: Bool, mark: CmanMark)] = [:]
    var hasTakenPart = false
}

/// ENDTRANS, the quorum and barriers (docs/protocol/cman-membership.md#quorum and #barriers).
extension CmanCluster {
    private static let transitionPrefix = Array("TRANSITION.".utf8)
    private static let mostOpenBarriers = 64

    func check(_ end: CmanEndTrans, _ message: CmanSent, from peer: CmanPeer) {
        checkTurn(of: message, from: peer)
        let role = peer.life.role
        let now = mark(peer, at: message.time)
        let isAlone =
            role.lead == nil && role.settled?.members == 1
            && role.admission.map { isCalm(peer, since: $0.mark) } == true
        let orderly = isAlone ? role.admission?.mark : role.lead.flatMap { isOrderly($0, peer) ? $0.mark : nil }
        let join: CmanRequirement = isAlone ? .firstJoin : .laterJoin
        if let before = isAlone ? role.settled?.generation : role.lead?.start.generation {
            require(
                orderly == nil ? end.generation > before : end.generation == before &+ 1,
                .endTrans,
                isAlone || end.newNodeID != 0 ? join : nil,
                of: peer,
                in: message,
                on: .complete(since: orderly ?? now),
                else: "ENDTRANS has the generation \(end.generation) after \(before)"
            )
        }
        if let orderly { checkNewID(end, join, since: orderly, message, from: peer) }
        let ending = CmanEnding(end, of: peer, mark: now)
        (ending.lead, ending.changes) = (role.lead, settings.changes)
        if let view = role.view, isCalm(peer, since: view.mark), role.lead != nil || isAlone {
            var members = Self.members(in: view.entries).map {
                (id: $0.nodeID, votes: $0.votes, expected: $0.expectedVotes)
            }
            let request = role.admission?.request.map { (votes: $0.votes, expected: $0.expectedVotes) }
            let start = role.lead.flatMap {
                $0.start.addresses.isEmpty ? nil : (votes: $0.start.votes, expected: $0.start.expectedVotes)
            }
            let isNew = end.newNodeID != 0 && !members.contains { $0.id == end.newNodeID }
            ending.roster = Set(members.map(\.id) + (isNew ? [end.newNodeID] : []))
            if isNew, let joiner = start ?? request { members.append((end.newNodeID, joiner.votes, joiner.expected)) }
            ending.highestExpectedVotes = members.map(\.expected).max() ?? 0
            if let orderly, members.count == ending.roster?.count, settings.changesAt < orderly.time {
                let votes = members.reduce(0) { $0 + UInt32($1.votes) }
                checkQuorum(ending, votes: votes, since: orderly, message, from: peer)
            }
        }
        if let earlier = role.ending, earlier.changes == settings.changes, removedAt < earlier.mark.time {
            require(
                end.quorum >= earlier.fields.quorum,
                .quorumKept,
                .quorum,
                of: peer,
                in: message,
                on: .complete(since: earlier.mark),
                else: "ENDTRANS lowers the quorum from \(earlier.fields.quorum) to \(end.quorum) without a removal"
            )
        }
        // With two_node, one of two votes is enough.
        require(
            end.quorum > end.totalVotes / 2 || end.totalVotes <= 2 && end.quorum == 1,
            .quorum,
            .endTrans,
            of: peer,
            in: message,
            else: "ENDTRANS sets a quorum of \(end.quorum), which is no majority of its \(end.totalVotes) votes"
        )
        require(
            max(end.quorum, end.totalVotes) <= Self.mostVotes && end.newNodeID <= 2 * Self.highestID,
            .endTrans,
            of: peer,
            in: message,
            else: "ENDTRANS has the quorum \(end.quorum), \(end.totalVotes) votes and the new id \(end.newNodeID)"
        )
        admit(end.newNodeID, isOrderly: orderly != nil, join, message, from: peer)
        self.ending = ending
        highestGeneration = max(highestGeneration, end.generation)
        peer.life.role = CmanRole(generation: end.generation, ending: ending, owesBarrier: now, accepted: role.accepted)
    }

    private func checkNewID(
        _ end: CmanEndTrans,
        _ join: CmanRequirement,
        since mark: CmanMark,
        _ message: CmanSent,
        from peer: CmanPeer
    ) {
        let role = peer.life.role
        let isJoin = role.lead.map { $0.start.reason == CmanTransitionReason.newNode.rawValue } ?? true
        guard isJoin else {
            let complaint = "ENDTRANS has the new id \(end.newNodeID), but no node has joined"
            return require(
                end.newNodeID == 0,
                .noNewNode,
                .endTrans,
                of: peer,
                in: message,
                on: .complete(since: mark),
                else: complaint
            )
        }
        require(
            role.configuration != nil,
            join,
            .joinConf,
            of: peer,
            in: message,
            on: .complete(since: mark),
            else: "it ends a join without a JOINCONF"
        )
        if let announced = role.lead?.start.nodeID {
            let complaint = "ENDTRANS has the new id \(end.newNodeID), but STARTTRANS had \(announced)"
            require(end.newNodeID == UInt32(bitPattern: announced), .endTrans, of: peer, in: message, else: complaint)
        } else if let request = role.admission?.request {
            checkID(end.newNodeID, for: request, .endTrans, message, from: peer)
        }
    }

    /// Notes that the node with the new id is a member now.
    private func admit(_ id: UInt32, isOrderly: Bool, _ join: CmanRequirement, _ message: CmanSent, from peer: CmanPeer)
    {
        guard id != 0 else { return }
        let admission = peer.life.role.admission
        let now = mark(peer, at: message.time)
        for other in peers where other.id == id && other !== admission?.joiner && other !== peer {
            // The capture has missed its new start.
            if !isSteady(other, at: message.time) || admission?.joiner == nil { other.life.isGoing = true }
        }
        guard isOrderly, let joiner = admission?.joiner, let request = admission?.request, joiner.life.isJoining else {
            return
        }
        joiner.life.joining.assigned = (id, now)
        if id <= Self.highestID, joiner.knownID == 0 { joiner.knownID = id }
        if joiner.life.joining.confirmations == 0 { joiner.life.joining.hastyMaster = (peer, join, message.frame, now) }
        let addresses = settings.nodes[request.nodeName]?.addresses ?? request.addresses.map(\.endpoint)
        remember(request.nodeName, CmanSettings.Node(id: id, votes: request.votes, addresses: addresses, mark: now))
    }

    private func checkQuorum(
        _ ending: CmanEnding,
        votes: UInt32,
        since mark: CmanMark,
        _ message: CmanSent,
        from peer: CmanPeer
    ) {
        let end = ending.fields
        let role = peer.life.role
        let count = UInt32(ending.roster?.count ?? 0)
        let expected = ending.highestExpectedVotes
        // A quorum device adds votes that only the expected votes reveal.
        require(
            (votes...max(votes, expected)).contains(end.totalVotes),
            .endTrans,
            settings.changes > 0 ? .nodeVotes : nil,
            of: peer,
            in: message,
            on: .complete(since: mark),
            else: "ENDTRANS has \(end.totalVotes) votes, but its members have \(votes)"
        )
        if expected == 1, count <= 2, end.quorum == 1 { return verdicts.ledger.pass(.twoNodeQuorum) }
        let isRemoval = role.lead?.isRemoval == true
        let least = max((isRemoval ? count : expected) / 2, end.totalVotes / 2) + 1
        let earlier = role.ending.flatMap {
            $0.changes == settings.changes && role.settled?.generation == $0.generation ? $0 : nil
        }
        let isFirst = peer.life.founding.hasFormed && role.settled?.generation == 1 && settings.changes == 0
        let old = isRemoval || isFirst ? 0 : earlier?.fields.quorum
        let isLoss = role.lead?.start.reason == CmanTransitionReason.removeNode.rawValue
        let isLowered = isLoss && !isRemoval && end.quorum < old ?? least
        require(
            old.map { end.quorum == max(least, $0) } ?? (end.quorum >= least),
            .quorum,
            isRemoval
                ? .removal
                : isLowered ? .quorumKept : earlier?.isOfTwoNodes == true || end.quorum == 1 ? .twoNodeQuorum : nil,
            isLowered && peer.life.losses.wasLeave ? .removal : .endTrans,
            of: peer,
            in: message,
            on: .complete(since: earlier?.mark ?? mark),
            else: "ENDTRANS sets a quorum of \(end.quorum) instead of \(max(least, old ?? 0))"
        )
        if isLoss, !isRemoval, !isLowered { verdicts.ledger.pass(.quorumKept) }
    }

    /// A node that is quorate alone with one vote is in two-node mode.
    func checkTwoNodeQuorum(isQuorate: Bool, members: Int, _ message: CmanSent, from peer: CmanPeer) {
        guard isQuorate, members == 1, let ending = peer.life.role.ending, ending.highestExpectedVotes == 1,
            ending.roster?.count == 2, ending.fields.totalVotes == 2, ending.changes == settings.changes,
            !peer.life.losses.wasLeave, ending.fields.quorum != 1, peer.life.losses.announced.count == 1
        else { return }
        let complaint = "its ENDTRANS set a quorum of \(ending.fields.quorum), although \(peer.sender) is quorate alone"
        require(
            false,
            .twoNodeQuorum,
            of: ending.master,
            in: message,
            on: .complete(since: ending.mark),
            else: complaint
        )
    }

    func noteEndTransReceived(by peer: CmanPeer, from master: CmanPeer, at time: Double) {
        guard let ending = master.life.role.ending,
            ending.roster?.contains(peer.life.joining.assigned?.id ?? peer.id) == true,
            peer.life.barrier.transition?.generation != ending.generation, ending.lead?.isFirst != false
        else { return }
        peer.life.role.owesBarrier = mark(peer, at: time)
    }

    // MARK: Barriers

    func check(_ barrier: CmanBarrierMessage, _ message: CmanSent, from peer: CmanPeer) {
        let name = barrier.name
        require(
            name.count <= CmanBarrierMessage.maximumNameLength && !name.isEmpty,
            .barrierName,
            of: peer,
            in: message,
            else: "the name of a barrier has \(name.count) characters"
        )
        let phase = CmanBarrierPhase(rawValue: barrier.phase)
        require(
            phase != nil,
            barrier.phase <= 2 || phase != nil ? .barrierCommand : .barrier,
            phase == nil ? .barrier : nil,
            of: peer,
            in: message,
            else: "BARRIER has the subcommand \(barrier.phase)"
        )
        guard let phase else {
            peer.run += 1
            return
        }
        peer.life.barrier.hasTakenPart = true
        if message.sourceID == 0 { checkHasID(message, from: peer) }
        let digits = name.starts(with: Self.transitionPrefix) ? name.dropFirst(Self.transitionPrefix.count) : []
        guard let generation = UInt32(String(decoding: digits, as: UTF8.self)), digits.first != UInt8(ascii: "0") else {
            return checkOtherBarrier(name, phase, message, from: peer)
        }
        checkCompletionBarrier(generation, phase, message, from: peer)
    }

    private func checkOtherBarrier(_ name: [UInt8], _ phase: CmanBarrierPhase, _ message: CmanSent, from peer: CmanPeer)
    {
        // An application can use a name again, but only after a timeout or a completion.
        if let earlier = peer.life.barrier.others[name], earlier.mark.run == peer.run, earlier.mark.starts == starts {
            let isRepeated = earlier.isComplete == (phase == .complete)
            require(
                !isRepeated || phase == .wait && message.time - earlier.mark.time > CmanTiming.beforeRetransmission,
                .barrier,
                of: peer,
                in: message,
                else: "it sends \(phase == .wait ? "WAIT" : "COMPLETE") twice for one barrier"
            )
        }
        if peer.life.barrier.others.count >= Self.mostOpenBarriers { peer.life.barrier.others = [:] }
        peer.life.barrier.others[name] = (phase == .complete, mark(peer, at: message.time))
    }

    private func checkCompletionBarrier(
        _ generation: UInt32,
        _ phase: CmanBarrierPhase,
        _ message: CmanSent,
        from peer: CmanPeer
    ) {
        let now = mark(peer, at: message.time)
        let role = peer.life.role
        let earlier = peer.life.barrier.transition
        let isComplete = phase == .complete
        peer.life.barrier.transition = (
            generation, isComplete || earlier?.generation == generation && earlier?.isComplete == true, now
        )
        let id = peer.life.joining.assigned?.id ?? peer.id
        let own = (role.owesBarrier == nil ? nil : role.ending.flatMap { $0.master === peer ? $0 : nil }) ?? ending
        if let own, own.roster?.contains(id) == true, own.mark.starts == starts, own.mark.troubles == troubles,
            own.lead?.isFirst != false, message.hasOneClock
        {
            require(
                generation == own.generation,
                .completionBarrier,
                of: peer,
                in: message,
                on: .complete(since: own.mark),
                else: "its barrier is named after the generation \(generation) instead of \(own.generation)"
            )
        }
        if let earlier, earlier.generation == generation {
            require(
                isComplete && !earlier.isComplete,
                .barrier,
                of: peer,
                in: message,
                on: .complete(since: earlier.mark),
                else:
                    "it sends \(isComplete ? "COMPLETE" : "WAIT") again for the barrier of the generation \(generation)"
            )
        } else {
            enter(generation, phase, message, from: peer)
        }
        guard let ending, ending.generation == generation, let roster = ending.roster, roster.contains(id) else {
            return
        }
        if isComplete {
            ending.complete.insert(id)
            ending.firstComplete = ending.firstComplete ?? (peer.index, message.frame, message.time)
        } else {
            ending.waiting.insert(id)
            checkIsNotLate(message, at: ending, from: peer)
        }
        guard ending.complete == roster, isComplete, ending.mark.starts == starts, ending.mark.troubles == troubles
        else { return }
        verdicts.ledger.pass(.barrierComplete)
        for member in peers where member.life.role.ending === ending {
            let own = mark(member, at: message.time)
            member.life.role.settled = .init(
                generation: generation,
                members: roster.count,
                isSure: ending.lead?.isFirst != false,
                mark: own
            )
        }
    }

    /// The first COMPLETE needs the WAIT of every node.
    private func checkIsNotLate(_ message: CmanSent, at ending: CmanEnding, from peer: CmanPeer) {
        guard let first = ending.firstComplete, first.index != peer.index, message.isOriginal, message.hasOneClock,
            ending.lead?.isFirst != false, ending.mark.troubles == troubles
        else { return }
        let complaint = "it sends COMPLETE before the WAIT of \(peer.sender)"
        let ground = CmanGround.complete(since: ending.mark)
        verdicts.charge(
            peers[first.index],
            [.barrierComplete, .barrier],
            on: ground,
            at: (first.frame, first.time),
            complaint
        )
    }

    /// The node's first message for a completion barrier.
    private func enter(_ generation: UInt32, _ phase: CmanBarrierPhase, _ message: CmanSent, from peer: CmanPeer) {
        let role = peer.life.role
        let now = mark(peer, at: message.time)
        let own =
            role.ending.flatMap { $0.generation == generation ? $0 : nil }
            ?? ending.flatMap { $0.generation == generation ? $0 : nil }
        let isJoiner = peer.life.joining.request != nil && role.generation == nil
        if let own, own.lead?.isFirst != false, own.mark.starts == starts, own.mark.troubles == troubles {
            let before = role.following?.mark ?? role.owesBarrier ?? (isJoiner ? peer.life.joining.request?.mark : nil)
            if before?.run == peer.run {
                require(
                    phase == .wait,
                    .barrier,
                    of: peer,
                    in: message,
                    on: .others,
                    else: "it sends COMPLETE without a WAIT"
                )
            }
            if let following = role.following, following.mark.run == peer.run, own.lead?.viewSequence != nil {
                let complaint = "it ends the transition, but has not answered the MASTERVIEW"
                let ground = CmanGround.complete(since: following.mark)
                require(
                    following.hasVoted,
                    .agreement,
                    .laterJoin,
                    .masterView,
                    of: peer,
                    in: message,
                    on: ground,
                    else: complaint
                )
            } else if role.following == nil, own.master !== peer, own.lead != nil {
                checkHasAnswered(message, from: peer)
            }
        }
        if isJoiner, let request = peer.life.joining.request, request.mark.run == peer.run {
            require(
                peer.life.joining.confirmations > 0,
                .confAck,
                own?.lead == nil ? .firstJoin : .laterJoin,
                of: peer,
                in: message,
                on: .others,
                else: "it has joined without a CONFACK"
            )
        }
        if role.generation == nil { peer.life.joining.admittedAt = message.time }
        let roster = own?.roster.flatMap { $0.contains(peer.life.joining.assigned?.id ?? peer.id) ? $0 : nil }
        peer.life.role = CmanRole(
            generation: generation,
            roster: roster,
            ending: roster == nil ? nil : own,
            accepted: role.accepted
        )
        peer.life.losses = CmanLosses()
        peer.life.isGoing = peer.life.end != nil
        peer.life.heartbeat.latest = roster.flatMap {
            own?.mark.troubles == troubles && own?.mark.starts == starts
                ? CmanHeartbeat.Statement(members: $0.count, generation: generation, mark: now, isOfTransition: true)
                : nil
        }
    }

    /// By the time of a later HELLO, a node has sent both messages of its completion barrier.
    func checkBarrierIsPassed(_ message: CmanSent, from peer: CmanPeer) {
        guard let ending, ending.mark.troubles == troubles, ending.mark.starts == starts, ending.lead?.isFirst != false,
            let roster = ending.roster, roster.contains(peer.id), message.hasOneClock,
            message.time - ending.mark.time > CmanTiming.farewell,
            peer.life.current.map({ message.time - $0.lastTime > CmanTiming.farewell }) ?? true
        else { return }
        let mark = ending.mark
        let isDisturbed = { [unowned self] in troubles != mark.troubles }
        let waits = peer.life.barrier.transition.flatMap { $0.generation == ending.generation ? $0 : nil }
        guard let waits else {
            let before = peer.life.role.owesBarrier ?? peer.life.role.following?.mark ?? peer.life.joining.request?.mark
            // Its HELLO shows that it has received ENDTRANS.
            guard case .hello(let hello) = message.body, hello.generation == ending.generation, before?.run == peer.run
            else { return }
            let complaint = "it has sent no WAIT for the barrier of the generation \(ending.generation)"
            return require(
                false,
                .completionBarrier,
                .barrier,
                of: peer,
                in: message,
                on: .complete(since: mark),
                else: complaint
            )
        }
        guard waits.mark.run == peer.run, ending.waiting == roster else { return }
        let sent = { [unowned peer] in peer.life.barrier.transition?.isComplete == true || isDisturbed() }
        require(
            waits.isComplete,
            .barrier,
            .barrierComplete,
            .completionBarrier,
            of: peer,
            in: message,
            on: .unless(sent, since: mark),
            else: "it has sent no COMPLETE for the barrier of the generation \(ending.generation)"
        )
    }
}
