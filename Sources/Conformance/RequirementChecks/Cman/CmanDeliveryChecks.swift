import CmanWire
import WireFormat

/// A message in its sender's recent history.
struct CmanNumbered {
    static let window = 64

    var sequence: UInt16
    var digest: UInt64
    var time: Double
    var isReliable: Bool
    var port: UInt8
}

/// A reliable message, with its transmissions so far.
struct CmanReliable {
    var sequence: UInt16
    var kind: CmanMessageKind?
    /// 0 for all members.
    var target: UInt32
    /// Whether another message may take the place of the ACK.
    var expectsReply: Bool
    var isOriginal: Bool
    var mark: CmanMark
    var lastTime: Double
    var copies = 1
    /// How many nodes have acknowledged it.
    var acknowledgers = 0
    /// Whether the absent acknowledgements have been counted.
    var isClosed = false
    /// When the sender went on to its next reliable message.
    var successor: (frame: Int, time: Double)?
}

/// What one node has acknowledged of another's messages.
struct CmanLink {
    var sequence: UInt16?
    /// The ACKs of that message.
    var count = 0
    var time = 0.0
    /// When it was first acknowledged.
    var firstTime = 0.0
    /// Whether the capture has any unicast between the two. A switch hides those from a third host.
    var isVisible = false
}

/// An acknowledgement of a message that the capture lacks so far.
struct CmanClaim {
    var claimant: CmanPeer
    var sequence: UInt16
    var requirement: CmanRequirement
    var frame: Int
    var mark: CmanMark
}

/// Sequence numbers, acknowledgements and retransmissions (docs/protocol/cman.md#acknowledgements).
extension CmanCluster {
    private static let mostClaims = 8
    /// With ALLINT, or on a mirrored port, one transmission is captured several times within so many seconds.
    private static let echo = 0.05
    /// A long gap is one accident of the capture, and says little about its rate of loss.
    private static let longestCountedGap = 8
    /// The kernel sends a message this often before it gives up.
    static let fewestCopies = 4

    /// Returns whether the message is new.
    func checkSequence(_ message: inout CmanSent, from peer: CmanPeer) -> Bool {
        let sequence = message.header.sequence
        let digest = message.digest
        let slot = Int(sequence) % CmanNumbered.window
        var lead = peer.life.sequence.map { sequence.lead(over: $0) }
        require(sequence != 0, .sequence, of: peer, in: message, else: "\(message.name) has the sequence number 0")
        guard sequence != 0 else {
            peer.run += 1
            return true
        }
        if let behind = lead, behind <= 0 {
            let earlier = peer.life.history[slot].flatMap { $0.sequence == sequence ? $0 : nil }
            let isCurrent = peer.life.current?.sequence == sequence
            let isCopy = earlier?.digest == digest
            if let earlier, isCopy, message.time - earlier.time < Self.echo { return false }
            if isCurrent, isCopy || earlier == nil, message.isReliable {
                checkRetransmission(message, from: peer)
                return false
            }
            if let earlier, isCopy, !message.isReliable, message.time - earlier.time < CmanTiming.beforeRetransmission {
                return false
            }
            if isCopy, message.isReliable, peer.life.previous?.sequence == sequence {
                require(
                    !message.hasOneClock,
                    .oneOutstanding,
                    of: peer,
                    in: message,
                    else: "it repeats message \(sequence) after its next reliable message"
                )
                return false
            }
            if isCopy, !message.isReliable, message.kind == .kill, message.hasOneClock {
                require(false, .requestedKill, .noAck, of: peer, in: message, else: "it repeats a KILL that has NOACK")
                return false
            }
            let isLate = message.isReliable || !message.hasOneClock || message.time - peer.numberedAt < CmanTiming.race
            if earlier != nil || !isLate || behind < -CmanNumbered.window && !message.isReliable {
                reportReuse(message, from: peer)
                lead = nil
            }
        }
        verdicts.ledger.pass(.sequence)
        follow(message, lead: lead, from: peer)
        message.isOriginal =
            !message.isReliable || message.header.flags.contains(.replyExpected) && !peer.isBigEndian
            || lead == 1 && message.time - peer.numberedAt < CmanTiming.beforeRetransmission
        peer.numberedAt = message.time
        peer.life.history[slot] = CmanNumbered(
            sequence: sequence,
            digest: digest,
            time: message.time,
            isReliable: message.isReliable,
            port: message.header.targetPort
        )
        if message.isReliable { beginReliable(message, from: peer) }
        return true
    }

