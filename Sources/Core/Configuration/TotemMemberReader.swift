import ClusterServices
import EngineKit
import KnetNode
import LinuxRuntime
import TotemNode
import TotemSecurity
import TotemWire
import WireFormat
import YAMLReading

/// Interprets the YAML configuration of one Totem processor.
struct TotemMemberReader {
    let root: YAMLSection
    let directory: String

    /// Keys that only a Totem processor has.
    static let keys = quorumKeys.union([
        "dialect", "corosyncConf", "clusterConf", "transport", "multicast", "hops", "nodes", "networkMTU", "rrpMode",
        "linkMode",
        "security", "state",
    ])

    /// How votes are counted, besides `twoNode`.
    private static let quorumKeys: Set<String> = [
        "waitForAll", "lastManStanding", "lastManStandingWindow", "allowDownscale", "autoTieBreaker",
        "expectedVotesTracking",
    ]

    func read() throws(ConfigurationError) -> NodeConfiguration {
        let name = try root.text("dialect") ?? TotemGeneration.corosync3.name.description
        guard let dialect = RingDialect(name: name) else {
            let names = RingDialect.names.joined(separator: ", ")
            throw ConfigurationError(
                root.place(of: "dialect"),
                "dialect: \(name) is unknown",
                remedy: "write one of \(names)"
            )
        }
        let generation = dialect.generation
        let peers = try readPeers(generation)
        guard let id: UInt32 = try root.number("id", 1...UInt32.max), let own = peers.first(where: { $0.id == id })
        else {
            throw ConfigurationError(root.place(of: "id"), "id is not listed under nodes", remedy: "list this node too")
        }
        var conf: CorosyncConf
        if let path = try fileOfRing("corosyncConf") {
            conf = try CorosyncConf(contentsOf: path, generation: generation)
        } else if let path = try fileOfRing("clusterConf") {
            conf = try ClusterConf(text: ConfigurationFile.text(of: path), file: path, isOnTotem: true).corosyncConf(
                of: generation
            )
        } else {
            conf = try readRing(generation, peers)
        }
        conf.clusterName = try root.requiredText("cluster")
        conf.configuredExpectedVotes = try root.number("expectedVotes", 1...65_535) ?? conf.configuredExpectedVotes
        if let security = try root.section("security") {
            let clusterName = conf.security.clusterName
            conf.security = try readSecurity(security)
            conf.security.clusterName = clusterName
        }
        conf.security.envelope = dialect.envelope
        var result = try NodeConfiguration.processor(
            own.id,
            name: try root.text("name") ?? own.name,
            peers: peers,
            conf: conf
        )
        result.votes = try root.number("votes", 0...65_535) ?? result.votes
        result.stateDirectory = try root.text("state").map { FilePaths.resolve($0, from: directory) }
        return result
    }

    /// The path of the daemon configuration file in the key `name`. Settings from that file must not be repeated in the
    /// YAML file.
    private func fileOfRing(_ name: String) throws(ConfigurationError) -> String? {
        guard let file = try root.text(name) else { return nil }
        let keys =
            [
                "corosyncConf", "clusterConf", "transport", "multicast", "hops", "port", "networkMTU", "rrpMode",
                "linkMode", "timers",
                "twoNode",
            ]
            + Self.quorumKeys.sorted()
        for key in keys where key != name && root.has(key) {
            throw ConfigurationError(root.place(of: key), "\(key) is already set in \(file)", remedy: "remove it here")
        }
        return FilePaths.resolve(file, from: directory)
    }

    private func readPeers(_ generation: TotemGeneration) throws(ConfigurationError) -> [NodeConfiguration.Peer] {
        guard let sections = try root.sections("nodes"), !sections.isEmpty else {
            throw ConfigurationError(
                root.place,
                "nodes is missing",
                remedy: "list every node of the ring with id and address"
            )
        }
        var peers: [NodeConfiguration.Peer] = []
        for section in sections {
            try section.allowOnly(["id", "name", "address", "secondAddress", "addresses", "votes"])
            guard let id: UInt32 = try section.number("id", 1...UInt32.max) else {
                throw ConfigurationError(section.place, "a node has no id", remedy: "add it")
            }
            guard !peers.contains(where: { $0.id == id }) else {
                throw ConfigurationError(
                    section.place(of: "id"),
                    "id \(id) is used twice",
                    remedy: "give each node its own"
                )
            }
            let addresses = try readAddresses(section)
            peers.append(
                NodeConfiguration.Peer(
                    id: id,
                    name: try section.text("name") ?? "\(addresses[0])",
                    addresses: addresses,
                    votes: try section.number("votes", 0...65_535) ?? 1
                )
            )
        }
        return peers
    }

