import ClusterServices
import EngineKit
import Reporting
import TotemNode
import TotemWire
import WireFormat

/// cman on Totem has no file for the underlying daemon: it derives that daemon's configuration from cluster.conf
/// (docs/protocol/cman-on-totem.md#totem-configuration). This extension does the same, and reads the result like any
/// corosync.conf. With two networks it follows the cman 3 of RHEL 6.3 and later, the first version designed for them.
extension ClusterConf {
    /// The configuration of the ring and of cman on top of it. `generation` is the daemon's: Totem of 2005, openais
    /// 0.80 or corosync 1.
    package func corosyncConf(of generation: TotemGeneration) throws(ConfigurationError) -> CorosyncConf {
        guard generation < .corosync2 else {
            throw ConfigurationError(
                ConfigurationPlace(file: place.file),
                "describes a cman cluster, but \(generation.name) has no cman",
                remedy:
                    """
                    pass --dialect openais-0.80 (RHEL 5), corosync-1 (RHEL 6), totem-2005, \
                    or none for the legacy protocol
                    """
            )
        }
        var conf = try CorosyncConfReader.read(try ringSections(of: generation), generation)
        try conf.refuseFaults()
        conf.cmanClusterID = clusterID
        conf.security.clusterName = name
        conf.warnings = warnings + conf.warnings
        if generation < .corosync1, hasNewerSettings {
            let message =
                """
                every ttl, transport, the port of <multicast>, and <altmulticast> have no effect: \
                only cman of RHEL 6 reads them
                """
            conf.warnings.append(ConfigurationWarning(place, message))
        }
        return conf
    }

    private var hasNewerSettings: Bool {
        ring.transport == "udpu" || ring.multicast.port != nil || ring.multicast.hops != nil
            || ring.alternateMulticast != Multicast()
            || nodes.contains { $0.alternate?.multicast.hops != nil }
    }

    private var clusterID: UInt16 { ring.clusterID ?? CmanOnTotemConfiguration.clusterID(of: name) }

    private func ringSections(of generation: TotemGeneration) throws(ConfigurationError) -> CorosyncSection {
        var totem = section("totem", ["version": "2", "cluster_name": name, "config_version": "\(version)"])
        if generation == .corosync1 {
            totem.entries += entries(["transport": ring.transport == "udpu" ? "udpu" : "udp"])
        }
        totem.sections = try networks(of: generation)
        totem.entries += entries(timers(of: generation))
        totem.entries += entries(redundantRing(of: generation, networks: totem.sections.count)) + ring.totem
        if let keyFile = ring.keyFile { totem.entries += entries(["keyfile": keyFile]) }

        var list = section("nodelist", [:])
        for node in nodes {
            guard let id = node.id else {
                throw ConfigurationError(
                    node.place,
                    "\(node.name) has no nodeid",
                    remedy: "add it: cman on Totem requires one for every node"
                )
            }
            var section = section(
                "node",
                ["nodeid": "\(id)", "name": node.name, "ring0_addr": node.name, "quorum_votes": "\(node.votes)"]
            )
            if let alternate = node.alternate { section.entries += entries(["ring1_addr": alternate.name]) }
            section.place = node.place
            list.sections.append(section)
        }

        let quorum = section("quorum", ["two_node": twoNode ? "1" : "0", "expected_votes": "\(expectedVotes)"])
        return CorosyncSection(name: "", place: place, sections: [totem, list, quorum])
    }

    /// The timers that cman sets. Those in `<totem>` follow them, and so override them.
    private func timers(of generation: TotemGeneration) -> KeyValuePairs<String, String> {
        let cman = TotemTimers.cman
        // A number that is out of range is rejected later, when the settings are read.
        let token =
            ring.totem.last { $0.key == "token" }.flatMap { Int32($0.value) }.map(Int64.init) ?? cman.token.milliseconds
        let join = "\(cman.join.milliseconds)"
        switch generation {
        case .totem2005: return [:]
        case .corosync1:
            let consensus = nodes.count > 2 ? token + 2000 : min(max(token / 5, 200), 2000)
            return ["token": "\(token)", "join": join, "fail_recv_const": "2500", "consensus": "\(consensus)"]
        default:
            let retransmits = "\(TotemTimers.cmanRetransmitsBeforeLoss)"
            let consensus = "\(cman.consensus.milliseconds)"
            return [
                "token": "\(token)", "join": join, "token_retransmits_before_loss_const": retransmits,
                "consensus": consensus,
            ]
        }
    }

