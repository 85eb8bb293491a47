import EngineKit
import KnetNode
import Reporting
import TotemNode
import TotemWire
import WireFormat

/// The settings that are specific to knet.
public struct KnetSettings: Sendable, Hashable {
    /// The settings of one link number.
    public struct Link: Sendable, Hashable {
        /// `knet_link_priority`.
        public var priority: UInt8 = 1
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
    /// The position of these settings in the file.
    public var place: ConfigurationPlace

    /// Totem gives knet packets of any size, and knet splits them (docs/protocol/totem.md#packet-sizes).
    static let largestPacket = 65_535

    /// Creates `links` links, with timers derived from the token timeout.
    init(token: Interval, links: Int, place: ConfigurationPlace) {
        self.links = Array(repeating: Link(timers: KnetTimers(token: token)), count: links)
        self.place = place
    }

    /// The timers of the first link.
    public var timers: KnetTimers { links[0].timers }

    /// The link settings for one host. `interfaces` has the MTU of the local interface of each link, by link number.
    package func hostLinks(interfaces: [Int]) -> [KnetLinkSettings] {
        zip(links, interfaces).map { link, interface in
            KnetLinkSettings(
                priority: link.priority,
                timers: link.timers,
                interfaceMTU: packetLimit(interface: interface)
            )
        }
    }

    /// The largest IP packet, in bytes, over an interface with the MTU `interface`. The loopback interface's MTU
    /// exceeds the maximum size of an IP packet.
    package func packetLimit(interface: Int) -> Int { min(mtu ?? interface, interface, 65_535) }

    /// The largest node id of knet (totemconfig.c:1451@cs3).
    package static let largestNodeID = UInt32(UInt16.max)

    /// Rejects node ids that knet cannot use.
    package func check(_ nodes: [UInt32]) throws(ConfigurationError) {
        guard let id = nodes.first(where: { $0 > Self.largestNodeID }) else { return }
        throw ConfigurationError(
            place,
            "node id \(id) is too large for knet",
            remedy: "use ids up to \(Self.largestNodeID)"
        )
    }
}

extension CorosyncConfReader {
    /// Keys that have no effect on the wire, or are read here.
    static let knetKeys: Set<String> = [
        "keyfile", "crypto_model", "link_mode", "knet_pmtud_interval", "knet_mtu", "knet_compression_model",
        "knet_compression_threshold",
        "knet_compression_level", "knet_transport", "knet_link_priority", "knet_ping_interval", "knet_ping_timeout",
        "knet_ping_precision",
        "knet_pong_count",
    ]

    /// Reads the knet settings (corosync.conf.5). Call it after reading the networks, which are knet's links.
    mutating func readKnet() {
        var settings = KnetSettings(token: conf.timers.token, links: conf.networks.count, place: totem.place)
        if let model = choice("knet_compression_model", in: totem, ["none", "zlib", "zstd"]) {
            settings.isCompressed = model != "none"
        }
        if let name = choice("link_mode", in: totem, ["passive", "active", "rr"]),
            let mode = KnetLinkMode(rawValue: name)
        {
            settings.linkMode = mode
        }
        let interval = number("knet_pmtud_interval", in: totem, 1...86_400)
        for (link, number) in conf.linkNumbers.enumerated() {
            for section in conf.interfaces[number] ?? [] { read(section, into: &settings.links[link]) }
            if let interval { settings.links[link].timers.pathMTUInterval = .seconds(interval) }
        }
        settings.mtu = number("knet_mtu", in: totem, 576...65_535, zeroIsDefault: true).map { Int($0) }
        conf.knet = settings
        guard conf.linkNumbers != Array(conf.linkNumbers.indices) else { return }
        conflict(
            root.section("nodelist")?.place ?? conf.file,
            "the nodes use link \(Phrase.list(conf.linkNumbers.map { "\($0)" })), but for a ring that Ringbridge joins "
                + "or builds, the links must be numbered from 0 without gaps",
            "renumber them in the same way on all nodes"
        )
    }

    private mutating func read(_ section: CorosyncSection, into link: inout KnetSettings.Link) {
        _ = choice("knet_transport", in: section, ["udp"])
        if let priority = number("knet_link_priority", in: section, 0...255) { link.priority = UInt8(priority) }
        if let count = number("knet_pong_count", in: section, 1...127) {
            link.timers = KnetTimers(token: conf.timers.token, pongCount: Int(count))
        }
        if let time = milliseconds("knet_ping_timeout", in: section) { link.timers.pingTimeout = time }
        if let time = milliseconds("knet_ping_interval", in: section) { link.timers.pingInterval = time }
        if let count = number("knet_ping_precision", in: section, 1...65_535) { link.timers.pingPrecision = Int(count) }
    }
}
