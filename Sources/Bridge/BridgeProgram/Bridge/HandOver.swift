import EngineKit
import Sides
import WireFormat

/// The queue of packets between the Totem proxies of this process. They are handed over in memory
/// (docs/protocol/totem-member.md#several-members-on-one-host), because passing the token through the kernel costs
/// several times as much as processing it.
///
/// The packet order is the same as for processors on separate hosts:
/// - Only the token holder sends messages. Once the token is in this process, everything that other hosts sent before
///   it is pending at the sockets, so these are read first: `BridgeSockets.nextDeadline` makes the handover a due
///   timer, and `EventLoop` reads pending input before it runs timers. That costs one system call when a token enters
///   the process, whatever the number of proxies.
/// - A token from another host does not overtake the queue: it is appended.
/// - A proxy sees another proxy's messages before the token that followed them.
///
/// Of the JOINs queued between two proxies, only the last is delivered. Each carries its sender's whole state, and goes
/// to every other proxy twenty times a second; a thread that fell behind would process ever older ones, and no ring
/// would form.
///
/// An engine is never called from within another engine's call. Each turn of the event loop delivers a bounded number
/// of packets, so that an idle ring of only proxies cannot starve the sockets and timers. The memory is reused.
final class HandOver {
    private struct Passage: Sendable, Hashable {
        var source: Endpoint
        var arrival: BridgeArrival
        var isJoin: Bool
    }

    private var waiting = Effects<Passage, Never>()
    /// The packets being delivered. Those that they cause go into `waiting`.
    private var current = Effects<Passage, Never>()
    private var position = 0
    /// The index of each passage's last JOIN in `waiting`, and in `current`.
    private var waitingJoins: [Passage: Int] = [:]
    private var currentJoins: [Passage: Int] = [:]

    /// Datagrams handed over.
    private(set) var count: UInt64 = 0
    /// Datagrams dropped because the queue was full, as at a socket that is not read in time.
    private(set) var lost: UInt64 = 0

    /// Many times the output of one token visit, which is `window_size` messages for every other proxy.
    static let capacity = 16_384
    /// Datagrams per turn of the event loop, which take a few tenths of a millisecond.
    static let turn = 64

    var isEmpty: Bool { position == current.effects.count && waiting.isEmpty }

    /// Adds a copy of a datagram that `source` sends.
    func add(_ datagram: UnsafeRawBufferPointer, from source: Endpoint, to arrival: BridgeArrival, isJoin: Bool = false)
    {
        guard waiting.effects.count < Self.capacity else {
            lost += 1
            return
        }
        let passage = Passage(source: source, arrival: arrival, isJoin: isJoin)
        if isJoin { waitingJoins[passage] = waiting.effects.count }
        waiting.transmit(waiting.keep(datagram), to: passage)
    }

    /// Delivers the queued packets, and those that they cause, up to the limit for one turn.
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
            guard position < current.effects.count, case .transmit(let range, let passage) = current.effects[position]
            else { return }
            position += 1
            if passage.isJoin, currentJoins[passage] != position - 1 { continue }
            count += 1
            current.withBytes(range) { body($0, passage.source, passage.arrival) }
        }
    }
}
