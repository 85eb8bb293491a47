import Bridging
import CmanNode
import EngineKit
import WireFormat

/// Tracks which messages of native members have been accepted, and which proxies owe an acknowledgement for them.
///
/// Every proxy gets its own copy of a broadcast, at its own time, perhaps only by a retransmission. The sender has at
/// most one reliable message in flight (docs/protocol/cman.md#acknowledgements), so one record per sender
/// distinguishes a copy from a new message. It also numbers what it sends to other nodes and to itself, so a new message
/// can have any number, even that of the last one.
package struct ReceivedMessages: Sendable {
    /// How to handle a message that a proxy received.
    package enum Verdict: Sendable, Hashable {
        /// Report it; `receipt` is set when its sender waits.
        case new(Receipt?)
        /// It was reported; its acknowledgement, if it wants one, is held with the others.
        case copy
        /// It was reported and is released: acknowledge at once.
        case released
        /// Probably an old copy that the network delayed. It must not be acknowledged: the sender would count that for
        /// a later message. If it is new after all, a retransmission will be accepted.
        case stale
    }

    private struct Identity: Equatable {
        var sequence: UInt16
        /// Zero if an earlier release has stored only the number.
        var digest: UInt32

        /// FNV-1a, because the next process must arrive at the same value.
        static func digest(of message: CmanUserMessage, _ payload: UnsafeRawBufferPointer) -> UInt32 {
            var digest = FNV32()
            digest.add(message.target)
            digest.add(UInt32(message.targetPort))
            digest.add(bytes: payload)
            return max(1, digest.value)
        }

        func mayEqual(_ other: Identity) -> Bool {
            sequence == other.sequence && (digest == other.digest || digest == 0)
        }
    }

    private struct Reliable {
        var identity: Identity
        var receipt: Receipt?
        /// The proxies that hold an acknowledgement for it.
        var held: [(proxy: UInt32, tag: CmanTag)] = []
        /// When it was accepted. Nil if an earlier bridge process accepted it.
        var arrival: Instant?
        /// For such a message: when its sender was first seen to have gone on to another message.
        var superseded: Instant?
    }

    private let timers: CmanTimers
    private var reliable: [UInt32: Reliable] = [:]
    /// A message without acknowledgement may overtake a reliable one, so it has a record of its own.
    private var unreliable: [UInt32: (identity: Identity, arrival: Instant)] = [:]
    private var senders: [Receipt: UInt32] = [:]
    private var lastReceipt: UInt64 = 0

    /// Restores the last sequence numbers that an earlier process accepted.
    package init(restoring sequences: [UInt32: UInt16], digests: [UInt32: UInt32] = [:], timers: CmanTimers) {
        self.timers = timers
        for (sender, sequence) in sequences {
            reliable[sender] = Reliable(identity: Identity(sequence: sequence, digest: digests[sender] ?? 0))
        }
    }

    /// The restored sequence numbers that have no digest, of the senders that have sent nothing since.
    package var restored: [UInt32: UInt16] {
        reliable.compactMapValues { $0.identity.digest == 0 && $0.superseded == nil ? $0.identity.sequence : nil }
    }

    /// The digest of the last reliable message of `sender` if that has this number, and otherwise zero.
    func digest(of sequence: UInt16, from sender: UInt32) -> UInt32 {
        guard let identity = reliable[sender]?.identity, identity.sequence == sequence else { return 0 }
        return identity.digest
    }

    /// The number of the last reliable message that was accepted from each sender.
    var lastSequences: [UInt32: UInt16] { reliable.mapValues(\.identity.sequence) }
    var lastDigests: [UInt32: UInt32] { reliable.mapValues(\.identity.digest).filter { $0.value != 0 } }

    /// A proxy has joined, so no copy of an old message can come: its sender has since passed the barrier of that join.
    /// A sender may have restarted while no proxy was a member, and a new message could have the old one's number.
    package mutating func forgetRestored() { reliable = reliable.filter { $0.value.arrival != nil } }

    /// `sender` has sent a reliable message of any kind to anybody, so it no longer repeats an earlier one.
    mutating func overhear(_ sequence: UInt16, from sender: UInt32, at now: Instant) {
        guard let last = reliable[sender], last.arrival == nil, last.superseded == nil,
            last.identity.sequence &- sequence > Continuity.longestLag
        else { return }
        reliable[sender]?.superseded = now
    }

    /// Proxy `proxy` received `message` of a native member at `now`.
    package mutating func receive(
        _ message: CmanUserMessage,
        payload: UnsafeRawBufferPointer,
        by proxy: UInt32,
        at now: Instant
    ) -> Verdict {
        let identity = Identity(sequence: message.sequence, digest: Identity.digest(of: message, payload))
        guard let tag = message.heldAcknowledgement else {
            let last = unreliable.updateValue((identity, now), forKey: message.source)
            let isCopy = last.map { $0.identity == identity && now - $0.arrival < timers.longestReordering } ?? false
            return isCopy ? .copy : .new(nil)
        }
        if let verdict = reliable[message.source].flatMap({ recognise(identity, after: $0, at: now) }) {
            if verdict == .copy { reliable[message.source]?.held.append((proxy, tag)) }
            return verdict
        }
        if let receipt = reliable[message.source]?.receipt { senders[receipt] = nil }
        lastReceipt += 1
        let receipt = Receipt(lastReceipt)
        senders[receipt] = message.source
        reliable[message.source] = Reliable(identity: identity, receipt: receipt, held: [(proxy, tag)], arrival: now)
        return .new(receipt)
    }

    /// Returns nil for a new message.
    private func recognise(_ identity: Identity, after last: Reliable, at now: Instant) -> Verdict? {
        let lag = last.identity.sequence &- identity.sequence
        let mayBeCopy = last.identity.mayEqual(identity)
        if let since = last.superseded { return mayBeCopy && now - since < timers.longestReordering ? .stale : nil }
        guard let arrival = last.arrival else { return mayBeCopy ? .released : nil }
        // A copy can have waited in the socket for as long as the members tolerate a stalled bridge.
        if identity == last.identity, now - arrival < timers.deadNode + timers.hello {
            return last.receipt == nil ? .released : .copy
        }
        return (1...Continuity.longestLag).contains(lag) && now - arrival < timers.longestReordering ? .stale : nil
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
