import Reporting

/// The parts of cluster.conf that matter to the legacy protocol. The file has names, votes and often ids, but no
/// addresses.
public struct ClusterConf: Sendable, Hashable {
    /// A `clusternode` element.
    public struct Node: Sendable, Hashable {
        /// Its name, at most 254 bytes.
        public var name: String
        /// Its votes, 0...255.
        public var votes: UInt8
        /// Its id, 1...4096; nil if the cluster assigns ids as nodes join.
        public var id: UInt32?
        /// The interface that its `multicast` element names.
        public var multicastInterface: String?
        /// Its name on a second network, used by cman on Totem.
        package var alternate: AlternateName?
        /// Its position in the file.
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
    /// The multicast address; nil if the subnet's broadcast address is used.
    public var multicast: String?
    /// They have no effect under cman on Totem.
    package var timers = CmanTimerSettings()
    /// Whether there is a quorum disk (`<quorumd>`), whose votes are separate from those of the nodes.
    package var hasQuorumDisk = false
    /// The votes of the quorum disk, if the file gives them.
    package var quorumDiskVotes: UInt32 = 0
    /// The position of the first cluster file system (`<clusterfs>`).
    package var clusterFileSystem: ConfigurationPlace?
    /// Whether any node has fencing configured.
    package var hasFencing = false
    package var fencing = ClusterConfFencing()
    package var services = ClusterConfServices()
    /// `post_join_delay` of `<fence_daemon>`: the seconds that fenced waits for nodes before it fences them; -1 waits
    /// for ever.
    package var postJoinDelay: Int?
    /// Settings that only cman on Totem reads, such as `<totem>` and `transport="udpu"`. They suggest that the cluster
    /// does not use the legacy protocol.
    package var signsOfTotem: [String] = []
    /// Every node, in the file's order.
    public var nodes: [Node]
    /// The settings that only cman on Totem reads.
    package var ring = Ring()
    /// Warnings about settings that have no effect.
    public var warnings: [ConfigurationWarning]
    /// The configuration file.
    public var place: ConfigurationPlace

    /// The settings that cman on Totem passes to openais or corosync.
    package struct Ring: Sendable, Hashable {
        /// The attributes of `<totem>`: totem's own settings, by the names that they have in corosync.conf.
        package var totem: [CorosyncSection.Entry] = []
        /// `transport` of `<cman>`, or `udpb` for `broadcast="yes"`.
        var transport: String?
        /// `keyfile` of `<cman>`.
        var keyFile: String?
        /// `cluster_id` of `<cman>`; nil if it is derived from the name.
        var clusterID: UInt16?
        /// `<multicast>` of `<cman>`.
        var multicast = Multicast()
        /// `<altmulticast>` of `<cman>`, for the second network.
        var alternateMulticast = Multicast()
    }

    /// The multicast settings of a network, as far as the file gives them.
    struct Multicast: Sendable, Hashable {
        /// `addr`, or `mcast` of an `<altname>`.
        var address: String?
        /// `port`.
        var port: UInt16?
        /// `ttl`.
        var hops: UInt8?
    }

    /// An `<altname>`: the name that a node has on a second network.
    package struct AlternateName: Sendable, Hashable {
        package var name: String
        var multicast: Multicast
        /// Its position in the file.
        var place: ConfigurationPlace
    }

    /// The UDP port of the legacy protocol.
    public var port: UInt16 { configuredPort ?? 6809 }

    /// The votes that the whole cluster expects.
    public var expectedVotes: UInt32 {
        configuredExpectedVotes ?? nodes.reduce(0) { $0 + UInt32($1.votes) }
    }

    /// Parses the text of a cluster.conf; `file` is used in messages. `isOnTotem` means that cman runs on Totem, and so
    /// reads more settings.
    public init(text: String, file: String, isOnTotem: Bool = false) throws(ConfigurationError) {
        let root = try SourceElement(parsing: Array(text.utf8), as: .utf8, file: file)
        try self.init(root, file: file, isOnTotem: isOnTotem)
    }

    /// The same for the outermost element of a file that is already parsed.
    package init(_ root: SourceElement, file: String, isOnTotem: Bool = false) throws(ConfigurationError) {
        self = try ClusterConfParser(file: file, isOnTotem: isOnTotem).parse(root)
        services = ClusterConfServices(of: root, file: file)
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
