import ClusterServices
import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// The state of one replay.
struct TotemReplayPlayer<Dialect: TotemDialect> {
    private struct Sent {
        var bytes: [UInt8]
        var destination: TotemDestination
        var time: Instant

        var isMergeDetect: Bool {
            bytes.withUnsafeBytes { (try? TotemPacket<Dialect>.identify($0))?.0 == .mergeDetect }
        }
    }

    private let events: ArraySlice<TotemRecording<Dialect>.Event>
    private let isAloneFirst: Bool
    private let sends: TotemLocalSends<Dialect>
    private let tolerance: Interval
    /// How long an idle ring takes for a rotation.
    private let rotation: Interval
    private var processor: any ReplayedProcessor
    /// The engine's packets that have not yet been matched in the capture.
    private var waiting: [Sent] = []
    private var now: Instant
    private var nextMessage = 0
    private var packetsSent = 0
    private var previousBacklog: UInt32 = 0
    private var lastRing = Dialect.Ring()
    private var lastToken: UInt32?
    private var lastMessage = (ring: Dialect.Ring(), sequence: UInt32(0))
    private var lastCommitToken: [UInt8] = []
    private var openMessages = TotemPacketDifference.OpenMessages()
    private var matched = 0

    /// A player for `passage`, which begins with a start of the daemon or in the ring `start`. Nil if the capture does
    /// not show the initial state.
    init?(
        _ life: TotemLife,
        _ passage: TotemPassage<Dialect>,
        from start: TotemReplayStart<Dialect>?,
        _ cluster: TotemReplayedCluster<Dialect>,
        _ engine: TotemReplayEngine,
        _ tolerance: Interval
    ) throws(WireError) {
        events = passage.events
        isAloneFirst = passage.isAloneFirst
        self.tolerance = tolerance
        rotation = cluster.timers.hold
        sends = try TotemLocalSends<Dialect>(of: life.node, in: events)
        unseen = TotemUnseenMessages(of: life.node, in: events)
        guard let first = events.first?.packet.time else { return nil }
        switch passage.beginning {
        case .start:
            guard let join = Self.firstJoin(in: events) else { return nil }
            var configuration = cluster.configuration(
                of: life.node,
                version: life.configurationVersion,
                isRunning: false
            )
            configuration.processor.totem.storedRingSequence =
                join.ringSequence &- TotemNode<Dialect>.ringsCountedAtStart
            processor = engine.processor(of: Dialect.generation, configuration)
            processor.totem.remember(Array(cluster.recording.names.values))
            now = first
        case .rest(let visit, _):
            guard let start, let processor = start.processors[life.node] else { return nil }
            self.processor = processor
            now = start.visit
            origin = visit - start.visit
            skip(to: first - origin - tolerance)
            // In an idle ring, the running timer causes the first merge detect. If that comes later, the timer had just
            // expired.
            if let detect = Self.firstMergeDetect(in: events) {
                self.processor.totem.expectMergeDetection(
                    at: detect - first > cluster.timers.merge ? nil : detect - origin
                )
            }
        }
        processor.totem.repeatsWeaknesses = true
        if Dialect.hasLayoutOf2005 { processor.totem.loopbackDelay = .microseconds(20) }
        processor.totem.messageCounter = (sends.firstCounter ?? 0) &- Int32(truncatingIfNeeded: unseen.countBeforeFirst)
    }

    /// Advances to the start of the capture, and discards the packets sent until then.
    private mutating func skip(to time: Instant) {
        while let deadline = processor.nextDeadline, deadline < time { advance(to: deadline) }
        waiting.removeAll()
    }

    /// The messages that the daemon sent in a singleton ring.
    private var unseen: TotemUnseenMessages<Dialect>
    /// Packets that arrived while a starting daemon was not yet reading its sockets.
    private var unread: [TotemRecording<Dialect>.Packet] = []
    private var isStarting = false
    private var startTime = Instant.zero
    /// The index of the current event.
    private var position = 0

    /// The offset between the capture's clock and the engine's.
    private var origin = Interval.zero

    private static func firstJoin(in events: ArraySlice<TotemRecording<Dialect>.Event>) -> MemberJoin<Dialect>? {
        for case .sent(let packet) in events { if case .join(let join) = packet.message { return join } }
        return nil
    }

    private static func firstMergeDetect(in events: ArraySlice<TotemRecording<Dialect>.Event>) -> Instant? {
        for case .sent(let packet) in events where packet.message.kind == .mergeDetect { return packet.time }
        return nil
    }

