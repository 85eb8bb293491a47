import Dissection
import TotemSecurity
import TotemWire
import WireFormat

/// How far a ring's mcasts have been put in order.
struct RingStream {
    /// Nil until the first mcast of a ring that formed before the capture.
    var next: UInt32?
    var waiting: [UInt32: (item: MessageStream.Item, payload: [UInt8])] = [:]
    var waitingBytes = 0
    /// How many tokens in a row have confirmed a message that the capture lacks.
    var confirmations = 0
    /// Whether the ring has had a regular message, and the time of the latest barrier.
    var isOperational = false
    var lastBarrier: Int64?
}

/// One member's packets in the order of the ring.
struct StreamState {
    /// `fragmented` of its previous packet, if nothing is missing since.
    var fragmented: UInt8?
    var fragmentStart: Int64 = 0
    /// The beginning of the message that it has not finished, and the length so far.
    var partial: (bytes: [UInt8], length: Int)?
    var hasResumed = false
    var recoveries = 0
    /// `this_seqno` of its previous message, and a number since then that its token claims and the capture lacks.
    var counter: Int32?
    var skipped: UInt32?
    var lastRetransmission = 0
}

/// Puts a ring's mcasts in order, judges their totempg packets (docs/protocol/process-groups.md), and passes their
/// messages on. Unlike the dissector, it knows where the capture has a gap, so that an absence can be proven.
struct MessageStream {
    struct Item {
        var sequence: UInt32
        var counter: Int32
        var origin: UInt32
        var isRecovery: Bool
        var isSound: Bool
        var generation: TotemGeneration
        var byteOrder: ByteOrder
        var hasEnvelopeOfOpenais: Bool
        var frame: Int
        var time: Int64

        init(
            _ mcast: TotemFields,
            origin: UInt32,
            generation: TotemGeneration,
            envelope: TotemEnvelope?,
            isSound: Bool,
            _ arrival: Arrival
        ) {
            (sequence, counter, isRecovery, byteOrder) = (
                mcast.sequence, mcast.counter, mcast.isRecovery, mcast.byteOrder
            )
            (self.origin, self.generation, self.isSound) = (origin, generation, isSound)
            hasEnvelopeOfOpenais = envelope?.scheme.envelope == .openais
            (frame, time) = (arrival.frame, arrival.time)
        }
    }

    let cluster: Cluster
    let ring: Ring

    private static let mostWaiting = 512
    private static let mostWaitingBytes = 1 << 20
    /// A joinlist of 200 processes. Of longer messages, only the header is judged.
    private static let longestKept = 32_768

    func add(_ item: Item, _ payload: UnsafeRawBufferPointer) {
        let next = ring.stream.next ?? item.sequence
        guard item.sequence == next else {
            guard next.precedes(item.sequence) else { return }
            ring.stream.waitingBytes += payload.count
            ring.stream.waitingBytes -=
                ring.stream.waiting.updateValue((item, Array(payload)), forKey: item.sequence)?.payload.count ?? 0
            while ring.stream.waiting.count > Self.mostWaiting || ring.stream.waitingBytes > Self.mostWaitingBytes {
                skipGap()
            }
            return
        }
        deliver(item, payload)
        deliverWaiting()
    }

    func note(_ pass: Pass, isRecovering: Bool) {
        guard let next = ring.stream.next else {
            ring.stream.next = pass.isFaulty ? nil : pass.sequence &+ 1
            return
        }
        if !ring.isFormedInCapture, !isRecovering, ring.tokens > 10 * ring.members.count {
            ring.stream.isOperational = true
        }
        ring.stream.confirmations = pass.aru.precedes(next) || pass.isFaulty ? 0 : ring.stream.confirmations + 1
        // All members have the message, so nobody will retransmit it.
        if ring.stream.confirmations > 2 * ring.members.count + 2 { skipGap(upTo: pass.aru &+ 1) }
        let isQuiet = pass.sequence &+ 1 == ring.stream.next && pass.aru == pass.sequence && !isRecovering
        ServiceChecks(cluster: cluster, ring: ring).noteToken(isQuiet: isQuiet)
    }

