import Bridging
import CmanNode
import EngineKit
import WireFormat

/// One legacy proxy.
struct LegacyProxy: Sendable {
    /// Stored, because a getter can copy the whole proxy. For the same reason, the packet path scans proxies by index.
    let id: UInt32
    var identity: ProxyIdentity
    var addresses: [Endpoint]
    private(set) var node: CmanNode
    /// The engine's next deadline. Cached, because the engine's getter is mutating and the side's is not.
    private(set) var nextDeadline: Instant?
    /// Whether its membership was reported.
    var isMember = false
    /// Whether it stands in for a proxy of an earlier process (`Succession`); the bridge does not know of it.
    var isHeir = false
    /// Whether the bridge has ordered it to leave.
    var isLeaving = false
    /// The reason that it gives when its turn to leave comes, and the earliest time.
    var farewell: (reason: CmanLeaveReason, notBefore: Instant)?
    /// The reason with which its engine was ordered to leave.
    var departure: CmanLeaveReason?
    /// After leaving, it keeps acknowledging until this time.
    var lingersUntil: Instant?
    /// The ports that it has ever opened, or sent to.
    var usedPorts: Set<UInt8>
    /// The ports whose PORTCLOSED may still be on its way, with no message behind it.
    var announcedPorts: Set<UInt8> = []
    /// The same with a message behind it.
    var reopenedPorts = PortMask()
    /// `CmanNode.messageInFlight`, as of the last call.
    private(set) var inFlight: (tag: CmanTag, sequence: UInt16)?
    /// When its last transition began.
    var transitionStart: Instant?
    /// When a stored HELLO was last replayed to it.
    var invited = Instant.zero
    /// Set when the engine reports that it is no longer a member.
    var end: CmanLeaveReason?
    /// Why it gave up joining, if the reason is not the engine's.
    var obstacle: String?
    /// Whether its vote waits for a `LinkTest`.
    private(set) var awaitsLinkTest = false
    /// `CmanNode.isSettled`, as of the last call.
    private(set) var isSettled = false
    /// The native member whose administrator killed it.
    var killer: UInt32?
    /// The messages that it was given to send.
    var sent = SettledInOrder()

    init(identity: ProxyIdentity, addresses: [Endpoint], node: CmanNode) {
        id = identity.id
        self.identity = identity
        self.addresses = addresses
        self.node = node
        usedPorts = identity.openPorts
    }

    /// Whether the messages for its node are passed on.
    var forwardsMessages: Bool { !isLeaving && end == nil && (isMember || node.isInTransition) }

    /// Whether it has left and acknowledges for a while.
    func isLingering(at now: Instant) -> Bool { lingersUntil.map { now < $0 } ?? false }

    /// Whether it would ask to join if it heard a HELLO.
    var answersHello: Bool { [.starting, .joining, .joinWait].contains(node.state) }

    /// Whether it would do so, and is still wanted.
    var isWaitingForHello: Bool { answersHello && !isLeaving && end == nil }

    /// Whether it has asked to join, and has not confirmed the member list yet.
    var isAsking: Bool { [.joining, .joinWait, .joinAck].contains(node.state) }

    /// Whether a master is admitting it. If it left now, that master would hold up the cluster for 15 s, and its death
    /// in that time would hang the next one (docs/protocol/cman-membership.md#b6).
    var isBeingAdmitted: Bool { !isMember && (node.state == .joinAck || node.isInTransition) }

    mutating func takeQuery() -> ListenerQuery? {
        guard let (tag, port) = node.takeDeferredQuery() else { return nil }
        return ListenerQuery(node: id, port: port, tag: tag.number)
    }

    /// Calls `body` with the engine, in place.
    mutating func call(_ effects: inout CmanEffects, _ body: (inout CmanNode, inout CmanEffects) -> Void) {
        body(&node, &effects)
        nextDeadline = node.nextDeadline
        awaitsLinkTest = node.awaitsLinkTest
        isSettled = node.isSettled
        if !announcedPorts.isEmpty, node.hasSentAll { announcedPorts.removeAll() }
        inFlight = node.messageInFlight
        if !reopenedPorts.isEmpty, inFlight != nil || node.hasSentAll { reopenedPorts = PortMask() }
    }
}

/// A proxy's unsettled messages. The bridge expects the results in sending order, but an engine refuses a message at
/// once, while earlier ones still wait for acknowledgements.
struct SettledInOrder: Sendable {
    private var entries: [(engine: CmanTag?, bridge: SendTag, refusal: Refusal?)] = []

    /// The engine has accepted the message `bridge` as `engine`.
    mutating func append(_ engine: CmanTag, _ bridge: SendTag) { entries.append((engine, bridge, nil)) }

    /// The engine has refused the message `bridge`.
    mutating func append(_ bridge: SendTag, refusal: Refusal) { entries.append((nil, bridge, refusal)) }

    /// The engine has sent its message `engine`, or has given it up.
    mutating func settle(_ engine: CmanTag, refusal: Refusal?) {
        // The window is a few messages, and the first is nearly always the one.
        guard let index = entries.firstIndex(where: { $0.engine == engine }) else { return }
        entries[index] = (nil, entries[index].bridge, refusal)
    }

    func tag(for engine: CmanTag) -> SendTag? { entries.first { $0.engine == engine }?.bridge }

    /// The result of the oldest message, if it has one.
    mutating func takeReport(of proxy: UInt32) -> SideReport? {
        guard let first = entries.first, first.engine == nil else { return nil }
        entries.removeFirst()
        return first.refusal.map { .sendFailed(from: proxy, first.bridge, $0) } ?? .ordered(from: proxy, first.bridge)
    }
}
