import Dissection
import TotemWire
import WireFormat

/// Judges a commit token against the one that its sender has received (docs/protocol/totem-ring.md#commit).
struct CommitChecks {
    let cluster: Cluster

    private typealias Fault = (requirement: TotemRequirement, complaint: String)

    /// Returns the token's ring, unless the token is wrong.
    func judge(_ token: TotemFields, from node: Node) -> Ring? {
        let now = cluster.now
        let received = node.commit.flatMap { commit in
            let isSame = commit.fields.ring == token.ring || commit.fields.hop &+ 1 == token.hop && token.hop > 1
            let isPrompt = now.time &- commit.time < 20 * Nanoseconds.millisecond && now.isInOrder
            return isSame && (commit.fields.ring == token.ring || isPrompt && cluster.ring(token.ring) == nil)
                ? commit : nil
        }
        let position = token.processors.firstIndex { $0.id == node.id }
        var fault = contradiction(in: token, at: position)
        if let received, !received.isFaulty, let position, fault == nil || received.fields.ring != token.ring {
            fault = wrongChange(in: token, after: received.fields, at: position)
        }
        let isFirst = received == nil && (token.hop <= 1 || position == 0)
        if fault == nil, isFirst, token.hop <= 1 { fault = wrongCreation(of: token, by: node) }
        if let fault {
            if received.map({ !$0.isFaulty }) ?? isFirst {
                cluster.fail(fault.requirement, of: node.id, fault.complaint)
            }
        } else {
            for requirement in [TotemRequirement.commitLists, .representative, .commitRotations] {
                cluster.ledger.pass(requirement)
            }
        }
        let successor = position.map { token.processors[($0 + 1) % token.processors.count].id }
        let receiver = cluster.addresses.node(at: now.destination)
        if let next = fault == nil ? successor : receiver ?? successor {
            cluster.node(next).commit = (token, now.time, fault != nil)
        }
        (node.ring, node.stray, node.lastHeard) = (nil, nil, now.time)
        guard fault == nil, let position, let successor else { return nil }
        let ring = ring(of: token)
        guard ring.members.map(\.id) == token.processors.map(\.id) else { return nil }
        // On the second network, the first token goes to the previous target.
        if !ring.hasSecondNetwork, receiver != nil || now.destination.isMulticastOrBroadcast {
            let complaint =
                "it sends the commit token to \(now.destination), but the next member is \(cluster.sender(successor))"
            cluster.require(receiver == successor, .tokenDestination, of: node.id, complaint)
        }
        if token.hop > ring.commitHop, Int(token.hop) <= ring.members.count, cluster.layout != .totem2005 {
            judgeGather(of: ring.members[position], in: ring)
        }
        if position == 0, ring.created == nil { ring.created = now }
        ring.commitHop = max(ring.commitHop, token.hop)
        if !ring.hasEntries, token.entries.allSatisfy({ $0.ring != RingID() }) {
            ring.hasEntries = true
            for (member, entry) in zip(ring.members, token.entries) { member.entry = entry }
            ServiceChecks(cluster: cluster, ring: ring).inherit()
        }
        return ring
    }

    /// The ring's first ORF token ends the commit token's second rotation.
    func judgeEnd(of ring: Ring) {
        guard ring.created != nil, cluster.layout != .totem2005, cluster.now.isInOrder else { return }
        let missing = 2 * ring.members.count - Int(ring.commitHop)
        let representative = ring.id.representative
        guard missing > 0 else { return cluster.fulfil(.secondRotation, .commitRotations, by: representative) }
        guard missing == ring.members.count, missing > 1 else { return }
        let complaint = "it starts ring \(ring.id) after one rotation of the commit token"
        cluster.miss(.secondRotation, .commitRotations, of: representative, packets: missing, complaint)
    }

    private func ring(of token: TotemFields) -> Ring {
        // If nodes have lost their ring id files, the id of an earlier ring can return.
        if let ring = cluster.ring(token.ring), ring.isFormedInCapture,
            ring.tokens <= 8 * ring.members.count
                || cluster.now.time &- (ring.last?.arrival.time ?? 0) < Nanoseconds.second
        {
            return ring
        }
        let ring = cluster.open(token.ring)
        ring.order(token.processors.map(\.id), of: cluster)
        ring.isFormedInCapture = true
        ring.stream.next = 1
        ring.services.isWhole = true
        ring.hasSecondNetwork = token.processors.contains { $0.addresses.count > 1 }
        for processor in token.processors {
            for address in processor.addresses { cluster.addresses.note(processor.id, at: address, by: .proof) }
        }
        return ring
    }

    // MARK: The token

    private func contradiction(in token: TotemFields, at position: Int?) -> Fault? {
        let members = token.processors
        guard let position else { return (.commitLists, "its commit token does not list it") }
        if Set(members.map(\.id)).count < members.count {
            return (.commitLists, "its commit token lists a member twice")
        }
        if !members.contains(where: { $0.id == token.ring.representative }) {
            return (.representative, "the representative of ring \(token.ring) is none of its members")
        }
        // Hosts of 2005 sort in their own byte order.
        if cluster.layout != .totem2005 || token.byteOrder == .little {
            let sorted = members.sorted { TotemIdentity.precedes($0.identity, $1.identity) }
            if sorted[0].id != token.ring.representative {
                return (.representative, "the representative of ring \(token.ring) is not its lowest member")
            }
            if sorted != members { return (.commitLists, "its commit token does not list the members in order") }
        }
        guard cluster.layout != .totem2005 else { return nil }
        if token.hop == 1, position > 0, token.memberIndex <= 1 {
            return (.consensus, "it creates a commit token, although it is not the representative")
        }
        let count = members.count
        let isNumbered = Int(token.hop) == position + 1 || Int(token.hop) == position + 1 + count
        let hasTwoNetworks = members.contains { $0.addresses.count > 1 }
        guard isNumbered || hasTwoNetworks else {
            return (
                .commitRotations,
                "as member \(position + 1) of \(count), it sends the commit token with token_seq \(token.hop)"
            )
        }
        let filled =
            hasTwoNetworks && token.memberIndex == count
            ? count : hasTwoNetworks ? position + 1 : min(Int(token.hop), count)
        if token.memberIndex != filled {
            return (.commitRotations, "its commit token has the memb_index \(token.memberIndex) instead of \(filled)")
        }
        if token.entries[position].ring == RingID() {
            return (.commitRotations, "it has not filled in its entry of the commit token")
        }
        return nil
    }