    mutating func run() -> TotemReplay<Dialect>.PassageResult {
        for (index, event) in zip(events.indices, events) {
            position = index
            let time = max(now, Instant(nanoseconds: event.packet.time.nanoseconds - origin.nanoseconds))
            if isStarting { endStart(before: index, at: time) }
            if isStarting, case .received(let packet) = event {
                unread.append(packet)
                continue
            }
            catchUp(to: time)
            switch event {
            case .received(let packet):
                // Which token visit restarts the merge detect timer depends on tiny timing differences, and a singleton
                // ring has visits that are not on the wire.
                let leeway = tolerance + rotation * (processor.totem.members.count == 1 ? 3 : 2)
                if let extra = waiting.first, extra.time + (extra.isMergeDetect ? leeway : tolerance) < time {
                    return (matched, index + 1, .init(frame: packet.frame, difference: Self.tooMuch(extra)))
                }
                receive(packet, at: time)
            case .sent(let packet):
                if let difference = expect(packet, at: time) {
                    return (matched, index + 1, .init(frame: packet.frame, difference: difference))
                }
                matched += 1
            }
        }
        return (matched, events.endIndex, nil)
    }

    /// Up to openais 0.80, a daemon sends its JOIN and then spends a while initialising its services before it reads
    /// any packet, even its own JOIN. Its next packet shows that it has begun to read.
    private mutating func endStart(before index: Int, at time: Instant) {
        let begin = events[index].packet.time
        var end: Instant?
        for case .sent(let packet) in events[index...] {
            if packet.message.kind == .join, packet.time == begin { return }
            if packet.message.kind == .mergeDetect, packet.time - begin < .milliseconds(200) {
                end = Instant(nanoseconds: (packet.time - origin).nanoseconds) - .milliseconds(210)
            } else if packet.time - begin < .milliseconds(2) {
                end = time - .milliseconds(5)
            }
            break
        }
        guard let end else { return }
        isStarting = false
        now = max(startTime, end)
        processor.start(at: now)
        _ = processor.takeTransmissions()
        for packet in unread { processor.receive(packet, at: now) }
        unread = []
        collect()
    }

    private static func tooMuch(_ extra: Sent) -> TotemPacketDifference {
        let kind = extra.bytes.withUnsafeBytes { (try? TotemPacket<Dialect>.identify($0))?.0.name.description }
        return TotemPacketDifference(field: "message", recorded: "nothing", replayed: kind ?? "unreadable")
    }

    /// Fires the timers that are overdue by more than the tolerance. A token to the processor itself has no tolerance.
    private mutating func catchUp(to time: Instant) {
        while let deadline = processor.nextDeadline,
            deadline + tolerance < time || processor.totem.isPassingTokenToItself && deadline <= time
        {
            advance(to: deadline)
        }
        now = time
    }

    private mutating func advance(to time: Instant) {
        now = max(now, time)
        processor.advance(to: now)
        collect()
    }

    private mutating func receive(_ packet: TotemRecording<Dialect>.Packet, at time: Instant) {
        if case .token(let token) = packet.message {
            // The token flushes the packer, so all messages that share the packet had been submitted too.
            if nextMessage > 0 {
                let packed = sends.messages[nextMessage - 1].lastPacket
                give { $0.packet == packed }
            }
            giveMessages(for: token)
        }
        if case .commitToken(let commit) = packet.message { giveWaitingMessages(before: commit.ring) }
        while isAloneFirst, packet.message.kind == .join, processor.totem.isPassingTokenToItself,
            processor.totem.state != .operational,
            let deadline = processor.nextDeadline
        {
            advance(to: deadline)
        }
        // Messages that go out with the next token were submitted by an application that is waiting for it.
        if packet.message.kind == .mcast, nextMessage < sends.messages.count, hasMessageBeforeToken {
            processor.prepare(for: sends.messages[nextMessage])
        }
        // A service's immediate reply may end the idle period while the token is already waiting.
        if Dialect.generation == .openais080, packet.message.kind == .mcast, isTokenWaiting(within: .microseconds(100))
        {
            processor.totem.ownHoldCancel = .never
        }
        processor.receive(packet, at: time)
        processor.totem.ownHoldCancel = .atOnce
        collect()
    }

    /// Submits the messages that the daemon's services and clients had submitted when it handled `token`.
    private mutating func giveMessages(for token: OrfToken<Dialect>) {
        guard processor.totem.ring == TotemRingID(token.ring),
            lastToken != token.tokenSequence || lastRing != token.ring
        else { return }
        lastToken = token.tokenSequence
        lastRing = token.ring
        if processor.totem.state != .operational { previousBacklog = 0 }
        guard processor.totem.state == .operational,
            let known = sends.packetsKnown(at: token, previousBacklog: previousBacklog, sentSoFar: packetsSent)
        else { return }
        previousBacklog = known.backlog
        give { $0.packet < known.packets }
    }

