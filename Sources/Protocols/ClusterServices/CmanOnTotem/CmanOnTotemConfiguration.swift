/// The settings that cman on Totem reads from cluster.conf (docs/protocol/cman-on-totem.md#totem-configuration).
public struct CmanOnTotemConfiguration: Sendable, Hashable {
    /// The cman release.
    public enum Release: Sendable, Hashable {
        /// RHEL 5: protocol 6.1.0, on openais 0.80. Each node reads the votes from its own file.
        case cman2
        /// RHEL 6: protocol 6.2.0, on corosync 1. Every member announces its votes.
        case cman3
    }

    /// The cman release. A ring may mix both during an upgrade.
    public var release: Release
    /// Name of the cluster, 1 to 15 bytes.
    public var clusterName: String
    /// The 16-bit number of the cluster.
    public var clusterID: UInt16
    /// Votes of every configured node, this one included.
    public var votes: [UInt32: UInt32]
    /// Votes expected in the whole cluster.
    public var expectedVotes: UInt32
    /// `two_node`: one of two nodes is enough.
    public var twoNode = false
    /// Version of the configuration file; all members must have the same.
    public var configVersion: UInt32 = 1
    /// When this node joined, in seconds since 1970. Constant while the daemon runs, and different after each restart.
    public var joinTime: UInt64
    /// Whether nodes that come back with state of their own are disallowed: always in RHEL 5, in RHEL 6 with
    /// `cman/@disallowed`.
    public var disallows: Bool
    /// Whether this processor is a proxy for a node that runs elsewhere. It then receives messages for all nodes and
    /// ports, and other members' barrier and vote messages (`CmanSighting`). It never disallows a node. Whenever it has
    /// lost every native member it adopts a new join time: it has no state, so no member needs to reject it.
    public var standsIn = false
    /// For a proxy beside cman 2: the votes that the members read for its node in their own files.
    package var votesInFile: UInt32?
    /// For the same: whether a member may count other votes than those, because it was told so.
    package var mayHaveChangedVotes = false

    /// A node of cluster `clusterName` with the `votes` of its nodes, that joined at `joinTime`.
    public init(_ release: Release, clusterName: String, votes: [UInt32: UInt32], joinTime: UInt64) {
        self.release = release
        self.clusterName = clusterName
        clusterID = Self.clusterID(of: clusterName)
        self.votes = votes
        self.joinTime = joinTime
        expectedVotes = votes.values.reduce(0, &+)
        disallows = release == .cman2
    }

    /// The cluster id that cman derives from the name unless one is configured
    /// (docs/protocol/totem.md#multicast-address).
    public static func clusterID(of name: String) -> UInt16 {
        name.utf8.reduce(0) { ($0 << 1) &+ UInt16($1) }
    }
}
