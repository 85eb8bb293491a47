import Captures
import Dissection
import TotemWire
import WireFormat

/// Judges an mcast by itself, and against an earlier one with the same sequence number.
struct McastChecks {
    let cluster: Cluster
    let ring: Ring
    /// The member that has put it on the wire, which need not be its origin.
    let member: Member

    private static let digests = PayloadDigest()
    /// The daemons exceed the MTU by their envelope at most (docs/protocol/totem.md#packet-sizes).
    private static let largestDatagram = 1500

    func judge(
        _ mcast: TotemFields,
        _ bytes: UnsafeRawBufferPointer,
        _ packet: Dissection,
        _ generation: TotemGeneration
    ) {
        guard var origin = mcast.origin else { return }
        let payload = withoutBatch(UnsafeRawBufferPointer(rebasing: bytes[mcast.payload.range]), mcast)
        let digest = digest(of: payload, mcast)
        let record = ring.log[mcast.sequence]
        // In 2005, a recovery message names the sender of the old one.
        if cluster.layout == .totem2005, mcast.isRecovery { origin = record?.origin ?? member.id }
        if record?.isRequested == true || origin != member.id {
            member.stream.lastRetransmission = cluster.now.frame
            cluster.fulfil(.retransmit, .retransmission, by: member.id)
        }
        if let record, let content = record.content {
            let isSame = record.origin == origin && content.counter == mcast.counter && content.digest == digest
            guard !isSame, !ring.isDisturbed else { return }
            ring.isDisturbed = true
            let isRetransmission = record.isRequested || record.origin == origin && content.counter == mcast.counter
            let requirement: TotemRequirement = isRetransmission ? .retransmission : .mcastFields
            let complaint =
                "its message \(mcast.sequence) differs from the one with that number in frame \(content.frame)"
            return cluster.fail(requirement, of: member.id, complaint)
        }
        let isNew = ring.last.map { $0.sequence.precedes(mcast.sequence) } ?? false
        guard judgeOrigin(origin, of: mcast, record) else { return }
        ring.log[mcast.sequence] = McastLog.Record(
            sequence: mcast.sequence,
            origin: origin,
            content: (mcast.counter, digest, cluster.now.frame),
            isRequested: record?.isRequested ?? false
        )
        if ring.log.highest?.precedes(mcast.sequence) ?? true { ring.log.highest = mcast.sequence }
        if isNew, origin == member.id {
            var burst = member.burst ?? (mcast.sequence, 0, cluster.now.frame, false)
            if burst.last.precedes(mcast.sequence) { (burst.last, burst.frame) = (mcast.sequence, cluster.now.frame) }
            burst.count += 1
            burst.isRegular = burst.isRegular || !mcast.isRecovery
            member.burst = burst
        }
        let flags: ClosedRange<Int8> = cluster.layout == .totem2005 ? 0...2 : 1...2
        let isSound =
            cluster.require(
                flags.contains(mcast.encapsulated),
                .mcastFields,
                of: origin,
                "its mcast has the encapsulation \(mcast.encapsulated)"
            )
            && (!mcast.isRecovery
                || judgeRecovery(payload, of: mcast, by: origin))
        if !mcast.isRecovery, !cluster.isKnet {
            let length = packet.content.length
            let isSmall = length <= Self.largestDatagram || packet.content.fragments <= 1
            cluster.require(isSmall, .packetSize, of: origin, "it leaves the fragmentation of \(length) bytes to IP")
        }
        let item = MessageStream.Item(
            mcast,
            origin: origin,
            generation: generation,
            envelope: packet.envelope,
            // The next token shows whether a new message has named the wrong origin.
            isSound: isSound && (!isNew || origin == member.id),
            cluster.now
        )
        MessageStream(cluster: cluster, ring: ring).add(item, payload)
    }

