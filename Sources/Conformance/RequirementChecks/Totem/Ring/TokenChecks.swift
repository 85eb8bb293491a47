import Dissection
import TotemWire
import WireFormat

/// Judges an ORF token against the one before it (docs/protocol/totem-ring.md#token). A member that passes on a wrong
/// value, or that corrects it, is not at fault.
struct TokenChecks {
    let cluster: Cluster
    let ring: Ring
    let member: Member

    func judge(_ token: TotemFields) {
        var pass = Pass(token, from: member.id, cluster.now)
        cluster.ledger.pass(.requestLimit)
        judgeDestination()
        if let own = member.lastPass, own.hop == pass.hop { return judgeRepetition(pass, of: own) }
        if !ring.isOrdered { learnOrder(pass) }
        guard judgeHop(&pass) else { return }
        let previous = ring.last.flatMap { $0.hop &+ 1 == pass.hop || pass.isHopWrong || $0.isHopWrong ? $0 : nil }
            .flatMap { ring.predecessor(of: member)?.id ?? $0.sender == $0.sender ? $0 : nil }
        judgeNumbers(&pass, after: previous)
        if let previous, !previous.isFaulty, !pass.isFaulty, !pass.isHopWrong, !previous.isHopWrong {
            judgeVisit(&pass, after: previous)
        }
        judgeBurst(&pass, isRecovering: token.isRecovering)
        judgeNetwork(pass, after: previous)
        IdleChecks(cluster: cluster, ring: ring).judge(pass, after: previous, from: member)
        if pass.hop == 0, ring.tokens == 0 { CommitChecks(cluster: cluster).judgeEnd(of: ring) }
        ring.earlierHop = ring.last?.hop
        ring.last = pass
        ring.tokens += 1
        member.lastPass = pass
        (member.lastSent, member.hasDuplicate) = (cluster.now.time, false)
        member.visits += 1
        noteMembership()
        MessageStream(cluster: cluster, ring: ring).note(pass, isRecovering: token.isRecovering)
    }

    private func judgeDestination() {
        let destination = cluster.now.destination
        guard !destination.isMulticastOrBroadcast else {
            return cluster.fail(.tokenDestination, of: member.id, "it sends the token to the group \(destination)")
        }
        // Without a commit token, the ids in the retransmitted tokens of openais can mislead.
        guard let successor = ring.successor(of: member), ring.isFormedInCapture || cluster.layout != .openais080 else {
            return
        }
        guard let receiver = cluster.addresses.node(at: destination) else {
            return cluster.addresses.note(successor.id, at: destination, by: .destination)
        }
        cluster.require(
            receiver == successor.id,
            .tokenDestination,
            of: member.id,
            "it sends the token to \(cluster.sender(receiver)), but the next member is \(cluster.sender(successor.id))"
        )
    }

    /// Finds the members of a ring that formed before the capture began, by following the token until it returns.
    private func learnOrder(_ pass: Pass) {
        let follows = ring.last?.arrival.destination == pass.arrival.source && pass.arrival.isInOrder
        if !follows || ring.chain.count > Ring.mostMembers { ring.chain.removeAll() }
        guard let start = ring.chain.lastIndex(of: member.id) else { return ring.chain.append(member.id) }
        let cycle = Array(ring.chain[start...])
        ring.chain = [member.id]
        guard let first = cycle.firstIndex(of: ring.id.representative),
            ring.members.allSatisfy({ cycle.contains($0.id) || $0.lastPass == nil })
        else { return }
        ring.order(Array(cycle[first...] + cycle[..<first]), of: cluster)
    }

    // MARK: The hop counter

