import ClusterServices
import CmanNode
import EngineKit
import LinuxRuntime
import Reporting
import TotemNode
import TotemWire
import WireFormat

/// The configuration of the single member that `ringbridge node` runs (docs/reference/configuration.md).
public struct NodeConfiguration: Sendable {
    /// A member of the ring as every member knows it.
    public struct Peer: Sendable, Hashable {
        public var id: UInt32
        public var name: String
        /// Its address on each network.
        public var addresses: [IPAddress]
        public var votes: UInt32
    }

    /// cman on top of openais or corosync.
    public struct CmanOnTotem: Sendable, Hashable {
        /// The number of the cluster.
        public var clusterID: UInt16
        /// This node's id. Totem had no node ids in 2005, so in that generation only cman uses it.
        public var nodeID: UInt32
        /// Names of all nodes by their id.
        public var names: [UInt32: String]
        /// The path of cluster.conf.
        public var file: String
    }

    /// A member of a ring.
    public struct Totem: Sendable {
        /// The generation whose protocol it speaks.
        public var generation: TotemGeneration
        /// The networks, one or two.
        public var networks: [TotemNetwork]
        /// How packets use two networks.
        public var redundantRing: RedundantRingConfiguration
        /// The encryption and authentication of packets; nil for none.
        public var security: RingSecurity?
        /// Every node.
        public var peers: [Peer]
        public var timers: TotemTimers
        /// `totem.netmtu`: the largest IP packet.
        public var networkMTU: Int
        /// `totem.config_version`.
        public var configVersion: UInt64
        /// Whether votes are counted (`quorum.provider`).
        public var hasQuorum: Bool
        /// How votes are counted.
        public var quorumOptions: VoteQuorumOptions
        /// Set if cman runs on top of the ring.
        public var cman: CmanOnTotem?
        /// The knet settings; nil with another transport.
        public var knet: KnetSettings?
        /// Whether members use the `ykd` filter to determine the primary component.
        public var usesYKD = false
        /// Whether the quorum section has a device.
        package var hasQuorumDevice = false
        /// Whether the file has Pacemaker's plug-in. Since corosync 2, no file shows Pacemaker.
        package var hasPacemaker = false

        /// The node with `id`. Throws unless every node has an address on every network.
        package func own(_ id: UInt32, place: ConfigurationPlace) throws(ConfigurationError) -> Peer {
            for peer in peers where peer.addresses.count != networks.count {
                throw ConfigurationError(
                    place,
                    "node \(peer.id) has \(peer.addresses.count) addresses, but there are \(networks.count) networks",
                    remedy: "give every node one address on each network"
                )
            }
            guard let own = peers.first(where: { $0.id == id }) else {
                throw ConfigurationError(place, "id \(id) is not listed under nodes", remedy: "list this node too")
            }
            return own
        }
    }

    /// A legacy member.
    public struct Legacy: Sendable {
        /// The group address; nil for the broadcast address of the interface.
        public var group: IPAddress?
        /// `config_version`.
        public var configVersion: UInt32
        /// Two-node mode.
        public var twoNode: Bool
        /// Whether NODEDOWN and RECONFIG from non-members are obeyed, as the original cman does.
        public var obeysStrangers = false
        /// Whether the other members are known to survive `CmanNode.unsafePayloads`.
        public var allowsUnsafeSizes = false
        public var timers: CmanTimers
    }

    /// The side that the member belongs to, with the settings specific to that side.
    public enum Side: Sendable {
        case legacy(Legacy)
        case totem(Totem)
    }

    public var side: Side
    /// The cluster name.
    public var cluster: String
    /// The node name.
    public var name: String
    /// The node id; 0 to have one assigned (legacy only).
    public var id: UInt32
    public var votes: UInt32
    /// The votes that the whole cluster expects.
    public var expectedVotes: UInt32
    /// Its address and port.
    public var local: Endpoint
    /// The directory for the state that a ring member keeps across restarts; nil for the service's directory, if it
    /// runs as a service.
    public var stateDirectory: String?
    /// The path of the capture file.
    public var capture: String?
    /// Which packets are captured.
    package var captureDirection = CaptureDirection.all
    /// Warnings about settings that have no effect.
    public var warnings: [ConfigurationWarning] = []
    /// The configuration file.
    public var place: ConfigurationPlace
    private var source: Source?

