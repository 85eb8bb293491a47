import EngineKit
import TotemWire

/// Votes and quorum as cman computes them (docs/protocol/cman-on-totem.md#quorum).
extension CmanOnTotemService {
    /// Votes of the members and of the quorum device.
    private var presentVotes: UInt32 {
        nodes.values.reduce(deviceVotes) { $1.state == .member ? $0 &+ $1.votes : $0 }
    }

    /// The current quorum.
    package var current: CmanOnTotemQuorum {
        let members = nodes.filter { $0.value.state == .member }
        return CmanOnTotemQuorum(
            quorum: quorum,
            totalVotes: presentVotes,
            expectedVotes: members.values.map(\.expectedVotes).max() ?? 0,
            isQuorate: isQuorate,
            votes: members.mapValues(\.votes)
        )
    }

    /// The votes needed for quorum. If `expectedVotes` is 0, uses the highest value among the members.
    private func calculate(allowDecrease: Bool, expectedVotes: UInt32) -> UInt32 {
        let members = nodes.values.filter { $0.state == .member }
        let expected = expectedVotes > 0 ? expectedVotes : members.map(\.expectedVotes).max() ?? 0
        var needed = max((expected &+ 2) / 2, (presentVotes &+ 2) / 2)
        if !allowDecrease { needed = max(needed, quorum) }
        return configuration.twoNode && members.count <= 2 ? 1 : needed
    }

    /// Recalculates quorum. Disallowed nodes are killed when it is regained
    /// (docs/protocol/cman-on-totem.md#disallowed-nodes).
    mutating func recalculate(
        allowDecrease: Bool,
        byCurrentNodes: Bool = false,
        into outbox: inout Outbox,
        _ effects: inout ProcessorEffects
    ) {
        let count = nodes.values.reduce(0) { $1.state == .member || $1.state == .leaving ? $0 + 1 : $0 }
        let expected: UInt32 = byCurrentNodes ? UInt32(count) : 0
        quorum = calculate(allowDecrease: allowDecrease, expectedVotes: expected)
        // cman2 does not store the expected votes that it calculated with (docs/protocol/cman-on-totem.md#quorum).
        if expected > 0, configuration.release == .cman3 { capExpectedVotes { _ in expected } }
        let wasQuorate = isQuorate
        isQuorate = quorum <= presentVotes && !isOutdated
        if isQuorate, !wasQuorate {
            for node in nodes.keys.sorted() where nodes[node]?.state == .disallowed {
                kill(node, reason: .rejoin, into: &outbox)
            }
        }
        reportQuorum(into: &effects)
    }

    /// Reports the quorum if any of its values has changed.
    mutating func reportQuorum(into effects: inout ProcessorEffects) {
        let quorum = current
        guard quorum != lastReport else { return }
        lastReport = quorum
        effects.report(.cman(.quorum(quorum)))
    }

    mutating func capExpectedVotes(_ body: (UInt32) -> UInt32) {
        for (id, node) in nodes where node.state == .member { nodes[id]?.expectedVotes = body(node.expectedVotes) }
    }

    /// Applies a change that an administrator made on `sender`.
    mutating func receive(
        _ order: CmanOnTotemReconfigure,
        from sender: UInt32,
        into outbox: inout Outbox,
        _ effects: inout ProcessorEffects
    ) {
        guard let node = UInt32(exactly: order.nodeID), nodes[node] != nil else { return }
        switch CmanOnTotemReconfigure.Parameter(rawValue: order.param) {
        case .expectedVotes:
            sightings.add(.expectedVotes(order.value, by: sender), from: sender, into: &effects)
            nodes[node]?.expectedVotes = order.value
            capExpectedVotes { min($0, order.value) }
            recalculate(allowDecrease: true, into: &outbox, &effects)
        case .nodeVotes:
            nodes[node]?.votes = order.value
            recalculate(allowDecrease: true, into: &outbox, &effects)
        case .configVersion:
            guard order.value > configuration.configVersion else { return }
            // cman2 accepts whatever version it finds in the file.
            if configuration.release == .cman3 { wantedVersion = max(wantedVersion, order.value) }
            effects.report(.cman(.newerConfiguration(order.value, of: sender)))
        case .ccs, nil:
            break
        }
    }

    // MARK: Commands

    /// Asks every member to expect `votes`; false when the daemon would refuse: quorum would be lost, or not be a
    /// majority.
    package mutating func reconfigure(expectedVotes votes: UInt32, into outbox: inout Outbox) -> Bool {
        let needed = calculate(allowDecrease: true, expectedVotes: votes)
        guard !seesDisallowed, needed >= presentVotes / 2, needed <= presentVotes else { return false }
        capExpectedVotes { min($0, votes) }
        sendCommand(
            .reconfigure(CmanOnTotemReconfigure(.expectedVotes, value: votes, node: Int32(clamping: id))),
            into: &outbox
        )
        return true
    }

    /// Asks every member to count `votes` for `node`; false when the daemon would refuse: the node is unknown, or
    /// quorum would be lost.
    package mutating func reconfigure(
        votes: UInt32,
        of node: UInt32,
        into outbox: inout Outbox,
        _ effects: inout ProcessorEffects
    ) -> Bool {
        guard let old = nodes[node]?.votes else { return false }
        nodes[node]?.votes = votes
        let needed = calculate(allowDecrease: true, expectedVotes: 0)
        guard needed >= presentVotes / 2, needed <= presentVotes else {
            nodes[node]?.votes = old
            return false
        }
        announce(votes: votes, of: node, into: &outbox, &effects)
        return true
    }

    /// See `ClusterProcessor.announce(votes:of:at:into:)`.
    mutating func announce(votes: UInt32, of node: UInt32, into outbox: inout Outbox, _ effects: inout ProcessorEffects)
    {
        nodes[node]?.votes = votes
        if node == id { configuration.mayHaveChangedVotes = true }
        recalculate(allowDecrease: true, into: &outbox, &effects)
        send(votes: votes, of: node, into: &outbox)
    }

    /// The TRANSITION of cman 2 has no votes. A member counts those of its file, or those that it was last told, even
    /// by an earlier proxy. So a proxy tells it before it becomes a member.
    func repeatOwnVotes(into outbox: inout Outbox) {
        guard let votesInFile = configuration.votesInFile, let votes = nodes[id]?.votes,
            votes != votesInFile || configuration.mayHaveChangedVotes
        else { return }
        send(votes: votes, of: id, into: &outbox)
    }

    /// A proxy that has sent its LEAVE does not pass its votes on to the node itself, which may join next.
    func restoreOwnVotes(into outbox: inout Outbox) {
        guard let votesInFile = configuration.votesInFile, nodes[id]?.votes != votesInFile else { return }
        send(votes: votesInFile, of: id, into: &outbox)
    }

    private func send(votes: UInt32, of node: UInt32, into outbox: inout Outbox) {
        sendCommand(
            .reconfigure(CmanOnTotemReconfigure(.nodeVotes, value: votes, node: Int32(clamping: node))),
            into: &outbox
        )
    }

    /// The quorum device of this node has `votes`, or is gone when they are 0.
    package mutating func setQuorumDevice(votes: UInt32, into outbox: inout Outbox, _ effects: inout ProcessorEffects) {
        deviceVotes = votes
        recalculate(allowDecrease: false, into: &outbox, &effects)
    }
}
