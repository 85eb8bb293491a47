import ClusterServices
import Configuration
import LinuxRuntime
import Reporting
import TotemWire
import WireFormat
import YAMLReading

/// Interprets bridge.yaml, and combines the two files that it names.
struct BridgeSettingsReader {
    let root: YAMLSection
    let directory: String
    private var warnings: [ConfigurationWarning] = []

    init(root: YAMLSection, directory: String) {
        self.root = root
        self.directory = directory
    }

    mutating func read() throws(ConfigurationError) -> BridgeSettings {
        try root.allowOnly([
            "cluster", "legacy", "totem", "ports", "manageAddresses", "addressHook", "state", "admin", "capture",
            "captureDirection",
            "recordings", "fencing", "standby", "allowSplitBrain",
        ])
        let cluster = try root.requiredText("cluster")
        let legacy = try root.requiredSection("legacy")
        try legacy.allowOnly([
            "clusterConf", "interface", "addresses", "ids", "port", "group", "timers", "obeyStrangers",
            "allowUnsafeSizes",
        ])
        let totem = try root.requiredSection("totem")
        try totem.allowOnly([
            "corosyncConf", "clusterConf", "interface", "dialect", "addresses", "secondInterface", "secondAddresses",
            "withoutCheckpoints",
        ])

        let clusterPath = try legacy.requiredFile("clusterConf", from: directory)
        let files = try Self.both(
            { () throws(ConfigurationError) in try ClusterConf(contentsOf: clusterPath) },
            { () throws(ConfigurationError) in try BridgedRingReader(section: totem, directory: directory).read() }
        )
        var clusterConf = files.0
        let ring = files.1
        let corosyncConf = ring.corosyncConf
        guard !corosyncConf.networks.contains(where: { $0.group == TotemNetwork.broadcast }) else {
            throw ConfigurationError(
                corosyncConf.place,
                "broadcast: yes is not supported by Ringbridge",
                remedy: "use mcastaddr or transport: udpu"
            )
        }
        if let port: UInt16 = try legacy.number("port", 1...65_535) { clusterConf.configuredPort = port }
        guard clusterConf.name == cluster else {
            throw ConfigurationError(
                root.place(of: "cluster"),
                "cluster is \(cluster), but \(clusterConf.place) names it \(clusterConf.name)",
                remedy: "use the same name in both files"
            )
        }
        try refuseSplits(clusterConf, corosyncConf)
        let nodes = try readNodes(legacy, clusterConf: clusterConf, corosyncConf: corosyncConf)
        // One cluster.conf may serve both sides.
        if ring.clusterConf?.place.file == clusterConf.place.file { clusterConf.signsOfTotem = [] }
        warnings += UpgradeCautions.all(clusterConf, corosyncConf).map(UpgradeCautions.warning)
        var result = BridgeSettings(
            cluster: cluster,
            clusterConf: clusterConf,
            corosyncConf: corosyncConf,
            nodes: nodes,
            ports: try readPorts(),
            manageAddresses: try root.flag("manageAddresses") ?? false,
            place: root.place
        )
        result.totemClusterConf = ring.clusterConf
        result.furtherNodes = try readFurtherNodes(clusterConf, corosyncConf, besides: nodes)
        try corosyncConf.knet?.check(corosyncConf.nodes.map(\.id))
        result.totemSecurity = try corosyncConf.security.security(
            of: corosyncConf.generation,
            over: corosyncConf.transport,
            place: corosyncConf.place,
            warnings: &warnings
        )
        result.legacyTimers = clusterConf.timers.timers
        try TimerOverrides.apply(try legacy.section("timers"), to: &result.legacyTimers)
        result.legacyObeysStrangers = try legacy.flag("obeyStrangers") ?? false
        result.legacyAllowsUnsafeSizes = try legacy.flag("allowUnsafeSizes") ?? false
        result.allowsSplitBrain = try root.flag("allowSplitBrain") ?? false
        result.ringLacksCheckpoints = try totem.flag("withoutCheckpoints") ?? false
        let views = UpgradeCautions.viewSize(of: result)
        if views.severity == .critical { warnings.append(UpgradeCautions.warning(views)) }
        result.legacyInterface = try legacy.text("interface")
        result.totemInterface = try totem.text("interface")
        result.secondInterface = try totem.text("secondInterface")
        // knet works without its second link, whose addresses the legacy nodes may hold, so that is used on request.
        if corosyncConf.knet == nil || result.secondInterface != nil {
            result.secondAddresses = try readSecondAddresses(corosyncConf, besides: nodes)
        }
        result.legacyGroup = try readGroup(legacy, clusterConf)
        result.addressHook = try root.text("addressHook").map { FilePaths.resolve($0, from: directory) }
        if let fencing = try root.section("fencing") {
            result.fencing = try FencingSettings(fencing, directory: directory)
        }
        if let standby = try root.section("standby") {
            result.standby = try StandbySettings(standby, of: result, directory: directory)
        }
        result.stateFile = try root.text("state").map { FilePaths.resolve($0, from: directory) } ?? result.stateFile
        result.recordings = "\(FilePaths.directory(of: result.stateFile))/recordings"
        if let path = try root.text("recordings") {
            result.recordings = path == "none" ? nil : FilePaths.resolve(path, from: directory)
        }
        result.adminSocket = try root.text("admin").map { FilePaths.resolve($0, from: directory) } ?? result.adminSocket
        result.capture = try root.text("capture").map { FilePaths.resolve($0, from: directory) }
        if let direction = try root.captureDirection() { result.captureDirection = direction }
        result.warnings += warnings
        return result
    }