    private func judgeOrigin(_ origin: UInt32, of mcast: TotemFields, _ record: McastLog.Record?) -> Bool {

        let isMember = !ring.isOrdered || ring.member(origin) != nil
        if isMember, record?.origin ?? origin == origin || ring.isDisturbed { return true }
        ring.isDisturbed = true
        let complaint =
            origin == member.id
            ? "it numbers a message \(mcast.sequence), which the token has given to another member"
            : "its message \(mcast.sequence) names \(cluster.sender(origin)) as the sender"
        cluster.fail(
            origin.byteSwapped == member.id && origin != member.id ? .byteOrder : .mcastFields,
            of: member.id,
            complaint
        )
        if cluster.layout == .totem2005, !isMember { cluster.fail(.layoutOf2005, of: member.id, complaint) }
        return false
    }

    /// Bytes after the messages mean nothing, and a retransmission may have more of them.
    private func digest(of payload: UnsafeRawBufferPointer, _ mcast: TotemFields) -> UInt64 {
        guard !mcast.isRecovery else {
            guard let inner = try? TotemFields(reading: payload, of: cluster.layout), inner.kind == .mcast,
                !inner.isRecovery
            else { return 0 }
            return digest(of: UnsafeRawBufferPointer(rebasing: payload[inner.payload.range]), inner)
        }
        return Self.digests.digest(of: UnsafeRawBufferPointer(rebasing: payload[..<usedLength(of: payload, mcast)]))
    }

    private func usedLength(of payload: UnsafeRawBufferPointer, _ mcast: TotemFields) -> Int {
        guard let packet = try? ProcessGroupPacket(reading: payload, byteOrder: mcast.byteOrder) else {
            return payload.count
        }
        return min(payload.count, packet.messageLengths.reduce(packet.data.start) { $0 + Int($1) })
    }

    /// With segmentation offload, a capture can have several datagrams in one frame. Only the first is judged.
    private func withoutBatch(_ payload: UnsafeRawBufferPointer, _ mcast: TotemFields) -> UnsafeRawBufferPointer {
        guard !mcast.isRecovery else { return payload }
        let used = usedLength(of: payload, mcast)
        let next = used + (cluster.isKnet ? 14 : cluster.layout == .corosync2 ? 4 : 0)
        // Stale padding of the older daemons does no harm.
        guard cluster.layout >= .corosync2, next < payload.count,
            cluster.layout.identify(UnsafeRawBufferPointer(rebasing: payload[next...])) != nil
        else { return payload }
        cluster.absences.isBlind = true
        return UnsafeRawBufferPointer(rebasing: payload[..<used])
    }

    private func judgeRecovery(_ payload: UnsafeRawBufferPointer, of mcast: TotemFields, by sender: UInt32) -> Bool {
        let complaint = wrongEncapsulation(payload, of: mcast, by: sender)
        return cluster.require(complaint == nil, .encapsulation, of: sender, complaint ?? "")
    }

    private func wrongEncapsulation(_ payload: UnsafeRawBufferPointer, of mcast: TotemFields, by sender: UInt32)
        -> String?
    {
        guard let inner = try? TotemFields(reading: payload, of: cluster.layout), inner.kind == .mcast else {
            return "its recovery message does not contain an mcast with its header"
        }
        let own = cluster.layout == .totem2005 ? nil : ring.member(sender)?.entry?.ring
        if inner.ring.sequence >= ring.id.sequence || own != nil && own != inner.ring {
            return "it recovers a message of ring \(inner.ring), which is not its old ring"
        }
        guard !inner.isRecovery else { return nil }
        let content = UnsafeRawBufferPointer(rebasing: payload[inner.payload.range])
        if let old = cluster.ring(inner.ring), !old.isDisturbed, let record = old.log[inner.sequence],
            let first = record.content
        {
            guard record.origin != inner.origin || first.digest != digest(of: content, inner) else { return nil }
            return "the message that it recovers differs from the one in frame \(first.frame)"
        }
        let packet = try? ProcessGroupPacket(reading: content, byteOrder: inner.byteOrder)
        let isWhole = packet.map { $0.messageLengths.reduce(0) { $0 + Int($1) } <= $0.data.count } ?? false
        return isWhole ? nil : "the message that it recovers is incomplete"
    }
}
