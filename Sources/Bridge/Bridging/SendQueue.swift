import EngineKit

/// The messages of one sender to one side, oldest first. `outstanding` have been passed to the side; `waiting` have
/// not.
struct SendQueue: Sendable {
    struct Entry: Sendable {
        var message: SideMessage
        /// The receipt on the sender's own side.
        var receipt: Receipt?
        var arrival: Instant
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

    var count: Int { waiting.count + outstanding.count }
    var isEmpty: Bool { waiting.isEmpty && outstanding.isEmpty }
    var oldest: Instant? { outstanding.first?.arrival ?? waiting.first?.arrival }

    mutating func append(_ entry: Entry) {
        bytes += entry.message.payload.count
        waiting.append(entry)
    }

    /// Whether messages may be missing before the oldest waiting one.
    var isInDoubt: Bool { doubts.contains(position) }

    /// Whether messages are missing before the oldest waiting one or, without any, after the last one sent.
    var isAtGap: Bool { gaps[position] != nil }

    /// Messages for `ports` are missing after those that are queued now.
    mutating func appendGap(on ports: Set<UInt8>) { gaps[position + waiting.count, default: []].formUnion(ports) }

    /// Messages may be missing after those that are queued now.
    mutating func appendDoubt() { doubts.insert(position + waiting.count) }

    /// Removes the gap that the queue is at, and returns its ports.
    mutating func takeGap() -> Set<UInt8> { gaps.removeValue(forKey: position) ?? [] }

    /// No message was missing after all.
    mutating func dismissDoubts() { doubts.removeAll() }

    /// Turns every doubt into a gap on `ports`.
    mutating func confirmDoubts(on ports: Set<UInt8>) {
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
