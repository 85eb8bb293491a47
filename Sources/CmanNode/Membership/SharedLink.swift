import EngineKit

/// What a node knows of its link when other members live on the same host, as the proxies of a bridge do.
///
/// The original takes whoever is silent for dead, tells him to leave, and tells all others that he is gone. It speaks for itself alone: if its
/// own cable was pulled, the others have given it up and hear none of that. Behind one cable with many members it ends a healthy cluster, one
/// member after the other. So such a node
///
/// - leaves it to members with a link of their own to notice silence, and never tells a stranger to leave;
/// - takes a member that does not acknowledge for dead only while it hears another one; when it hears nobody, it leaves by itself;
/// - leaves where its view differs from that of a member with a link of its own, instead of voting against it;
/// - leaves it to such a member to master transitions when a quorum device has votes, which it does not see itself.
struct SharedLink: Sendable {
    /// Ids of the other members on this host.
    var companions: Set<UInt32>
    /// When members of other hosts, from which nothing is awaited, were heard first and last since the message that waits for acknowledgements
    /// went out.
    var witnessed: (first: Instant, last: Instant)?
    /// Votes that the last master with a link of its own counted beyond those of the members: its quorum device's.
    var deviceVotes: UInt32 = 0
}

/// What follows from missing acknowledgements.
enum SilenceVerdict {
    /// Those who are silent are dead.
    case dead
    /// It cannot be told yet.
    case unknown
    /// It is this node that nobody hears.
    case cutOff
}

extension CmanNode {
    /// From now on the members `companions` live on the same host as this node, behind the same cable.
    package mutating func shareLink(with companions: Set<UInt32>) {
        if sharedLink == nil { sharedLink = SharedLink(companions: companions) } else { sharedLink?.companions = companions }
    }

    /// Whether `node` has a link that this node has not.
    func hasOwnLink(_ node: UInt32) -> Bool { sharedLink.map { !$0.companions.contains(node) } ?? true }

    /// Whether this node takes `node` for dead when it has said no HELLO for too long.
    func judgesSilence(of node: UInt32) -> Bool { sharedLink == nil || !hasOwnLink(node) }

    private func isAwaited(_ record: NodeRecord, for message: OutstandingMessage) -> Bool {
        record.state != .dead && !record.isSelf && record.lastSent == message.sequence && record.lastAcknowledged != message.sequence
    }

    /// A datagram of the node at `index` has come: the link works.
    mutating func noteWitness(_ index: Int) {
        guard let link = sharedLink, let outstanding, !link.companions.contains(table[index].id), !isAwaited(table[index], for: outstanding)
        else { return }
        sharedLink?.witnessed = (link.witnessed?.first ?? now, now)
    }

    /// What it means that `message` has not been acknowledged by all for as long as a node may take.
    func verdict(on message: OutstandingMessage) -> SilenceVerdict {
        guard let sharedLink, !message.message.isQuestion,
            table.records.contains(where: { isAwaited($0, for: message) && !sharedLink.companions.contains($0.id) })
        else { return .dead }
        let timers = configuration.timers
        if let witnessed = sharedLink.witnessed, now - witnessed.last <= timers.retransmit,
            now - witnessed.first >= timers.retransmit * Int64(timers.maxRetries) / 2
        {
            return .dead
        }
        return now - message.launched < timers.deadNode ? .unknown : .cutOff
    }

    // MARK: Quorum devices

    /// All members take the votes that a master counts, and only whoever has a quorum device sees whether it works
    /// (docs/protocol/cman-membership.md#quorum).
    mutating func noteDeviceVotes(_ outcome: TransitionOutcome) {
        guard sharedLink != nil, !outcome.isMaster, let master = outcome.master, hasOwnLink(master) else { return }
        let votes = table.records.reduce(0) { $1.state == .member ? $0 + UInt32($1.votes) : $0 }
        sharedLink?.deviceVotes = outcome.totalVotes > votes ? outcome.totalVotes - votes : 0
    }

    /// Who masters a transition in place of this node, which would take the votes of a quorum device from the cluster.
    var deputy: UInt32? {
        guard case .member = role, let sharedLink, sharedLink.deviceVotes > 0 else { return nil }
        return table.records.lazy.filter { $0.state == .member && !$0.isSelf && $0.id != 0 && hasOwnLink($0.id) }.map(\.id).min()
    }
}