    func drain() {
        while !ring.stream.waiting.isEmpty { skipGap() }
    }

    /// Goes on with the next message that the capture has, or else with `limit`.
    private func skipGap(upTo limit: UInt32? = nil) {
        guard let next = ring.stream.next,
            let resumed = (Array(ring.stream.waiting.keys) + [limit].compactMap(\.self)).min(by: {
                $0 &- next < $1 &- next
            })
        else { return }
        let distance = resumed &- next
        var isAccounted = distance <= McastLog.capacity / 4
        for offset in 0..<min(distance, McastLog.capacity / 4) {
            guard let record = ring.log[next &+ offset], let owner = ring.member(record.origin) else {
                isAccounted = false
                continue
            }
            owner.stream.skipped = record.sequence
        }
        for member in ring.members {
            (member.stream.fragmented, member.stream.partial) = (nil, nil)
            if !isAccounted { member.stream.counter = nil }
        }
        cluster.absences.losses += Int(min(distance, 1000))
        ServiceChecks(cluster: cluster, ring: ring).forget()
        (ring.stream.next, ring.stream.confirmations) = (resumed, 0)
        deliverWaiting()
    }

    private func deliverWaiting() {
        while !ring.stream.waiting.isEmpty, let next = ring.stream.next,
            let (item, payload) = ring.stream.waiting.removeValue(forKey: next)
        {
            ring.stream.waitingBytes -= payload.count
            payload.withUnsafeBytes { deliver(item, $0) }
        }
    }

    private func deliver(_ item: Item, _ payload: UnsafeRawBufferPointer) {
        (ring.stream.next, ring.stream.confirmations) = (item.sequence &+ 1, 0)
        ring.services.quietTokens = 0
        let services = ServiceChecks(cluster: cluster, ring: ring)
        guard let member = ring.member(item.origin), item.isSound else { return services.forget() }
        guard !item.isRecovery else {
            member.stream.recoveries += 1
            (member.stream.counter, member.stream.skipped) = (nil, nil)
            guard cluster.layout != .totem2005, ring.services.isWhole else { return }
            cluster.require(
                !ring.stream.isOperational,
                .recovery,
                of: member.id,
                in: item.frame,
                "it recovers a message after the ring has become operational"
            )
            return
        }
        if !ring.stream.isOperational {
            ring.stream.isOperational = true
            if ring.services.isWhole, !ring.isDisturbed { judgeRecovery(endingIn: item.frame) }
        }
        if let counter = member.stream.counter, counter &+ 1 == item.counter, !ring.isDisturbed {

            cluster.require(
                member.stream.skipped == nil,
                .noGaps,
                of: member.id,
                in: item.frame,
                "it takes the sequence number \(member.stream.skipped ?? 0), but sends no message with it"
            )
        }
        (member.stream.counter, member.stream.skipped) = (item.counter, nil)
        guard let packet = packet(payload, item, from: member) else {
            (member.stream.fragmented, member.stream.partial) = (nil, nil)
            return services.forget()
        }
        judgeContinuation(packet, item, from: member)
        deliverMessages(of: packet, payload, item, from: member)
    }

    /// Every member must have recovered the messages that it has and its companions lack.
    private func judgeRecovery(endingIn frame: Int) {
        guard ring.hasEntries, cluster.layout != .totem2005 else { return }
        for member in ring.members {
            guard let own = member.entry else { continue }
            let companions = ring.members.compactMap(\.entry).filter { $0.ring == own.ring }
            guard let lacking = companions.first(where: { !$0.hasReceivedAll && $0.aru.precedes(own.aru) }) else {
                continue
            }
            let complaint =
                "it does not recover messages \(lacking.aru &+ 1) to \(own.aru) of ring \(own.ring), which a member lacks"
            cluster.require(member.stream.recoveries > 0, .recovery, of: member.id, in: frame, complaint)
        }
    }

