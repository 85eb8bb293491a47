import Dissection
import TotemWire

/// Holds the flag QUORATE against the votes (docs/protocol/votequorum.md#quorum). A node sends it while a ring forms,
/// so it may be the state of the ring before, or count the votes that have arrived since.
struct QuorumInvariant {
    private struct Ring {
        /// The ring that each member comes from.
        var origins: [UInt32: RingID] = [:]
        var reports: [UInt32: VoteQuorumNodeInfo] = [:]
        /// The capture has all mcasts up to this one.
        var recordedUpTo: UInt32 = 0
        var lastReport: UInt32 = 0
        /// How many tokens in a row have said that all members have the reports.
        var confirmations = 0

        var isSettled: Bool { !origins.isEmpty && reports.count == origins.count && confirmations > origins.count }
    }

    private var rings: [RingID: Ring] = [:]
    private var highestExpected = 0
    private var hasDevice = false

    mutating func follow(_ packet: Dissection) {
        guard let id = packet.ring else { return }
        let facts = packet.facts
        if packet.message.isEqual(to: "commit-token"), facts.formerRings.count == facts.processors.count {
            let origins = zip(facts.processors, facts.formerRings)
            rings[id, default: Ring()].origins = Dictionary(origins) { first, _ in first }
        } else if packet.message.isEqual(to: "mcast"), rings[id]?.recordedUpTo == facts.sequence &- 1 {
            rings[id]?.recordedUpTo = facts.sequence
        } else if packet.message.isEqual(to: "token"), facts.repetition == nil {
            var ring = rings[id] ?? Ring()
            ring.confirmations = facts.allReceivedUpTo >= ring.lastReport ? ring.confirmations + 1 : 0
            rings[id] = ring
        }
    }

    /// `info` is about its sender.
    mutating func contradiction(in info: VoteQuorumNodeInfo, of packet: Dissection) -> String? {
        let flags = VoteQuorumFlags(rawValue: info.flags)
        let node = info.nodeid
        highestExpected = max(highestExpected, Int(info.expectedVotes))
        if flags.contains(.qdeviceRegistered) { hasDevice = true }
        guard let id = packet.ring, !packet.facts.recovers, var ring = rings[id] else { return nil }
        let isFirst = ring.reports.updateValue(info, forKey: node) == nil
        ring.lastReport = packet.facts.sequence
        ring.confirmations = 0
        rings[id] = ring
        guard isFirst, !hasDevice, let origin = ring.origins[node] else { return nil }
        let companions = ring.origins.filter { $0.value == origin }.keys
        // A node that is alone may form its ring without a packet.
        let wasAlone =
            rings[origin].map { $0.origins.count == 1 }
            ?? (companions.count == 1 && origin.representative == node && ring.origins.count > 1)
        guard wasAlone || rings[origin]?.isSettled == true else { return nil }
        let former = wasAlone ? [:] : rings[origin]?.reports ?? [:]
        if flags.contains(.quorate) {
            let known = former.merging(ring.reports) { $0.votes > $1.votes ? $0 : $1 }.values
            let votes = known.reduce(0) { $0 + Int($1.votes) }
            let expected = known.reduce(info.expectedVotes) { min($0, $1.expectedVotes) }
            // With two_node or a tie-breaker, half of the votes can be enough.
            guard ring.recordedUpTo >= ring.lastReport, 2 * votes < Int(expected) else { return nil }
            return "node \(node) says QUORATE, but knows of only \(votes) of \(expected) expected votes"
        }
        func kept(_ node: UInt32) -> UInt32 { min(former[node]?.votes ?? 0, ring.reports[node]?.votes ?? .max) }
        let votes = companions.reduce(0) { $0 + Int(kept($1)) }
        let expected = max(highestExpected, former.values.reduce(0) { $0 + Int($1.votes) })
        guard flags.isDisjoint(with: [.waitForAllStatus, .first]), 2 * votes > expected else { return nil }
        return "node \(node) does not say QUORATE, but has kept \(votes) of \(expected) expected votes"
    }

    /// Votes that were changed within a ring no longer match its reports.
    mutating func noteReconfiguration(in packet: Dissection) {
        if let id = packet.ring { rings[id]?.origins = [:] }
    }
}
