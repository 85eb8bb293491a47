import ClusterServices
import KnetNode
import Reporting
import TotemNode
import TotemWire
import WireFormat

extension CorosyncConf {
    /// The keys that tune redundant rings before corosync 3.
    package static let redundantRingKeys = [
        "rrp_token_expired_timeout", "rrp_problem_count_timeout", "rrp_problem_count_threshold",
        "rrp_problem_count_mcast_threshold",
        "rrp_autorecovery_check_timeout",
    ]

    /// The keys of an `interface` section apart from knet's.
    package static let interfaceKeys: Set<String> = [
        "ringnumber", "linknumber", "bindnetaddr", "mcastaddr", "mcastport", "broadcast", "ttl",
    ]
}

/// The `interface` sections, and redundant rings.
extension CorosyncConfReader {
    /// The maximum number of rings or links.
    private var networkLimit: Int {
        if isOverKnet { return KnetConfiguration.linkLimit }
        return generation == .corosync3 || generation == .totem2005 ? 1 : RedundantRingConfiguration.interfaceLimit
    }

    mutating func readNetworks() {
        // Nodes with two addresses imply two networks, even without `interface` sections.
        let count = min(networkLimit, conf.nodes.map(\.addresses.count).max() ?? 1)
        conf.networks = (isOverKnet ? conf.linkNumbers : Array(0..<count)).map { defaultNetwork($0) }
        warnOfSections(in: totem, path: "totem.", besides: ["interface"])
        for section in totem.sections where section.name == "interface" {
            guard let ring = ringNumber(of: section) else { continue }
            conf.interfaces[ring, default: []].append(section)
            guard let index = isOverKnet ? conf.linkNumbers.firstIndex(of: ring) : ring else {
                warn(
                    section.place,
                    "the interface section of link \(ring) has no effect, because no node has ring\(ring)_addr"
                )
                continue
            }
            while conf.networks.count <= index { conf.networks.append(defaultNetwork(conf.networks.count)) }
            readNetwork(index, from: section)
        }
        let family: IPAddress.Family =
            conf.addressOrder == .ipv6 || conf.nodes.contains { $0.address.contains(":") } ? .ipv6 : .ipv4
        let cluster = CmanOnTotemConfiguration.clusterID(of: conf.clusterName ?? "")
        for (ring, network) in conf.networks.enumerated() {
            let group = network.group ?? Self.multicastAddress(ofCluster: cluster &+ UInt16(ring), family: family)
            conf.networks[ring].group = conf.transport == .udp ? group : nil
        }
    }

    private mutating func ringNumber(of section: CorosyncSection) -> Int? {
        guard let entry = section.value("linknumber") ?? section.value("ringnumber"), entry.value != "0" else {
            return 0
        }
        if generation == .corosync3, entry.key == "ringnumber" {
            warn(
                entry.place,
                "corosync 3 ignores ringnumber and applies this interface section to link 0; write linknumber"
            )
            return 0
        }
        guard networkLimit > 1 else {
            unread(
                entry.place,
                "\(entry.line) is a second ring, but \(generation.name) has only one with udp and udpu",
                "remove the section"
            )
            return nil
        }
        return number(entry.key, in: section, 0...Int64(networkLimit - 1)).map { Int($0) }
    }

    /// Each link of knet has a port of its own (`totemconfig.c:1678@cs3`).
    private func defaultNetwork(_ number: Int) -> TotemNetwork {
        TotemNetwork(port: TotemNetwork.defaultPort + (isOverKnet ? UInt16(number) : 0))
    }

    private mutating func readNetwork(_ ring: Int, from section: CorosyncSection) {
        var network = conf.networks[ring]
        if let entry = section.value("mcastaddr") {
            if let address = IPAddress(entry.value), address.isMulticast {
                network.group = address
            } else {
                conflict(
                    entry.place,
                    "\(entry.line) is not a multicast address\(entry.hint())",
                    "write one such as 239.192.1.1"
                )
            }
        }
        // `broadcast` overrides mcastaddr. All rings then have one address, and need different ports
        // (docs/protocol/totem.md#multicast-address).
        if section.value("broadcast")?.value == "yes" { network.group = TotemNetwork.broadcast }
        if network.group == TotemNetwork.broadcast { network.port = TotemNetwork.defaultPort + 2 * UInt16(ring) }
        if let port = number("mcastport", in: section, 1...65_535) { network.port = UInt16(port) }
        if let hops = number("ttl", in: section, 0...255) { network.hops = Int(hops) }
        conf.networks[ring] = network
        warnOfKeys(
            in: section,
            path: "totem.interface.",
            besides: CorosyncConf.interfaceKeys.union(isOverKnet ? Self.knetKeys : [])
        )
    }

    /// The address that cman and corosync derive from the number of a cluster; a second ring has the next number's
    /// (docs/protocol/totem.md#multicast-address).
    static func multicastAddress(ofCluster number: UInt16, family: IPAddress.Family) -> IPAddress {
        switch family {
        case .ipv4: IPAddress(ipv4: 0xEFC0_0000 | UInt32(number >> 8) << 8 | UInt32(number % 255))
        case .ipv6: IPAddress(ipv6High: 0xFF15_0000_0000_0000, low: UInt64(number))
        }
    }

    mutating func readRedundantRing() {
        let name = generation == .corosync3 ? nil : choice("rrp_mode", in: totem, ["none", "passive", "active"])
        let mode: RedundantRingMode = name.flatMap { RedundantRingMode(rawValue: $0) } ?? RedundantRingMode.none
        let entry = totem.value("rrp_mode")
        if conf.networks.count > 1, !isOverKnet, entry?.value ?? "none" == "none" {
            conflict(
                entry?.place ?? totem.place,
                "the file has two rings, but rrp_mode is none",
                "set rrp_mode to passive or active"
            )
        }
        var ring = RedundantRingConfiguration(
            nodeID: 0,
            mode: mode,
            generation: generation,
            tokenRetransmit: conf.timers.tokenRetransmit
        )
        ring.interfaceCount = conf.networks.count
        let lowest = Int64(RedundantRingConfiguration.lowestThreshold(of: generation))
        if let threshold = number("rrp_problem_count_threshold", in: totem, lowest...1_000_000) {
            ring.problemCountThreshold = Int(threshold)
            ring.multicastProblemCountThreshold = ring.problemCountThreshold * (generation <= .openais080 ? 1 : 10)
        }
        if generation > .openais080,
            let threshold = number("rrp_problem_count_mcast_threshold", in: totem, lowest...10_000_000)
        {
            ring.multicastProblemCountThreshold = Int(threshold)
        }
        if let time = milliseconds("rrp_token_expired_timeout", in: totem) { ring.tokenExpired = time }
        if let time = milliseconds("rrp_problem_count_timeout", in: totem) { ring.problemCountTimeout = time }
        if ring.autorecoveryCheck != nil, let time = milliseconds("rrp_autorecovery_check_timeout", in: totem) {
            ring.autorecoveryCheck = time
        }
        conf.redundantRing = ring
    }
}
