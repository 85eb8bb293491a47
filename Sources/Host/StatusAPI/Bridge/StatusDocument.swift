import Bridging
import ClusterServices
import EngineKit
import UpgradeModel

/// What the admin endpoint tells, as JSON: everything an operator may want to see of a bridge, at one moment. The names of its
/// fields are stable.
public struct StatusDocument: Codable, Sendable, Equatable {
    /// Where a node is, as far as the bridge has heard.
    public enum Standing: String, Codable, Sendable, CaseIterable {
        case legacy, totem, both
        /// It was a member, and is gone.
        case down
        /// It has not been a member since the bridge started.
        case unheard
        /// It is a member of neither side, and the bridge has no proxy left by which it would see it.
        case unseen
    }

    /// A configured node.
    public struct Node: Codable, Sendable, Equatable {
        public var id: UInt32
        public var name: String
        public var votes: UInt32
        public var legacyAddress: String
        public var totemAddress: String
        /// A bridge of an earlier version does not tell it.
        public var standing: Standing?

        package init(id: UInt32, name: String, votes: UInt32, legacyAddress: String, totemAddress: String, standing: Standing? = nil) {
            (self.id, self.name, self.votes, self.legacyAddress) = (id, name, votes, legacyAddress)
            (self.totemAddress, self.standing) = (totemAddress, standing)
        }
    }

    /// A native member.
    public struct Member: Codable, Sendable, Equatable {
        public var id: UInt32
        public var name: String
        public var votes: UInt32?

        package init(id: UInt32, name: String, votes: UInt32? = nil) {
            (self.id, self.name, self.votes) = (id, name, votes)
        }
    }