    /// Reads both files before rejecting either, so that all errors are reported at once.
    private static func both<First, Second>(
        _ first: () throws(ConfigurationError) -> First,
        _ second: () throws(ConfigurationError) -> Second
    ) throws(ConfigurationError) -> (First, Second) {
        let one: First
        do throws(ConfigurationError) { one = try first() } catch {
            do throws(ConfigurationError) { _ = try second() } catch let other {
                throw ConfigurationError([error, other]) ?? error
            }
            throw error
        }
        return (one, try second())
    }

    /// Rejects settings that would let a partition keep running when it should not.
    private func refuseSplits(_ clusterConf: ClusterConf, _ corosyncConf: CorosyncConf) throws(ConfigurationError) {
        guard corosyncConf.quorumOptions.tieBreaker == nil || corosyncConf.quorumOptions.waitForAll == true else {
            throw ConfigurationError(
                corosyncConf.place,
                "auto_tie_breaker without wait_for_all gives quorum to a half of the ring that never had it",
                remedy:
                    """
                    set wait_for_all: 1, or remove auto_tie_breaker, \
                    until the last node is upgraded and the bridge is stopped
                    """
            )
        }
        if let node = corosyncConf.nodes.first(where: { !$0.hasOwnID }) {
            throw ConfigurationError(
                node.place,
                "a node has no nodeid",
                remedy: "give every node the id it has in the legacy cluster (`cman_tool nodes`)"
            )
        }
    }

    private func readGroup(_ legacy: YAMLSection, _ clusterConf: ClusterConf) throws(ConfigurationError) -> IPAddress? {
        if let group = try legacy.address("group") { return group }
        guard let text = clusterConf.multicast else { return nil }
        guard let address = IPAddress(text), address.isMulticast else {
            throw ConfigurationError(
                clusterConf.place,
                "multicast addr=\"\(text)\" is not a multicast address",
                remedy: "use one such as 239.192.1.1"
            )
        }
        return address
    }

    private mutating func readNodes(
        _ legacy: YAMLSection,
        clusterConf: ClusterConf,
        corosyncConf: CorosyncConf
    ) throws(ConfigurationError) -> [BridgeSettings.Node] {
        let addresses = try legacy.section("addresses")
        let ids = try legacy.section("ids")
        let names = Set(clusterConf.nodes.map(\.name))
        try addresses?.allowOnly(names)
        try ids?.allowOnly(names)
        var nodes: [BridgeSettings.Node] = []
        for member in clusterConf.nodes {
            let id = try ids?.number(member.name, 1...4096) ?? member.id
            // Match by name if cluster.conf leaves the ids to the running cluster.
            guard
                let counterpart = corosyncConf.nodes.first(where: { id == nil ? $0.name == member.name : $0.id == id })
            else {
                throw ConfigurationError(
                    member.place,
                    """
                    \(member.name)\(id.map { " (id \($0))" } ?? "") has no counterpart in the nodelist of \
                    \(corosyncConf.place.file)
                    """,
                    remedy: "list every node in that nodelist with the same id and name"
                )
            }
            if let id, let other = corosyncConf.nodes.first(where: { $0.name == member.name }), other.id != id {
                throw ConfigurationError(
                    other.place,
                    "\(member.name) has nodeid \(other.id), but \(id) in the legacy cluster",
                    remedy: "give it the same id on both sides"
                )
            }
            if UInt32(member.votes) != counterpart.votes {
                warnings.append(
                    ConfigurationWarning(
                        counterpart.place,
                        """
                        \(member.name) has \(counterpart.votes) votes here and \(member.votes) in \(member.place): its votes change \
                        when it is upgraded
                        """
                    )
                )
            }
            nodes.append(
                BridgeSettings.Node(
                    name: member.name,
                    id: counterpart.id,
                    legacyAddress: try legacyAddress(of: member, addresses),
                    totemAddress: try corosyncConf.resolvedAddress(of: counterpart),
                    legacyVotes: member.votes,
                    totemVotes: counterpart.votes
                )
            )
        }
        try refuseSharedAddresses(nodes, legacy)
        // Loopback addresses are accepted if all nodes have one, as in a demonstration.
        try LoopbackNames.check(
            zip(clusterConf.nodes, nodes).map { (name: $0.name, address: $1.legacyAddress, place: $0.place) }
        )
        return nodes.sorted { $0.id < $1.id }
    }