    private func reportReuse(_ message: CmanSent, from peer: CmanPeer) {
        let last = peer.life.sequence ?? 0
        let complaint = "\(message.name) has the sequence number \(message.header.sequence), after \(last)"
        let isStart = message.kind == .joinReq || message.kind == .newCluster
        let isSudden = message.time - peer.numberedAt < CmanTiming.beforeRetransmission
        if !isStart, isSudden, !peer.life.isGoing {
            require(false, .sequence, of: peer, in: message, else: complaint)
        } else if !isStart, isSteady(peer, at: message.time) {
            peer.life.reuses += 1
            let ground: CmanGround = peer.life.reuses > 2 ? .own : .complete(since: mark(peer, at: message.time))
            require(false, .sequence, of: peer, in: message, on: ground, else: complaint)
        } else {
            let isJoining = peer.life.isJoining
            if isStart { peer.restart() } else { restartUnseen(peer) }
            peer.life.isJoining = isJoining && message.sourceID == 0
            if message.sourceID != 0, !isStart { peer.adopt(id: message.sourceID) }
        }
        peer.life.claims = []
        peer.links = peer.links.map { CmanLink(isVisible: $0.isVisible) }
    }

    /// Advances the sender's counter. `lead` is nil if there is nothing to compare with.
    private func follow(_ message: CmanSent, lead: Int?, from peer: CmanPeer) {
        let sequence = message.header.sequence
        verdicts.numbered += 1
        if lead != 1 { peer.run += 1 }
        if let lead, lead <= 0 { return }
        peer.life.swappedSteps = lead == 256 ? peer.life.swappedSteps + 1 : 0
        if peer.life.swappedSteps >= 3 {
            require(false, .header, .sequence, of: peer, in: message, else: "its sequence numbers are big-endian")
        }
        if let lead, lead > 1 {
            verdicts.gaps += 1
            verdicts.missed += min(lead - 1, Self.longestCountedGap)
        } else if peer.life.sequence == nil, message.sourceID != 0 || message.kind == .confAck {
            // The capture lacks what this node has sent before.
            verdicts.gaps += 1
        }
        peer.life.sequence = sequence
        guard !peer.life.claims.isEmpty else { return }
        let claims = peer.life.claims
        peer.life.claims = claims.filter { $0.sequence.lead(over: sequence) > 0 }
        for claim in claims {
            let ahead = claim.sequence.lead(over: sequence)
            // This is a retransmission, and the capture has missed the original.
            if ahead == 0, message.isReliable { verdicts.gaps += 1 }
            let isFalse =
                message.isReliable ? ahead > 0 : ahead >= 0 && message.time - claim.mark.time > CmanTiming.race
            guard isFalse, message.hasOneClock else { continue }
            peer.life.claims.removeAll { $0.frame == claim.frame }
            let complaint = "it acknowledges message \(claim.sequence), which \(peer.sender) has not sent"
            let place = (claim.frame, claim.mark.time)
            verdicts.charge(claim.claimant, [claim.requirement], on: .complete(since: claim.mark), at: place, complaint)
        }
    }

    private func beginReliable(_ message: CmanSent, from peer: CmanPeer) {
        if let current = peer.life.current, message.header.sequence.lead(over: current.sequence) < 0 { return }
        closeCurrent(message, from: peer)
        peer.life.previous = peer.life.current
        peer.life.previous?.successor = (message.frame, message.time)
        peer.life.current = CmanReliable(
            sequence: message.header.sequence,
            kind: message.kind,
            target: message.targetID,
            expectsReply: message.header.flags.contains(.replyExpected) && message.header.targetPort != 0,
            isOriginal: message.isOriginal,
            mark: mark(peer, at: message.time),
            lastTime: message.time
        )
    }

