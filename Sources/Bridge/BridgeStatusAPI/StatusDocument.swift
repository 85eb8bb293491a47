import Bridging
import ClusterServices
import EngineKit
import StatusAPI
import UpgradeModel

/// The snapshot of a bridge that the admin endpoint returns as JSON. The field names are stable.
public struct StatusDocument: Codable, Sendable, Equatable {
    /// The side on which a node is a native member, as far as the bridge knows.
    public enum NodeState: String, Codable, Sendable, CaseIterable {
        case legacy, totem, both
        /// The node was a member, and has left or is out of reach.
        case down
        /// The node has not been a member since the bridge started.
        case unheard
        /// The node is a member of neither side, and the bridge has no proxy left that would see it.
        case unseen
    }

    /// A configured node.
    public struct Node: Codable, Sendable, Equatable {
        public var id: UInt32
        public var name: String
        public var votes: UInt32
        public var legacyAddress: String
        public var totemAddress: String
        public var standing: NodeState
        /// Its name in corosync.conf and Pacemaker.
        package var ringName: String
        /// True if `standing` is `down`, but the node has neither left nor been fenced, and so may be running.
        /// Otherwise absent.
        package var isUnreachable: Bool?

        /// What to call the node while it is on neither side.
        package var absence: String {
            switch standing {
            case .unheard: "not heard"
            case .unseen: "not seen"
            default: isUnreachable == true ? "unreachable" : "down"
            }
        }

        package init(
            id: UInt32,
            name: String,
            votes: UInt32,
            legacyAddress: String,
            totemAddress: String,
            standing: NodeState,
            ringName: String
        ) {
            self.id = id
            self.name = name
            self.votes = votes
            self.legacyAddress = legacyAddress
            self.totemAddress = totemAddress
            self.standing = standing
            self.ringName = ringName
        }
    }

    /// A native member.
    public struct Member: Codable, Sendable, Equatable {
        public var id: UInt32
        public var name: String
        public var votes: UInt32?

        package init(id: UInt32, name: String, votes: UInt32? = nil) {
            self.id = id
            self.name = name
            self.votes = votes
        }
    }

    public struct Proxy: Codable, Sendable, Equatable {
        public var id: UInt32
        public var name: String
        public var phase: ProxyPhase
        public var holdsAddress: Bool
        /// Consecutive failed attempts.
        public var failures: Int
        public var lastLoss: String?
        /// The other host that has the proxy's address.
        public var addressHolder: String?

        package init(
            id: UInt32,
            name: String,
            phase: ProxyPhase,
            holdsAddress: Bool,
            failures: Int,
            lastLoss: String? = nil,
            addressHolder: String? = nil
        ) {
            self.id = id
            self.name = name
            self.phase = phase
            self.holdsAddress = holdsAddress
            self.failures = failures
            self.lastLoss = lastLoss
            self.addressHolder = addressHolder
        }
    }

    /// Quorum as a side's members see it.
    public struct Quorum: Codable, Sendable, Equatable {
        public var isQuorate: Bool
        public var needed: UInt32
        public var votes: UInt32
        public var expected: UInt32

        package var margin: QuorumMargin {
            QuorumMargin(total: UInt64(votes), expected: UInt64(expected), needed: UInt64(needed), isQuorate: isQuorate)
        }

        package init(isQuorate: Bool, needed: UInt32, votes: UInt32, expected: UInt32) {
            self.isQuorate = isQuorate
            self.needed = needed
            self.votes = votes
            self.expected = expected
        }
    }

    /// One sender's messages that are queued for a side.
    public struct Queue: Codable, Sendable, Equatable {
        public var sender: UInt32
        public var messages: Int
        public var bytes: Int
        public var oldestMilliseconds: Int64

        package init(sender: UInt32, messages: Int, bytes: Int, oldestMilliseconds: Int64) {
            self.sender = sender
            self.messages = messages
            self.bytes = bytes
            self.oldestMilliseconds = oldestMilliseconds
        }
    }

    /// The ports on which a native member's programs listen.
    public struct Listener: Codable, Sendable, Equatable {
        public var node: UInt32
        public var ports: [UInt8]

        package init(node: UInt32, ports: [UInt8]) {
            self.node = node
            self.ports = ports
        }
    }

