import TotemWire
import WireFormat

/// A token as one member has passed it on.
struct Pass {
    var sender: UInt32
    var hop: UInt32
    var sequence: UInt32
    var aru: UInt32
    var aruNode: UInt32
    var flowCount: UInt32
    var requests: [UInt32]
    var arrival: Arrival
    /// How many new messages and retransmissions the sender has counted, if the token before is known.
    var added: UInt32?
    var retransmits = true
    /// Whether `hop` and `flowCount` follow from the token before. The next member is judged only against such values.
    var isHopSound = false
    var isFlowSound = false
    var isHopWrong = false
    var isFaulty = false

    init(_ token: TotemFields, from sender: UInt32, _ arrival: Arrival) {
        (self.sender, self.arrival, requests) = (sender, arrival, token.requests)
        (hop, sequence, aru, aruNode, flowCount) = (
            token.hop, token.sequence, token.aru, token.aruNode, token.flowCount
        )
    }

    func hasContent(of other: Pass) -> Bool {
        (sequence, aru, aruNode, flowCount) == (other.sequence, other.aru, other.aruNode, other.flowCount)
            && requests == other.requests
    }
}

/// Where a node has sent one kind of message that is meant for all members.
struct Copies {
    /// By receiver.
    var counts: [UInt32: Int] = [:]
    var groups: Set<IPAddress> = []
    var hasUnknownReceiver = false
    var firstFrame = 0
}

/// A node in one ring.
final class Member {
    let node: Node
    let id: UInt32
    @exclusivity(unchecked) var position = 0
    /// Nil unless the capture has the commit token's second rotation.
    var entry: CommitEntry?
    @exclusivity(unchecked) var lastPass: Pass?
    @exclusivity(unchecked) var visits = 0
    /// When it last sent `lastPass`, and whether its predecessor has repeated its own token since.
    @exclusivity(unchecked) var lastSent: Int64 = 0
    @exclusivity(unchecked) var hasDuplicate = false
    /// Since when it has sent all tokens from one address, although they arrived on two.
    var oneNetwork: (since: Int64, inbound: IPAddress, alternations: Int)?
    /// Its new messages since its last token.
    @exclusivity(unchecked) var burst: (last: UInt32, count: Int, frame: Int, isRegular: Bool)?
    /// The address in the ring id of its packets, and whether they need a key.
    var ringAddresses: [(address: TotemIPAddress, frame: Int)] = []
    @exclusivity(unchecked) var firstPlainFrame: Int?
    var usesKey = false
    var copies: [TotemMessageKind: Copies] = [:]
    @exclusivity(unchecked) var stream = StreamState()
    @exclusivity(unchecked) var services = ServiceState()
    @exclusivity(unchecked) var farewell: Farewell?

    init(_ node: Node) { (self.node, id) = (node, node.id) }
}

/// The reason why a node's daemon must end soon.
struct Farewell {
    var requirement: TotemRequirement
    var time: Int64
    /// How long a daemon may take.
    var grace: Int64
    /// Completes "it is still a member, but".
    var reason: String
}

/// What is known of one ring. Here and in the other classes, the properties that every token touches go without the
/// run-time check of exclusive access, which would take a third of the time.
final class Ring {
    let id: RingID
    /// In the order of the token once `isOrdered`.
    @exclusivity(unchecked) private(set) var members: [Member] = []
    @exclusivity(unchecked) private(set) var isOrdered = false
    /// The capture has one of its commit tokens, so its first message has the number 1.
    @exclusivity(unchecked) var isFormedInCapture = false
    /// The highest `token_seq` of its commit tokens.
    var commitHop: UInt32 = 0
    /// Of the first commit token.
    var created: Arrival?
    @exclusivity(unchecked) var hasSecondNetwork = false
    var hasEntries = false

    @exclusivity(unchecked) var last: Pass?
    /// The `token_seq` of the token before `last`.
    @exclusivity(unchecked) var earlierHop: UInt32?
    @exclusivity(unchecked) var tokens = 0
    /// The senders of the latest tokens, as long as each came from where the one before went.
    var chain: [UInt32] = []
    /// How many tokens in a row have had the same `seq`, and when an announcement was last due or seen.
    @exclusivity(unchecked) var idleTokens = 0
    @exclusivity(unchecked) var unannouncedSince: Int64?
    /// Whether the current rotation followed a hold that no member has cancelled.
    @exclusivity(unchecked) var followsHold = false
    var lastCancel: Int64?
    /// How often the tokens have changed between plain and encrypted.
    var protectionChanges = 0
    @exclusivity(unchecked) var wasPlain = false

    @exclusivity(unchecked) var log = McastLog()
    /// One of its mcasts is wrong, so that later contradictions may be mere consequences.
    @exclusivity(unchecked) var isDisturbed = false
    @exclusivity(unchecked) var stream = RingStream()
    @exclusivity(unchecked) var services = RingServices()

    static let mostMembers = 384

    init(_ id: RingID) { self.id = id }

    func member(_ id: UInt32) -> Member? { members.first { $0.id == id } }

    /// Nil if the ring's members are known, and the node is none of them.
    func admit(_ id: UInt32, of cluster: Cluster) -> Member? {
        if let member = member(id) { return member }
        guard !isOrdered, members.count < Self.mostMembers else { return nil }
        members.append(Member(cluster.node(id)))
        return members.last
    }

    func order(_ ids: [UInt32], of cluster: Cluster) {
        members = ids.map { member($0) ?? Member(cluster.node($0)) }
        for (position, member) in members.enumerated() { member.position = position }
        isOrdered = true
    }

    func successor(of member: Member) -> Member? { isOrdered ? members[(member.position + 1) % members.count] : nil }

    func predecessor(of member: Member) -> Member? {
        isOrdered ? members[(member.position + members.count - 1) % members.count] : nil
    }
}

/// The latest mcasts of a ring, by sequence number.
struct McastLog {
    struct Record {
        var sequence: UInt32
        /// The member whose token accounts for the number, until the mcast is captured.
        var origin: UInt32
        var content: (counter: Int32, digest: UInt64, frame: Int)?
        var isRequested = false
    }

    static let capacity: UInt32 = 1024
    private var records: [Record?] = []
    /// Of the captured mcasts.
    var highest: UInt32?

    subscript(sequence: UInt32) -> Record? {
        get {
            guard !records.isEmpty, let record = records[Int(sequence % Self.capacity)] else { return nil }
            return record.sequence == sequence ? record : nil
        }
        set {
            if records.isEmpty { records = Array(repeating: nil, count: Int(Self.capacity)) }
            records[Int(sequence % Self.capacity)] = newValue
        }
    }
}
