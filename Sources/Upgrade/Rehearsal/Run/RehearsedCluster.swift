import EngineKit
import Simulation
import UpgradeModel

/// The upper bounds on a simulated cluster's reaction times.
struct RehearsalTimeouts: Sendable {
    /// The time to detect a lost node and continue without it.
    var loss: Interval
    /// The time to merge into one membership after a fault has ended.
    var recovery: Interval
    /// How long a node is offline for its upgrade.
    var move: Interval
    /// The interval at which nodes send messages and conditions are checked.
    var pace = Interval.milliseconds(100)
}

/// A simulated cluster whose nodes can be upgraded, disrupted and inspected. Nodes are numbered as in the plan.
protocol RehearsedCluster: AnyObject {
    var network: VirtualNetwork { get }
    var timeouts: RehearsalTimeouts { get }
    /// The changes that nodes noticed, oldest first.
    var changes: [NoticedChanges.Change] { get }

    /// Advances the simulated time.
    func run(for interval: Interval)
    /// Starts a node, and its relay or the bridge, unless they are running.
    func start(_ node: Int)
    /// Whether a node is running, or is about to start.
    func isRunning(_ node: Int) -> Bool
    /// Starts a clean leave. The node keeps running for a moment.
    func leave(_ node: Int)
    /// Switches a stopped node between the old and the new software.
    func switchSoftware(_ node: Int)
    /// Whether a node has the new software.
    func hasNewSoftware(_ node: Int) -> Bool
    /// Stops a node without a leave.
    func crash(_ node: Int)
    /// Kills the bridge, or the relay of `node`, and restarts it at once.
    func restartGateway(beside node: Int)
    /// Kills the bridge, or the relay of `node`. It stays down until `start`.
    func loseGateway(beside node: Int)
    /// Freezes or resumes a node.
    func setFrozen(_ isFrozen: Bool, _ node: Int)
    /// Drops all traffic between `nodes` and the other nodes.
    func isolate(_ nodes: Set<Int>)
    /// Call after the network has healed. Emulates fencing for the nodes that cannot rejoin on their own.
    func fenceIsolatedNodes()
    /// Whether a node reports quorum.
    func isQuorate(_ node: Int) -> Bool
    /// Whether all running nodes have each other as members, and their services are synchronised.
    var isWhole: Bool { get }
    /// A node sends a message to all.
    func send(from node: Int, length: Int)
    /// The delivery violations so far. No message may be in flight. `expectsAll` means that there was no fault that
    /// could lose messages.
    func messageViolations(expectsAll: Bool) -> [Violation]
}