    private func judgeRepetition(_ pass: Pass, of own: Pass) {
        let isCopy = own.arrival.destination != pass.arrival.destination
        if isCopy { ring.hasSecondNetwork = true }
        // openais originates a first token for every duplicate of the commit token.
        guard pass.hop != 0, !own.isFaulty else { return }
        let requirement: TotemRequirement = isCopy && !cluster.isKnet ? .twoNetworks : .duplicateToken
        let complaint = "its token differs from the one with the same token_seq in frame \(own.arrival.frame)"
        guard cluster.require(pass.hasContent(of: own), requirement, of: member.id, complaint), !isCopy else { return }
        // No timer is as short. The representative sends its copy whenever a hold is cancelled.
        let isEcho = member.hasDuplicate && cluster.now.time &- member.lastSent < 10 * Nanoseconds.millisecond
        if isEcho, ring.isOrdered, member.position > 0, pass.arrival.isInOrder, !ring.hasSecondNetwork {
            cluster.fail(.duplicateToken, of: member.id, "it forwards a token that it has already forwarded")
        }
        (member.lastSent, member.hasDuplicate) = (cluster.now.time, false)
        ring.successor(of: member)?.hasDuplicate = true
    }

    /// Returns false for a token that is older than the ring's latest.
    private func judgeHop(_ pass: inout Pass) -> Bool {
        guard let last = ring.last else {
            pass.isHopSound = pass.hop == 0
            return true
        }
        let distance = Int(Int32(bitPattern: pass.hop &- last.hop))
        guard ring.isOrdered, let before = ring.member(last.sender) else { return distance > 0 }
        let count = ring.members.count
        let isNext = ring.successor(of: before) === member
        if last.isHopWrong, isNext, ring.earlierHop.map({ $0 &+ 2 }) == pass.hop {
            pass.isHopSound = true
            return true
        }
        // However many tokens the capture lacks, they are whole rotations plus the hops between the two members.
        guard (distance - member.position + before.position).isMultiple(of: count) else {
            guard isNext, last.isHopSound else { return true }
            pass.isHopWrong = true
            let requirement: TotemRequirement = pass.hop.byteSwapped == last.hop &+ 1 ? .byteOrder : .hopCounter
            cluster.fail(requirement, of: member.id, "it received token_seq \(last.hop), and sends \(pass.hop)")
            return true
        }
        guard distance > 0 else {
            if let own = member.lastPass, pass.hop.precedes(own.hop), pass.hop != 0, own.isHopSound,
                pass.arrival.isInOrder, own.arrival.destination == pass.arrival.destination, !ring.hasSecondNetwork
            {
                cluster.fail(.duplicateToken, of: member.id, "it sends token_seq \(pass.hop) after \(own.hop)")
            }
            return false
        }
        pass.isHopSound = true
        cluster.absences.witnesses += min(distance, 1000)
        cluster.absences.losses += min(distance, 1000) - 1
        if distance == 1 { cluster.ledger.pass(.hopCounter) }
        return true
    }

    // MARK: seq, aru and requests

    private func judgeNumbers(_ pass: inout Pass, after previous: Pass?) {
        if let previous, pass.sequence.precedes(previous.sequence) {
            pass.isFaulty = true
            guard !previous.isFaulty else { return }
            let highest = ring.log.highest
            if let added = previous.added, added > 0, ring.log[previous.sequence]?.content == nil,
                pass.sequence == highest || pass.sequence == previous.sequence &- added
            {
                let complaint = "its token's seq \(previous.sequence) counts messages that it has not sent"
                return cluster.fail(.tokenFields, of: previous.sender, in: previous.arrival.frame, complaint)
            }
            return cluster.fail(
                .tokenFields,
                of: member.id,
                "the token's seq falls from \(previous.sequence) to \(pass.sequence)"
            )
        }
        guard let complaint = contradiction(in: pass) ?? previous.flatMap({ wrongChange(in: pass, after: $0) }) else {
            return cluster.ledger.pass(.tokenFields)
        }
        pass.isFaulty = true
        if let last = ring.last, last.isFaulty, last.sender != member.id, previous == nil || pass.aru == last.aru {
            return
        }
        let isSwapped =
            previous.map {
                pass.sequence != $0.sequence && pass.sequence.byteSwapped == $0.sequence
                    || pass.aru != $0.aru && pass.aru.byteSwapped == $0.aru
            } ?? false
        cluster.fail(isSwapped ? .byteOrder : .tokenFields, of: member.id, complaint)
    }