    /// Submits the messages that clients had submitted before `ring` formed. The engine without services gets all
    /// messages in sending order, so the services' come first.
    private mutating func giveWaitingMessages(before ring: Dialect.Ring) {
        guard !processor.needsEverything, let last = sends.lastPacket(givenBefore: ring),
            sends.messages[nextMessage...].contains(where: { $0.packet <= last && processor.needs($0) })
        else { return }
        give { $0.packet <= last }
    }

    private mutating func give(while condition: (TotemLocalMessage) -> Bool) {
        while nextMessage < sends.messages.count, condition(sends.messages[nextMessage]) { giveNext() }
    }

    private mutating func giveNext() {
        guard nextMessage < sends.messages.count else { return }
        let message = sends.messages[nextMessage]
        // Messages that the daemon sent in separate packets, although they would have fitted in one, were packed on
        // different visits.
        if nextMessage > 0, sends.messages[nextMessage - 1].lastPacket != message.packet {
            processor.totem.flushPacker()
        }
        nextMessage += 1
        guard processor.needs(message) else { return }
        processor.give(message, at: now)
        collect()
    }

    /// Collects the engine's effects.
    private mutating func collect() {
        for (bytes, destination) in processor.takeTransmissions() {
            waiting.append(Sent(bytes: bytes, destination: destination, time: now))
            if let mcast = Self.mcast(bytes), sends.packet(of: mcast) == packetsSent { packetsSent += 1 }
        }
        sayUnseen()
        saySoon()
    }

    /// In 2005, nothing shows when a message was submitted in a singleton ring. Messages sent soon after the ring
    /// formed are assumed to have been queued.
    private mutating func saySoon() {
        guard Dialect.hasLayoutOf2005, processor.totem.state == .operational, processor.totem.members.count == 1,
            nextMessage < sends.messages.count
        else { return }
        for case .sent(let packet) in events[position...] {
            guard case .mcast(let mcast) = packet.message, TotemRingID(mcast.ring) == processor.totem.ring,
                sends.packet(of: mcast) == sends.messages[nextMessage].packet,
                packet.time.nanoseconds - origin.nanoseconds - now.nanoseconds < Interval.milliseconds(3).nanoseconds
            else { return }
            giveNext()
            return
        }
    }

    /// Submits as many messages as the daemon sent, off the wire, in its singleton ring.
    private mutating func sayUnseen() {
        guard processor.needsEverything, processor.totem.state == .operational, processor.totem.members.count == 1
        else { return }
        for _ in 0..<unseen.take(in: processor.totem.ring) { processor.giveUnseen(at: now) }
    }

    /// Whether the daemon's next input is a token that has arrived, or arrives within `delay`.
    private func isTokenWaiting(within delay: Interval = .zero) -> Bool {
        guard position + 1 < events.endIndex, case .received(let next) = events[position + 1] else { return false }
        return next.message.kind == .token && next.time - events[position].packet.time <= delay
    }

    /// Whether a message was submitted before the daemon's next token visit. Otherwise, something was merely waiting
    /// for the token.
    private var hasMessageBeforeToken: Bool {
        guard nextMessage < sends.messages.count else { return false }
        for case .received(let packet) in events[position...] {
            guard case .token(let token) = packet.message,
                let known = sends.packetsKnown(at: token, previousBacklog: previousBacklog, sentSoFar: packetsSent)
            else { continue }
            return sends.messages[nextMessage].packet < known.packets
        }
        return true
    }

    private static func mcast(_ bytes: [UInt8]) -> Mcast<Dialect>? {
        bytes.withUnsafeBytes { buffer in
            guard case .mcast(let mcast) = try? TotemPacket<Dialect>(reading: buffer).message else { return nil }
            return mcast
        }
    }

