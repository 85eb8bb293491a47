import EngineKit
import WireFormat

/// The settings that a legacy member needs before it joins.
public struct CmanConfiguration: Sendable, Hashable {
    /// The implementation that the node imitates where they differ (docs/protocol/cman.md#implementations).
    public enum Profile: String, Sendable, Hashable, CaseIterable {
        /// The kernel module of 2004-2006.
        case kernel
        /// The userland daemon of 2005, as recorded.
        case daemon
        /// Ours: the kernel's behaviour, made safe and fast where compatible.
        case ringbridge
    }

    /// Name of the cluster, 1 to 15 bytes (docs/protocol/cman.md#cluster-number).
    public var clusterName: String
    /// Name of this node, at most 254 bytes.
    public var nodeName: String
    /// The id to request, 1...4096, or 0 to have one assigned.
    public var wantedNodeID: UInt32 = 0
    /// Votes of this node, 0...255.
    public var votes: UInt8 = 1
    /// Votes expected in the whole cluster.
    public var expectedVotes: UInt32 = 1
    /// Version of cluster.conf; must be equal on all nodes.
    public var configVersion: UInt32 = 1
    /// Two-node mode: quorum is always 1, a third node is refused.
    public var twoNode = false
    /// This node's addresses, one per interface, with the cman port.
    public var addresses: [Endpoint]
    /// Whether the node may form a new cluster when it hears none. A proxy never does: it waits for a HELLO.
    public var mayFormCluster = true
    /// The implementation to imitate.
    public var profile = Profile.ringbridge
    /// Whether to obey NODEDOWN and RECONFIG from any sender, as all original implementations do (3 and 4 of
    /// docs/protocol/cman-membership.md#unsafe-input). Otherwise the profile `ringbridge` accepts them only from
    /// members. The other profiles never check.
    public var obeysStrangers = false
    /// Whether `CmanNode.unsafePayloads` may be sent, in messages and in views. Set it only if no member is a kernel
    /// with that bug.
    public var allowsUnsafeSizes = false
    /// Timers and limits.
    public var timers = CmanTimers()
    /// User ports (1...255) on which a program listens from the start; 1 is always served. Port 2 is answered by the
    /// node itself.
    public var listeningPorts: Set<UInt8> = []
    /// User ports whose broadcasts and unicasts are acknowledged only when `CmanNode.acknowledge` is called.
    public var heldPorts: Set<UInt8> = []

    /// All other settings have the protocol's defaults.
    public init(clusterName: String, nodeName: String, addresses: [Endpoint]) {
        self.clusterName = clusterName
        self.nodeName = nodeName
        self.addresses = addresses
    }
}

/// Timers and limits of the legacy protocol; defaults are the kernel module's (docs/protocol/cman.md#timers).
public struct CmanTimers: Sendable, Hashable {
    /// How long a starting node listens, and the longest stay in JOINWAIT.
    public var joinWait = Interval.seconds(16)
    /// How long NEWCLUSTER is announced before a cluster is formed.
    public var newCluster = Interval.seconds(16)
    /// The longest wait for JOINACK, and then for JOINCONF.
    public var join = Interval.seconds(30)
    /// Wait for CONFACK before JOINCONF is sent again.
    public var joinConf = Interval.seconds(5)
    /// Period of HELLO.
    public var hello = Interval.seconds(5)
    /// How long a node may be silent before it is declared dead. Checked once per HELLO period.
    public var deadNode = Interval.seconds(21)
    /// Watchdog of a transition, and timeout of its completion barrier.
    public var transition = Interval.seconds(15)
    /// Wait for acknowledgements before a message is sent again.
    public var retransmit = Interval.seconds(1)
    /// Retransmissions before silent nodes are declared dead, and the number of JOINCONF attempts.
    public var maxRetries = 3
    /// Restarts of one transition before its master leaves.
    public var transitionRestarts = 10
    /// How long a second JOINREQ of one name is ignored after an accepted one.
    public var duplicateJoin = Interval.seconds(10)
    /// Grace after a transition for a HELLO with another generation.
    public var generationGrace = Interval.seconds(5)
    /// The largest number of members.
    public var maxNodes = 128
    /// The capacity of each send queue: one for ports up to 9, one for higher ports.
    public var queueLimit = 1024

    /// The kernel module's values.
    public init() {}
}
