import CmanWire
import EngineKit

extension CmanNode {
    /// Takes the place of a process of the same node that was killed before it answered the ENDTRANS of `master`, which waits for that answer and
    /// can wait for ever (docs/protocol/cman-membership.md#b6). `members` are all who are members once the transition is over, this node included.
    /// To be called before `join`, and in its stead, when a copy of ENDTRANS has come; it is handed in next.
    package mutating func succeed(among members: [CmanMember], master: UInt32, at now: Instant, into effects: inout CmanEffects) {
        self.now = now
        guard case .idle = role else { return }
        // The others know the predecessor's last number, and would take a message with the same one for a copy.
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
