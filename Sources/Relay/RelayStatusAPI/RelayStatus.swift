import EngineKit
import StatusAPI
import UpgradeModel

/// The snapshot of a relay that `ringbridge status` reads as JSON. The field names are stable.
public struct RelayStatus: Codable, Sendable, Equatable {
    public struct Node: Codable, Sendable, Equatable {
        public var id: UInt32
        public var name: String
        public var address: String
        public var votes: UInt32
        public var standing: RelayState.NodeState
        /// Whether the node is in the ring; nil if unknown. The client replaces the relay's view with corosync's.
        public var isMember: Bool?

        package init(
            id: UInt32,
            name: String,
            address: String,
            votes: UInt32,
            standing: RelayState.NodeState,
            isMember: Bool? = nil
        ) {
            self.id = id
            self.name = name
            self.address = address
            self.votes = votes
            self.standing = standing
            self.isMember = isMember
        }
    }

    /// Packet counters since the relay started.
    public struct Packets: Codable, Sendable, Equatable {
        /// From old nodes to this one.
        public var upgraded: UInt64
        /// From this node to old ones.
        public var downgraded: UInt64
        /// Between this node and other upgraded ones.
        public var passedOn: UInt64
        /// Refused, by reason.
        public var refused: [String: UInt64]
        /// Refused by the kernel.
        public var unsent: UInt64

        package init(upgraded: UInt64, downgraded: UInt64, passedOn: UInt64, refused: [String: UInt64], unsent: UInt64)
        {
            self.upgraded = upgraded
            self.downgraded = downgraded
            self.passedOn = passedOn
            self.refused = refused
            self.unsent = unsent
        }
    }

    /// How long packets stay in the relay, including the time it waits for a CPU.
    public struct Latency: Codable, Sendable, Equatable {
        public var meanMicroseconds: Int64
        public var longestMicroseconds: Int64

        package init(meanMicroseconds: Int64, longestMicroseconds: Int64) {
            self.meanMicroseconds = meanMicroseconds
            self.longestMicroseconds = longestMicroseconds
        }
    }

    /// Always `relay`, which distinguishes this document from a bridge's.
    public var program = "relay"
    public var cluster: String
    /// The relay's own node.
    public var node: UInt32
    public var processID: Int32
    /// Seconds since 1970.
    public var started: Double
    /// The time of the snapshot, in seconds since 1970.
    public var time: Double
    public var progress: RelayState.Progress
    /// Whether corosync is running on the relay's node.
    public var hasDaemon: Bool
    /// Whether the guard watches the relay.
    public var hasGuard: Bool
    public var nodes: [Node]
    public var packets: Packets
    /// Measured in the last second that had enough traffic; nil until there is one.
    public var addedLatency: Latency?
    /// Empty if nothing needs attention.
    public var problems: [String]
    /// The advice for the operator.
    public var nextStep: String
    /// Recent events, oldest first.
    public var events: [StatusEvent]?
    /// The token rotation times seen by the daemon.
    public var tokenRotation: StatusHistogram?
    /// The flight recorder's latest files, one per wire.
    public var recordings: [String]?
    public var completion: RelayState.Completion?
    /// The nodes whose relay is known not to have `completion` on disk.
    public var unrecorded: [String] = []
    /// Whether a token has come from another node within the token timeout; nil without a daemon, and after the bypass.
    public var hasToken: Bool?
    /// Whether packets of the ring have come from another node in the last seconds.
    public var hearsOthers = false
    /// Remarks that are not problems.
    public var notes: [String] = []
    /// `time` on the host's monotonic clock, which clock steps do not affect.
    public var clock = 0.0
    /// Those of `problems` that only the relay can notice.
    public var relayProblems: [String] = []
    /// The guard's action on this node, while it is still relevant. The client adds this key and the next three.
    public var guardAction: GuardAction?
    /// The state that the daemons report.
    public var observed: ClusterObservation?
    /// One for each of `problems`.
    public var problemKinds: [Problem.Kind]?
    /// The machine-readable form of `nextStep`.
    public var next: Assessment.Step?

    package init(
        cluster: String,
        node: UInt32,
        processID: Int32,
        started: Double,
        time: Double,
        progress: RelayState.Progress,
        hasDaemon: Bool,
        hasGuard: Bool,
        nodes: [Node],
        packets: Packets
    ) {
        self.cluster = cluster
        self.node = node
        self.processID = processID
        self.started = started
        self.time = time
        self.progress = progress
        self.hasDaemon = hasDaemon
        self.hasGuard = hasGuard
        self.nodes = nodes
        self.packets = packets
        problems = []
        nextStep = ""
    }

    /// The age in seconds beyond which the relay counts as hung. It publishes a status every second.
    public static let ageLimit = 5.0

    /// The age in seconds.
    public func age(at now: Instant) -> Double { Double(now.nanoseconds) / 1e9 - clock }
}
