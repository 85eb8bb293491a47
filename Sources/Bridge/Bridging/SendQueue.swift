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

    var count: Int { waiting.count + outstanding.count }
    var isEmpty: Bool { waiting.isEmpty && outstanding.isEmpty }
    var oldest: Instant? { outstanding.first?.arrival ?? waiting.first?.arrival }

    mutating func append(_ entry: Entry) {
        bytes += entry.message.payload.count
        waiting.append(entry)
    }

    /// Removes the oldest waiting message without sending it.
    mutating func takeWaiting() -> Entry? {
        guard let entry = waiting.popFirst() else { return nil }
        bytes -= entry.message.payload.count
        return entry
    }

    /// Marks the oldest waiting message as outstanding under `tag`, and returns it.
    mutating func dispatch(as tag: SendTag) -> SideMessage? {
        guard let entry = waiting.popFirst() else { return nil }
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