    /// A proxy.
    public struct Proxy: Codable, Sendable, Equatable {
        public var id: UInt32
        public var name: String
        public var phase: ProxyPhase
        public var holdsAddress: Bool
        /// Attempts that failed in a row.
        public var failures: Int
        public var lastLoss: String?
        /// Who else has its address.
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
            (self.id, self.name, self.phase, self.holdsAddress) = (id, name, phase, holdsAddress)
            (self.failures, self.lastLoss, self.addressHolder) = (failures, lastLoss, addressHolder)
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
            (self.isQuorate, self.needed, self.votes, self.expected) = (isQuorate, needed, votes, expected)
        }
    }

    /// Messages of one sender that wait for a side.
    public struct Queue: Codable, Sendable, Equatable {
        public var sender: UInt32
        public var messages: Int
        public var bytes: Int
        public var oldestMilliseconds: Int64

        package init(sender: UInt32, messages: Int, bytes: Int, oldestMilliseconds: Int64) {
            (self.sender, self.messages, self.bytes, self.oldestMilliseconds) = (sender, messages, bytes, oldestMilliseconds)
        }
    }

    /// Programs of one native member that listen.
    public struct Listener: Codable, Sendable, Equatable {
        public var node: UInt32
        public var ports: [UInt8]

        package init(node: UInt32, ports: [UInt8]) {
            (self.node, self.ports) = (node, ports)
        }
    }

    /// What was done with messages of a side's native members.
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
        /// Packets of this side that proxies refused: unreadable, of another cluster, or out of place.
        public var refusedPackets: UInt64
        /// Proxies of this side that were lost without being withdrawn.
        public var proxiesLost: UInt64

        package init(
            carried: UInt64,
            acknowledgedEarly: UInt64,
            withoutRecipient: UInt64,
            withoutListener: UInt64,
            refused: [String: UInt64],
            refusedPackets: UInt64,
            proxiesLost: UInt64
        ) {
            (self.carried, self.acknowledgedEarly, self.withoutRecipient, self.withoutListener) = (
                carried, acknowledgedEarly, withoutRecipient, withoutListener
            )
            (self.refused, self.refusedPackets, self.proxiesLost) = (refused, refusedPackets, proxiesLost)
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

    /// One side.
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
        /// Absent before the first refusal, and from a bridge of an earlier version.
        public var lastRefusal: LastRefusal?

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
            (self.name, self.isOperational, self.quorum, self.natives) = (name, isOperational, quorum, natives)
            (self.proxies, self.queues, self.listeners, self.counters) = (proxies, queues, listeners, counters)
        }
    }

    /// Numbers of datagrams.
    public struct Sockets: Codable, Sendable, Equatable {
        public var received: UInt64
        public var sent: UInt64
        public var sendFailures: UInt64
        public var truncated: UInt64
        /// From one Totem proxy to another, in the bridge's memory; not among the others. A bridge of an earlier version does not tell it.
        public var handedOver: UInt64?

        package init(received: UInt64, sent: UInt64, sendFailures: UInt64, truncated: UInt64, handedOver: UInt64? = nil) {
            (self.received, self.sent, self.sendFailures, self.truncated) = (received, sent, sendFailures, truncated)
            self.handedOver = handedOver
        }
    }

    public var cluster: String
    public var processID: Int32
    /// Seconds since 1970.
    public var started: Double
    /// When this was true, in seconds since 1970.
    public var time: Double
    /// The same moment on the host's monotonic clock, in seconds, which nobody sets. A bridge of an earlier version does not tell it.
    public var clock: Double?
    public var isStopping: Bool
    /// Both sides list the same members.
    public var isConverged: Bool
    /// Nodes that are native on both sides.
    public var doubleIdentities: [UInt32]
    public var nodes: [Node]
    public var legacy: Side
    public var totem: Side
    public var sockets: Sockets
    /// The native members of both sides as one cluster. A bridge of an earlier version does not tell it.
    public var clm: ClusterView?
    /// The file with the last packets that was written last; nil when there is none yet. A bridge of an earlier version does not tell it.
    public var recording: String?
    /// What needs attention; empty when all is well.
    public var problems: [String]
    /// What the operator may do next.
    public var nextStep: String
    /// What happened last, from the oldest to the newest. A bridge of an earlier version does not tell it.
    public var events: [StatusEvent]?
    /// How long the token took to come back to each proxy. A bridge of an earlier version does not tell it.
    public var tokenRotation: StatusHistogram?
    /// The token timeout of the ring, in milliseconds. A bridge of an earlier version does not tell it.
    public var tokenTimeout: Int64?
    /// Whether the last legacy node has left cleanly while all others were on the ring, which ends the bridge's part in
    /// the upgrade. A bridge of an earlier version does not tell it.
    public var isFinished: Bool?

    package init(
        cluster: String,
        processID: Int32,
        started: Double,
        time: Double,
        clock: Double? = nil,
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
        (self.cluster, self.processID, self.started, self.time) = (cluster, processID, started, time)
        (self.clock, self.isStopping, self.isConverged, self.doubleIdentities) = (clock, isStopping, isConverged, doubleIdentities)
        (self.nodes, self.legacy, self.totem, self.sockets) = (nodes, legacy, totem, sockets)
        (self.clm, self.recording, self.problems, self.nextStep) = (clm, recording, problems, nextStep)
        (self.events, self.tokenRotation) = (events, tokenRotation)
    }

    enum CodingKeys: String, CodingKey {
        case cluster, processID, started, time, clock, isStopping, isConverged, doubleIdentities, nodes, legacy
        // `StatusCoding` tells why.
        case totem = "corosync"
        case sockets, clm, recording, problems, nextStep, events, tokenRotation, tokenTimeout, isFinished
    }

    /// How old this picture is, in seconds, at `now` (nanoseconds since 1970) and `clock` (on the monotonic clock): the thread that answers
    /// runs on when the loop does not.
    public func age(at now: Int64, clock: Instant) -> Double {
        self.clock.map { Double(clock.nanoseconds) / 1e9 - $0 } ?? Double(now) / 1e9 - time
    }

    /// The age in seconds from which on a picture tells that the bridge hangs. A new one comes twice a second; members take a silent proxy for
    /// dead after 4 s.
    public static let ageLimit = 2.0

    /// Says so when this is an old picture.
    package mutating func noteAge(at now: Int64, clock: Instant) {
        let age = age(at: now, clock: clock)
        guard age > Self.ageLimit else { return }
        let problem =
            "the bridge (process \(processID)) has done nothing for \(Int(min(age, 1e9))) s: if this persists, restart it"
        problems.insert(problem, at: 0)
        nextStep = "fix this first: \(problem)"
    }
}