    /// The addresses of a node, one for each network, or with knet for each link.
    private func readAddresses(_ section: YAMLSection) throws(ConfigurationError) -> [IPAddress] {
        if let texts = try section.texts("addresses") {
            for key in ["address", "secondAddress"] where section.has(key) {
                throw ConfigurationError(
                    section.place(of: key),
                    "\(key) cannot be combined with addresses",
                    remedy: "list all of them in addresses"
                )
            }
            let addresses = texts.compactMap { IPAddress($0) }
            guard addresses.count == texts.count, !addresses.isEmpty else {
                throw ConfigurationError(
                    section.place(of: "addresses"),
                    "\(section.qualified("addresses")) is not a list of IP addresses",
                    remedy: "write e.g. [10.0.1.1, 10.0.2.1]"
                )
            }
            return addresses
        }
        guard let address = try section.address("address") else {
            throw ConfigurationError(section.place, "\(section.qualified("address")) is missing", remedy: "add it")
        }
        return [address] + (try section.address("secondAddress").map { [$0] } ?? [])
    }

    /// Builds the equivalent corosync.conf.
    private func readRing(
        _ generation: TotemGeneration,
        _ peers: [NodeConfiguration.Peer]
    ) throws(ConfigurationError) -> CorosyncConf {
        let name = try root.text("transport") ?? (generation == .corosync3 ? "udpu" : "udp")
        guard let transport = CorosyncConf.Transport(rawValue: name == "broadcast" ? "udp" : name),
            transport != .knet || generation == .corosync3
        else {
            let names = generation == .corosync3 ? "knet, udpu, udp or broadcast" : "udpu, udp or broadcast"
            throw ConfigurationError(
                root.place(of: "transport"),
                "transport: \(name) is unknown",
                remedy: "write \(names)"
            )
        }
        guard generation > .openais080 || transport == .udp else {
            throw ConfigurationError(
                root.place(of: "transport"),
                "\(generation.name) has no udpu",
                remedy: "write udp or broadcast"
            )
        }
        let (options, warnings) = try readQuorumOptions(generation, peers)
        var conf = CorosyncConf(generation: generation, transport: transport, place: root.place)
        conf.hasVoteQuorum = generation >= .corosync1
        conf.quorumOptions = options
        conf.timers = try TimerOverrides.timers(try root.section("timers"), of: generation, nodes: peers.count)
        conf.networkMTU = try root.number("networkMTU", 576...65_535) ?? conf.networkMTU
        conf.configVersion = try root.number("configVersion", 0...UInt64.max) ?? 0
        let port: UInt16 = try root.number("port", 1...65_500) ?? TotemNetwork.defaultPort
        let hops = try root.number("hops", 0...255) ?? 1
        conf.networks = try networks(
            peers,
            transport != .udp ? .none : name == "broadcast" ? .broadcast : .multicast,
            port: port,
            hops: hops,
            limit: transport == .knet ? KnetConfiguration.linkLimit : RedundantRingConfiguration.interfaceLimit
        )
        if transport == .knet {
            // Each link has a port of its own.
            for number in conf.networks.indices { conf.networks[number].port += UInt16(number) }
            conf.knet = KnetSettings(token: conf.timers.token, links: conf.networks.count, place: root.place)
        }
        if let name = try root.text("linkMode") {
            guard let mode = KnetLinkMode(rawValue: name), transport == .knet else {
                let remedy = transport == .knet ? "write passive, active or rr" : "remove it, or use transport: knet"
                throw ConfigurationError(
                    root.place(of: "linkMode"),
                    "linkMode: \(name) is not supported",
                    remedy: remedy
                )
            }
            conf.knet?.linkMode = mode
        }
        let modeName = try root.text("rrpMode") ?? "none"
        guard let mode = RedundantRingMode(rawValue: modeName), mode == .none || generation != .corosync3 else {
            throw ConfigurationError(
                root.place(of: "rrpMode"),
                "rrpMode: \(modeName) is not supported",
                remedy: "write none, passive or active"
            )
        }
        guard (mode == .none) == (conf.networks.count == 1) || transport == .knet else {
            throw ConfigurationError(
                root.place(of: "rrpMode"),
                "rrpMode is \(mode.rawValue), but there are \(conf.networks.count) networks",
                remedy: "give every node a secondAddress, and write rrpMode: passive or active"
            )
        }
        conf.redundantRing = RedundantRingConfiguration(
            nodeID: 0,
            mode: mode,
            generation: generation,
            tokenRetransmit: conf.timers.tokenRetransmit
        )
        // Nothing is encrypted unless it is asked for.
        conf.security = SecuritySettings(isOn: false)
        conf.warnings = warnings
        return conf
    }

