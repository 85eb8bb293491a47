import EngineKit
import Reporting
import TotemNode
import TotemSecurity
import WireFormat

/// What `ringbridge relay` takes from the two corosync.conf of a cluster: that of its old nodes and that of its upgraded ones.
public struct RelaySettings: Sendable, Hashable {
    /// A node of both files.
    public struct Node: Sendable, Hashable {
        /// Its id.
        public var id: UInt32
        /// Its name.
        public var name: String
        /// Its address on each network of the old nodes. The first one is the same in both files.
        public var addresses: [IPAddress]
        /// Its address on each link of the upgraded nodes; there is one unless they use knet.
        public var links: [IPAddress]
        /// Its votes.
        public var votes: UInt32

        /// Its address on the first network and the first link.
        public var address: IPAddress { addresses[0] }

        /// A node with all its values.
        package init(id: UInt32, name: String, addresses: [IPAddress], links: [IPAddress], votes: UInt32) {
            self.id = id
            self.name = name
            self.addresses = addresses
            self.links = links
            self.votes = votes
        }
    }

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
    /// What packets of old nodes are in, if they run corosync 2.
    public var oldSecurity: RingSecurity
    /// Whether old nodes may run corosync 3, whose packets are plain over udpu. With a key nobody else's packets are taken.
    public var mayHaveCorosync3: Bool { !oldSecurity.scheme.needsKey }
    /// How upgraded nodes protect their packets; nil for not at all.
    public var newSecurity: RingSecurity?
    /// What only knet has; nil when upgraded nodes use udpu.
    public var knet: KnetSettings?
    /// `totem.netmtu` of the new file: the bytes of its largest packet on the wire, with the headers of IP and UDP.
    package var networkMTU: Int
    /// The time after which a ring loses its token, the same everywhere.
    public var token: Interval
    /// `totem.consensus` of the new file.
    package var consensus: Interval
    /// Whether corosync gives itself real-time priority on upgraded nodes (`system.sched_rr`).
    public var usesRealTimePriority: Bool
    /// The name of the node that the relay stands beside; nil where the host's addresses tell.
    public var nodeBeside: String?
    /// A difference in timeout or `config_version`. No relay starts with one, but a running relay is better off following the rest.
    package var difference: ConfigurationError?
    /// What had no effect.
    public var warnings: [ConfigurationWarning]

    /// Reads the files at the two paths and brings them together.
    public init(old oldPath: String, new newPath: String) throws(ConfigurationError) {
        try self.init(old: oldPath, new: newPath, isRehearsal: false)
    }

    /// The same for whoever sends nothing, with `isRehearsal`: no key is read, so that packets count as plain, and no resolver is asked.
    package init(old oldPath: String, new newPath: String, isRehearsal: Bool) throws(ConfigurationError) {
        var inputs = try RelayInputs(old: oldPath, new: newPath)
        try self.init(&inputs, isRehearsal: isRehearsal)
        if let difference { throw difference }
    }

    /// Brings the two files of `inputs` together. Addresses and keys that `inputs` lacks are looked up, and added to it. It leaves
    /// a `difference` to the caller.
    package init(_ inputs: inout RelayInputs, isRehearsal: Bool = false) throws(ConfigurationError) {
        self = try RelayFiles(&inputs, isRehearsal: isRehearsal).settings()
    }

    /// The settings of two files against which the relay has no objection.
    init(old: CorosyncConf, new: CorosyncConf, oldSecurity: RingSecurity, newSecurity: RingSecurity?, warnings: [ConfigurationWarning]) {
        let oldNodes = Dictionary(old.nodes.map { ($0.id, $0) }) { first, _ in first }
        let networks = old.networksInUse
        nodes = new.nodes.sorted { $0.id < $1.id }.map { node in
            let links = new.knownAddresses(of: node).compactMap(\.self)
            // With multicast the old file needs no nodelist. A file with members can list them more often than there are rings.
            let addresses = oldNodes[node.id].map { old.knownAddresses(of: $0).compactMap(\.self) } ?? links
            return Node(id: node.id, name: node.name, addresses: Array(addresses.prefix(networks.count)), links: links, votes: node.votes)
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
        (self.oldSecurity, self.newSecurity, self.warnings) = (oldSecurity, newSecurity, warnings)
    }
}
