import EngineKit

/// An ordered, bounded stream of records in each direction, which survives the connections that carry it.
///
/// A record stays queued until the far half has handed it to its ring. After a reconnect all unacknowledged records are
/// sent again, and the receiver skips those that it has. A restarted far half cannot tell which it had, so those that
/// were sent to its predecessor are discarded, unless that said goodbye: a gap, not duplicates.
public struct GatewayChannel: Sendable {
    private struct Connection: Sendable {
        var reader = FrameReader()
        var lastHeard: Instant
        var nextPing: Instant
        var hasSentHello = false
        var hasSentGoodbye = false
        var hello: GatewayFrame.Hello?
        /// The records at the front of the queue that were sent on this connection, and their cost.
        var sent = 0
        var sentCost = 0
        var acknowledged: UInt64 = 0
        var pong: UInt64?
        var far: RingSummary?
        var roundTrip: Interval?
    }

    public let configuration: GatewayConfiguration
    /// Messages that the far half has acknowledged.
    public private(set) var forwarded: UInt64 = 0
    /// Messages that were discarded, including those in flight when the far half restarted.
    public private(set) var dropped: UInt64 = 0

    var events: [GatewayEvent] = []
    /// Set by every outgoing gap, and cleared when the gap is announced in the ring.
    var hasUnannouncedGap = false

    /// Set once no more records are passed to this ring.
    var isClosing = false

    private let incarnation: UInt64
    private var connection: Connection?
    private var outbox = RecordQueue()
    /// The sequence number of the first record of `outbox`.
    private var firstSequence: UInt64 = 1
    /// The last record that the far half may have passed to its ring.
    private var lastSent: UInt64 = 0
    /// Whether the far half has said goodbye.
    private var hasFarHalfStopped = false
    /// Messages dropped since the queue overflowed; nil while it accepts messages.
    private var overflow: UInt64?
    private var inbox = RecordQueue()
    /// The far halves that were connected, the present one last, each with the last sequence number received from it.
    private var peers: [(incarnation: UInt64, received: UInt64)] = []

    private static let pingInterval = Interval.milliseconds(500)
    private static let rememberedPeers = 16

    public init(_ configuration: GatewayConfiguration, incarnation: UInt64) {
        self.configuration = configuration
        self.incarnation = incarnation
    }

    public var queued: Int { outbox.count }
    public var queuedBytes: Int { outbox.cost }
    /// Bytes from the far ring that wait for this ring.
    public var waitingBytes: Int { inbox.cost }
    public var isOverflowing: Bool { overflow != nil }
    public var roundTrip: Interval? { connection?.roundTrip }

    /// The far ring; nil while there is no connection.
    public var far: (name: String, ring: RingSummary)? {
        guard let hello = connection?.hello, let ring = connection?.far else { return nil }
        return (hello.ring, ring)
    }

    // MARK: Towards the far ring

    /// Queues a message, or drops it.
    mutating func add(_ message: GatewayRecord) {
        guard !enqueue(message) else { return }
        dropped += 1
        overflow? += 1
    }

    /// Announces a gap at this place of the stream. During an overflow, the announcement at its end stands for this one
    /// too.
    mutating func addGap(_ reason: GapReason, lost: UInt64 = 0) {
        _ = enqueue(.gap(reason, lost: lost))
        noteGap(reason, lost: lost)
    }

    private mutating func noteGap(_ reason: GapReason, lost: UInt64) {
        hasUnannouncedGap = true
        events.append(.gap(reason, isOutgoing: true, lost: lost))
    }

    mutating func dropOversizeMessage() {
        dropped += 1
        addGap(.oversize, lost: 1)
    }

    private mutating func enqueue(_ record: GatewayRecord) -> Bool {
        if overflow == nil, outbox.count > 0, outbox.cost + record.cost > configuration.queueLimit {
            overflow = 0
            hasUnannouncedGap = true
            events.append(.overflowing)
        }
        guard overflow == nil else { return false }
        outbox.append(record)
        return true
    }

    /// Waiting for half of the queue makes a slow far side cause few long gaps instead of one for each message.
    private mutating func endOverflowIfDrained() {
        guard let lost = overflow, outbox.cost <= configuration.queueLimit / 2 else { return }
        overflow = nil
        addGap(.overflow, lost: lost)
    }

    /// Removes the oldest record; true if it was a message.
    private mutating func removeOldest() -> Bool {
        let record = outbox[0]
        outbox.removeFirst()
        firstSequence += 1
        if connection?.sent ?? 0 > 0 {
            connection?.sent -= 1
            connection?.sentCost -= record.cost
        }
        if case .message = record { return true } else { return false }
    }

    // MARK: From the far ring

    /// The record that is next for this ring.
    public var nextIncoming: GatewayRecord? { inbox.first }

    /// Acknowledges `nextIncoming`.
    public mutating func removeIncoming() { inbox.removeFirst() }

    // MARK: The connection

    /// A new connection replaces any other.
    public mutating func connect(at now: Instant) { connection = Connection(lastHeard: now, nextPing: now) }

    public mutating func disconnect() { connection = nil }

    /// Closes a connection that has been silent for too long. Call it, and `output`, at least twice a second.
    public mutating func checkSilence(at now: Instant) throws(LinkFault) {
        guard let heard = connection?.lastHeard, now - heard > configuration.timeout else { return }
        connection = nil
        throw .silence(milliseconds: (now - heard).milliseconds)
    }

    /// Processes bytes from the connection. After an error the connection is closed.
    public mutating func receive(_ bytes: [UInt8], at now: Instant) throws(LinkFault) {
        connection?.lastHeard = now
        connection?.reader.append(bytes)
        do {
            while let frame = try connection?.reader.next() { try handle(frame, at: now) }
        } catch {
            connection = nil
            throw error
        }
    }

