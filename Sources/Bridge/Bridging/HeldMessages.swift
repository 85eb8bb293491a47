import EngineKit

/// The messages of one sender for ports without a known listener.
struct HeldMessages: Sendable {
    private var byPort: [UInt8: Fifo<SendQueue.Entry>] = [:]
    private(set) var count = 0
    private var lastArrival: Instant?

    var ports: some Collection<UInt8> { byPort.keys }
    var fullestPort: UInt8? { byPort.max { ($0.value.count, $0.key) < ($1.value.count, $1.key) }?.key }

    /// Notes a message for `port`. Returns whether it follows a held one, or any other within `interval`.
    mutating func continuesBurst(on port: UInt8, within interval: Interval, at now: Instant) -> Bool {
        defer { lastArrival = now }
        return byPort.keys.contains(port) || lastArrival.map { now - $0 < interval } ?? false
    }

    mutating func append(_ entry: SendQueue.Entry) {
        byPort[entry.message.targetPort, default: Fifo()].append(entry)
        count += 1
    }

    @discardableResult
    mutating func take(_ port: UInt8) -> Fifo<SendQueue.Entry> {
        let entries = byPort.removeValue(forKey: port) ?? Fifo()
        count -= entries.count
        return entries
    }

    /// Returns the number of messages that it has discarded.
    mutating func discard(_ port: UInt8, before time: Instant) -> Int {
        let before = count
        var entries = take(port)
        while let first = entries.first, first.arrival < time { _ = entries.popFirst() }
        if !entries.isEmpty { byPort[port] = entries }
        count += entries.count
        return before - count
    }
}