    /// Counts the messages of a side's native members by outcome.
    public struct Counters: Codable, Sendable, Equatable {
        /// Ordered on the other side.
        public var carried: UInt64
        /// Acknowledged before they were ordered.
        public var acknowledgedEarly: UInt64
        /// Meant for no native member of the other side.
        public var withoutRecipient: UInt64
        /// To ports on which no program of the other side was known to listen.
        public var withoutListener: UInt64
        /// Refused, by reason.
        public var refused: [String: UInt64]
        /// Packets of this side that proxies refused: malformed, from another cluster, or unexpected.
        public var refusedPackets: UInt64
        /// Proxies of this side that were lost without being withdrawn.
        public var proxiesLost: UInt64
        /// Interruptions, one for each sender.
        public var gaps: UInt64

        package init(
            carried: UInt64,
            acknowledgedEarly: UInt64,
            withoutRecipient: UInt64,
            withoutListener: UInt64,
            refused: [String: UInt64],
            refusedPackets: UInt64,
            proxiesLost: UInt64,
            gaps: UInt64
        ) {
            self.carried = carried
            self.acknowledgedEarly = acknowledgedEarly
            self.withoutRecipient = withoutRecipient
            self.withoutListener = withoutListener
            self.refused = refused
            self.refusedPackets = refusedPackets
            self.proxiesLost = proxiesLost
            self.gaps = gaps
        }
    }

    /// The last message or request of a side's native members that was refused.
    public struct LastRefusal: Codable, Sendable, Equatable {
        /// A key of `Counters.refused`.
        public var reason: String
        public var ageMilliseconds: Int64

        package init(reason: String, ageMilliseconds: Int64) {
            self.reason = reason
            self.ageMilliseconds = ageMilliseconds
        }
    }

    public struct Side: Codable, Sendable, Equatable {
        /// legacy or totem.
        public var name: String
        public var isOperational: Bool
        public var quorum: Quorum?
        public var natives: [Member]
        public var proxies: [Proxy]
        public var queues: [Queue]
        public var listeners: [Listener]
        public var counters: Counters
        /// Absent before the first refusal.
        public var lastRefusal: LastRefusal?
        /// The ids of the members that each master a stalled transition; absent if there are none.
        public var rivalMasters: [UInt32]?
        /// The ports that have had a gap since their programs on this side bound them; absent if there are none.
        package var interruptedPorts: [Listener]?

        package init(
            name: String,
            isOperational: Bool,
            quorum: Quorum? = nil,
            natives: [Member],
            proxies: [Proxy],
            queues: [Queue],
            listeners: [Listener],
            counters: Counters
        ) {
            self.name = name
            self.isOperational = isOperational
            self.quorum = quorum
            self.natives = natives
            self.proxies = proxies
            self.queues = queues
            self.listeners = listeners
            self.counters = counters
        }
    }

    /// Numbers of datagrams.
    public struct Sockets: Codable, Sendable, Equatable {
        public var received: UInt64
        public var sent: UInt64
        public var sendFailures: UInt64
        public var truncated: UInt64
        /// Passed between Totem proxies in memory, and not included in the other counters.
        public var handedOver: UInt64

        package init(received: UInt64, sent: UInt64, sendFailures: UInt64, truncated: UInt64, handedOver: UInt64) {
            self.received = received
            self.sent = sent
            self.sendFailures = sendFailures
            self.truncated = truncated
            self.handedOver = handedOver
        }
    }

