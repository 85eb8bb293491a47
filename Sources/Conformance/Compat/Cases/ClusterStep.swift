/// One of the two builds of a pair.
package enum BuildRole: String, Sendable, CaseIterable {
    case old, new

    package var other: BuildRole { self == .old ? .new : .old }
}

/// One event in a cluster whose nodes are numbered from 1. After each, the connected nodes must agree on members and
/// quorum, and receive each other's messages in one order.
package enum ClusterStep: Sendable, Hashable, CustomStringConvertible {
    /// A node starts, for the first time or again.
    case start(Int)
    /// A node that is down starts with this build.
    case install(Int, BuildRole)
    /// A node shuts down cleanly.
    case leave(Int)
    case kill(Int)
    /// A node is killed, and starts again before the others have lost the token.
    case restartQuickly(Int)
    /// A node that is down starts with an outdated `config_version`, joins, and must exit.
    case joinStale(Int, withClient: Bool)
    /// `config_version` is raised in every file, and node 1 asks for a reload.
    case reload
    /// A node gets SIGSTOP: briefly, or until the others have formed a ring without it.
    case pause(Int, isLong: Bool)
    /// The network splits in two.
    case part([[Int]])
    case heal
    /// One of two networks fails.
    case fail(network: Int)
    /// The failed network recovers.
    case restoreLink
    /// This percentage of all datagrams is lost while every node sends.
    case lose(Int)
    /// This percentage of all datagrams is lost during the following steps.
    case setLoss(Int)
    /// A node is killed while the node `lagging` misses large packets, which the next ring has to recover.
    case killDuringLoss(Int, lagging: Int)
    /// A node is killed when the next node in the ring has sent only some fragments of a message.
    case killMidMessage(Int)
    /// A node is killed during the synchronisation that follows the quick restart of another.
    case killDuringSync(Int, restarting: Int)
    /// The joins that a node has sent so far arrive again, and must not cause a new ring.
    case replayJoins(of: Int)
    /// No client sends for a while, which must not cause a new ring.
    case idle
    /// A node misses more messages than a token can ask for, and must catch up without a new ring.
    case overflowRetransmitList(of: Int)
    /// Every node sends one message of each size.
    case sendEverySize(upTo: Int)
    /// Every node sends this many messages at once.
    case burst(Int, bytes: Int)
    /// An administrator sets the expected votes on a node.
    case expect(Int, by: Int)
    case request(NodeRequest, on: Int)
    /// Every node gets a new authkey, and the first node that can change keys asks for a reload.
    case changeKey
    /// Every node that can do so sends a message in parts, as libcpg does when a message exceeds its IPC buffer.
    case sendInParts
    /// Nothing happens, but these nodes must report this quorum.
    case quorum(RingQuorum, of: [Int])
    case pacemaker(PacemakerStep)
    /// These steps follow each other without waiting for the cluster.
    case overlap([ClusterStep])
    /// Within `overlap`: time passes.
    case wait(milliseconds: Int)
    /// Within `overlap`: a node gets SIGSTOP, or SIGCONT.
    case freeze(Int)
    case thaw(Int)

    package var description: String {
        switch self {
        case .start(let node): "start node \(node)"
        case .install(let node, let role): "start node \(node) with the \(role) build"
        case .leave(let node): "stop node \(node)"
        case .kill(let node): "kill node \(node)"
        case .restartQuickly(let node): "kill and restart node \(node)"
        case .joinStale(let node, _): "start node \(node) with a stale config_version"
        case .reload: "reload the configuration"
        case .pause(let node, let isLong): "pause node \(node) \(isLong ? "beyond the token timeout" : "briefly")"
        case .part(let parts): "partition into \(parts.map { "\($0)" }.joined(separator: " and "))"
        case .heal: "heal the partition"
        case .fail(let network): "cut link \(network)"
        case .restoreLink: "restore the link"
        case .lose: "lose packets"
        case .setLoss(let percent): "set the packet loss to \(percent) %"
        case .killDuringLoss(let node, let lagging): "kill node \(node) while node \(lagging) loses large packets"
        case .killMidMessage(let node): "kill node \(node) while a message is partly sent"
        case .killDuringSync(let node, let other): "restart node \(other), and kill node \(node) during synchronisation"
        case .replayJoins(let node): "replay the joins of node \(node)"
        case .idle: "leave the ring idle"
        case .overflowRetransmitList(let node): "drop a burst of messages to node \(node)"
        case .sendEverySize(let limit): "send messages of every size up to \(limit) bytes"
        case .pacemaker(let step): step.description
        case .burst(let count, let bytes): "send \(count) messages of \(bytes) bytes"
        case .expect(let votes, let node): "set expected votes to \(votes) on node \(node)"
        case .request(let request, let node): "\(request) on node \(node)"
        case .changeKey: "change the key"
        case .sendInParts: "send messages in parts"
        case .quorum(_, let nodes): "check the quorum of \(nodes)"
        case .overlap(let steps): steps.map(\.description).joined(separator: ", ")
        case .wait(let milliseconds): "wait \(milliseconds) ms"
        case .freeze(let node): "pause node \(node)"
        case .thaw(let node): "continue node \(node)"
        }
    }

    static func quorum(_ needed: Int, of expected: Int, _ isQuorate: Bool, _ nodes: [Int]) -> ClusterStep {
        .quorum(RingQuorum(expectedVotes: expected, neededVotes: needed, isQuorate: isQuorate), of: nodes)
    }

    /// The step itself, or those that overlap in it.
    var parts: [ClusterStep] { if case .overlap(let steps) = self { steps } else { [self] } }

    /// Whether it concerns neither members nor votes.
    var leavesQuorumAlone: Bool {
        switch self {
        case .reload, .burst, .request(.leaveGroup, _), .request(.joinGroup, _), .request(.callLeave, _): true
        default: false
        }
    }

    /// The node whose daemon the step ends.
    private var stoppedNode: Int? {
        switch self {
        case .leave(let node), .kill(let node), .request(.kill(let node), _), .request(.shutDown, let node): node
        case .killDuringLoss(let node, _), .killMidMessage(let node), .killDuringSync(let node, _): node
        case .pacemaker(.fence(let node, _)): node
        default: nil
        }
    }

    /// The nodes that run from the beginning: all but those whose first step starts them.
    package static func initialNodes(of steps: [ClusterStep], nodes: Int) -> [Int] {
        (1...nodes).filter { node in
            steps.flatMap(\.parts).first { $0 == .start(node) || $0.stoppedNode == node } != .start(node)
        }
    }
}
