import EngineKit

/// A node of the cluster, whatever protocol it speaks at the moment.
public struct BridgeNode: Sendable, Hashable {
    /// Its id, the same on both sides.
    public var id: UInt32
    /// Its name, the same on both sides.
    public var name: String
    /// The configured votes. Votes that a side reports override them.
    public var votes: UInt32

    public init(id: UInt32, name: String, votes: UInt32 = 1) {
        self.id = id
        self.name = name
        self.votes = votes
    }
}

/// Optional protocol features. The core tests for these, never for a particular side.
public struct SideAbilities: OptionSet, Sendable, Hashable {
    public let rawValue: UInt8

    public init(rawValue: UInt8) { self.rawValue = rawValue }

    /// Programs of several nodes can wait for each other.
    public static let barriers = SideAbilities(rawValue: 1)
    /// Members notify each other of a new version of cluster.conf.
    public static let configurationVersion = SideAbilities(rawValue: 2)
}

/// The properties of a side's protocol that the core depends on.
public struct SideTraits: Sendable, Hashable {
    /// Whether proxies may be the first members of the side. Where they may not, they wait until a native member is
    /// seen.
    public var proxiesFormAlone: Bool
    /// The delay before a lost proxy is admitted again. Doubles with each consecutive failure.
    public var readmission: Interval
    /// How many messages of one sender the side accepts before the first of them is ordered.
    public var sendWindow: Int
    /// The largest payload its messages carry, in bytes.
    public var largestPayload: Int
    /// Smaller payload sizes that must not be sent to its members.
    public var unsafePayloads: ClosedRange<Int>?
    /// The optional features that the protocol has.
    public var abilities: SideAbilities
    /// Whether a message is received only through a member proxy, although the native members stay visible without one.
    public var needsListeningProxy: Bool
    /// The ports on which a message cannot name a target.
    public var broadcastOnlyPorts: Set<UInt8>
    /// Whether members announce that they open a port. Otherwise a survey has to ask each of them.
    public var announcesListeners: Bool
    /// The bytes that the backlogs of all senders may occupy in a reader's socket; nil if members drop no message for
    /// a slow reader.
    public var readerRoom: Int?

    public init(
        proxiesFormAlone: Bool,
        readmission: Interval,
        sendWindow: Int,
        largestPayload: Int,
        unsafePayloads: ClosedRange<Int>? = nil,
        abilities: SideAbilities = [],
        needsListeningProxy: Bool = false,
        broadcastOnlyPorts: Set<UInt8> = [],
        announcesListeners: Bool = false,
        readerRoom: Int? = nil
    ) {
        self.proxiesFormAlone = proxiesFormAlone
        self.readmission = readmission
        self.sendWindow = sendWindow
        self.largestPayload = largestPayload
        self.unsafePayloads = unsafePayloads
        self.abilities = abilities
        self.needsListeningProxy = needsListeningProxy
        self.broadcastOnlyPorts = broadcastOnlyPorts
        self.announcesListeners = announcesListeners
        self.readerRoom = readerRoom
    }
}

/// The timeouts and size limits of the bridge.
public struct BridgeLimits: Sendable, Hashable {
    /// An acknowledgement is given after this even though the message is not ordered yet
    /// (docs/upgrade/bridge-messages.md). The copy that arrives may be a kernel's last, 1 s before it gives up.
    public var acknowledgeAfter = Interval.milliseconds(400)
    /// How long a proxy whose node has gone may take to send that node's remaining messages.
    public var drain = Interval.seconds(15)
    /// How long a proxy may take to leave cleanly before it is dropped.
    public var withdraw = Interval.seconds(6)
    /// The delay before retrying an address that another host holds. Doubles with each consecutive failure.
    public var addressRetry = Interval.seconds(5)
    /// While a sender has fewer messages queued, the next one is acknowledged on receipt.
    package var shortQueue = 64
    /// Whether the proxies lose their votes while their nodes have quorum alone. Only control runs turn it off.
    package var withholdsVotes = true
    /// Messages without a known listener that follow each other within this time are worth a survey.
    package var burst = Interval.milliseconds(20)
    /// The longest wait between two attempts.
    public var longestBackoff = Interval.seconds(60)
    /// The maximum number of messages queued for one proxy.
    public var queueMessages = 16_384
    /// The maximum number of payload bytes queued on one side, for all proxies together.
    public var queueBytes = 64 << 20
    /// A backlog that would have to be paced although it has waited this long is replaced by a gap.
    package var longestBacklog = Interval.seconds(120)
    /// The minimum interval between repeats of an alarm.
    public var alarmInterval = Interval.seconds(10)

    /// The defaults.
    public init() {}
}

/// The configuration of the bridge's core.
public struct BridgeConfiguration: Sendable, Hashable {
    /// Every node of the cluster.
    public var nodes: [BridgeNode]
    /// The protocols of both sides.
    public var traits: PerSide<SideTraits>
    /// Whether a port is carried across; others are refused.
    public var ports: Set<UInt8>
    public var limits = BridgeLimits()

    /// A bridge for `nodes` between two sides.
    public init(nodes: [BridgeNode], traits: PerSide<SideTraits>, ports: Set<UInt8>) {
        self.nodes = nodes
        self.traits = traits
        self.ports = ports
    }
}