    private func checkRetransmission(_ message: CmanSent, from peer: CmanPeer) {
        guard let current = peer.life.current else { return }
        let interval = message.time - current.lastTime
        guard interval > Self.echo else { return }
        peer.life.current?.copies += 1
        peer.life.current?.lastTime = message.time
        if current.copies >= 2 || current.kind == .nodeDown || current.kind == .kill { noteTrouble(at: message.time) }
        guard message.hasOneClock else { return }
        require(
            !message.header.flags.contains(.replyExpected) || peer.isBigEndian,
            .replyExpected,
            of: peer,
            in: message,
            else: "the retransmission of \(message.name) still has REPLYEXP"
        )
        require(
            interval > 0.6,
            .retransmission,
            of: peer,
            in: message,
            else: "it repeats \(message.name) after only \(Int(interval * 1000)) ms"
        )
    }

    // MARK: Acknowledgements that are present

    func link(_ receiver: CmanPeer, of sender: CmanPeer) -> CmanLink {
        receiver.index < sender.links.count ? sender.links[receiver.index] : CmanLink()
    }

    private func store(_ link: CmanLink, _ receiver: CmanPeer, of sender: CmanPeer) {
        while sender.links.count <= receiver.index { sender.links.append(CmanLink()) }
        sender.links[receiver.index] = link
    }

    func checkAck(_ message: CmanSent, from peer: CmanPeer) {
        let header = message.header
        let number = header.acknowledgement
        let sender = self.peer(at: message.destination.address)
        verdicts.acknowledgements += 1
        if header.flags.areBigEndian { peer.isBigEndian = true }
        defer { peer.acknowledgedAt = message.time }
        require(
            header.sequence == 0,
            .ack,
            of: peer,
            in: message,
            else: "ACK has the sequence number \(header.sequence)"
        )
        // The ACK of a big-endian host looks like a reliable message.
        guard sender?.isBigEndian != true || number != 0 else { return }
        let answersAck = message.time - (sender?.acknowledgedAt ?? -.infinity) < CmanTiming.beforeRetransmission
        require(
            number != 0,
            .ack,
            answersAck ? .ackOfAck : nil,
            of: peer,
            in: message,
            on: .others,
            else: "ACK acknowledges the number 0, which only an ACK has"
        )
        guard number != 0 else { return }
        guard let sender, sender.life.current?.sequence == number else {
            return checkOddAck(message, to: sender, from: peer)
        }
        verdicts.ledger.pass(.ackDestination)
        verdicts.ledger.pass(.newestAck)
        if case .ack(let ack) = message.body, let acknowledged = sender.life.history[Int(number) % CmanNumbered.window],
            acknowledged.sequence == number, message.failure == nil
        {
            require(
                ack.remotePort == acknowledged.port,
                .ack,
                of: peer,
                in: message,
                on: .others,
                else: "ACK names port \(ack.remotePort), but the message went to port \(acknowledged.port)"
            )
        }
        var link = self.link(peer, of: sender)
        if link.sequence != number {
            link = CmanLink(sequence: number, firstTime: message.time)
            sender.life.current?.acknowledgers += 1
            noteReception(message, by: peer, from: sender)
        }
        (link.count, link.time, link.isVisible) = (link.count + 1, message.time, true)
        store(link, peer, of: sender)
    }

    /// `peer` has acknowledged the current message of `sender`, and must now act on it.
    private func noteReception(_ ack: CmanSent, by peer: CmanPeer, from sender: CmanPeer) {
        switch sender.life.current?.kind {
        case .endTrans: noteEndTransReceived(by: peer, from: sender, at: ack.time)
        case .nodeDown, .kill: noteExpulsionReceived(ack, by: peer, from: sender)
        case .listenReq, .joinRequest, .leaveRequest: noteRequestReceived(ack, by: peer, from: sender)
        default: break
        }
    }

