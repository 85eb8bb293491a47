import EngineKit

/// The messages of one sender to one side, oldest first. `outstanding` have been passed to the side; `waiting` have
/// not.
struct SendQueue: Sendable {
    struct Entry: Sendable {
        var message: SideMessage
        /// The receipt on the sender's own side.
        var receipt: Receipt?
        var arrival: Instant
        /// The stall of its side in which it may have been sent.
        var stall: ClosedRange<Instant>?
        /// The time since the sender's previous message, without that stall.
        var silence = Interval.zero
    }

    struct Outstanding: Sendable {
        var tag: SendTag
        var receipt: Receipt?
        var arrival: Instant
        var bytes: Int
    }

    private(set) var waiting = Fifo<Entry>()
    private(set) var outstanding = Fifo<Outstanding>()
    private(set) var bytes = 0
    /// The position of the oldest waiting message. Positions count all messages that were ever appended.
    private var position = 0
    /// The ports on which messages are missing before each position.
    private var gaps: [Int: Set<UInt8>] = [:]
    /// The positions before which messages may be missing.
    private var doubts: Set<Int> = []
    /// The ports that the sender has closed before each position.
    private(set) var closes = Fifo<(position: Int, port: UInt8)>()
    /// The ports of all messages, gaps and closes since the queue was last idle.
    private var usedPorts = PortMask()
    var held = HeldMessages()
    private var pace = Pace()

    var count: Int { waiting.count + outstanding.count }
    var isEmpty: Bool { waiting.isEmpty && outstanding.isEmpty }
    var hasUnsent: Bool { !waiting.isEmpty || held.count > 0 }
    var oldest: Instant? { outstanding.first?.arrival ?? waiting.first?.arrival }

    /// Whether nothing holds the next message back.
    var isClear: Bool { waiting.isEmpty && doubts.isEmpty && gaps.isEmpty && closes.isEmpty }

    private var isIdle: Bool { isEmpty && gaps.isEmpty && closes.isEmpty }

    /// The ports whose programs could miss something if the queue were lost.
    var unfinishedPorts: PortMask {
        var ports = isIdle ? PortMask() : usedPorts
        if held.count > 0 { ports.formUnion(PortMask(held.ports)) }
        return ports
    }

    private mutating func use(_ ports: some Sequence<UInt8>) {
        if isIdle { usedPorts = PortMask() }
        for port in ports { usedPorts.insert(port) }
    }

    mutating func appendClose(of port: UInt8) {
        use(CollectionOfOne(port))
        closes.append((position + waiting.count, port))
    }

    /// Whether the sender closed a port before its oldest waiting message.
    var isAtClose: Bool { closes.first.map { $0.position <= position } ?? false }

    mutating func takeClose() -> UInt8? { closes.popFirst()?.port }

    mutating func append(_ entry: Entry) {
        var entry = entry
        entry.silence = pace.noteArrival(of: entry, isQueueEmpty: isEmpty)
        use(CollectionOfOne(entry.message.targetPort))
        bytes += entry.message.payload.count
        waiting.append(entry)
    }

    /// Whether messages may be missing before the oldest waiting one.
    var isInDoubt: Bool { doubts.contains(position) }

    /// Whether messages are missing before the oldest waiting one or, without any, after the last one sent.
    var isAtGap: Bool { gaps[position] != nil }

    /// Messages for `ports` are missing after those that are queued now. The held ones fall into the gap.
    mutating func appendGap(on ports: Set<UInt8>) {
        use(ports)
        gaps[position + waiting.count, default: []].formUnion(ports)
        for port in held.ports.filter(ports.contains) { held.take(port) }
    }

    /// Messages may be missing after those that are queued now.
    mutating func appendDoubt() { doubts.insert(position + waiting.count) }

    /// Removes the gap that the queue is at, and returns its ports.
    mutating func takeGap() -> Set<UInt8> { gaps.removeValue(forKey: position) ?? [] }

    /// No message was missing after all.
    mutating func dismissDoubts() { doubts.removeAll() }

    /// Turns every doubt into a gap on `ports`.
    mutating func confirmDoubts(on ports: Set<UInt8>) {
        if !doubts.isEmpty { use(ports) }
        for doubt in doubts { gaps[doubt] = ports }
        doubts.removeAll()
    }

    private mutating func popWaiting() -> Entry? {
        guard let entry = waiting.popFirst() else { return nil }
        if isInDoubt { doubts.remove(position) }
        if isAtGap { gaps[position] = nil }
        position += 1
        return entry
    }

    /// Removes the oldest waiting message without sending it.
    mutating func takeWaiting() -> Entry? {
        guard let entry = popWaiting() else { return nil }
        bytes -= entry.message.payload.count
        return entry
    }

    /// Nil if the oldest waiting message is due, and the caller must then dispatch it. Otherwise its times.
    mutating func takeTurn(room: Int, at now: Instant) -> (due: Instant, arrival: Instant)? {
        guard let entry = waiting.first else { return nil }
        let due = pace.due(entry, room: room, at: now)
        guard due <= now else { return (due, entry.arrival) }
        pace.noteDispatch(of: entry, due: due)
        return nil
    }

    /// Marks the oldest waiting message as outstanding under `tag`, and returns it.
    mutating func dispatch(as tag: SendTag) -> SideMessage? {
        guard let entry = popWaiting() else { return nil }
        outstanding.append(
            Outstanding(tag: tag, receipt: entry.receipt, arrival: entry.arrival, bytes: entry.message.payload.count)
        )
        return entry.message
    }

    /// Removes the oldest outstanding message.
    mutating func takeOutstanding() -> Outstanding? {
        guard let sent = outstanding.popFirst() else { return nil }
        bytes -= sent.bytes
        return sent
    }
}
