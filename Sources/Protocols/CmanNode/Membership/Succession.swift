import CmanWire
import EngineKit

extension CmanNode {
    /// Replaces an earlier process of this node that was killed before it answered the ENDTRANS of `master`, which may
    /// otherwise wait forever (docs/protocol/cman-membership.md#b6). `members` is the membership after the transition,
    /// including this node. Call it instead of `join` when a copy of ENDTRANS arrives, and then pass in that datagram.
    package mutating func succeed(
        among members: [CmanMember],
        master: UInt32,
        at now: Instant,
        into effects: inout CmanEffects
    ) {
        self.now = now
        guard case .idle = role else { return }
        // The members know the predecessor's last sequence number, and would drop a message that reuses it as a
        // duplicate.
        sequence = UInt16(truncatingIfNeeded: random.next())
        adoptTable(members)
        enterTransition(.client(master: master, view: ViewComparison()), into: &effects)
        timers[.transition] = now + configuration.timers.transition
        startHellos()
    }

    /// Becomes a member among `members` without joining.
    mutating func adoptTable(_ members: [CmanMember]) {
        table.setOwnID(configuration.wantedNodeID)
        table[0].state = .member
        for member in members where member.id != id && table.index(ofID: member.id) == nil {
            table.add(
                NodeRecord(
                    id: member.id,
                    name: Array(member.name.utf8),
                    votes: member.votes,
                    expectedVotes: member.expectedVotes,
                    state: member.state,
                    addresses: member.addresses.map { CmanSocketAddress($0) },
                    endpoints: member.addresses,
                    lastHello: now
                )
            )
        }
    }
}
