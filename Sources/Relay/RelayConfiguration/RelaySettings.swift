import Configuration
import EngineKit
import Reporting
import TotemNode
import TotemSecurity
import WireFormat

/// The settings that `ringbridge relay` derives from the two corosync.conf files of a cluster: that of the old nodes
/// and that of the upgraded nodes.
public struct RelaySettings: Sendable, Hashable {
    /// A node of both files.
    public typealias Node = AddressedNode

    /// `totem.cluster_name` of the new file.
    public var cluster: String?
    /// The nodes, by id.
    public var nodes: [Node]
    /// The networks of the old nodes: one, or two redundant rings.
    public var oldNetworks: [TotemNetwork]
    /// UDP port of the upgraded nodes' daemons on each link.
    public var newPorts: [UInt16]
    /// UDP port of the relays: the one above the highest of `newPorts`.
    public var relayPort: UInt16
    /// UDP port of the upgraded nodes' daemons on the first link.
    public var newPort: UInt16 { newPorts[0] }
    /// The security envelope and key of old nodes that run corosync 2.
    public var oldSecurity: RingSecurity
    /// Whether old nodes may run corosync 3, whose packets are plaintext over udpu. With a key, only corosync 2's
    /// packets are accepted.
    public var mayHaveCorosync3: Bool { !oldSecurity.scheme.needsKey }
    /// The encryption and authentication of the upgraded nodes' packets; nil for none.
    public var newSecurity: RingSecurity?
    /// The knet settings; nil if upgraded nodes use udpu.
    public var knet: KnetSettings?
    /// `totem.netmtu` of the new file: the bytes of its largest packet on the wire, with the headers of IP and UDP.
    package var networkMTU: Int
    /// The token timeout, which is the same on all nodes.
    public var token: Interval
    /// `totem.consensus` of the new file.
    package var consensus: Interval
    /// Whether corosync gives itself real-time priority on upgraded nodes (`system.sched_rr`).
    public var usesRealTimePriority: Bool
    /// The name of the node that the relay serves; nil if the host's addresses identify it.
    public var localNodeName: String?
    /// A difference in token timeout or `config_version`. It prevents a relay from starting, but a running relay should
    /// still apply the other settings.
    package var difference: ConfigurationError?
    /// Warnings about settings that have no effect.
    public var warnings: [ConfigurationWarning]

    /// Reads and combines the two files.
    public init(old oldPath: String, new newPath: String) throws(ConfigurationError) {
        try self.init(old: oldPath, new: newPath, isRehearsal: false)
    }

    /// With `isRehearsal`, for callers that send no packets: no key is read, so packets count as plaintext, and the
    /// resolver is not queried.
    package init(old oldPath: String, new newPath: String, isRehearsal: Bool) throws(ConfigurationError) {
        var inputs = try RelayInputs(old: oldPath, new: newPath)
        try self.init(&inputs, isRehearsal: isRehearsal)
        if let difference { throw difference }
    }

    /// Combines the two files of `inputs`. Addresses and keys that `inputs` lacks are looked up, and added to it. The
    /// caller must check `difference`.
    package init(_ inputs: inout RelayInputs, isRehearsal: Bool = false) throws(ConfigurationError) {
        self = try RelayFiles(&inputs, isRehearsal: isRehearsal).settings()
    }

    /// The settings for two files that meet the relay's requirements.
    init(
        old: CorosyncConf,
        new: CorosyncConf,
        oldSecurity: RingSecurity,
        newSecurity: RingSecurity?,
        warnings: [ConfigurationWarning]
    ) {
        let oldNodes = Dictionary(old.nodes.map { ($0.id, $0) }) { first, _ in first }
        let networks = old.networksInUse
        nodes = new.nodes.sorted { $0.id < $1.id }.map { node in
            let links = new.knownAddresses(of: node).compactMap(\.self)
            // With multicast the old file needs no nodelist. A file with members can list them more often than there
            // are rings.
            let addresses = oldNodes[node.id].map { old.knownAddresses(of: $0).compactMap(\.self) } ?? links
            return Node(
                id: node.id,
                name: node.name,
                addresses: Array(addresses.prefix(networks.count)),
                links: links,
                votes: node.votes
            )
        }
        cluster = new.clusterName
        oldNetworks = networks
        newPorts = new.networksInUse.map(\.port)
        relayPort = new.relayPort
        knet = new.knet
        networkMTU = new.networkMTU
        token = new.timers.token
        consensus = new.timers.consensus
        usesRealTimePriority = new.usesRealTimePriority
        self.oldSecurity = oldSecurity
        self.newSecurity = newSecurity
        self.warnings = warnings
    }
}