    /// Compares `packet` with the engine's next packet, and fires a timer if that is needed to produce one.
    private mutating func expect(_ packet: TotemRecording<Dialect>.Packet, at time: Instant) -> TotemPacketDifference? {
        if case .join(let join) = packet.message, join.isLeave {
            // The daemon left before it handled what had just arrived.
            waiting.removeAll { time - $0.time < .milliseconds(1) }
            processor.leave(at: now)
            collect()
        }
        // A merge detect may come before or after the other packets, or not at all if the ring breaks up first.
        var detects: [Sent] = []
        if packet.message.kind != .mergeDetect {
            while let first = waiting.first, first.isMergeDetect { detects.append(waiting.removeFirst()) }
        }
        defer { if packet.message.kind != .join { waiting = detects + waiting } }
        if waiting.isEmpty { provoke(packet, at: time) } else { detectMergeFirst(packet, at: time) }
        guard !waiting.isEmpty else {
            return TotemPacketDifference(
                field: "message",
                recorded: packet.message.kind.name.description,
                replayed: "nothing"
            )
        }
        // The first of two may have gone over a network that still had the old target, and is not in the recording
        // then.
        if packet.message.kind == .commitToken, waiting.count > 1, waiting[1].bytes == packet.bytes {
            waiting.removeFirst()
        }
        // The timer of a token that was held when the ring broke retransmits the commit token, but only from RECOVERY
        // on, which a busy daemon had not yet reached.
        if packet.message.kind == .token, waiting.count > 1, waiting[0].bytes == lastCommitToken {
            waiting.removeFirst()
        }
        if packet.message.kind == .commitToken { lastCommitToken = packet.bytes }
        let sent = waiting.removeFirst()
        if let difference = difference(packet, sent) { return difference }
        if case .node(let target) = sent.destination, target != packet.target {
            let recorded = packet.target.map(String.init) ?? "the group"
            return TotemPacketDifference(field: "destination", recorded: recorded, replayed: String(target))
        }
        return nil
    }

    /// A daemon reads its own hold cancel from a socket, and the merge detect timer may expire first.
    private mutating func detectMergeFirst(_ packet: TotemRecording<Dialect>.Packet, at time: Instant) {
        guard packet.message.kind == .mergeDetect, let deadline = processor.totem.mergeDetectionDeadline,
            deadline <= time + tolerance
        else {
            return
        }
        let answers = waiting
        waiting = []
        provoke(packet, at: time)
        waiting += answers
    }

    private mutating func difference(_ packet: TotemRecording<Dialect>.Packet, _ sent: Sent) -> TotemPacketDifference? {
        guard case .mcast(let mcast) = packet.message, mcast.ring == lastMessage.ring,
            mcast.sequence <= lastMessage.sequence
        else {
            if case .mcast(let mcast) = packet.message {
                lastMessage = (mcast.ring, mcast.sequence)
            } else if packet.bytes == sent.bytes {
                return nil
            }
            return .first(Dialect.self, recorded: packet.bytes, replayed: sent.bytes, continuing: &openMessages)
        }
        // A retransmitted packet does not continue the last message sent.
        var unknown = TotemPacketDifference.OpenMessages()
        return .first(Dialect.self, recorded: packet.bytes, replayed: sent.bytes, continuing: &unknown)
    }

    private mutating func provoke(_ packet: TotemRecording<Dialect>.Packet, at time: Instant) {
        switch packet.message {
        case .join where processor.totem.state == .idle:
            if Dialect.generation == .openais080 {
                var trial = processor
                trial.start(at: now)
                startTime = now
                isStarting = true
                for (bytes, destination) in trial.takeTransmissions() {
                    waiting.append(Sent(bytes: bytes, destination: destination, time: now))
                }
            } else {
                processor.start(at: now)
                collect()
            }
        case .join(let join):
            processor.totem.expectConsensus(at: time + tolerance, failed: join.failed.count)
        case .holdCancel:
            if isTokenWaiting() {
                processor.totem.ownHoldCancel = Dialect.generation == .openais080 ? .never : .afterPacket
            }
            // Only a client's action can have ended the idle period.
            while nextMessage < sends.messages.count, !processor.needs(sends.messages[nextMessage]) { nextMessage += 1 }
            if processor.totem.members.count == 1, unseen.isAnnounced(in: processor.totem.ring) {
                processor.giveUnseen(at: now)
                collect()
            } else if hasMessageBeforeToken {
                giveNext()
            } else {
                processor.awaitToken(at: now)
                collect()
            }
        case .mcast(let mcast):
            // A singleton ring's tokens are not on the wire, so nothing else shows when its messages were submitted.
            if let index = sends.packet(of: mcast), processor.totem.members.count == 1 { give { $0.packet <= index } }
        case .mergeDetect:
            // If two timers are due at about the same time, either may expire first.
            if let deadline = processor.totem.mergeDetectionDeadline, deadline <= time + tolerance {
                processor.totem.expectMergeDetection(at: .zero)
                advance(to: now)
            }
        case .token:
            if let deadline = processor.nextDeadline, deadline <= time + tolerance,
                processor.totem.mergeDetectionDeadline == deadline,
                processor.totem.expectRelease(at: .zero)
            {
                advance(to: now)
            }
        default:
            break
        }
        while waiting.isEmpty, let deadline = processor.nextDeadline, deadline <= time + tolerance {
            advance(to: deadline)
        }
    }
}
