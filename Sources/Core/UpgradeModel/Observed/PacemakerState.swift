/// The state of the cluster as Pacemaker reports it.
public struct PacemakerState: Codable, Sendable, Equatable {
    public enum NodeState: String, Codable, Sendable, CaseIterable {
        case online, standby, maintenance, pending, offline, unclean, shutdown
        /// Its health attributes are red.
        case unhealthy
    }

    public struct Node: Codable, Sendable, Equatable {
        /// Its id in corosync; nil for a Pacemaker Remote or guest node.
        public var id: UInt32?
        public var name: String
        public var state: NodeState

        package init(id: UInt32?, name: String, state: NodeState) {
            self.id = id
            self.name = name
            self.state = state
        }
    }

    /// A resource that would be down while a node is away, because Pacemaker would not start or promote it elsewhere at
    /// once.
    public struct Pin: Codable, Sendable, Equatable {
        public enum Reason: String, Codable, Sendable {
            case unmanaged
            /// It is the promoted instance of a clone, and no other instance is active.
            case onlyInstance = "only-instance"
        }

        public var resource: String
        public var node: String
        public var reason: Reason

        package init(resource: String, node: String, reason: Reason) {
            self.resource = resource
            self.node = node
            self.reason = reason
        }
    }

    /// The Designated Controller; nil during an election.
    public var dc: String?
    /// Whether the DC has nothing left to do; nil if it has not answered.
    public var isIdle: Bool?
    public var nodes: [Node] = []
    /// Resource actions and fencing in progress.
    public var pending: [String] = []
    /// Failed actions, and blocked resources.
    public var failures: [String] = []
    /// The nodes whose latest fencing has failed.
    public var failedFencing: [String] = []
    public var pins: [Pin] = []
    public var isInMaintenance = false
    /// Whether resources keep running without quorum (`no-quorum-policy=ignore`).
    public var ignoresQuorum = false
    /// Whether the nodes have different feature sets; nil before Pacemaker 2.1.5, which does not report it.
    public var isMixed: Bool?
    /// `have-watchdog`: whether the DC runs SBD. It is asked only on a node where sbd does not run.
    public var hasWatchdog: Bool?
    /// Why replicas could not take over, each with its remedy; nil if the cluster has none.
    public var replicaProblems: [String]?

    package init() {}

    package mutating func ignoreFailures(startingWith prefixes: [String]) {
        failures.removeAll { failure in prefixes.contains { failure.hasPrefix($0) } }
    }
}