    /// An ACK that is not for the newest reliable message of the node to which it goes.
    private func checkOddAck(_ message: CmanSent, to sender: CmanPeer?, from peer: CmanPeer) {
        let number = message.header.acknowledgement
        let now = mark(peer, at: message.time)
        let owner = peers.first { other in
            guard other !== peer, let current = other.life.current, current.sequence == number else { return false }
            return message.time - current.lastTime < CmanTiming.race && self.link(peer, of: other).sequence != number
        }
        guard let sender else {
            guard let owner, !isGroup(message.destination.address), owner.life.role.roster != nil, !hasAliases,
                owner.life.announced.count <= 1
            else { return }
            let complaint = "the ACK for \(owner.sender) goes to \(message.destination.address)"
            let isHeard = { [unowned self, address = message.destination.address] in self.peer(at: address) != nil }
            return require(
                false,
                .ackDestination,
                of: peer,
                in: message,
                on: .unless(isHeard, since: now),
                else: complaint
            )
        }
        var link = self.link(peer, of: sender)
        let requirement: CmanRequirement = owner == nil ? .ack : .ackDestination
        guard checkNumber(number, of: sender, requirement, message, from: peer), message.hasOneClock, sender.id != 0
        else { return }
        if let newer = link.sequence, (1..<CmanNumbered.window).contains(newer.lead(over: number)),
            isSure(sender) || verdicts.gaps == 0
        {
            return require(
                false,
                .newestAck,
                owner == nil ? nil : requirement,
                of: peer,
                in: message,
                on: .complete(since: now),
                else: "it acknowledges message \(number) of \(sender.sender) after message \(newer)"
            )
        }
        guard let previous = sender.life.previous, previous.sequence == number, let successor = previous.successor
        else {
            return
        }
        // Without a retransmission, there is one ACK, and the sender waits for it.
        let isPrompt = previous.isOriginal && successor.time - previous.mark.time < CmanTiming.beforeRetransmission
        if link.sequence == number {
            let isSettled = successor.time - previous.lastTime > CmanTiming.farewell && isAnswered(previous, sender)
            require(
                !(isPrompt && previous.copies == 1) && !(isSettled && troubles == 0),
                .newestAck,
                requirement,
                of: peer,
                in: message,
                on: .complete(since: previous.mark),
                else: "it acknowledges message \(number) of \(sender.sender) again, after a newer one"
            )
            return
        }
        if isPrompt, !previous.expectsReply, previous.kind != .endTrans, isMember(peer, beside: sender),
            previous.mark.troubles == troubles, message.time - peer.life.joining.admittedAt > CmanTiming.farewell
        {
            let complaint =
                "it sends its next reliable message before \(peer.sender) has acknowledged message \(number)"
            let requirements: [CmanRequirement] = [.oneOutstanding] + (previous.target == 0 ? [.broadcastAcks] : [])
            verdicts.charge(sender, requirements, on: .complete(since: previous.mark), at: successor, complaint)
        }
        link = CmanLink(sequence: number, count: 1, time: message.time, firstTime: message.time, isVisible: true)
        store(link, peer, of: sender)
    }

    /// Whether every recipient has acknowledged the message.
    func isAnswered(_ sent: CmanReliable, _ sender: CmanPeer) -> Bool {
        sent.acknowledgers >= (sent.target != 0 ? 1 : (sender.life.heartbeat.latest?.members ?? .max) - 1)
    }