    // MARK: totempg

    private func packet(_ payload: UnsafeRawBufferPointer, _ item: Item, from member: Member) -> ProcessGroupPacket? {
        let packet = try? ProcessGroupPacket(reading: payload, byteOrder: item.byteOrder)
        if let packet, !packet.messageLengths.isEmpty, packet.lengthsAreSound(in: item.generation) {
            cluster.ledger.pass(.messageLengths)
            return packet
        }
        let other = try? ProcessGroupPacket(reading: payload, byteOrder: item.byteOrder == .little ? .big : .little)
        if let inner = try? TotemFields(reading: payload, of: cluster.layout), inner.kind == .mcast {
            cluster.fail(
                .encapsulation,
                of: member.id,
                in: item.frame,
                "it does not mark a recovery message as encapsulated"
            )
        } else if other?.lengthsMatchData == true, other?.messageLengths.isEmpty == false {
            cluster.fail(.byteOrder, of: member.id, in: item.frame, "its totempg header is in the other byte order")
        } else {
            let complaint = "the count and the lengths in its totempg header do not fit its \(payload.count) bytes"
            cluster.fail(.messageLengths, of: member.id, in: item.frame, complaint)
        }
        return nil
    }

    private func judgeContinuation(_ packet: ProcessGroupPacket, _ item: Item, from member: Member) {
        defer {
            if packet.continuation == 0 || packet.messageLengths.count > 1 { member.stream.fragmentStart = item.time }
            member.stream.fragmented = packet.fragmented
        }
        guard let fragmented = member.stream.fragmented, !ring.isDisturbed else { return }
        guard fragmented != packet.continuation else {
            if fragmented != 0 { cluster.ledger.pass(.fragments) }
            return
        }
        member.stream.partial = nil
        ServiceChecks(cluster: cluster, ring: ring).forget()
        // After the synchronisation, a daemon changes from one send queue to the other, once for each ring
        // (docs/protocol/totem-ring.md#entering-operational).
        let isAfterSync =
            ring.stream.lastBarrier.map { member.stream.fragmentStart &- $0 < Nanoseconds.second / 10 } ?? false
        let mayResume = fragmented == 0 ? ring.stream.lastBarrier != nil : isAfterSync
        if mayResume || !ring.isFormedInCapture && ring.tokens < 40 * ring.members.count && fragmented == 0,
            cluster.layout != .totem2005, !member.stream.hasResumed
        {
            member.stream.hasResumed = true
            return
        }
        let complaint =
            "its packet has the continuation \(packet.continuation), after one with fragmented \(fragmented)"
        cluster.fail(.fragments, of: member.id, in: item.frame, complaint)
    }

    private func deliverMessages(
        of packet: ProcessGroupPacket,
        _ payload: UnsafeRawBufferPointer,
        _ item: Item,
        from member: Member
    ) {
        let services = ServiceChecks(cluster: cluster, ring: ring)
        var start = packet.data.start
        for (index, length) in packet.messageLengths.enumerated() {
            let piece = UnsafeRawBufferPointer(rebasing: payload[start..<start + Int(length)])
            start += piece.count
            let startsHere = index > 0 || packet.continuation == 0
            let endsHere = index < packet.messageLengths.count - 1 || packet.fragmented == 0
            if startsHere, endsHere {
                services.judge(piece, length: piece.count, item, from: member)
                continue
            }
            if startsHere { member.stream.partial = ([], 0) }
            guard var partial = member.stream.partial.take() else { continue }
            partial.bytes += piece.prefix(Self.longestKept - partial.bytes.count)
            partial.length += piece.count
            guard endsHere else {
                member.stream.partial = partial
                continue
            }
            partial.bytes.withUnsafeBytes { services.judge($0, length: partial.length, item, from: member) }
        }
    }
}