    /// The settings that cman adds for two networks. `<totem>` overrides these too.
    private func redundantRing(of generation: TotemGeneration, networks: Int) -> KeyValuePairs<String, String> {
        guard networks > 1 else { return [:] }
        return generation < .corosync1
            ? ["rrp_mode": "active"] : ["rrp_mode": "passive", "rrp_problem_count_threshold": "3"]
    }

    /// An `interface` section for each network.
    private func networks(of generation: TotemGeneration) throws(ConfigurationError) -> [CorosyncSection] {
        var first = generation < .corosync1 ? Multicast() : ring.multicast
        first.address = multicast ?? group(of: generation)
        let defaultPort: UInt16 = generation == .totem2005 ? 6809 : TotemNetwork.defaultPort
        first.port = configuredPort ?? first.port ?? defaultPort
        // Broadcast is older than the other transports.
        let isBroadcast = ring.transport == "udpb" && generation > .totem2005
        guard let alternate = nodes.lazy.compactMap(\.alternate).first else {
            return [interface(0, first, isBroadcast, place)]
        }
        // Each node reads only its own `<altname>`, so they must all agree.
        if let other = nodes.lazy.compactMap(\.alternate).first(where: { $0.multicast != alternate.multicast }) {
            throw ConfigurationError(
                other.place,
                "\(other.name) has a different mcast, port or ttl than \(alternate.name)",
                remedy: "make them equal: nodes with different values cannot communicate"
            )
        }
        var second = alternate.multicast
        if generation < .corosync1 {
            second.address = second.address ?? first.address
            second.port = second.port ?? first.port
            second.hops = nil
        } else {
            second.address = second.address ?? ring.alternateMulticast.address ?? group(of: generation, network: 1)
            second.port = second.port ?? ring.alternateMulticast.port ?? TotemNetwork.defaultPort
            second.hops = second.hops ?? ring.alternateMulticast.hops ?? first.hops
            let portDistance = abs(Int(second.port ?? 0) - Int(first.port ?? 0))
            guard second.address != first.address || portDistance > 1 else {
                throw ConfigurationError(
                    alternate.place,
                    "both networks have the same multicast address, and their ports differ by less than 2",
                    remedy: "give <altmulticast> another addr or port; cman itself refuses it too"
                )
            }
        }
        return [interface(0, first, isBroadcast, place), interface(1, second, isBroadcast, alternate.place)]
    }

    private func interface(
        _ number: Int,
        _ multicast: Multicast,
        _ isBroadcast: Bool,
        _ place: ConfigurationPlace
    ) -> CorosyncSection {
        var values = [("ringnumber", "\(number)")]
        if isBroadcast {
            values.append(("broadcast", "yes"))
        } else if let address = multicast.address {
            values.append(("mcastaddr", address))
        }
        if let port = multicast.port { values.append(("mcastport", "\(port)")) }
        if let hops = multicast.hops { values.append(("ttl", "\(hops)")) }
        let entries = values.map { CorosyncSection.Entry(key: $0.0, value: $0.1, place: place) }
        return CorosyncSection(name: "interface", place: place, entries: entries)
    }

    /// The address that cman gives a network of the cluster.
    private func group(of generation: TotemGeneration, network: UInt16 = 0) -> String {
        // The first cman had one address for every cluster.
        if generation == .totem2005 { return "224.0.9.1" }
        return "\(CorosyncConfReader.multicastAddress(ofCluster: clusterID &+ network, family: .ipv4))"
    }

    private func entries(_ values: KeyValuePairs<String, String>) -> [CorosyncSection.Entry] {
        values.map { CorosyncSection.Entry(key: $0.key, value: $0.value, place: place) }
    }

    private func section(_ name: String, _ values: KeyValuePairs<String, String>) -> CorosyncSection {
        CorosyncSection(name: name, place: place, entries: entries(values))
    }
}