    /// `number` must be that of a reliable message of `sender`. Returns whether it may be an earlier one.
    private func checkNumber(
        _ number: UInt16,
        of sender: CmanPeer,
        _ requirement: CmanRequirement,
        _ message: CmanSent,
        from peer: CmanPeer
    ) -> Bool {
        guard let last = sender.life.sequence, !sender.life.isGoing else { return false }
        let now = mark(peer, at: message.time)
        if number.lead(over: last) > 0 {
            if sender.life.claims.count < Self.mostClaims, sender.id != 0 {
                let claim = CmanClaim(
                    claimant: peer,
                    sequence: number,
                    requirement: requirement,
                    frame: message.frame,
                    mark: now
                )
                sender.life.claims.append(claim)
            }
            return false
        }
        guard let sent = sender.life.history[Int(number) % CmanNumbered.window], sent.sequence == number else {
            return true
        }
        // Port 0 acknowledges whatever the flags say.
        require(
            sent.isReliable || sent.port == CmanPort.protocol,
            requirement,
            message.kind == .ack ? .noAck : nil,
            of: peer,
            in: message,
            on: .complete(since: now),
            else: "it acknowledges message \(number) of \(sender.sender), which has NOACK"
        )
        return sent.isReliable
    }

    /// The field `ack` of a message that is no ACK.
    func checkHeaderAck(_ message: CmanSent, from peer: CmanPeer) {
        let number = message.header.acknowledgement
        guard message.targetID != 0 else {
            return require(
                number == 0,
                .headerAck,
                .newestAck,
                of: peer,
                in: message,
                else: "\(message.name) has no target, but acknowledges message \(number)"
            )
        }
        if let roster = peer.life.role.roster, let settled = peer.life.role.settled, settled.mark.starts == starts,
            settled.mark.run == peer.run, message.kind != .kill, message.kind != .leave || verdicts.gaps == 0
        {
            require(
                roster.contains(message.targetID) || settings.hasKnown(id: message.targetID),
                .toMember,
                message.kind == .leave ? .leave : nil,
                of: peer,
                in: message,
                on: .complete(since: settled.mark),
                else: "\(message.name) has the target id \(message.targetID), which no node has"
            )
        }
        guard let target = self.peer(withID: message.targetID), target !== peer else { return }
        if target.life.current?.sequence == number {
            target.life.current?.expectsReply = true
        } else if number != 0 {
            _ = checkNumber(number, of: target, .headerAck, message, from: peer)
        }
        let link = self.link(peer, of: target)
        // A retransmission keeps its header.
        guard message.isOriginal, message.hasOneClock, !target.life.isGoing, let acknowledged = link.sequence,
            message.time - link.firstTime > CmanTiming.race || number == 0 && message.kind?.isReply == true
        else { return }
        require(
            number != 0 && number.lead(over: acknowledged) >= 0,
            .headerAck,
            number == 0 ? nil : .newestAck,
            of: peer,
            in: message,
            on: .complete(since: mark(peer, at: message.time)),
            else:
                "\(message.name) acknowledges message \(number) of node \(message.targetID) instead of \(acknowledged)"
        )
    }

    // MARK: Acknowledgements that are absent

    /// Whether both have completed the same transition, and neither has gone since.
    func isMember(_ peer: CmanPeer, beside other: CmanPeer) -> Bool {
        peer !== other && peer.id != 0 && !peer.life.isGoing && !other.life.isGoing
            && peer.life.role.generation != nil && peer.life.role.generation == other.life.role.generation
    }

    /// Counts the acknowledgements that the current message of `sender` never got. `message` shows that it is over.
    func closeCurrent(_ message: CmanSent, from sender: CmanPeer) {
        guard let sent = sender.life.current, !sent.isClosed else { return }
        sender.life.current?.isClosed = true
        if sent.acknowledgers > 0 {
            verdicts.ledger.pass(.oneOutstanding)
        } else if sent.target == 0, sent.copies == 1, peers.count(where: { isMember($0, beside: sender) }) > 1 {
            // A filter has taken the ACKs of all members.
            verdicts.missed += 1
            return
        }
        for peer in peers where (sent.target == 0 || sent.target == peer.id) && peer !== sender {
            let own = link(peer, of: sender)
            let count = own.sequence == sent.sequence ? own.count : 0
            if count == sent.copies {
                noteAcknowledged(sent, by: peer)
            } else if isMember(peer, beside: sender), own.isVisible || link(sender, of: peer).isVisible {
                noteAbsence(of: sent, count: count, by: peer, from: sender, message)
            }
        }
    }