    public var cluster: String
    public var processID: Int32
    /// Seconds since 1970.
    public var started: Double
    /// The time of the snapshot, in seconds since 1970.
    public var time: Double
    /// The same time on the host's monotonic clock, in seconds, which clock steps do not affect.
    public var clock: Double
    public var isStopping: Bool
    /// Both sides list the same members.
    public var isConverged: Bool
    /// Nodes that are native on both sides.
    public var doubleIdentities: [UInt32]
    public var nodes: [Node]
    public var legacy: Side
    public var totem: Side
    public var sockets: Sockets
    /// The native members of both sides as one cluster.
    public var clm: ClusterView?
    /// The flight recorder's latest file; nil if there is none yet.
    public var recording: String?
    /// Empty if nothing needs attention.
    public var problems: [String]
    /// The advice for the operator.
    public var nextStep: String
    /// Recent events, oldest first.
    public var events: [StatusEvent]?
    /// The token rotation times seen by the proxies.
    public var tokenRotation: StatusHistogram?
    /// The ring's token timeout, in milliseconds.
    public var tokenTimeout: Int64?
    /// Whether the last legacy node has left cleanly while all others were on the ring, which ends the bridge's part in
    /// the upgrade.
    public var isFinished = false
    /// The absolute path of the legacy side's cluster.conf.
    package var clusterConf = ""
    package var fencing: FencingStatus?
    package var services: ServiceStatus?
    /// Nil if the next step needs no change to the CIB.
    package var pacemakerStep: PacemakerStep?
    /// The id of the node on which this bridge runs; nil for a separate host.
    package var hostNode: UInt32?
    /// Nil if bridge.yaml has no standby.
    package var standby: StandbyStatus?
    /// The `config_version` with which the proxies join cman.
    package var configVersion: UInt32?
    /// Whether `ringbridge upgrade` has started the bridge, and decides on the next step.
    package var isDriven: Bool?
    /// Nil while all nodes have their configured votes.
    package var shiftedVotes: ShiftedVotes?
    /// True if the ring's groups have too many members for a restart or a role swap without a gap; otherwise nil.
    package var restartLeavesGap: Bool?
    /// Why the bridge would refuse `--restart`; nil if it would not.
    package var restartObstacle: String?

    /// A standby has no proxies, so its document says nothing about the nodes and the sides.
    package var isOfStandby: Bool { standby?.role == .standby }

    /// The votes that `node` has now, which an upgrade shifts; the configured ones if the bridge does not know.
    package func votes(of node: Node) -> UInt32 {
        shiftedVotes?.nodes.first { $0.name == node.name }?.votes
            ?? [legacy, totem].filter { $0.quorum != nil }.flatMap(\.natives).first { $0.id == node.id }?.votes
            ?? node.votes
    }

    package init(
        cluster: String,
        processID: Int32,
        started: Double,
        time: Double,
        clock: Double,
        isStopping: Bool,
        isConverged: Bool,
        doubleIdentities: [UInt32],
        nodes: [Node],
        legacy: Side,
        totem: Side,
        sockets: Sockets,
        clm: ClusterView? = nil,
        recording: String? = nil,
        problems: [String],
        nextStep: String,
        events: [StatusEvent]? = nil,
        tokenRotation: StatusHistogram? = nil
    ) {
        self.cluster = cluster
        self.processID = processID
        self.started = started
        self.time = time
        self.clock = clock
        self.isStopping = isStopping
        self.isConverged = isConverged
        self.doubleIdentities = doubleIdentities
        self.nodes = nodes
        self.legacy = legacy
        self.totem = totem
        self.sockets = sockets
        self.clm = clm
        self.recording = recording
        self.problems = problems
        self.nextStep = nextStep
        self.events = events
        self.tokenRotation = tokenRotation
    }

    enum CodingKeys: String, CodingKey {
        case cluster, processID, started, time, clock, isStopping, isConverged, doubleIdentities, nodes, legacy
        // See `StatusCoding`.
        case totem = "corosync"
        case sockets, clm, recording, problems, nextStep, events, tokenRotation, tokenTimeout, isFinished
        case clusterConf, fencing, services, pacemakerStep, hostNode, standby, configVersion, isDriven, shiftedVotes
        case restartLeavesGap, restartObstacle
    }

    /// The age of this snapshot in seconds. The endpoint's thread keeps answering when the event loop hangs.
    public func age(at now: Instant) -> Double { Double(now.nanoseconds) / 1e9 - clock }

    /// The age in seconds beyond which the bridge counts as hung. It publishes a snapshot twice a second, and members
    /// declare a silent proxy dead after 4 s.
    public static let ageLimit = 2.0

    /// Adds a problem if the snapshot is stale.
    package mutating func noteAge(at now: Instant) {
        let age = age(at: now)
        guard age > Self.ageLimit else { return }
        let problem =
            """
            the bridge (process \(processID)) has done nothing for \(Int(min(age, 1e9))) s: if this persists, \
            restart it
            """
        problems.insert(problem, at: 0)
        nextStep = "fix this first: \(problem)"
        pacemakerStep = nil
    }
}
