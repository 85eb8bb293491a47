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
        var position: Int
        var entry: Entry
    }

    private(set) var waiting = Fifo<Entry>()
    private(set) var outstanding = Fifo<Outstanding>()
    private(set) var bytes = 0
    /// The position of the oldest waiting message. Positions count all messages that were ever appended.
    private(set) var position = 0
    /// The ports on which messages are missing before each position.
    private(set) var gaps: [Int: Set<UInt8>] = [:]
    /// The positions before which messages may be missing.
    private(set) var doubts: Set<Int> = []
    /// The ports that the sender has closed before each position.
    private(set) var closes = Fifo<(position: Int, port: UInt8)>()
    /// The ports of all messages, gaps and closes since the queue was last idle.
    private var usedPorts = PortMask()
    var held = HeldMessages()
    private var pace = Pace()
    /// The positions that have changed since `takeChanges`; nil before its first call.
    var changes: [Int]?
    /// What the side has done with the outstanding messages.
    var custody: Custody?
    /// The position after the messages of the previous process, until it is known whether they may be sent.
    var endOfInherited: Int?

    var count: Int { waiting.count + outstanding.count }
    /// The position of the next message.
    var end: Int { position + waiting.count }
    var isEmpty: Bool { waiting.isEmpty && outstanding.isEmpty }
    var hasUnsent: Bool { !waiting.isEmpty || held.count > 0 }
    var oldest: Instant? { outstanding.first?.entry.arrival ?? waiting.first?.arrival }

    /// Whether nothing holds the next message back.
    var isClear: Bool { waiting.isEmpty && doubts.isEmpty && gaps.isEmpty && closes.isEmpty }

    private var isIdle: Bool { isEmpty && gaps.isEmpty && closes.isEmpty }

    /// The ports whose programs could miss something if the queue were lost.
    var unfinishedPorts: PortMask {
        var ports = isIdle ? PortMask() : usedPorts
        if held.count > 0 { ports.formUnion(PortMask(held.ports)) }
        return ports
    }

    mutating func noteChange(at position: Int) { changes?.append(position) }

    private mutating func use(_ ports: some Sequence<UInt8>) {
        if isIdle { usedPorts = PortMask() }
        for port in ports { usedPorts.insert(port) }
    }

    mutating func appendClose(of port: UInt8) {
        use(CollectionOfOne(port))
        closes.append((end, port))
        noteChange(at: end)
    }

    /// Whether the sender closed a port before its oldest waiting message.
    var isAtClose: Bool { closes.first.map { $0.position <= position } ?? false }

    mutating func takeClose() -> UInt8? {
        guard let close = closes.popFirst() else { return nil }
        noteChange(at: close.position)
        return close.port
    }

    mutating func append(_ entry: Entry) {
        var entry = entry
        entry.silence = pace.noteArrival(of: entry, isQueueEmpty: isEmpty)
        use(CollectionOfOne(entry.message.targetPort))
        bytes += entry.message.payload.count
        noteChange(at: end)
        waiting.append(entry)
    }

    /// Whether messages may be missing before the oldest waiting one.
    var isInDoubt: Bool { doubts.contains(position) }

    /// Whether messages are missing before the oldest waiting one or, without any, after the last one sent.
    var isAtGap: Bool { gaps[position] != nil }

    /// Messages for `ports` are missing after those that are queued now. The held ones fall into the gap.
    mutating func appendGap(on ports: Set<UInt8>) {
        use(ports)
        gaps[end] = gaps[end]?.union(ports) ?? ports
        noteChange(at: end)
        for port in held.ports.filter(ports.contains) { held.take(port) }
    }

    /// Messages may be missing after those that are queued now.
    mutating func appendDoubt() { doubts.insert(end) }

    /// Removes the gap that the queue is at, and returns its ports.
    mutating func takeGap() -> Set<UInt8> {
        noteChange(at: position)
        return gaps.removeValue(forKey: position) ?? []
    }

    /// No message was missing after all.
    mutating func dismissDoubts() { doubts.removeAll() }

    /// Turns every doubt into a gap on `ports`.
    mutating func confirmDoubts(on ports: Set<UInt8>) {
        if !doubts.isEmpty { use(ports) }
        for doubt in doubts {
            gaps[doubt] = ports
            noteChange(at: doubt)
        }
        doubts.removeAll()
    }

    private mutating func popWaiting() -> Entry? {
        guard let entry = waiting.popFirst() else { return nil }
        if isInDoubt { doubts.remove(position) }
        if isAtGap { _ = takeGap() }
        position += 1
        return entry
    }

    /// Removes the oldest waiting message without sending it.
    mutating func takeWaiting() -> Entry? {
        guard let entry = popWaiting() else { return nil }
        bytes -= entry.message.payload.count
        noteChange(at: position - 1)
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
        outstanding.append(Outstanding(tag: tag, position: position - 1, entry: entry))
        return entry.message
    }

    /// Removes the oldest outstanding message.
    mutating func takeOutstanding() -> Outstanding? {
        guard let sent = outstanding.popFirst() else { return nil }
        bytes -= sent.entry.message.payload.count
        noteChange(at: sent.position)
        return sent
    }
}
