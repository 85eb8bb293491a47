import CmanNode
import Configuration
import EngineKit
import LinuxRuntime
import Reporting
import WireFormat
import YAMLReading

/// The settings of `ringbridge bridge`: bridge.yaml and the files that it names (docs/reference/configuration.md).
public struct BridgeSettings: Sendable {
    /// A node of the cluster, with its identity on both sides.
    public struct Node: Sendable, Hashable {
        /// Its name in cluster.conf.
        public var name: String
        /// Its id, the same on both sides.
        public var id: UInt32
        /// Its address while it speaks the legacy protocol.
        public var legacyAddress: IPAddress
        /// Its address while it speaks Totem.
        public var totemAddress: IPAddress
        /// Its votes in cluster.conf.
        public var legacyVotes: UInt8
        /// Its votes in corosync.conf.
        public var totemVotes: UInt32
    }

    /// How the messages of a port are carried on the ring.
    public enum Mapping: String, Sendable, Hashable {
        /// Behind the 16-byte header of cman on Totem.
        case cman
        /// Unchanged; broadcasts only.
        case raw
    }

    /// A cman port and its CPG group.
    public struct Port: Sendable, Hashable {
        /// The port, 1...255.
        public var number: UInt8
        public var group: String
        public var mapping: Mapping
    }

    /// The cluster name.
    public var cluster: String
    /// The cluster.conf of the legacy side.
    public var clusterConf: ClusterConf
    /// corosync.conf, or the configuration that cman on Totem derives from `totemClusterConf`.
    public var corosyncConf: CorosyncConf
    /// The cluster.conf of the Totem side, if cman runs on top of the ring.
    public var totemClusterConf: ClusterConf?
    /// The encryption and authentication of the ring's packets; nil for none.
    public var totemSecurity: RingSecurity?
    /// Interface of the legacy side; nil when it follows from the addresses.
    public var legacyInterface: String?
    /// Interface of the Totem side; nil when it follows from the addresses.
    public var totemInterface: String?
    /// Interface of the second network of a redundant ring; nil when it follows from the addresses. With knet, the
    /// proxies use the second link only if this is set.
    public var secondInterface: String?
    /// Addresses of all nodes of the ring on that network, by id; empty with one network.
    public var secondAddresses: [UInt32: IPAddress] = [:]
    /// The legacy group address, if it comes neither from the interface nor from cluster.conf.
    public var legacyGroup: IPAddress?
    /// Every node, ascending by id.
    public var nodes: [Node]
    /// Nodes that only corosync.conf has, by id, with their addresses. They are in the ring and are not bridged.
    public var furtherNodes: [UInt32: IPAddress] = [:]
    /// Ports that are translated, ascending.
    public var ports: [Port]
    /// Timers of legacy proxies.
    public var legacyTimers: CmanTimers
    /// Whether legacy proxies obey NODEDOWN and RECONFIG from non-members, as the original cman does.
    public var legacyObeysStrangers = false
    /// Whether the legacy members are known to survive `CmanNode.unsafePayloads`.
    public var legacyAllowsUnsafeSizes = false
    /// Whether the bridge starts although both sides can have quorum without it.
    package var allowsSplitBrain = false
    /// The administrator's statement that no member of the ring uses CKPT.
    package var ringLacksCheckpoints = false
    /// Whether the bridge adds and removes addresses itself.
    public var manageAddresses: Bool
    /// A program that manages the addresses instead. It is called with `acquire|release ADDRESS INTERFACE`.
    public var addressHook: String?
    /// How the bridge fences a node whose side has no member left.
    package var fencing = FencingSettings()
    /// The two hosts that take turns as the bridge; nil if there is only one.
    package var standby: StandbySettings?
    /// The path of the bridge's state file.
    public var stateFile: String
    /// The Unix socket that `ringbridge status` connects to.
    public var adminSocket: String
    /// The path of the capture file.
    public var capture: String?
    /// The directory for flight recorder captures; nil disables them.
    package var recordings: String?
    /// Which packets are captured.
    package var captureDirection = CaptureDirection.all
    /// Warnings about settings that have no effect.
    public var warnings: [ConfigurationWarning]
    /// The configuration file.
    public var place: ConfigurationPlace

    /// Reads the file at `path`, and the files that it names.
    public init(contentsOf path: String) throws(ConfigurationError) {
        var reader = try BridgeSettingsReader(
            root: YAMLSection(text: try ConfigurationFile.text(of: path), file: path),
            directory: FilePaths.directory(of: path)
        )
        self = try reader.read()
    }

    /// The ports of a file that has no other key, which is enough to read a capture; nil for any other file.
    package static func portsAlone(in path: String) throws(ConfigurationError) -> [Port]? {
        let root = try YAMLSection(text: try ConfigurationFile.text(of: path), file: path)
        guard root.keys == ["ports"] else { return nil }
        return try BridgeSettingsReader(root: root, directory: FilePaths.directory(of: path)).readPorts()
    }

    init(
        cluster: String,
        clusterConf: ClusterConf,
        corosyncConf: CorosyncConf,
        nodes: [Node],
        ports: [Port],
        manageAddresses: Bool,
        place: ConfigurationPlace
    ) {
        self.cluster = cluster
        self.clusterConf = clusterConf
        self.corosyncConf = corosyncConf
        self.nodes = nodes
        self.ports = ports
        self.manageAddresses = manageAddresses
        self.place = place
        legacyTimers = CmanTimers()
        stateFile = "/var/lib/ringbridge/\(cluster).state"
        recordings = "/var/lib/ringbridge/recordings"
        adminSocket = "/run/ringbridge/\(cluster).sock"
        warnings = clusterConf.warnings + corosyncConf.warnings
    }
}
