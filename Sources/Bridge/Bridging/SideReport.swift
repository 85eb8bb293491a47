import EngineKit

/// An event that a side reports to the bridge, in the order in which it happened there.
///
/// Members are native members: a side never reports the bridge's own proxies as members. Each event is reported once,
/// however many proxies saw it.
public enum SideReport: Sendable, Hashable {
    /// A native member is up.
    case memberUp(NativeMember)
    /// The votes or the name of a native member have changed.
    case memberChanged(NativeMember)
    /// A native member is gone.
    case memberDown(UInt32, Departure)
    /// State of a proxy changed.
    case proxy(UInt32, ProxyReport)
    /// Quorum as this side's members see it.
    case quorum(SideQuorum)
    /// Whether messages can be ordered now: members agree on their membership and no transition blocks them.
    case operational(Bool)
    /// Whether a program of a native member listens on a port.
    case listening(node: UInt32, port: UInt8, Bool)
    /// A program of a native member has closed a port, which need not have been known to be open.
    case portClosed(node: UInt32, port: UInt8)
    /// What has been reported of the listeners on a port is no older than `since`.
    case surveyed(port: UInt8, since: Instant)
    /// A program asks for a listener on the node behind a proxy.
    case query(ListenerQuery)
    /// A message of a native member.
    case message(SideMessage)
    /// The message that was given to proxy `from` with this tag is ordered: it will reach every member that stays.
    case ordered(from: UInt32, SendTag)
    /// The message that was given to proxy `from` with this tag will not be delivered; final.
    case sendFailed(from: UInt32, SendTag, Refusal)
    /// The proxy that is about to become a member continues that of the previous process: no program has seen it leave.
    case continued(UInt32)
    /// An administrator on a native member killed the node behind a proxy. Kills that the protocol sends as clean-up
    /// are not reported.
    case killed(proxy: UInt32, by: UInt32)
    /// A native member changed the expected votes of the cluster.
    case expectedVotes(UInt32, by: UInt32)
    /// A native member has announced this version of cluster.conf.
    case configurationVersion(UInt32, by: UInt32)
    /// The members have the value of the last order for this setting, or have refused it.
    case announced(ClusterSetting)
    /// A node has demonstrably ended its membership, whereas one that has `died` may only be cut off.
    case stopped(UInt32)
    /// The side may have been stalled since then, so the messages that arrive now may have been sent at any time since.
    case stalled(since: Instant)
    /// The node has had nothing to send until now.
    case beganSending(UInt32)
    /// A barrier message from a program on a native member.
    case barrier(BarrierStep, String, node: UInt32)
    /// A message or request of a native member cannot be forwarded. It was answered as the protocol requires.
    case refused(Refusal, node: UInt32)
    /// A native member uses the id of a proxy.
    case doubleIdentity(UInt32, holder: String)
    /// A message of a native member for `port` of `target`, or of all nodes if that is 0, is not reported.
    case missed(node: UInt32, target: UInt32, port: UInt8)
    /// A native member was out of reach, so any number of its messages are missing.
    case interrupted(UInt32)
    /// Messages of a native member may be missing. Its next ones wait for `uninterrupted`, or for a proxy's loss.
    case possiblyInterrupted(UInt32)
    /// No message of a native member is missing so far.
    case uninterrupted(UInt32)
    /// The native members lack quorum, and no proxy is among them.
    case needsVotes
    /// A native member has quorum with so many members, and no proxy is among them. Repeated while that lasts.
    case hasOwnQuorum(members: Int)
    /// The members that seemed to have dropped the proxies count them after all, or are gone.
    case countsProxies
    /// A native member does not answer, or answers again. Its side may take much longer to declare it dead.
    case reachable(UInt32, Bool)
    /// These native members, ascending, each master a transition that makes no progress. Empty when that is over.
    case rivalMasters([UInt32])
}

/// What an administrator sets on one node for the whole cluster.
public enum ClusterSetting: Sendable, Hashable, CaseIterable {
    case expectedVotes, configurationVersion
}

/// cman's `is_listening`.
public struct ListenerQuery: Sendable, Hashable {
    package var node: UInt32
    package var port: UInt8
    /// The asking side recognises the answer by this.
    package var tag: UInt64

    package init(node: UInt32, port: UInt8, tag: UInt64) {
        self.node = node
        self.port = port
        self.tag = tag
    }
}

/// A program's message at a barrier, which lets several nodes wait for each other.
public enum BarrierStep: Sendable, Hashable {
    /// It waits.
    case waiting
    /// It has seen that all nodes are waiting.
    case complete
}

