import EngineKit
import Reporting
import TotemNode
import TotemSecurity
import TotemWire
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

    /// The largest `netmtu` whose packets always reach old nodes. corosync 2 receives 10,000 bytes (FRAME_SIZE_MAX). Of them go a second
    /// header, with which a ring sends a packet again after a change, what both headers are longer in its form, and its envelope with sha512.
    package static let largestPacket = 10_000 - 45 - 2 * 58 - (64 + 16 + 16)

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
        // Old nodes may run corosync 3, too, to which silence means something else (docs/udpu-to-knet.md).
        var old = try CorosyncConf(text: inputs.old.text, file: inputs.old.path, generation: .corosync2)
        var new = try CorosyncConf(text: inputs.new.text, file: inputs.new.path, generation: .corosync3)
        if isRehearsal {
            (old.security, new.security) = (SecuritySettings(isOn: false), SecuritySettings(isOn: false))
            let names = AddressStandIns.table(old, new)
            (old.standIns, new.standIns) = (names, names)
        }
        try RelaySettings.check(old, [.udpu, .udp])
        try RelaySettings.check(new, [.udpu, .knet])
        if !isRehearsal {
            try inputs.old.complete(&old)
            try inputs.new.complete(&new)
        }
        cluster = new.clusterName
        nodes = try RelaySettings.matchingNodes(old, new)
        oldNetworks = Array(old.networks.prefix(nodes[0].addresses.count))
        newPorts = new.networks.prefix(nodes[0].links.count).map(\.port)
        relayPort = (newPorts.max() ?? 0) &+ 1
        knet = new.knet
        networkMTU = new.networkMTU
        token = new.timers.token
        consensus = new.timers.consensus
        usesRealTimePriority = new.usesRealTimePriority
        warnings = old.warnings + new.warnings
        guard let security = try old.security.security(of: .corosync2, over: .udpu, place: old.place, warnings: &warnings) else {
            preconditionFailure("packets of corosync 2 always have an envelope")
        }
        oldSecurity = security
        newSecurity = try new.security.security(of: .corosync3, over: new.transport, place: new.place, warnings: &warnings)
        inputs.old.remember(oldSecurity, of: old)
        inputs.new.remember(newSecurity, of: new)
        try checkPorts(old, new)
        do { try RelaySettings.refuseDifferences(old, new) } catch { difference = error }
    }

    /// What a relay cannot join yet.
    private static func check(_ conf: CorosyncConf, _ transports: [CorosyncConf.Transport]) throws(ConfigurationError) {
        guard transports.contains(conf.transport) else {
            throw ConfigurationError(
                conf.place,
                "has transport \(conf.transport), and the relay joins \(transports.map(\.rawValue).joined(separator: " or ")) here",
                remedy: "use transport: udpu"
            )
        }
        guard conf.knet?.isCompressed != true else {
            throw ConfigurationError(
                conf.place,
                "compresses packets, which the relay does not read",
                remedy: "set knet_compression_model: none"
            )
        }
        guard conf.networkMTU <= largestPacket else {
            throw ConfigurationError(
                conf.place,
                "packets may have \(conf.networkMTU) bytes, of which old nodes take \(largestPacket)",
                remedy: "write the netmtu that `ringbridge convert` chooses, until the last node is upgraded"
            )
        }
    }

    private func checkPorts(_ old: CorosyncConf, _ new: CorosyncConf) throws(ConfigurationError) {
        for network in oldNetworks {
            // With multicast corosync sends from the port below its own (corosync 2.4.6, exec/totemudp.c:837).
            let taken = network.group == nil ? network.port...network.port : network.port &- 1...network.port
            guard relayPort == 0 || (newPorts + [relayPort]).contains(where: taken.contains) else { continue }
            let ports = Set(newPorts).sorted().map { "\($0)" }.joined(separator: " or ")
            throw ConfigurationError(
                new.place,
                "port \(ports), or the one above it, which is for the relays, is not free: \(old.place.file) has \(network.port)",
                remedy: "write mcastport: \(taken.overlaps(5407...5408) ? 5410 : 5407) into an interface section of the new file"
            )
        }
    }

    private static func matchingNodes(_ old: CorosyncConf, _ new: CorosyncConf) throws(ConfigurationError) -> [Node] {
        guard !new.nodes.isEmpty else {
            throw ConfigurationError(new.place, "has no nodelist", remedy: "list every node with nodeid, name and ring0_addr")
        }
        if let node = new.nodes.first(where: { $0.addresses.count != new.nodes[0].addresses.count }) {
            throw ConfigurationError(
                node.place,
                "node \(node.id) has other links than the first one",
                remedy: "give all nodes the same links"
            )
        }
        // Multicast finds its members by itself.
        guard !old.nodes.isEmpty || old.transport == .udpu else { return try nodesWithoutCounterpart(old, new) }
        guard old.nodes.count == new.nodes.count else {
            throw ConfigurationError(
                new.place,
                "has \(new.nodes.count) nodes, but \(old.place.file) has \(old.nodes.count)",
                remedy: "list the same nodes in both"
            )
        }
        var nodes: [Node] = []
        for node in new.nodes {
            guard let counterpart = old.nodes.first(where: { $0.id == node.id }) else {
                throw ConfigurationError(
                    node.place,
                    "node \(node.id) is not in \(old.place.file)",
                    remedy: "give every node the same id in both files"
                )
            }
            let address = try new.resolvedAddress(of: node)
            guard try old.resolvedAddress(of: counterpart) == address else {
                throw ConfigurationError(
                    node.place,
                    "node \(node.id) is at \(address), but at \(counterpart.address) in \(counterpart.place)",
                    remedy: "give every node the same address in both files"
                )
            }
            // Where a file gives no name, the address stands for it.
            guard [node.name, counterpart.address].contains(counterpart.name) else {
                throw ConfigurationError(
                    node.place,
                    "node \(node.id) is called \(node.name), but \(counterpart.name) in \(counterpart.place)",
                    remedy: "give every node the same name in both files: with another one it is a new node to Pacemaker"
                )
            }
            guard counterpart.votes == node.votes else {
                throw ConfigurationError(
                    node.place,
                    "node \(node.id) has \(node.votes) votes, but \(counterpart.votes) in \(counterpart.place)",
                    remedy: "give every node the same quorum_votes in both files"
                )
            }
            // A file of corosync 1 can list its members more often than there are rings.
            let addresses = Array(try old.resolvedAddresses(of: counterpart).prefix(old.networks.count))
            let links = try new.resolvedAddresses(of: node)
            nodes.append(Node(id: node.id, name: node.name, addresses: addresses, links: links, votes: node.votes))
        }
        guard let first = nodes.first, nodes.allSatisfy({ $0.addresses.count == first.addresses.count }) else {
            throw ConfigurationError(
                old.place,
                "has nodes with one address and nodes with two",
                remedy: "give every node its ring1_addr, or none"
            )
        }
        return nodes.sorted { $0.id < $1.id }
    }

    /// The nodes of the new file, for an old one without a nodelist.
    private static func nodesWithoutCounterpart(_ old: CorosyncConf, _ new: CorosyncConf) throws(ConfigurationError) -> [Node] {
        guard old.networks.count == 1 else {
            throw ConfigurationError(
                old.place,
                "has two rings and does not say who is at which address",
                remedy: "write a nodelist with ring0_addr and ring1_addr into this copy of the file; the old nodes need none"
            )
        }
        var nodes: [Node] = []
        for node in new.nodes {
            let links = try new.resolvedAddresses(of: node)
            nodes.append(Node(id: node.id, name: node.name, addresses: [links[0]], links: links, votes: node.votes))
        }
        return nodes.sorted { $0.id < $1.id }
    }

    /// What has to be equal on all members of a ring, or it forms anew again and again.
    private static func refuseDifferences(_ old: CorosyncConf, _ new: CorosyncConf) throws(ConfigurationError) {
        guard old.timers.token == new.timers.token else {
            throw ConfigurationError(
                new.place,
                "the token times out after \(new.timers.token), but after \(old.timers.token) on old nodes",
                remedy:
                    "write token: \(old.timers.token.milliseconds) and token_coefficient: 0 into the new file; if old nodes run corosync 3, write their token into \(old.place.file)"
            )
        }
        guard old.configVersion == new.configVersion else {
            throw ConfigurationError(
                new.place,
                "config_version is \(new.configVersion), but \(old.configVersion) on old nodes, and the ones with less would leave",
                remedy: "write config_version: \(old.configVersion)"
            )
        }
    }
}