    /// The nodes of corosync.conf that are not among `nodes`.
    private mutating func readFurtherNodes(
        _ clusterConf: ClusterConf,
        _ corosyncConf: CorosyncConf,
        besides nodes: [BridgeSettings.Node]
    ) throws(ConfigurationError) -> [UInt32: IPAddress] {
        var further: [UInt32: IPAddress] = [:]
        for node in corosyncConf.nodes where !nodes.contains(where: { $0.id == node.id }) {
            warnings.append(
                ConfigurationWarning(
                    node.place,
                    "node \(node.id) is not in \(clusterConf.place.file): it never has a proxy"
                )
            )
            further[node.id] = try corosyncConf.resolvedAddress(of: node)
        }
        return further
    }

    /// The nodes' addresses on the second network of a redundant ring, or on knet's second link.
    private func readSecondAddresses(_ conf: CorosyncConf, besides nodes: [BridgeSettings.Node])
        throws(ConfigurationError) -> [UInt32:
        IPAddress]
    {
        guard conf.networks.count > 1 else { return [:] }
        var taken = Set(nodes.flatMap { [$0.legacyAddress, $0.totemAddress] })
        var result: [UInt32: IPAddress] = [:]
        for node in conf.nodes {
            guard let address = try conf.resolvedAddresses(of: node).dropFirst().first, taken.insert(address).inserted
            else {
                throw ConfigurationError(
                    node.place,
                    "the ring has two networks, and \(node.name) has no address of its own on the second one",
                    remedy: "give every node a ring1_addr, or an altname, that is not used anywhere else"
                )
            }
            result[node.id] = address
        }
        return result
    }

    private func legacyAddress(of member: ClusterConf.Node, _ addresses: YAMLSection?) throws(ConfigurationError)
        -> IPAddress
    {
        if let address = try addresses?.address(member.name) { return address }
        guard let address = NameResolver.address(of: member.name, .ipv4First) else {
            throw ConfigurationError(
                member.place,
                "the address of \(member.name) is unknown: the resolver does not know the name",
                remedy: "add the address to legacy.addresses"
            )
        }
        return address
    }

    /// The upgrade depends on each node having two distinct addresses.
    private func refuseSharedAddresses(_ nodes: [BridgeSettings.Node], _ legacy: YAMLSection) throws(ConfigurationError)
    {
        var owners: [IPAddress: String] = [:]
        for node in nodes {
            for address in [node.legacyAddress, node.totemAddress] {
                if let owner = owners.updateValue(node.name, forKey: address) {
                    throw ConfigurationError(
                        legacy.place,
                        """
                        \(address) is an address of \
                        \(owner)\(owner == node.name ? " on both sides" : " and of \(node.name)")
                        """,
                        remedy: "give every node one legacy address and another totem address"
                    )
                }
            }
        }
    }

    func readPorts() throws(ConfigurationError) -> [BridgeSettings.Port] {
        guard let section = try root.section("ports") else { return [] }
        var ports: [BridgeSettings.Port] = []
        for key in section.keys {
            // Ports 0 and 1 belong to the protocol itself. Port 2 is the service manager's, which is answered and not
            // translated.
            guard let number = UInt8(key), number > 2, key == "\(number)" else {
                throw ConfigurationError(
                    section.place(of: key),
                    "ports.\(key) is not a port from 3 to 255",
                    remedy: "use a number in that range"
                )
            }
            let port = try section.requiredSection(key)
            try port.allowOnly(["group", "mapping"])
            let text = try port.text("mapping") ?? "cman"
            guard let mapping = BridgeSettings.Mapping(rawValue: text) else {
                throw ConfigurationError(
                    port.place(of: "mapping"),
                    "mapping: \(text) is unknown",
                    remedy: "write cman or raw"
                )
            }
            let group = try port.text("group") ?? "cman.\(number)"
            guard (1...127).contains(group.utf8.count) else {
                throw ConfigurationError(
                    port.place(of: "group"),
                    "a group name must be 1 to 127 bytes long",
                    remedy: "shorten it"
                )
            }
            if let other = ports.first(where: { $0.group == group }) {
                throw ConfigurationError(
                    port.place(of: "group"),
                    "group \(group) is already mapped to port \(other.number)",
                    remedy: "give every port a group of its own"
                )
            }
            ports.append(BridgeSettings.Port(number: number, group: group, mapping: mapping))
        }
        return ports.sorted { $0.number < $1.number }
    }
}