/// A native member.
public struct NativeMember: Sendable, Hashable {
    /// Its node id.
    public var id: UInt32
    /// Its name, where the side knows it.
    public var name: String?
    /// Its votes, where the side knows them.
    public var votes: UInt32?

    /// Member `id`.
    public init(id: UInt32, name: String? = nil, votes: UInt32? = nil) {
        self.id = id
        self.name = name
        self.votes = votes
    }
}

/// How a member departed, in terms common to both sides.
public enum Departure: String, Sendable, Hashable, CaseIterable {
    /// It left cleanly.
    case left
    /// It left cleanly and permanently, so the expected votes decrease.
    case removed
    /// It stopped responding, or failed.
    case died
    /// It was killed by another member.
    case killed
    /// Its state is unknown, because the side can no longer observe its members.
    case unobserved
}

/// State of a proxy as its side reports it.
public enum ProxyReport: Sendable, Hashable {
    /// It asks to become a member.
    case joining
    /// It is a member.
    case member
    /// It is no longer a member, and the side has forgotten it.
    case gone(ProxyLoss)
}

/// Why a proxy is gone.
public enum ProxyLoss: Sendable, Hashable {
    /// The bridge withdrew it.
    case withdrawn
    /// The side's members rejected it, or did not answer.
    case joinFailed(String)
    /// The side's members declared it dead, or its protocol failed.
    case expelled(String)
    /// A member killed it.
    case killed
    /// A native member has its id.
    case doubleIdentity
}

/// Quorum of a side.
public struct SideQuorum: Sendable, Hashable {
    /// Votes needed.
    public var quorum: UInt32
    /// Votes present.
    public var totalVotes: UInt32
    /// Votes expected.
    public var expectedVotes: UInt32
    public var isQuorate: Bool

    public init(quorum: UInt32, totalVotes: UInt32, expectedVotes: UInt32, isQuorate: Bool) {
        self.quorum = quorum
        self.totalVotes = totalVotes
        self.expectedVotes = expectedVotes
        self.isQuorate = isQuorate
    }
}

/// A message, in terms common to both sides.
public struct SideMessage: Sendable, Hashable {
    /// Sender's node id.
    public var source: UInt32
    /// Node id it is for; 0 for all.
    public var target: UInt32
    /// Port of the sender; 0 when it has none.
    public var sourcePort: UInt8
    /// Port it is for.
    public var targetPort: UInt8
    public var payload: [UInt8]
    /// Set when the sender waits until the bridge orders `acknowledge`.
    public var receipt: Receipt?

    public init(
        source: UInt32,
        target: UInt32,
        sourcePort: UInt8,
        targetPort: UInt8,
        payload: [UInt8],
        receipt: Receipt? = nil
    ) {
        self.source = source
        self.target = target
        self.sourcePort = sourcePort
        self.targetPort = targetPort
        self.payload = payload
        self.receipt = receipt
    }
}

/// Identifies a message whose sender waits for an acknowledgement. Unique within one side.
public struct Receipt: Sendable, Hashable {
    /// Counts up.
    public var number: UInt64

    public init(_ number: UInt64) { self.number = number }
}

/// Identifies a message that the bridge passed to a proxy. Unique within one bridge.
public struct SendTag: Sendable, Hashable {
    /// Counts up.
    public var number: UInt64

    public init(_ number: UInt64) { self.number = number }
}

/// Why something was not carried across. Every one is counted (docs/upgrade/bridge-messages.md#what-is-refused).
public enum Refusal: String, Sendable, Hashable, CaseIterable {
    /// Its port is not mapped.
    case unmappedPort
    /// It is a unicast, and its port is mapped without the header that names the target.
    case unicastOnRawPort
    /// Larger than the other side's messages can be.
    case tooLarge
    /// Its size could crash members of the other side.
    case unsafeSize
    /// The bridge's queue is full.
    case queueFull
    /// Its target is not a member of the other side.
    case noSuchTarget
    /// Its sender is not a native member.
    case sourceNotMember
    /// The sender in its header is not the actual sender.
    case sourceMismatch
    /// The port in its header is not the port that its group is mapped to.
    case portMismatch
    /// It could not be read.
    case malformed
    /// The sender's proxy was lost while the message was under way: whether it was delivered is unknown, and it is not
    /// repeated.
    case proxyLost
    /// The sender left, and its queue could not be emptied in time.
    case senderGone
    /// A barrier: the other side has none, or no proxy that could wait there.
    case barrier
    /// Its node is not configured.
    case unknownNode
    /// Votes or expected votes that the other side's protocol does not accept.
    case reconfiguration
}
