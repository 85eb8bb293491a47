import EngineKit
import TotemNode

/// Effects of a processor with its services.
public typealias ProcessorEffects = Effects<TotemDestination, ProcessorEvent>

/// The configuration of a processor and its services.
public struct ProcessorConfiguration: Sendable, Hashable {
    /// Whether corosync 1 admits whitetank daemons to its ring (`compatibility` in corosync.conf). Must be the same on
    /// all members.
    public enum Compatibility: Sendable, Hashable {
        /// As openais 0.80 "whitetank"; the default.
        case whitetank
        /// Corosync 1 only.
        case none
    }

    /// The ring.
    public var totem: TotemConfiguration
    /// For corosync 1: `compatibility`.
    public var compatibility = Compatibility.whitetank
    /// For openais 0.80: `vsftype: ykd`. Only a primary ring synchronises its services. All members must have the same.
    public var usesYKD = false
    /// votequorum; nil when the cluster runs without it. openais has none.
    public var quorum: VoteQuorumConfiguration?
    /// cman on Totem, on openais 0.80 and corosync 1; nil when the cluster runs without it.
    public var cman: CmanOnTotemConfiguration?
    /// The first cman, on Totem of 2005; nil when nothing is above Totem.
    public var firstCman: FirstCmanConfiguration?
    /// `totem.config_version`; nil if the configuration has none. A daemon that starts with a lower version than
    /// another member's exits (docs/protocol/totem-services.md#cmapmcast), so a proxy must have the native members'
    /// version, or none.
    public var configurationVersion: UInt64?
    /// Up to corosync 1: the boot time to report to CLM, in nanoseconds since 1970. In openais the oldest member sends
    /// the retained events to new nodes, and this processor keeps none.
    public var bootTime: UInt64 = 0
    /// Whether messages of groups without a local process are reported as `ProcessorEvent.unheard`.
    public var reportsUnheardMessages = false
    /// Whether those messages are delivered instead, unless they come in pieces.
    package var overhearsGroups = false
    /// The maximum number of bytes delivered of a fragmented CPG message; clients fragment above 1 MB. For callers that
    /// must notice long messages but do not need their contents. Nil delivers up to 16 MB in full.
    public var keptBytesOfPieces: Int?
    /// The maximum number of bytes of client messages waiting for synchronisation or for room in the ring's queue.
    public var pendingLimit = 4 << 20

    /// A processor `nodeID` among `nodes` with corosync 3's defaults, and one vote for each of them.
    public init(nodeID: UInt32, nodes: [UInt32]) {
        totem = TotemConfiguration(nodeID: nodeID, nodes: nodes)
        quorum = VoteQuorumConfiguration(votes: 1, expectedVotes: UInt32(nodes.count))
    }
}
