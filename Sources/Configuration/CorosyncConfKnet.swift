import EngineKit
import KnetNode
import Reporting
import TotemNode
import TotemWire
import WireFormat

/// What a ring over knet has beyond others.
public struct KnetSettings: Sendable, Hashable {
    /// What the links of one number have.
    public struct Link: Sendable, Hashable {
        /// `knet_link_priority`.
        public var priority: UInt8 = 1
        /// Times and counts.
        public var timers: KnetTimers
    }

    /// By number; at least one.
    public var links: [Link]
    /// `totem.link_mode`.
    public var linkMode = KnetLinkMode.passive
    /// `totem.knet_mtu`: the largest IP packet, in bytes; nil for that of the interface.
    public var mtu: Int?
    /// Whether other nodes compress what they send (`totem.knet_compression_model`).
    public var isCompressed = false
    /// Where it stands.
    public var place: ConfigurationPlace

    /// Totem gives knet packets of any size, and knet splits them (docs/protocol/totem.md#packet-sizes).
    static let largestPacket = 65_535

    /// `links` links, with what follows from the token's timeout.
    init(token: Interval, links: Int, place: ConfigurationPlace) {
        self.links = Array(repeating: Link(timers: KnetTimers(token: token)), count: links)
        self.place = place
    }

    /// Times and counts of the first link.
    public var timers: KnetTimers { links[0].timers }

    /// What a host is told of its links; `interfaces` are the MTUs of the interfaces that have this host's ends, by the number of the link.
    package func hostLinks(interfaces: [Int]) -> [KnetLinkSettings] {
        zip(links, interfaces).map { link, interface in
            KnetLinkSettings(priority: link.priority, timers: link.timers, interfaceMTU: packetLimit(interface: interface))
        }
    }

    /// The largest IP packet over an interface with the MTU `interface`, in bytes. That of the loopback interface is more than any packet
    /// has.
    package func packetLimit(interface: Int) -> Int { min(mtu ?? interface, interface, 65_535) }

    /// Refuses nodes that a knet host cannot have.
    func check(_ nodes: [UInt32]) throws(ConfigurationError) {
        guard let id = nodes.first(where: { $0 > UInt16.max }) else { return }
        throw ConfigurationError(place, "node id \(id) is too large for knet", remedy: "give every node an id below 65536")
    }
}

extension CorosyncConfReader {
    /// Keys that have no effect on the wire, or are read here.
    static let knetKeys: Set<String> = [
        "keyfile", "crypto_model", "link_mode", "knet_pmtud_interval", "knet_mtu", "knet_compression_model", "knet_compression_threshold",
        "knet_compression_level", "knet_transport", "knet_link_priority", "knet_ping_interval", "knet_ping_timeout", "knet_ping_precision",
        "knet_pong_count",
    ]

    /// Whether the ring runs over knet.
    var isOverKnet: Bool {
        let totem = root.sections.first { $0.name == "totem" }
        return generation == .corosync3 && totem?.value("transport")?.value ?? "knet" == "knet"
    }

    /// Reads what only knet has (corosync.conf.5). Its networks, the links, are there already.
    func readKnet(_ totem: CorosyncSection, into conf: inout CorosyncConf) throws(ConfigurationError) {
        let compression = totem.value("knet_compression_model")
        if let compression, !["none", "zlib", "zstd"].contains(compression.value) {
            throw ConfigurationError(
                compression.place,
                "knet_compression_model: \(compression.value) is not spoken by Ringbridge",
                remedy: "set it to zlib, zstd or none on every node"
            )
        }
        if totem.value("netmtu") == nil { conf.networkMTU = KnetSettings.largestPacket }
        var settings = KnetSettings(token: conf.timers.token, links: conf.networks.count, place: totem.place)
        settings.isCompressed = compression.map { $0.value != "none" } ?? false
        if let entry = totem.value("link_mode") {
            guard let mode = KnetLinkMode(rawValue: entry.value) else {
                throw ConfigurationError(entry.place, "link_mode: \(entry.value) is unknown", remedy: "write passive, active or rr")
            }
            settings.linkMode = mode
        }
        for section in totem.sections where section.name == "interface" {
            let number = (section.value("linknumber") ?? section.value("ringnumber")).flatMap { Int($0.value) } ?? 0
            // Those of links that no node has were warned of when the networks were read.
            guard settings.links.indices.contains(number) else { continue }
            try read(section, into: &settings.links[number], token: conf.timers.token)
        }
        if let entry = totem.value("knet_pmtud_interval") {
            let interval = Interval.seconds(try number(entry, 1...86_400))
            for link in settings.links.indices { settings.links[link].timers.pathMTUInterval = interval }
        }
        // 0 stands for the search, too.
        if let entry = totem.value("knet_mtu"), entry.value != "0" { settings.mtu = Int(try number(entry, 576...65_535)) }
        conf.knet = settings
    }

    private func read(_ section: CorosyncSection, into link: inout KnetSettings.Link, token: Interval) throws(ConfigurationError) {
        if let transport = section.value("knet_transport"), transport.value != "udp" {
            throw ConfigurationError(
                transport.place,
                "knet_transport: \(transport.value) is not spoken by Ringbridge",
                remedy: "write knet_transport: udp"
            )
        }
        if let entry = section.value("knet_link_priority") { link.priority = UInt8(try number(entry, 0...255)) }
        if let entry = section.value("knet_pong_count") {
            link.timers = KnetTimers(token: token, pongCount: Int(try number(entry, 1...127)))
        }
        if let entry = section.value("knet_ping_timeout") { link.timers.pingTimeout = try milliseconds(entry) }
        if let entry = section.value("knet_ping_interval") { link.timers.pingInterval = try milliseconds(entry) }
        if let entry = section.value("knet_ping_precision") { link.timers.pingPrecision = Int(try number(entry, 1...65_535)) }
    }

    /// Addresses of a node, by the number of its links.
    func linkAddresses(_ node: CorosyncSection, of id: UInt32) throws(ConfigurationError) -> [String] {
        var addresses: [String] = []
        for number in 0..<KnetConfiguration.linkLimit {
            guard let entry = node.value("ring\(number)_addr") else { continue }
            guard number == addresses.count else {
                throw ConfigurationError(
                    entry.place,
                    "node \(id) has ring\(number)_addr and no ring\(addresses.count)_addr",
                    remedy: "number the links from 0 on, without gaps, the same way for every node"
                )
            }
            addresses.append(entry.value)
        }
        return addresses
    }
}
