import EngineKit

/// Keeps one sender's backlog from overflowing the sockets of its readers (docs/internals/bridge-design.md#pacing).
///
/// The first messages go out at once, because a socket has room for them. The others repeat the sender's own timing, a
/// little faster, so that the backlog shrinks while a reader that is half again as fast as the sender keeps up.
struct Pace: Sendable {
    /// The room in a socket that the backlog has used.
    private var used = 0
    private var lastDue = Instant.zero
    /// The sender's last arrival.
    private var newest: Instant?
    /// The last time in which the sender's messages were held up.
    private var stall: ClosedRange<Instant>?
    /// The length of the backlog's stalls before that one, and the messages that have arrived after any of them.
    private var heldUp = (earlier: Interval.zero, messages: 0)

    /// What a kernel charges a socket for a message besides its payload.
    private static let overhead = 384
    /// The intervals shrink to this fraction, which is 1.4 times the sender's rate.
    private static let fraction: (numerator: Int64, denominator: Int64) = (5, 7)
    /// How much of a delay is made up for, so that late timers and slow acknowledgements cost no throughput.
    private static let slack = Interval.milliseconds(50)

    /// Notes a message that joins the queue, and returns for how long its sender was silent before it, outside a stall.
    mutating func noteArrival(of entry: SendQueue.Entry, isQueueEmpty: Bool) -> Interval {
        let span = entry.stall.map(widened)
        // The messages of one stall come in several batches, and the queue may be empty in between.
        let isSameStall = span != nil && span?.lowerBound == stall?.lowerBound
        if isQueueEmpty, !isSameStall { self = Pace() }
        let previous = newest ?? entry.arrival
        newest = entry.arrival
        guard let span else { return entry.arrival - previous }
        if let stall, !isSameStall {
            heldUp.earlier = heldUp.earlier + max(.zero, min(stall.upperBound, span.lowerBound) - stall.lowerBound)
        }
        stall = span
        heldUp.messages += 1
        return entry.arrival - previous - max(.zero, span.upperBound - max(span.lowerBound, previous))
    }

    /// A stall that is reported again with a later start has still lasted from the first one.
    private func widened(_ reported: ClosedRange<Instant>) -> ClosedRange<Instant> {
        guard let stall, (stall.lowerBound..<stall.upperBound).contains(reported.lowerBound) else { return reported }
        return stall.lowerBound...max(stall.upperBound, reported.upperBound)
    }

    /// When `entry` may go out, if the backlog may use `room` bytes of a socket.
    func due(_ entry: SendQueue.Entry, room: Int, at now: Instant) -> Instant {
        guard used + entry.message.payload.count + Self.overhead > room else { return now }
        var interval = max(.zero, entry.silence)
        // Their own times are unknown, so they are taken to be evenly spread.
        if entry.stall != nil, let stall {
            interval = max(interval, (heldUp.earlier + (stall.upperBound - stall.lowerBound)) / Int64(heldUp.messages))
        }
        return max(now - Self.slack, lastDue + interval * Self.fraction.numerator / Self.fraction.denominator)
    }

    mutating func noteDispatch(of entry: SendQueue.Entry, due: Instant) {
        used += entry.message.payload.count + Self.overhead
        lastDue = due
    }
}

extension Bridge {
    /// Whether the next message of `sender` is due on `side`, and so is taken as sent. Otherwise it waits for a timer,
    /// unless the backlog is too old to be worth the wait.
    mutating func passPace(of sender: UInt32, on side: SideID, at now: Instant, into actions: inout [BridgeAction])
        -> Bool
    {
        guard let room = configuration.traits[side].readerRoom,
            let (due, arrival) = queues[side][sender]?.takeTurn(room: room / proxies[side].count, at: now)
        else { return true }
        if now - arrival > configuration.limits.longestBacklog {
            let ports = queues[side][sender]?.unfinishedPorts.ports ?? []
            discardWaiting(of: sender, as: .queueFull, on: side, at: now, into: &actions)
            interrupt(sender, ports: ports, from: side.other, at: now, into: &actions)
        } else {
            paceDeadline = min(due, paceDeadline ?? due)
        }
        return false
    }
}
