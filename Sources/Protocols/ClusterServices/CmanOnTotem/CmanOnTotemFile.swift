import EngineKit
import TotemWire

/// The settings that the daemons reload from a new version of cluster.conf.
public struct CmanOnTotemFile: Sendable, Hashable {
    /// `config_version`.
    public var version: UInt32
    /// Votes of every configured node.
    public var votes: [UInt32: UInt32]
    /// `expected_votes`; nil if the file does not set it.
    public var expectedVotes: UInt32?
    /// `two_node`.
    public var twoNode: Bool

    public init(version: UInt32, votes: [UInt32: UInt32], expectedVotes: UInt32? = nil, twoNode: Bool = false) {
        self.version = version
        self.votes = votes
        self.expectedVotes = expectedVotes
        self.twoNode = twoNode
    }
}

/// Changes to cluster.conf while the cluster runs (docs/protocol/cman-on-totem.md#clusterconf-changes). A node that
/// learns of a newer version reloads its own file at once. While the file is still old, the node retries every second,
/// and cannot gain quorum.
extension CmanOnTotemService {
    /// Whether this node's file is older than the other members', and must be reloaded.
    var isOutdated: Bool { wantedVersion > configuration.configVersion }

    /// Applies a file that was reloaded after `.newerConfiguration`, while `isOutdated` or, with `announcing`, because
    /// an administrator asked all members to reload. Returns false if it has nothing new.
    package mutating func reread(
        _ file: CmanOnTotemFile,
        announcing: Bool,
        into outbox: inout Outbox,
        _ effects: inout ProcessorEffects
    ) -> Bool {
        let wasOutdated = isOutdated
        let isNewer = file.version > configuration.configVersion
        if isNewer { apply(file) }
        if isNewer, announcing {
            sendCommand(
                .reconfigure(CmanOnTotemReconfigure(.configVersion, value: file.version, node: Int32(clamping: id))),
                into: &outbox
            )
        }
        switch configuration.release {
        // cman2 always recalculates for a TRANSITION, and never otherwise.
        case .cman2 where wasOutdated: recalculate(allowDecrease: false, into: &outbox, &effects)
        case .cman3 where isNewer: recalculate(allowDecrease: true, into: &outbox, &effects)
        case .cman2, .cman3: reportQuorum(into: &effects)
        }
        let transitions = unreadTransitions
        unreadTransitions.removeAll()
        for (sender, transition) in transitions { decideAdmission(transition, from: sender, into: &outbox, &effects) }
        return isNewer
    }

    private mutating func apply(_ file: CmanOnTotemFile) {
        configuration.configVersion = file.version
        configuration.twoNode = file.twoNode
        if configuration.votesInFile != nil { configuration.votesInFile = file.votes[id] }
        for (node, votes) in file.votes {
            nodes[node, default: CmanOnTotemNode(expectedVotes: configuration.expectedVotes)].votes = votes
            if let expected = file.expectedVotes { nodes[node]?.expectedVotes = expected }
        }
        guard configuration.release == .cman3 else {
            if let expected = file.expectedVotes { capExpectedVotes { min($0, expected) } }
            return
        }
        let expected = file.expectedVotes ?? file.votes.values.reduce(0, &+)
        capExpectedVotes { min($0, expected) }
        for (node, known) in nodes {
            if file.votes[node] != nil {
                nodes[node]?.flags.insert(.reread)
            } else if known.state == .dead, node != id {
                nodes[node] = nil
            } else {
                nodes[node]?.flags.remove(.reread)
            }
        }
    }
}