    private func contradiction(in pass: Pass) -> String? {
        if pass.sequence.precedes(pass.aru) { return "the token's aru \(pass.aru) is above its seq \(pass.sequence)" }
        if let number = pass.requests.first(where: { pass.sequence.precedes($0) }) {
            return "the token asks for message \(number), although its seq is \(pass.sequence)"
        }
        guard cluster.layout != .totem2005 else { return nil }
        if pass.aruNode == 0, pass.aru != pass.sequence {
            return "the token's aru \(pass.aru) is below its seq \(pass.sequence), but aru_addr names no member"
        }
        if pass.aruNode != 0, ring.isOrdered, ring.member(pass.aruNode) == nil {
            return "the token's aru_addr names node \(pass.aruNode), which is not a member"
        }
        return nil
    }

    private func wrongChange(in pass: Pass, after previous: Pass) -> String? {
        guard !previous.isFaulty else { return nil }
        // An older request can outlive the need for it, if flow control has delayed the answer.
        if let number = pass.requests.first(where: { !pass.aru.precedes($0) && !previous.requests.contains($0) }) {
            return "the token asks for message \(number), although its aru is \(pass.aru)"
        }
        guard cluster.layout != .totem2005, !pass.isHopWrong, !previous.isHopWrong else { return nil }
        if previous.aru.precedes(pass.aru), previous.aruNode != 0, previous.aruNode != member.id {
            return "it raises the aru that node \(previous.aruNode) has set, from \(previous.aru) to \(pass.aru)"
        }
        if pass.aruNode != 0, pass.aruNode != member.id, (pass.aruNode, pass.aru) != (previous.aruNode, previous.aru) {
            return "it sets the token's aru in the name of node \(pass.aruNode)"
        }
        if let own = member.lastPass, !own.isFaulty, pass.aruNode == member.id, pass.aru.precedes(own.aru) {
            return "it lowers the token's aru to \(pass.aru), although it has confirmed \(own.aru)"
        }
        return nil
    }

    // MARK: What the member did with the token

    private func judgeVisit(_ pass: inout Pass, after previous: Pass) {
        let added = pass.sequence &- previous.sequence
        pass.added = added
        pass.retransmits = !previous.requests.isEmpty
        for offset in 0..<min(added, McastLog.capacity / 4) {
            let sequence = previous.sequence &+ offset &+ 1
            guard let record = ring.log[sequence] else {
                ring.log[sequence] = McastLog.Record(sequence: sequence, origin: member.id)
                continue
            }
            guard record.origin != member.id, let content = record.content, !ring.isDisturbed else { continue }
            ring.isDisturbed = true
            let complaint = "its message \(sequence) names \(cluster.sender(record.origin)) as the sender"
            if ring.member(record.origin)?.burst?.last.precedes(sequence) == false {
                cluster.fail(
                    .mcastFields,
                    of: record.origin,
                    in: content.frame,
                    "it sends message \(sequence) without the token"
                )
            } else {
                cluster.fail(.mcastFields, of: member.id, in: content.frame, complaint)
                if cluster.layout == .totem2005 {
                    cluster.fail(.layoutOf2005, of: member.id, in: content.frame, complaint)
                }
            }
        }
        judgeRequests(pass, after: previous, added: added)
        guard cluster.layout != .totem2005, !pass.retransmits, let own = member.lastPass, !own.retransmits,
            let before = own.added, own.hop &+ UInt32(ring.members.count) == pass.hop, ring.isOrdered
        else { return }
        let expected = previous.flowCount &+ added &- before
        pass.isFlowSound = pass.flowCount == expected
        guard previous.isFlowSound else { return }
        cluster.require(
            pass.isFlowSound,
            .flowControl,
            of: member.id,
            "it sends \(added) messages after \(before) on its last visit, but changes fcc from "
                + "\(previous.flowCount) to \(pass.flowCount)"
        )
    }

    private func judgeRequests(_ pass: Pass, after previous: Pass, added: UInt32) {
        for number in pass.requests where ring.log[number]?.isRequested == false {
            ring.log[number]?.isRequested = true
            cluster.absences.losses += 1
        }
        for number in previous.requests {
            guard let record = ring.log[number] else { continue }
            guard pass.requests.contains(number) else {
                // The network may lose a message because of its size, and then its retransmissions too.
                if record.content != nil, member.stream.lastRetransmission < previous.arrival.frame {
                    let complaint = "it removes the request for message \(number) without retransmitting it"
                    cluster.miss(.retransmit, .retransmission, of: member.id, complaint)
                }
                continue
            }
            // Flow control lets a member retransmit before it sends anything new, and always on an idle ring.
            let maySend = added > 0 || previous.flowCount == 0 && pass.flowCount == 0
            guard record.origin == member.id, maySend, !ring.isDisturbed, pass.aru.precedes(number) else { continue }
            cluster.fail(.retransmission, of: member.id, "it does not retransmit its own message \(number) on request")
        }
    }