    private func readQuorumOptions(
        _ generation: TotemGeneration,
        _ peers: [NodeConfiguration.Peer]
    ) throws(ConfigurationError) -> (VoteQuorumOptions, [ConfigurationWarning]) {
        var options = VoteQuorumOptions()
        options.twoNode = try root.flag("twoNode") ?? false
        for key in Self.quorumKeys.sorted() where generation < .corosync2 && root.has(key) {
            throw ConfigurationError(root.place(of: key), "\(generation.name) has no \(key)", remedy: "remove it")
        }
        options.waitForAll = try root.flag("waitForAll")
        options.lastManStanding = try root.flag("lastManStanding") ?? false
        options.lastManStandingWindow = try root.interval("lastManStandingWindow") ?? options.lastManStandingWindow
        options.allowDownscale = try root.flag("allowDownscale") ?? false
        options.tracksExpectedVotes = try root.flag("expectedVotesTracking") ?? false
        let place = root.place(of: "autoTieBreaker")
        if let node = try root.text("autoTieBreaker") {
            options.tieBreaker = try VoteQuorumOptions.TieBreaker(node, key: "autoTieBreaker", place: place)
        }
        let warnings = try options.settle(votes: peers.reduce(0) { $0 + $1.votes }, place: place)
        return (options, warnings)
    }

    private enum Group {
        case none, broadcast, multicast
    }

    private func networks(
        _ peers: [NodeConfiguration.Peer],
        _ group: Group,
        port: UInt16,
        hops: Int,
        limit: Int
    ) throws(ConfigurationError) -> [TotemNetwork] {
        let cluster = try root.requiredText("cluster")
        let given = try root.address("multicast")
        let count = min(peers.map(\.addresses.count).max() ?? 1, limit)
        return (0..<count).map { number in
            let family = peers.first?.addresses.first?.family ?? .ipv4
            let id = CmanOnTotemConfiguration.clusterID(of: cluster) &+ UInt16(number)
            let derived = CorosyncConfReader.multicastAddress(ofCluster: id, family: family)
            let address: IPAddress? =
                switch group {
                case .none: nil
                case .broadcast: TotemNetwork.broadcast
                case .multicast: number == 0 ? given ?? derived : derived
                }
            // All networks have one broadcast address.
            return TotemNetwork(
                port: group == .broadcast ? port + 2 * UInt16(number) : port,
                group: address,
                hops: hops
            )
        }
    }

    private func readSecurity(_ section: YAMLSection) throws(ConfigurationError) -> SecuritySettings {
        try section.allowOnly(["keyFile", "cipher", "hash", "nss"])
        var settings = SecuritySettings(isOn: true)
        settings.keyFile = try section.text("keyFile").map { FilePaths.resolve($0, from: directory) }
        settings.usesNSS = try section.flag("nss") ?? false
        if let name = try section.text("cipher") {
            guard let cipher = SecurityCipher.allCases.first(where: { $0.name.description == name && $0 != .sober128 })
            else {
                throw ConfigurationError(
                    section.place(of: "cipher"),
                    "cipher: \(name) is unknown",
                    remedy: "write none, aes128, aes192 or aes256"
                )
            }
            settings.cipher = cipher
        }
        if let name = try section.text("hash") {
            guard let hash = SecurityHash.allCases.first(where: { $0.name.description == name }) else {
                throw ConfigurationError(
                    section.place(of: "hash"),
                    "hash: \(name) is unknown",
                    remedy: "write none, md5, sha1 or sha256"
                )
            }
            settings.hash = hash
        }
        return settings
    }
}
