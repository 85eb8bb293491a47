import CmanWire
import EngineKit
import WireFormat

/// The state of the membership machine, with the data specific to each state (docs/protocol/cman-membership.md#states).
enum MembershipRole: Sendable {
    case idle
    /// Listens for HELLO.
    case starting
    /// Announces that it will form a cluster.
    case newCluster(until: Instant)
    /// Has sent JOINREQ.
    case joining(askedAt: Instant)
    /// Received WAIT, and waits for another HELLO.
    case joinWait
    /// Was admitted, and waits for the node list.
    case joinAck(from: Endpoint)
    /// Follows the transition of `master`, which is unknown between JOINCONF and ENDTRANS.
    case client(master: UInt32?, view: ViewComparison)
    /// Waits at the completion barrier with the agreed outcome.
    case completing(TransitionOutcome)
    case member
    case master(MasterPhase)
    case rejected
    case left

    var state: CmanState {
        switch self {
        case .idle: .idle
        case .starting: .starting
        case .newCluster: .newCluster
        case .joining: .joining
        case .joinWait: .joinWait
        case .joinAck: .joinAck
        case .client: .transition
        case .completing(let outcome): outcome.isMaster ? .master : .transitionComplete
        case .member: .member
        case .master: .master
        case .rejected: .rejected
        case .left: .left
        }
    }

    /// Ports above 9 are blocked (docs/protocol/cman.md#user-messages).
    var isInTransition: Bool {
        switch self {
        case .client, .completing, .master: true
        default: false
        }
    }

    /// Takes part in the cluster: acknowledges broadcasts, sends HELLO.
    var takesPart: Bool { isInTransition || isMember }

    var isMember: Bool {
        if case .member = self { true } else { false }
    }
}

/// A master's progress in a transition.
enum MasterPhase: Sendable {
    /// STARTTRANS was sent.
    case start
    /// MASTERVIEW was sent.
    case collect
    /// JOINCONF was sent, and repeated `attempts` times.
    case confirm(attempts: Int)
}

/// How a master's view compares so far; a view may come in several packets.
struct ViewComparison: Sendable {
    var members = 0
    var differs = false
}

/// The contents of ENDTRANS, effective once all nodes have passed the barrier.
struct TransitionOutcome: Sendable {
    var isMaster: Bool
    var master: UInt32?
    var quorum: UInt32
    var totalVotes: UInt32
    var barrier: [UInt8]
}

/// The subject and progress of a transition. It outlives the roles, because the master can change during a transition.
struct TransitionRecord: Sendable {
    /// The original reason, kept over restarts.
    var reason: CmanTransitionReason?
    /// Id of the node that joins.
    var joiner: UInt32?
    /// The joiner's address, until it is a member.
    var joinerEndpoint: Endpoint?
    /// Parts of its JOINCONF that are still to be sent.
    var unsentParts: [CmanNodeList] = []
    /// A STARTTRANS that described another joiner, and arrived too late to be followed.
    var overheard: CmanTransitionStart?
    /// The master for whom a node on a shared link holds back its VIEWACK.
    var heldVote: UInt32?
    /// How often the master has restarted while that vote was held back.
    var abstentions = 0
    /// Answers that a master with `CmanProfileRules.countsAnswers` still waits for.
    var missingAnswers = 0
    /// The leaving node gave the reason "removed", so quorum may decrease.
    var allowsDecrease = false
    /// Restarts in a row.
    var restarts = 0
    /// How often a client's watchdog has expired although the master is alive.
    var clientTimeouts = 0
    /// When it began, for the silence of `isSilentWhileJoining`.
    var began = Instant.zero
    /// The generation at that time.
    var firstGeneration: UInt32 = 0
}