    /// Holds the token against the new messages that the member has sent just before it.
    private func judgeBurst(_ pass: inout Pass, isRecovering: Bool) {
        guard let burst = member.burst.take(), pass.arrival.isInOrder else { return }
        if burst.isRegular, ring.isFormedInCapture, pass.isHopSound {
            // Recovery takes four rotations even if there is nothing to recover.
            let isOperational = pass.hop > 2 * UInt32(ring.members.count)
            cluster.require(
                isOperational,
                .recovery,
                of: member.id,
                in: burst.frame,
                "it sends a new message during recovery"
            )
        }
        guard pass.sequence.precedes(burst.last), !ring.isDisturbed else { return }
        ring.isDisturbed = true
        let start = ring.last?.sequence ?? pass.sequence
        if burst.last &- start == UInt32(truncatingIfNeeded: burst.count) {
            pass.isFaulty = true
            cluster.fail(
                .tokenFields,
                of: member.id,
                "its token's seq is \(pass.sequence), although it has sent message \(burst.last)"
            )
        } else {
            let isSwapped = !pass.sequence.precedes(burst.last.byteSwapped) && start.precedes(burst.last.byteSwapped)
            let complaint = "it numbers a message \(burst.last), although its token's seq is \(pass.sequence)"
            cluster.fail(isSwapped ? .byteOrder : .mcastFields, of: member.id, in: burst.frame, complaint)
        }
    }

    /// A member that stops using a network must have marked it faulty, and then tests it every second.
    private func judgeNetwork(_ pass: Pass, after previous: Pass?) {
        guard let own = member.lastPass, let previous, !cluster.isKnet else { return }
        guard own.arrival.source == pass.arrival.source else {
            member.oneNetwork = nil
            if !ring.hasSecondNetwork || member.visits < 8 {
                cluster.fulfil(.alternateNetworks, .twoNetworks, by: member.id)
            }
            ring.hasSecondNetwork = true
            return
        }
        guard ring.hasSecondNetwork else { return }
        let inbound = previous.arrival.destination
        var run = member.oneNetwork ?? (cluster.now.time, inbound, 0)
        if run.inbound != inbound { run = (run.since, inbound, run.alternations + 1) }
        if run.alternations >= 10, cluster.now.time &- run.since > Nanoseconds.second, member.node.lastRingTest == nil {
            let complaint = "it sends on one network only, and does not test the other"
            cluster.miss(.alternateNetworks, .twoNetworks, of: member.id, complaint)
            run = (cluster.now.time, inbound, 0)
        }
        member.oneNetwork = run
    }

    // MARK: What the token shows about the member

    private func noteMembership() {
        let node = member.node
        node.lastHeard = cluster.now.time
        if let stray = node.stray.take(), node.ring === ring {
            let complaint =
                "its \(stray.kind.name) names ring \(stray.ring), although it is a member of ring \(ring.id)"
            cluster.fail(stray.kind.requirement, of: member.id, in: stray.frame, complaint)
            if stray.kind == .mcast { ring.isDisturbed = true }
        }
        if node.ring !== ring { (node.ring, node.join, node.joinCopies) = (ring, nil, Copies()) }
        if node.operational?.id != ring.id, ring.isOrdered, ring.stream.isOperational, member.visits > 8 {
            node.operational = (ring.id, ring.members.map(\.id))
        }
        guard let farewell = member.farewell, cluster.now.time &- farewell.time > farewell.grace,
            cluster.now.isInOrder
        else { return }
        member.farewell = nil
        let name = cluster.sender(member.id)
        cluster.fail(farewell.requirement, of: member.id, "\(name) is still a member, but \(farewell.reason)")
    }
}
