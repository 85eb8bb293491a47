import Reporting

/// What cluster.conf says that matters to the legacy protocol. It has names, votes and often ids, but no addresses.
public struct ClusterConf: Sendable, Hashable {
    /// A `clusternode` element.
    public struct Node: Sendable, Hashable {
        /// Its name, at most 254 bytes.
        public var name: String
        /// Its votes, 0...255.
        public var votes: UInt8
        /// Its id, 1...4096; nil where the cluster hands out ids as nodes join.
        public var id: UInt32?
        /// The interface that its `multicast` element names.
        public var multicastInterface: String?
        /// What cman on Totem calls it on a second network.
        var alternate: AlternateName?
        /// Where it stands.
        public var place: ConfigurationPlace
    }

    /// Name of the cluster, 1 to 15 bytes (docs/protocol/cman.md#cluster-number).
    public var name: String
    /// `config_version`; equal on all nodes.
    public var version: UInt32
    /// Two-node mode: quorum is always 1.
    public var twoNode = false
    /// `expected_votes`; nil where it is the sum of all votes.
    public var configuredExpectedVotes: UInt32?
    /// `port` of `<cman>`; nil where each cman has its own default.
    public var configuredPort: UInt16?
    /// The multicast address; nil where the subnet's broadcast address serves.
    public var multicast: String?
    /// It has a quorum disk (`<quorumd>`), whose votes are not among those of the nodes.
    package var hasQuorumDisk = false
    /// Its votes, where the file tells them.
    package var quorumDiskVotes: UInt32 = 0
    /// Where it first names a cluster file system (`<clusterfs>`).
    package var clusterFileSystem: ConfigurationPlace?
    /// A node has a way to be switched off.
    package var hasFencing = false
    /// `post_join_delay` of `<fence_daemon>`, in seconds: how long fenced waits for nodes before it has them switched off; -1 for ever.
    package var postJoinDelay: Int?
    /// What only cman on Totem reads of the file, so that its cluster is hardly one of the legacy protocol: `<totem>`, `transport="udpu"`.
    package var signsOfTotem: [String] = []
    /// Every node, in the file's order.
    public var nodes: [Node]
    /// What only cman on Totem reads.
    var ring = Ring()
    /// What had no effect.
    public var warnings: [ConfigurationWarning]
    /// The file.
    public var place: ConfigurationPlace

    /// What a cman on Totem tells the openais or corosync below it.
    struct Ring: Sendable, Hashable {
        /// The attributes of `<totem>`: totem's own settings, by the names that they have in corosync.conf.
        var totem: [CorosyncSection.Entry] = []
        /// `transport` of `<cman>`, or `udpb` for `broadcast="yes"`.
        var transport: String?
        /// `keyfile` of `<cman>`.
        var keyFile: String?
        /// `cluster_id` of `<cman>`; nil where it is made of the name.
        var clusterID: UInt16?
        /// `<multicast>` of `<cman>`.
        var multicast = Multicast()
        /// `<altmulticast>` of `<cman>`, for the second network.
        var alternateMulticast = Multicast()
    }

    /// Where the multicasts of a network go, as far as the file says it.
    struct Multicast: Sendable, Hashable {
        /// `addr`, or `mcast` of an `<altname>`.
        var address: String?
        /// `port`.
        var port: UInt16?
        /// `ttl`.
        var hops: UInt8?
    }

    /// An `<altname>`: the name that a node has on a second network.
    struct AlternateName: Sendable, Hashable {
        /// Its name there.
        var name: String
        /// Where multicasts go there.
        var multicast: Multicast
        /// Where it stands.
        var place: ConfigurationPlace
    }

    /// The UDP port of the legacy protocol.
    public var port: UInt16 { configuredPort ?? 6809 }

    /// The votes that the whole cluster expects.
    public var expectedVotes: UInt32 {
        configuredExpectedVotes ?? nodes.reduce(0) { $0 + UInt32($1.votes) }
    }

    /// Reads the text of a cluster.conf; `file` is for messages. With `isOnTotem` the cluster's cman runs on Totem and reads more of it.
    public init(text: String, file: String, isOnTotem: Bool = false) throws(ConfigurationError) {
        self = try ClusterConfParser(text: text, file: file, isOnTotem: isOnTotem).parse()
    }

    /// Reads the file at `path`.
    public init(contentsOf path: String) throws(ConfigurationError) {
        try self.init(text: try ConfigurationFile.text(of: path), file: path)
    }

    init(name: String, version: UInt32, place: ConfigurationPlace) {
        self.name = name
        self.version = version
        self.place = place
        nodes = []
        warnings = []
    }
}
