import Bridging
import CmanNode
import EngineKit

/// Tracks which messages of native members have been accepted, and which proxies owe an acknowledgement for them.
///
/// Every proxy gets its own copy of a broadcast, at its own time, perhaps only by a retransmission. The sender has at
/// most one reliable message in flight (docs/protocol/cman.md#acknowledgements) and its numbers increase, so one record
/// per sender distinguishes a copy from a new message.
package struct ReceivedMessages: Sendable {
    /// How to handle a message that a proxy received.
    package enum Verdict: Sendable, Hashable {
        /// Report it; `receipt` is set when its sender waits.
        case new(Receipt?)
        /// It was reported; its acknowledgement, if it wants one, is held with the others.
        case copy
        /// It was reported and is released: acknowledge at once.
        case released
        /// An old copy that the network delayed. It must not be acknowledged: the sender would count that for a later
        /// message.
        case stale
    }

    private struct Reliable {
        var sequence: UInt16
        var receipt: Receipt?
        /// The proxies that hold an acknowledgement for it.
        var held: [(proxy: UInt32, tag: CmanTag)] = []
        /// When it was accepted. Nil if an earlier bridge process accepted it: the sender may have restarted since, so
        /// its numbers do not indicate age.
        var arrival: Instant?
    }

    private struct Unreliable {
        var sequence: UInt16
        var arrival: Instant
    }

    /// How long the network may delay a copy. A sender numbers everything that it sends, including HELLOs and messages
    /// to other nodes, so after a pause its next message may have any number (docs/protocol/cman.md#acknowledgements).
    private static let longestDelay = Interval.seconds(10)

    private var reliable: [UInt32: Reliable] = [:]
    private var unreliable: [UInt32: Unreliable] = [:]
    private var senders: [Receipt: UInt32] = [:]
    private var lastReceipt: UInt64 = 0

    /// Restores the last sequence numbers that an earlier process accepted.
    package init(restoring sequences: [UInt32: UInt16]) {
        reliable = sequences.mapValues { Reliable(sequence: $0) }
    }

    /// The restored sequence numbers of the senders that have sent nothing since.
    package var restored: [UInt32: UInt16] { reliable.compactMapValues { $0.arrival == nil ? $0.sequence : nil } }

    /// The number of the last reliable message that was accepted from each sender.
    var lastSequences: [UInt32: UInt16] { reliable.mapValues(\.sequence) }

    /// A proxy has joined, so no copy of an old message can come: its sender has since passed the barrier of that join.
    /// A sender may have restarted while no proxy was a member, and a new message could have the old one's number.
    package mutating func forgetOldMessages(at now: Instant) {
        reliable = reliable.filter { _, last in
            last.receipt != nil || last.arrival.map { now - $0 < Self.longestDelay } ?? false
        }
    }

    /// Proxy `proxy` received `message` of a native member at `now`.
    package mutating func receive(_ message: CmanUserMessage, by proxy: UInt32, at now: Instant) -> Verdict {
        guard let tag = message.heldAcknowledgement else { return receiveUnreliable(message, at: now) }
        if let sequence = reliable[message.source]?.sequence {
            let age = Int16(bitPattern: message.sequence &- sequence)
            if age == 0 {
                guard reliable[message.source]?.receipt != nil else { return .released }
                reliable[message.source]?.held.append((proxy, tag))
                return .copy
            }
            if age < 0, let arrival = reliable[message.source]?.arrival, now - arrival < Self.longestDelay {
                return .stale
            }
            if let receipt = reliable[message.source]?.receipt { senders[receipt] = nil }
        }
        lastReceipt += 1
        let receipt = Receipt(lastReceipt)
        senders[receipt] = message.source
        reliable[message.source] = Reliable(
            sequence: message.sequence,
            receipt: receipt,
            held: [(proxy, tag)],
            arrival: now
        )
        return .new(receipt)
    }

    /// A message without acknowledgement may overtake a reliable one, so that it has a record of its own.
    private mutating func receiveUnreliable(_ message: CmanUserMessage, at now: Instant) -> Verdict {
        if let last = unreliable[message.source], now - last.arrival < Self.longestDelay,
            Int16(bitPattern: message.sequence &- last.sequence) <= 0
        {
            return .stale
        }
        unreliable[message.source] = Unreliable(sequence: message.sequence, arrival: now)
        return .new(nil)
    }

    /// Releases a message, and returns the proxies that must acknowledge it now. Empty if the sender has given up on
    /// it.
    package mutating func release(_ receipt: Receipt) -> [(proxy: UInt32, tag: CmanTag)] {
        guard let sender = senders.removeValue(forKey: receipt), reliable[sender]?.receipt == receipt else { return [] }
        defer {
            reliable[sender]?.receipt = nil
            reliable[sender]?.held = []
        }
        return reliable[sender]?.held ?? []
    }

    /// Forgets `node`, which has rejoined or is gone.
    package mutating func forget(_ node: UInt32, keepRestored: Bool) {
        if keepRestored, let known = reliable[node], known.arrival == nil { return }
        if let receipt = reliable.removeValue(forKey: node)?.receipt { senders[receipt] = nil }
        unreliable[node] = nil
    }
}