    private mutating func handle(_ frame: GatewayFrame, at now: Instant) throws(LinkFault) {
        switch (frame, connection?.hello != nil) {
        case (.hello(let hello), false): try accept(hello)
        case (.hello, true): throw .malformed("a second hello")
        case (_, false): throw .malformed("a frame before the hello")
        case (.record(let sequence, let record), true): try accept(record, sequence)
        case (.acknowledgement(let sequence), true):
            guard sequence < firstSequence + UInt64(outbox.count) else {
                throw .malformed("record \(sequence) was acknowledged, but not sent")
            }
            while firstSequence <= sequence { if removeOldest() { forwarded += 1 } }
            endOverflowIfDrained()
        case (.ping(let stamp, let ring), true):
            connection?.pong = stamp
            connection?.far = ring
        case (.goodbye, true):
            lastSent = firstSequence - 1
            hasFarHalfStopped = true
            throw .stopped
        case (.pong(let stamp), true):
            guard let sent = Int64(exactly: stamp), sent <= now.nanoseconds else {
                throw .malformed("a pong answers no ping")
            }
            connection?.roundTrip = now - Instant(nanoseconds: sent)
        }
    }

    private mutating func accept(_ hello: GatewayFrame.Hello) throws(LinkFault) {
        guard hello.groups == configuration.groups else { throw .otherGroups(hello.groups) }
        guard hello.ring != configuration.ring else { throw .sameRingName }
        connection?.hello = hello
        events.append(.connected(ring: hello.ring))
        guard peers.last?.incarnation != hello.incarnation else { return }
        if !peers.isEmpty {
            // Queued records predate the gap with which a new far half begins its stream.
            inbox = RecordQueue()
            if peers.contains(where: { $0.incarnation == hello.incarnation }) {
                // A far half that returns has missed sequence numbers, and only accepts that of a gap.
                discardOutbox()
            } else if firstSequence <= lastSent {
                replaceSentRecordsWithGap()
            } else if !hasFarHalfStopped {
                addGap(.restart)
            }
        }
        hasFarHalfStopped = false
        let received = peers.first { $0.incarnation == hello.incarnation }?.received ?? 0
        peers =
            peers.filter { $0.incarnation != hello.incarnation }.suffix(Self.rememberedPeers) + [
                (hello.incarnation, received)
            ]
    }

    private mutating func discardOutbox() {
        var lost: UInt64 = 0
        while outbox.count > 0 { if removeOldest() { lost += 1 } }
        dropped += lost
        endOverflowIfDrained()
        addGap(.restart, lost: lost)
    }

    /// The gap takes the place of the last of them, because it must precede the records that are kept.
    private mutating func replaceSentRecordsWithGap() {
        var lost: UInt64 = 0
        while firstSequence < lastSent { if removeOldest() { lost += 1 } }
        if case .message = outbox[0] { lost += 1 }
        dropped += lost
        outbox.replaceFirst(with: .gap(.restart, lost: lost))
        endOverflowIfDrained()
        noteGap(.restart, lost: lost)
    }

    private mutating func accept(_ record: GatewayRecord, _ sequence: UInt64) throws(LinkFault) {
        let received = peers[peers.count - 1].received
        guard sequence > received else { return }
        if case .message(let group, _, _) = record {
            guard group < configuration.groups.count else {
                throw .malformed("a message for the unknown group \(group)")
            }
            guard received == 0 || sequence - 1 == received else {
                throw .malformed("message \(sequence) follows record \(received)")
            }
        }
        guard inbox.count == 0 || inbox.cost + record.cost <= configuration.queueLimit else {
            throw .malformed("more than \(configuration.queueLimit) bytes are unacknowledged")
        }
        inbox.append(record)
        peers[peers.count - 1].received = sequence
    }

    /// The bytes to send now: control frames, then records until there are `limit` bytes or the far half's window is
    /// full.
    public mutating func output(limit: Int, ring: @autoclosure () -> RingSummary, at now: Instant) -> [UInt8] {
        guard var link = connection.take() else { return [] }
        defer { connection = link }
        var bytes: [UInt8] = []
        if !link.hasSentHello {
            link.hasSentHello = true
            let window = UInt32(clamping: configuration.queueLimit)
            GatewayFrame.hello(
                .init(incarnation: incarnation, window: window, ring: configuration.ring, groups: configuration.groups)
            )
            .write(to: &bytes)
        }
        guard let window = link.hello?.window, let received = peers.last?.received else { return bytes }
        if link.nextPing <= now {
            link.nextPing = now + Self.pingInterval
            GatewayFrame.ping(stamp: UInt64(clamping: now.nanoseconds), ring()).write(to: &bytes)
        }
        if let stamp = link.pong.take() { GatewayFrame.pong(stamp: stamp).write(to: &bytes) }
        if case let taken = received - UInt64(inbox.count), taken > link.acknowledged {
            link.acknowledged = taken
            GatewayFrame.acknowledgement(sequence: taken).write(to: &bytes)
        }
        if isClosing, !link.hasSentGoodbye {
            link.hasSentGoodbye = true
            GatewayFrame.goodbye.write(to: &bytes)
        }
        while bytes.count < limit, link.sent < outbox.count {
            let record = outbox[link.sent]
            guard link.sent == 0 || link.sentCost + record.cost <= window else { break }
            GatewayFrame.record(sequence: firstSequence + UInt64(link.sent), record).write(to: &bytes)
            lastSent = max(lastSent, firstSequence + UInt64(link.sent))
            link.sent += 1
            link.sentCost += record.cost
        }
        return bytes
    }
}
