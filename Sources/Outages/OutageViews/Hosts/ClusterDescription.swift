import WireFormat

/// The parts of corosync.conf that the analysis uses.
public struct ClusterDescription: Sendable {
    /// An entry of the nodelist.
    public struct Node: Sendable {
        package var id: UInt32
        package var name: String?
        package var addresses: [IPAddress?]
        package var votes: UInt32

        /// `addresses` are by link, and nil where the file has a host name.
        public init(id: UInt32, name: String?, addresses: [IPAddress?], votes: UInt32 = 1) {
            self.id = id
            self.name = name
            self.addresses = addresses
            self.votes = votes
        }
    }

    /// The nodelist.
    public var nodes: [Node]
    /// The UDP port of each link.
    public var ports: [UInt16] = []
    /// The token timeout in nanoseconds, including the coefficient.
    public var token: Int64?
    /// `quorum.expected_votes`, if it is set.
    public var expectedVotes: UInt32?
    /// `two_node`.
    public var isTwoNode = false
    /// `auto_tie_breaker` or `last_man_standing`, with which half of the votes or fewer can be enough.
    public var survivesWithoutMajority = false
    /// Whether there is a `quorum.device`.
    public var hasQuorumDevice = false
    /// Values that must be the same on all nodes, by the name that a finding's `setting` has.
    public var settings: [String: String] = [:]

    /// A cluster of `nodes` with defaults for the rest.
    public init(nodes: [Node]) { self.nodes = nodes }
}
