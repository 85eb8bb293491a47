import EngineKit
import Simulation
import UpgradeModel

/// What a node noticed that matters to its services.
struct Change: Sendable, Hashable {
    enum Kind: Sendable, Hashable {
        /// Another node is gone, by its place.
        case lost(Int)
        /// The node may not work any more.
        case lostQuorum
    }

    /// Place of the node that noticed it.
    var node: Int
    /// What.
    var kind: Kind
    /// When.
    var time: Instant
}

/// How long a cluster takes, at the longest, for what it has to do.
struct Patience: Sendable {
    /// To notice that a node is gone, and to go on without it.
    var loss: Interval
    /// To become whole again when nothing is in its way.
    var recovery: Interval
    /// How long a node is away when it moves.
    var move: Interval
    /// How often nodes speak, and how often somebody looks.
    var pace = Interval.milliseconds(100)
}

/// A cluster in the simulator whose nodes can be moved, hurt and looked at. Nodes are numbered as in the plan.
protocol RehearsedCluster: AnyObject {
    var network: VirtualNetwork { get }
    var patience: Patience { get }
    /// What nodes noticed, oldest first.
    var changes: [Change] { get }

    /// Lets time pass.
    func run(for interval: Interval)
    /// Starts what runs on a node, and between the sides, unless it runs.
    func start(_ node: Int)
    /// Whether a node takes part, or is about to.
    func isRunning(_ node: Int) -> Bool
    /// A node leaves in order; it takes a moment until it no longer runs.
    func leave(_ node: Int)
    /// A node that does not run gets the other software.
    func change(_ node: Int)
    /// Whether a node has the new software.
    func isMoved(_ node: Int) -> Bool
    /// A node ends without a word.
    func crash(_ node: Int)
    /// What joins the sides dies, beside `node` or for all, and is started again at once.
    func restartGateway(beside node: Int)
    /// The same, and nobody starts it. `start` does.
    func loseGateway(beside node: Int)
    /// A node stands still, or goes on.
    func setFrozen(_ isFrozen: Bool, _ node: Int)
    /// Nothing passes between `nodes` and the others.
    func isolate(_ nodes: Set<Int>)
    /// The network is whole again: does for nodes that cannot find back by themselves what fencing does.
    func mend()
    /// Whether a node says that it may work.
    func isQuorate(_ node: Int) -> Bool
    /// Whether every running node has every other one as a member, and their services know each other.
    var isWhole: Bool { get }
    /// A node sends a message to all.
    func send(from node: Int, length: Int)
    /// What is wrong with the messages so far. Nothing must be under way. `expectsAll` says that nothing went wrong that may cost some.
    func messageViolations(expectsAll: Bool) -> [Violation]
}