    private func wrongChange(in token: TotemFields, after received: TotemFields, at position: Int) -> Fault? {
        if token.ring != received.ring {
            return (.commitRotations, "it changes the commit token's ring from \(received.ring) to \(token.ring)")
        }
        if token.processors != received.processors { return (.commitLists, "it changes the commit token's members") }
        for (index, (new, old)) in zip(token.entries, received.entries).enumerated() where old.ring != RingID() {
            // A member clears `received_flg` for others. A retransmission may be older than what it has received since.
            guard new.ring != RingID() || received.hop < token.hop, index != position || received.hop < token.hop,
                (new.ring, new.aru, new.highDelivered) != (old.ring, old.aru, old.highDelivered)
            else { continue }
            let owner = cluster.sender(token.processors[index].id)
            return (.commitRotations, "it changes the entry of \(owner) in the commit token")
        }
        guard let own = cluster.node(token.processors[position].id).join, cluster.layout != .totem2005,
            token.entries[position].ring.sequence >= token.ring.sequence
        else { return nil }
        let old = token.entries[position].ring
        guard own.ringSequence == old.sequence else {
            return (.commitRotations, "its entry names ring \(old), which is not older than ring \(token.ring)")
        }
        cluster.fail(
            .ringSequence,
            of: token.ring.representative,
            "its ring \(token.ring) is not newer than ring \(old)"
        )
        return nil
    }

    private func wrongCreation(of token: TotemFields, by node: Node) -> Fault? {
        guard cluster.now.isInOrder, cluster.layout != .totem2005 || token.processors.first?.id == node.id else {
            return nil
        }
        let old = token.entries.first?.ring ?? RingID()
        let join = node.join.flatMap { cluster.now.time &- $0.time < Nanoseconds.second / 2 ? $0 : nil }
        let known = max(old.sequence, join?.ringSequence ?? 0)
        let isRepeated =
            cluster.ring(token.ring).map { $0.isFormedInCapture && $0.id.sequence != old.sequence } ?? false
        if !isRepeated, token.ring.sequence <= known {
            return (.ringSequence, "it creates ring \(token.ring), although it knows the ring sequence number \(known)")
        }
        cluster.ledger.pass(.ringSequence)
        guard let join, !isRepeated, token.processors.count > 1, join.ringSequence &+ 4 >= token.ring.sequence,
            let failed = token.processors.first(where: { join.failed.contains($0.id) })
        else { return nil }
        return (.consensus, "its commit token lists \(cluster.sender(failed.id)), which it has marked as failed")
    }

    // MARK: The joins before it

    /// A member that forwards the commit token has sent a join with exactly these members.
    private func judgeGather(of member: Member, in ring: Ring) {
        let node = member.node
        let ids = Set(ring.members.map(\.id))
        member.copies[.join] = node.joinCopies
        guard ids.count > 1, cluster.now.isInOrder else { return }
        guard let join = node.join else {
            let others = ring.members.compactMap { $0.node.join?.copies }
            // A capture that began during the gather may lack the joins.
            guard let copies = others.min(), cluster.now.time &- cluster.start > Nanoseconds.second / 5 else { return }
            // A node that starts sends one join while it is alone, and another when it has heard of the others.
            let packets = copies * (node.operational == nil ? 2 : 1)
            return cluster.miss(
                .join,
                .gather,
                of: node.id,
                packets: packets,
                "it enters ring \(ring.id) without a join"
            )
        }
        let agreed = join.processors.subtracting(join.failed)
        if agreed == ids {
            cluster.fulfil(.listProcessors, .joinLists, by: node.id)
        } else if let omitted = ids.subtracting(agreed).min() {
            let complaint = "it enters a ring with \(cluster.sender(omitted)), which its join does not list"
            cluster.miss(.listProcessors, .joinLists, of: node.id, packets: join.copies, complaint)
        } else if let lost = agreed.subtracting(ids).min() {
            let complaint = "it enters a ring without \(cluster.sender(lost)), which it has not marked as failed"
            cluster.miss(.markFailed, .markFailed, of: node.id, packets: join.copies, complaint)
        }
        guard member.position == 0 else { return }
        let dissenters = ring.members.dropFirst().compactMap(\.node.join).filter {
            $0.processors.subtracting($0.failed) != ids
        }
        guard !dissenters.isEmpty else { return cluster.fulfil(.awaitConsensus, .consensus, by: node.id) }
        // One dissenter may be the faulty node itself.
        guard dissenters.count > 1 else { return }
        let packets = dissenters.reduce(0) { $0 + $1.copies }
        cluster.miss(
            .awaitConsensus,
            .consensus,
            of: node.id,
            packets: packets,
            "it creates a commit token before the members agree"
        )
    }
}