    /// The origin of a configuration, kept for `reread`.
    private struct Source: Sendable {
        var path: String
        var name: String?
        var dialect: RingDialect?
    }

    /// Reads the file at `path`: YAML, or else a cluster.conf or corosync.conf, in which `name` selects the node. For a
    /// corosync.conf or openais.conf, `dialect` is the daemon's, by default corosync 3. For a cluster.conf, it is the
    /// Totem generation that cman runs on, by default none.
    public init(contentsOf path: String, name: String?, dialect: RingDialect? = nil) throws(ConfigurationError) {
        let text = try ConfigurationFile.text(of: path)
        // Windows editors begin a file with a byte order mark.
        let content = text.drop { $0.isWhitespace || $0 == "\u{FEFF}" }
        if content.hasPrefix("<") {
            let conf = try ClusterConf(text: text, file: path, isOnTotem: dialect != nil)
            if let dialect {
                self = try Self.processor(of: try conf.corosyncConf(of: dialect.generation), name: name)
            } else {
                self = try Self.legacyMember(of: conf, name: name)
            }
        } else if CorosyncSection.isCorosyncConf(text) {
            var conf = try CorosyncConf(text: text, file: path, generation: dialect?.generation ?? .corosync3)
            if let dialect { conf.security.envelope = dialect.envelope }
            self = try Self.processor(of: conf, name: name)
        } else {
            self = try NodeConfigurationReader(
                root: try YAMLSection(text: text, file: path),
                directory: FilePaths.directory(of: path)
            ).read()
        }
        source = Source(path: path, name: name, dialect: dialect)
    }

    /// Reads the same node's configuration again from its files.
    package func reread() throws(ConfigurationError) -> NodeConfiguration {
        guard let source else { return self }
        return try NodeConfiguration(contentsOf: source.path, name: source.name, dialect: source.dialect)
    }

    init(
        side: Side,
        cluster: String,
        name: String,
        id: UInt32,
        votes: UInt32,
        expectedVotes: UInt32,
        local: Endpoint,
        place: ConfigurationPlace
    ) {
        self.side = side
        self.cluster = cluster
        self.name = name
        self.id = id
        self.votes = votes
        self.expectedVotes = expectedVotes
        self.local = local
        self.place = place
    }

    private static func legacyMember(of conf: ClusterConf, name: String?) throws(ConfigurationError)
        -> NodeConfiguration
    {
        guard let name, let node = conf.nodes.first(where: { $0.name == name }) else {
            throw noSuchNode(name, conf.place, conf.nodes.map(\.name))
        }
        guard let address = NameResolver.address(of: node.name, .ipv4First) else {
            throw ConfigurationError(
                node.place,
                "the resolver does not know \(node.name)",
                remedy: "add it to /etc/hosts, or use a YAML configuration"
            )
        }
        if address.isLoopback {
            try LoopbackNames.check(
                conf.nodes.compactMap { each in
                    NameResolver.address(of: each.name, .ipv4First).map {
                        (name: each.name, address: $0, place: each.place)
                    }
                }
            )
        }
        var group: IPAddress?
        if let text = conf.multicast {
            guard let parsed = IPAddress(text), parsed.isMulticast else {
                throw ConfigurationError(
                    conf.place,
                    "multicast addr=\"\(text)\" is not a multicast address",
                    remedy: "use one such as 239.192.1.1"
                )
            }
            group = parsed
        }
        var result = NodeConfiguration(
            side: .legacy(
                Legacy(group: group, configVersion: conf.version, twoNode: conf.twoNode, timers: conf.timers.timers)
            ),
            cluster: conf.name,
            name: name,
            id: node.id ?? 0,
            votes: UInt32(node.votes),
            expectedVotes: conf.expectedVotes,
            local: Endpoint(address, conf.port),
            place: conf.place
        )
        result.warnings = conf.warnings
        if !conf.signsOfTotem.isEmpty {
            result.warnings.append(
                ConfigurationWarning(
                    conf.place,
                    """
                    \(conf.signsOfTotem.joined(separator: ", ")) is for cman of RHEL 5 and 6, which speaks Totem: to join such a \
                    cluster, pass --dialect openais-0.80 or corosync-1
                    """
                )
            )
        }
        return result
    }

