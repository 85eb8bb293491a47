import EngineKit
import UpgradeModel

/// What a relay tells `ringbridge status`, as JSON: everything an operator may want to see of it, at one moment. The names of its fields are
/// stable.
public struct RelayStatus: Codable, Sendable, Equatable {
    /// A node of the cluster.
    public struct Node: Codable, Sendable, Equatable {
        public var id: UInt32
        public var name: String
        public var address: String
        public var votes: UInt32
        public var standing: RelayState.Standing
        /// Whether it is in the ring; nil if that is unknown. The client replaces what the relay has seen with corosync's answer.
        public var isMember: Bool?

        package init(id: UInt32, name: String, address: String, votes: UInt32, standing: RelayState.Standing, isMember: Bool? = nil) {
            (self.id, self.name, self.address, self.votes) = (id, name, address, votes)
            (self.standing, self.isMember) = (standing, isMember)
        }
    }

    /// What the relay has done since it began.
    public struct Packets: Codable, Sendable, Equatable {
        /// From old nodes to this one.
        public var upgraded: UInt64
        /// From this node to old ones.
        public var downgraded: UInt64
        /// Between this node and other upgraded ones.
        public var passedOn: UInt64
        /// Refused, by reason.
        public var refused: [String: UInt64]
        /// Which the kernel did not take.
        public var unsent: UInt64

        package init(upgraded: UInt64, downgraded: UInt64, passedOn: UInt64, refused: [String: UInt64], unsent: UInt64) {
            (self.upgraded, self.downgraded, self.passedOn, self.refused) = (upgraded, downgraded, passedOn, refused)
            self.unsent = unsent
        }
    }

    /// How long packets stay in the relay, the time in which it waits for a processor included.
    public struct Latency: Codable, Sendable, Equatable {
        public var meanMicroseconds: Int64
        public var longestMicroseconds: Int64

        package init(meanMicroseconds: Int64, longestMicroseconds: Int64) {
            (self.meanMicroseconds, self.longestMicroseconds) = (meanMicroseconds, longestMicroseconds)
        }
    }

    /// What tells a relay's answer from a bridge's; always `relay`.
    public var program = "relay"
    public var cluster: String
    /// The node beside the relay.
    public var node: UInt32
    public var processID: Int32
    /// Seconds since 1970.
    public var started: Double
    /// When this was true, in seconds since 1970.
    public var time: Double
    public var progress: RelayState.Progress
    /// Whether corosync runs beside the relay.
    public var hasDaemon: Bool
    /// Whether the guard watches the relay.
    public var hasGuard: Bool
    public var nodes: [Node]
    public var packets: Packets
    /// In the last second with enough traffic to tell; nil before.
    public var addedLatency: Latency?
    /// What needs attention; empty when all is well.
    public var problems: [String]
    /// What the operator may do next.
    public var nextStep: String
    /// What happened last, from the oldest to the newest. A relay of an earlier version does not tell it.
    public var events: [StatusEvent]?
    /// How long the token took to come back to the daemon. A relay of an earlier version does not tell it.
    public var tokenRotation: StatusHistogram?
    /// The files with the last packets that were written last, one for each wire. A relay of an earlier version does not tell it.
    public var recordings: [String]?
    /// This key and the next six are missing from a relay of 3a82cd2.
    public var completion: RelayState.Completion?
    /// The nodes whose relay is known not to have `completion` on disk.
    public var unrecorded: [String]?
    /// Whether a token has come from another node within the token timeout; nil without a daemon, and after the bypass.
    public var hasToken: Bool?
    /// Whether packets of the ring have come from another node in the last seconds.
    public var hearsOthers: Bool?
    /// What is worth knowing, but no problem.
    public var notes: [String]?
    /// `time` on the host's monotonic clock, which nobody sets.
    public var clock: Double?
    /// Those of `problems` that only the relay can notice.
    public var relayProblems: [String]?
    /// What the guard did on this node, while that still matters. The client adds this key and the next three.
    public var guardAction: GuardAction?
    /// What the daemons say.
    public var observed: ClusterObservation?
    /// One for each of `problems`.
    public var problemKinds: [Problem.Kind]?
    /// `nextStep` for programs.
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
        (self.cluster, self.node, self.processID, self.started, self.time) = (cluster, node, processID, started, time)
        (self.progress, self.hasDaemon, self.hasGuard, self.nodes, self.packets) = (progress, hasDaemon, hasGuard, nodes, packets)
        (problems, nextStep) = ([], "")
    }

    /// The age in seconds from which on a status tells that the relay hangs; a new one comes every second.
    public static let ageLimit = 5.0

    /// How old it is, in seconds, at `now` (nanoseconds since 1970) and `clock`.
    public func age(at now: Int64, clock: Instant) -> Double {
        self.clock.map { Double(clock.nanoseconds) / 1e9 - $0 } ?? Double(now) / 1e9 - time
    }
}
