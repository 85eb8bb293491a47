import Dissection
import TotemSecurity
import TotemWire
import WireFormat

/// Compares how the members of a ring address and protect their packets. No single packet tells who is right, so the
/// verdict waits for the end of the ring.
struct HabitChecks {
    let cluster: Cluster
    let ring: Ring

    func note(_ fields: TotemFields, from member: Member, _ packet: Dissection) {
        let isOwn = fields.kind != .mcast || fields.origin == member.id
        if isOwn, let address = fields.ringAddress { member.note(ringAddress: address, in: cluster.now.frame) }
        switch fields.kind {
        case .token:
            let isPlain = packet.envelope?.scheme.needsKey != true
            if isPlain != ring.wasPlain { ring.protectionChanges += 1 }
            ring.wasPlain = isPlain
            if !isPlain { member.usesKey = true }
            if isPlain, member.firstPlainFrame == nil { member.firstPlainFrame = cluster.now.frame }
        case .mcast, .mergeDetect, .holdCancel: member.copies[fields.kind, default: Copies()].note(in: cluster)
        case .join, .commitToken: break
        }
    }

    func judge() {
        judgeRingBytes()
        judgeProtection()
        // Links to a member that has failed carry nothing, so the ring must have outlived its messages.
        guard ring.isOrdered, ring.tokens > 10 * ring.members.count else { return }
        for member in ring.members {
            for (kind, copies) in member.copies { judge(copies, of: kind, from: member) }
        }
    }

    private func judgeRingBytes() {
        let variants = ring.members.flatMap { $0.ringAddresses.map(\.address) }
        // Of equally common variants, the first is the representative's.
        let counts = variants.map { variant in variants.count { $0 == variant } }
        guard let most = counts.max(), let index = counts.firstIndex(of: most), ring.isOrdered else { return }
        for member in ring.members where !member.ringAddresses.isEmpty {
            let other = member.ringAddresses.first { $0.address != variants[index] }
            let complaint = "its id of ring \(ring.id) does not have the same bytes as that of the other members"
            cluster.require(other == nil, .ringBytes, of: member.id, in: other?.frame, complaint)
        }
    }

    private func judgeProtection() {
        let plain = ring.members.filter { !$0.usesKey && $0.firstPlainFrame != nil }
        guard ring.protectionChanges > 20, ring.members.allSatisfy({ !$0.usesKey || $0.firstPlainFrame == nil }) else {
            return
        }
        let requirement: TotemRequirement =
            switch cluster.layout {
            case .totem2005: .emptyKey
            case .openais080, .corosync1: .sober
            case .corosync2: .corosync2Envelope
            case .corosync3: .knetEnvelope
            }
        for member in plain {
            cluster.fail(
                requirement,
                of: member.id,
                in: member.firstPlainFrame,
                "it sends plaintext on an encrypted ring"
            )
        }
    }

    private func judge(_ copies: Copies, of kind: TotemMessageKind, from member: Member) {
        guard copies.groups.isEmpty else {
            let others = ring.members.filter { $0 !== member }.map { Set($0.copies.values.flatMap(\.groups)) }
            guard others.count > 1, let common = others.first, !common.isEmpty, others.allSatisfy({ $0 == common }),
                !ring.hasSecondNetwork, ring.isFormedInCapture
            else { return cluster.ledger.pass(.broadcast) }
            let complaint = "it sends its \(kind.name) to a group that the other members do not use"
            cluster.require(
                !copies.groups.isDisjoint(with: common),
                .broadcast,
                of: member.id,
                in: copies.firstFrame,
                complaint
            )
            return
        }
        guard !copies.hasUnknownReceiver, let most = copies.counts.values.max() else { return }
        for receiver in ring.members where receiver !== member {
            let duty = Absences.Duty.copy(kind: kind.rawValue, receiver: receiver.id)
            if copies.counts[receiver.id] != nil {
                cluster.fulfil(duty, .broadcast, by: member.id)
            } else if cluster.isKnet, kind == .join {
                // knet sends nothing over a link that is not up yet, and a ring can form just after it has come up.
                continue
            } else if receiver.copies.values.contains(where: { $0.counts[member.id] != nil }) {
                // The capture shows the opposite direction, so the two members do not share a host.
                let complaint = "it sends its \(kind.name) to other members, but not to node \(receiver.id)"
                cluster.miss(duty, .broadcast, of: member.id, packets: most, in: copies.firstFrame, complaint)
            }
        }
    }
}

extension Copies {
    /// Counts the current packet.
    mutating func note(in cluster: Cluster) {
        let destination = cluster.now.destination
        cluster.hasBroadcasts = true
        if firstFrame == 0 { firstFrame = cluster.now.frame }
        if destination.isMulticastOrBroadcast {
            if groups.count < 4 { groups.insert(destination) }
        } else if let receiver = cluster.addresses.node(at: destination), counts.count < Ring.mostMembers {
            counts[receiver, default: 0] += 1
        } else {
            hasUnknownReceiver = true
        }
    }
}

extension Member {
    func note(ringAddress address: TotemIPAddress, in frame: Int) {
        guard ringAddresses.count < 4, !ringAddresses.contains(where: { $0.address == address }) else { return }
        ringAddresses.append((address, frame))
    }
}