    private static func processor(of conf: CorosyncConf, name: String?) throws(ConfigurationError) -> NodeConfiguration
    {
        guard !conf.nodes.isEmpty else {
            throw ConfigurationError(
                ConfigurationPlace(file: conf.place.file),
                "lists no nodes",
                remedy: "write a YAML configuration with nodes, and name this file there as corosyncConf"
            )
        }
        guard let name, let node = conf.nodes.first(where: { $0.name == name }) else {
            throw noSuchNode(name, conf.place, conf.nodes.map(\.name))
        }
        var peers: [Peer] = []
        for each in conf.nodes {
            let addresses = try conf.resolvedAddresses(of: each)
            guard addresses.count == conf.networks.count else {
                throw ConfigurationError(
                    each.place,
                    """
                    node \(each.id) has \(addresses.count) addresses, \
                    but there are \(conf.networks.count) interface sections
                    """,
                    remedy: addresses.count < conf.networks.count
                        ? "write ring1_addr for every node" : "write a second interface section"
                )
            }
            peers.append(Peer(id: each.id, name: each.name, addresses: addresses, votes: each.votes))
        }
        try LoopbackNames.check(
            zip(conf.nodes, peers).map { (name: $0.address, address: $1.addresses[0], place: $0.place) }
        )
        return try processor(node.id, name: name, peers: peers, conf: conf)
    }

    /// Processor `id` among `peers`, with everything else from `conf`.
    static func processor(
        _ givenID: UInt32,
        name: String,
        peers givenPeers: [Peer],
        conf: CorosyncConf
    ) throws(ConfigurationError) -> NodeConfiguration {
        var warnings = conf.warnings
        // In 2005 there were no node ids, so processors are identified by their addresses.
        func ringID(of peer: Peer) -> UInt32 {
            conf.generation == .totem2005 ? peer.addresses.first?.ipv4Number ?? peer.id : peer.id
        }
        let id = givenPeers.first { $0.id == givenID }.map { ringID(of: $0) } ?? givenID
        let peers = givenPeers.map { Peer(id: ringID(of: $0), name: $0.name, addresses: $0.addresses, votes: $0.votes) }
        var totem = Totem(
            generation: conf.generation,
            networks: conf.networks,
            redundantRing: conf.redundantRing,
            security: try conf.security.security(
                of: conf.generation,
                over: conf.transport,
                place: conf.place,
                warnings: &warnings
            ),
            peers: peers.sorted { $0.id < $1.id },
            timers: conf.timers,
            networkMTU: conf.networkMTU,
            configVersion: conf.configVersion,
            hasQuorum: conf.hasVoteQuorum,
            quorumOptions: conf.quorumOptions
        )
        totem.cman = conf.cmanClusterID.map {
            CmanOnTotem(
                clusterID: $0,
                nodeID: givenID,
                names: Dictionary(givenPeers.map { ($0.id, $0.name) }, uniquingKeysWith: { first, _ in first }),
                file: conf.place.file
            )
        }
        totem.knet = conf.knet
        totem.hasQuorumDevice = conf["quorum.device.model"] != nil
        totem.hasPacemaker = conf.pacemakerPlugIn != nil
        totem.usesYKD = conf.usesYKD && totem.cman == nil
        try conf.knet?.check(peers.map(\.id))
        totem.redundantRing.nodeID = id
        let own = try totem.own(id, place: conf.place)
        var result = NodeConfiguration(
            side: .totem(totem),
            cluster: conf.clusterName ?? "",
            name: name,
            id: id,
            votes: conf.nodes.isEmpty ? conf.ownVotes ?? own.votes : own.votes,
            expectedVotes: conf.configuredExpectedVotes ?? peers.reduce(0) { $0 + $1.votes },
            local: Endpoint(own.addresses[0], conf.port),
            place: conf.place
        )
        result.warnings = warnings
        return result
    }

    private static func noSuchNode(_ name: String?, _ place: ConfigurationPlace, _ names: [String])
        -> ConfigurationError
    {
        ConfigurationError(
            ConfigurationPlace(file: place.file),
            name.map { "has no node \($0)" } ?? "does not specify which node this is",
            remedy: "pass --name with one of \(names.joined(separator: ", "))"
        )
    }
}
