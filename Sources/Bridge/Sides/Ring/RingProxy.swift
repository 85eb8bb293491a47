import Bridging
import ClusterServices
import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// One proxy on a ring.
struct RingProxy: Sendable {
    /// Stored, because a getter can copy the whole proxy. For the same reason, the packet path scans proxies by index.
    let id: UInt32
    let identity: ProxyIdentity
    var address: IPAddress
    private(set) var processor: ClusterProcessor
    /// The processor's next deadline. Cached, because the processor's getter is mutating and the side's is not.
    private(set) var nextDeadline: Instant?
    /// The members of its ring; nil while that changes. Cached for the same reason.
    private(set) var settledMembers: [UInt32]?
    /// See `TotemNode.standing`. Cached too.
    private(set) var standing: TotemStanding?
    /// The sending at which the processor's `OwnPackets` last had everything, and the last message in them.
    private(set) var packed: (sending: UInt64, last: SendTag?) = (0, nil)
    /// Whether a join or leave of its process may be on its way.
    var changesGroups = false
    /// Whether it has taken its predecessor's place, and no ring has shown otherwise.
    var isContinuing = false
    /// Whether its predecessor's packets have yet to come back. They would pass for the `outstanding` messages.
    var awaitsInheritedPackets = false
    var stream = OrderedStream()
    /// Whether its membership was reported.
    var isMember = false
    /// Whether the bridge has ordered it to leave.
    var isLeaving = false
    /// Set when it is to be forgotten.
    var end: ProxyLoss?
    /// Ports on which programs of its node listen, or from which they have sent.
    var openPorts: Set<UInt8> = []
    /// See `SideOrder.hidePorts`.
    var hiddenPorts: Set<UInt8>
    /// On a ring with cman: the ports to which it has sent since it last hid them.
    var sentPorts: Set<UInt8> = []
    /// Votes of a quorum disk that it counts.
    var quorumDiskVotes: UInt32 = 0
    /// Messages for which the processor has had no room yet.
    var pending: [(message: SideMessage, tag: SendTag)] = []
    /// Messages that the processor has accepted but not yet delivered to itself, in order.
    var outstanding: [Outstanding] = []

    struct Outstanding: Sendable {
        var tag: SendTag
        var port: UInt8
        /// Bytes as they travel on the ring.
        var count: Int
    }

    init(identity: ProxyIdentity, address: IPAddress, processor: ClusterProcessor) {
        id = identity.id
        self.identity = identity
        self.address = address
        self.processor = processor
        hiddenPorts = identity.hiddenPorts
    }

    /// Calls `body` with the processor, in place.
    mutating func call(
        _ effects: inout ProcessorEffects,
        _ body: (inout ClusterProcessor, inout ProcessorEffects) -> Void
    ) {
        body(&processor, &effects)
        nextDeadline = processor.nextDeadline
        settledMembers = processor.settledMembers
        standing = processor.standing
        guard let standing else { return }
        if standing.hasDeliveredOwn { awaitsInheritedPackets = false }
        guard standing.isPacked else { return }
        if standing.hasDeliveredOwn { changesGroups = false }
        if standing.sendings != packed.sending { packed = (standing.sendings, outstanding.last?.tag ?? packed.last) }
    }

    /// Whether a successor could go on with its `OwnPackets`, and the messages after `packed`.
    var isContinuable: Bool { standing?.sendings == packed.sending && !changesGroups && !isLeaving }

    /// Removes and returns its processor's oldest `CmanSighting`.
    mutating func takeSighting() -> CmanSighting? { processor.takeSighting() }

    /// Whether its ring is formed and its services are synchronised.
    var isSynchronised: Bool { processor.state == .operational && processor.isSynchronised }
}