    private func noteAcknowledged(_ sent: CmanReliable, by peer: CmanPeer) {
        let ofKind = Self.ackRequirement(sent.kind)
        verdicts.ledger.pass(.broadcastAcks)
        verdicts.ledger.pass(ofKind)
        if sent.copies > 1 { verdicts.ledger.pass(.duplicate) }
        peer.life.absentAcks = 0
        guard !peer.life.absentByKind.isEmpty else { return }
        peer.life.absentByKind[ofKind] = nil
        if sent.copies > 1 { peer.life.absentByKind[.duplicate] = nil }
    }

    private static func ackRequirement(_ kind: CmanMessageKind?) -> CmanRequirement {
        switch kind {
        case .portClosed: .portClosed
        case .barrier: .barrierAck
        case .listenReq: .listenQuery
        default: .broadcastAcks
        }
    }

    private func noteAbsence(
        of sent: CmanReliable,
        count: Int,
        by peer: CmanPeer,
        from sender: CmanPeer,
        _ message: CmanSent
    ) {
        let absent = sent.copies - count - (sent.expectsReply ? 1 : 0)
        guard absent > 0 else { return }
        let place = (message.frame, message.time)
        if count == 0, sent.copies > 1 {
            if sent.copies >= Self.fewestCopies, peer.heardAt < sent.mark.time {
                sender.life.losses.unanswered = (peer.id, sent.copies, mark(sender, at: message.time))
            }
            // The network may have lost all these copies, unless the node never acknowledges anything.
            guard peer.acknowledgedAt == -.infinity, peer.life.barrier.hasTakenPart, peer.life.joining.request != nil
            else { return }
            peer.life.unansweredCopies += absent
            let total = peer.life.unansweredCopies
            let complaint = "it has answered none of \(total) transmissions of reliable messages"
            return verdicts.charge(peer, [.broadcastAcks], on: .absences(total), at: place, complaint)
        }
        // A node that is heard during the retransmissions, but only answers the first copy.
        let ignoresCopies =
            count == 1 && sent.copies >= Self.fewestCopies && peer.heardAt > sent.lastTime - CmanTiming.hello
        // Otherwise the sender may have dropped the node.
        let isExpected = sender.life.role.ending.map { $0.mark.troubles == troubles } ?? (troubles == 0 && starts == 0)
        guard count == 0 ? isExpected : ignoresCopies else { return }
        let requirement = count == 0 ? Self.ackRequirement(sent.kind) : .duplicate
        peer.absentAcks += absent
        peer.life.absentByKind[requirement, default: 0] += absent
        if count == 0 { peer.life.absentAcks += 1 }
        let (ofKind, inAll) = (peer.life.absentByKind[requirement] ?? 0, peer.life.absentAcks)
        guard max(ofKind, inAll) > 1 else { return }
        // The loss that made the sender repeat the message may have hit the duplicates too, so they weigh half.
        let subject = count == 0 ? "reliable messages" : "duplicates"
        func complaint(_ count: Int) -> String { "it has sent no ACK for \(count) \(subject) in a row" }
        verdicts.charge(
            peer,
            [requirement],
            on: .absences(count == 0 ? ofKind : ofKind / 2),
            at: place,
            complaint(ofKind)
        )
        if count == 0 { verdicts.charge(peer, [.broadcastAcks], on: .absences(inAll), at: place, complaint(inAll)) }
    }
}

extension CmanMessageKind {
    /// Whether it always answers a reliable message of its target.
    var isReply: Bool {
        switch self {
        case .startAck, .viewAck, .listenResp, .joinReply, .joinStopReply, .leaveReply, .leaveStopReply: true
        default: false
        }
    }
}
