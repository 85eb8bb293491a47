/// The state of the ring as corosync reports it.
public struct CorosyncState: Codable, Sendable, Equatable {
    /// A node of the nodelist, or a member that the nodelist lacks.
    public struct Node: Codable, Sendable, Equatable {
        public var id: UInt32
        public var name: String
        public var address: String
        public var votes: UInt32

        package init(id: UInt32, name: String, address: String, votes: UInt32) {
            self.id = id
            self.name = name
            self.address = address
            self.votes = votes
        }
    }

    /// The state of corosync-qdevice on a member.
    public enum Device: String, Codable, Sendable {
        case voting
        case notVoting = "not-voting"
        case notRunning = "not-running"
    }

    /// A member of the ring.
    public struct Member: Codable, Sendable, Equatable {
        public var id: UInt32
        public var votes: UInt32
        /// Nil without a quorum device.
        public var device: Device?

        package init(id: UInt32, votes: UInt32, device: Device? = nil) {
            self.id = id
            self.votes = votes
            self.device = device
        }
    }

    public var cluster: String?
    /// The id of this node.
    public var node: UInt32?
    /// By id.
    public var nodes: [Node] = []
    /// Without a nodelist, only the expected votes show that a node is missing.
    public var hasNodelist = true
    /// Nodes without `nodeid` that cannot be distinguished, if at least one of them is not a member.
    public var unidentified: [String] = []
    /// By id.
    public var members: [Member] = []
    /// Nil without a quorum provider.
    public var quorum: QuorumMargin?
    /// The `quorum` section that is in effect, by path.
    public var quorumOptions: [String: String] = [:]
    /// The token timeout, in milliseconds.
    public var token: UInt32?
    /// Milliseconds since the token was last here. corosync measures it every 1.5 s, since version 3.
    public var tokenWait: UInt32?
    /// Whether the nodes have failed to agree on a new membership at least once, and are still trying.
    public var isGathering = false
    /// Whether this node retransmits with most rotations of the token, because a packet does not reach a member.
    public var isRetransmitting = false
    /// The members on which any daemon of Pacemaker has joined its process group; nil if that is unknown.
    public var pacemakerNodes: [UInt32]?

    package init() {}

    /// The members with the quorum that corosync reports; nil without a quorum provider.
    package var partition: Partition? {
        let votes = Dictionary(nodes.map { ($0.id, $0.votes) } + members.map { ($0.id, $0.votes) }) { _, current in
            current
        }
        let rules = QuorumRules(votes: votes, section: quorumOptions)
        return quorum.map {
            Partition(rules, members: Set(members.map(\.id)), margin: $0, hasDevice: isDeviceVoting == true)
        }
    }

    /// Whether corosync lists a member whose votes it does not count: synchronisation is under way, or has stalled.
    package var lacksVotes: Bool { quorum.map { $0.total < members.reduce(0) { $0 + UInt64($1.votes) } } ?? false }

    /// Whether the quorum device votes on every member; nil without one.
    package var isDeviceVoting: Bool? {
        members.contains { $0.device != nil } ? members.allSatisfy { $0.device == .voting } : nil
    }
}
