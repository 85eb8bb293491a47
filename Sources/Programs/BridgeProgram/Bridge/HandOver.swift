import EngineKit
import Sides
import WireFormat

/// What the Totem proxies of this process send to each other, oldest first. It is handed over in memory
/// (docs/protocol/totem-member.md#several-members-on-one-host): a hop of the token through the kernel costs several times what its
/// processor does.
///
/// Nobody can tell the proxies from processors on hosts of their own, because the order stays what it would be there:
/// - Only the holder of a token sends messages. Once the token is in this process, all that other hosts sent before it waits at the sockets.
///   So these are read first: `BridgeSockets.nextDeadline` makes handing over a timer that is due, and `EventLoop` reads what waits before
///   timers. That costs one system call when a token comes into the process, whatever the number of proxies.
/// - A token from another host does not overtake what waits here: it goes to the end.
/// - A proxy sees the messages of another one before the token that followed them.
///
/// Of the JOINs that wait between two proxies only the last one is handed over. Each tells all that its sender knows, and goes to every other
/// proxy twenty times a second: one thread that falls behind would work on older and older ones, and no ring would form.
///
/// An engine is never called from within another's call, and a turn of the event loop hands over a bounded number, so that an idle ring of
/// proxies alone does not keep the loop from its sockets and timers. The memory is reused.
final class HandOver {
    private struct Passage: Sendable, Hashable {
        var source: Endpoint
        var arrival: BridgeArrival
        var isJoin: Bool
    }

    private var waiting = Effects<Passage, Never>()
    /// What is being handed over; what comes of that waits in the other one.
    private var current = Effects<Passage, Never>()
    private var position = 0
    /// Where the last JOIN of each passage stands in `waiting`, and in `current`.
    private var waitingJoins: [Passage: Int] = [:]
    private var currentJoins: [Passage: Int] = [:]

    /// Datagrams handed over.
    private(set) var count: UInt64 = 0
    /// Datagrams for which there was no room: lost, as at a socket that is not read in time.
    private(set) var lost: UInt64 = 0

    /// Many times what a visit of the token brings: `window_size` messages for every other proxy.
    static let capacity = 16_384
    /// Datagrams in a turn of the event loop: some tenths of a millisecond.
    static let turn = 64

    /// Whether nothing waits.
    var isEmpty: Bool { position == current.effects.count && waiting.isEmpty }

    /// Adds a copy of a datagram that `source` sends.
    func add(_ datagram: UnsafeRawBufferPointer, from source: Endpoint, to arrival: BridgeArrival, isJoin: Bool = false) {
        guard waiting.effects.count < Self.capacity else {
            lost += 1
            return
        }
        let passage = Passage(source: source, arrival: arrival, isJoin: isJoin)
        if isJoin { waitingJoins[passage] = waiting.effects.count }
        waiting.transmit(waiting.keep(datagram), to: passage)
    }

    /// Hands over what waits, and what comes of it, up to the end of the turn.
    func run(_ body: (UnsafeRawBufferPointer, Endpoint, BridgeArrival) -> Void) {
        let end = count + UInt64(Self.turn)
        while count < end {
            if position == current.effects.count {
                current.removeAll()
                position = 0
                swap(&current, &waiting)
                if !currentJoins.isEmpty { currentJoins.removeAll(keepingCapacity: true) }
                swap(&currentJoins, &waitingJoins)
            }
            guard position < current.effects.count, case .transmit(let range, let passage) = current.effects[position] else { return }
            position += 1
            if passage.isJoin, currentJoins[passage] != position - 1 { continue }
            count += 1
            current.withBytes(range) { body($0, passage.source, passage.arrival) }
        }
    }
}
