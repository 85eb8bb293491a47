import Glibc
import KnetNode
import Reporting
import TotemWire
import WireFormat

/// The nodes and links with which corosync 3 does not start, on at least one of the nodes.
extension CorosyncConfReader {
    /// A link that corosync configures, with the effective lines of its `interface` sections.
    struct Link {
        var number: Int
        var settings: CorosyncSection
        var addresses: [Entry] = []

        var key: String { "ring\(number)_addr" }
    }

    /// The keys that make corosync configure the link of their section, even if no node has an address on it
    /// (coroparse.c:1194@cs3, totemconfig.c:1709@cs3).
    private static let linkKeys: Set<String> = [
        "bindnetaddr", "mcastaddr", "broadcast", "mcastport", "ttl", "knet_link_priority", "knet_ping_interval",
        "knet_ping_timeout", "knet_ping_precision", "knet_pong_count", "knet_transport", "memberaddr",
    ]

    mutating func checkLinks() {
        let links = configuredLinks
        guard links.contains(where: { !$0.addresses.isEmpty }) else {
            let remedy = "add a node section with nodeid, name and ring0_addr for every node"
            return refuse(root.section("nodelist")?.place ?? conf.file, "no address in a nodelist", remedy)
        }
        checkNodeIDs()
        // totemconfig.c:487@cs3 and totemconfig.c:2024@cs3.
        for node in conf.nodeSections where node.value("name") == nil && links.map(\.number) != [0] {
            let remedy = "add the name that `crm_node -l` shows for it"
            refuse(node.place, "a node that has no name, unless link 0 is the only link", remedy)
        }
        for link in links {
            let place = link.addresses.first?.place ?? link.settings.place
            if link.number >= KnetConfiguration.linkLimit {
                refuse(place, "link \(link.number)", "use the numbers 0 to \(KnetConfiguration.linkLimit - 1)")
            } else if link.addresses.isEmpty {
                refuse(place, "settings for link \(link.number), on which no node has an address", "remove the section")
            } else if !isOverKnet, link.number != links[0].number {
                refuse(place, "a second link unless the transport is knet", "remove \(link.key) from every node")
            } else {
                checkAddresses(of: link)
                checkSettings(of: link)
            }
        }
    }

    /// By number.
    var configuredLinks: [Link] {
        var links: [Int: Link] = [:]
        for section in totem.sections where section.name == "interface" {
            let number =
                section.value(generation == .corosync3 ? "linknumber" : "ringnumber").flatMap { Int($0.value) } ?? 0
            let members = section.sections.filter { $0.name == "member" }.flatMap(\.entries)
            links[number, default: Link(number: number, settings: section)].settings.entries +=
                section.entries + members
        }
        for node in conf.nodeSections {
            for entry in node.entries where entry.key.hasPrefix("ring") && entry.key.hasSuffix("_addr") {
                guard let number = UInt16(entry.key.dropFirst(4).dropLast(5)).map({ Int($0) }),
                    entry == node.value(entry.key)
                else { continue }
                let unset = Link(number: number, settings: CorosyncSection(name: "interface", place: totem.place))
                links[number, default: unset].addresses.append(entry)
            }
        }
        let keys: Set<String> = conf.transport == .udp || generation < .corosync3 ? ["bindnetaddr"] : Self.linkKeys
        return links.values.filter { !$0.addresses.isEmpty || $0.settings.entries.contains { keys.contains($0.key) } }
            .sorted { $0.number < $1.number }
    }

    /// totemconfig.c:1411@cs3, and totemconfig.c:1020@cs3, check_for_duplicate_nodeids.
    mutating func checkNodeIDs() {
        var seen: Set<UInt32> = []
        for node in conf.nodeSections {
            let given = node.value("nodeid").flatMap { UInt32($0.value) }.flatMap { $0 == 0 ? nil : $0 }
            let address = node.value("ring0_addr").flatMap { IPAddress($0.value) }
            let place = node.value("nodeid")?.place ?? node.place
            if given == nil, isOverKnet || address?.family == .ipv6 {
                let remedy = "add the nodeid that `corosync-quorumtool -l` shows for it"
                refuse(place, "\(isOverKnet ? "knet" : "IPv6") and a node that has no nodeid", remedy)
            } else if let given, isOverKnet, given > KnetSettings.largestNodeID {
                refuse(place, "knet and nodeid \(given)", "use ids up to \(KnetSettings.largestNodeID)")
            } else if let id = given ?? address?.ipv4Number, !seen.insert(id).inserted {
                refuse(place, "nodeid \(id) twice", "give each node its own")
            }
        }
    }

    /// totemconfig.c:499@cs3 and totemconfig.c:511@cs3.
    private mutating func checkAddresses(of link: Link) {
        for node in conf.nodeSections where node.value(link.key) == nil {
            refuse(node.place, "a node that lacks \(link.key), which other nodes have", "give all the same links")
        }
        for entry in link.addresses { checkAddress(entry, for: isOverKnet ? .daemon : .everyMember) }
        let literal = link.addresses.compactMap { entry in entry.literalFamily.map { (entry, $0) } }
        if let other = literal.first(where: { $0.1 != literal[0].1 }) {
            refuse(other.0.place, "both IPv4 and IPv6 on link \(link.number)", "use one of them for all nodes")
        }
    }

    /// Whether a host name resolves depends on the node, and is not judged.
    mutating func checkAddress(_ entry: Entry, for reach: Reach) {
        guard let family = entry.literalFamily else {
            // A colon is part of no name. An IPv6 address may have a zone.
            let hasPort = entry.value.contains(":") && IPAddress(String(entry.value.prefix { $0 != "%" })) == nil
            let isMistyped = hasPort || entry.value.allSatisfy { $0.isNumber || $0 == "." }
            if isMistyped || !entry.value.allSatisfy({ $0.isLetter || $0.isNumber || "._-:%".contains($0) }) {
                refuse(entry.place, "\(entry.line)\(entry.hint())", "write only an address or a host name")
            }
            return
        }
        // With udp the default is IPv4 only (totemconfig.c:915@cs3, totem_config_get_ip_version).
        let order = conf.addressOrder
        guard !order.allows(family) else { return }
        let origin = totem.value("ip_version") == nil ? ", the default here" : ""
        refuse(
            entry.place,
            "\(entry.line) and ip_version: \(order.rawValue)\(origin)",
            "set ip_version: \(order == .ipv4 ? "ipv6" : "ipv4") in the totem section",
            for: reach
        )
    }

    /// totemconfig.c:1535@cs3, get_interface_params, and totemconfig.c:2029@cs3.
    private mutating func checkSettings(of link: Link) {
        let settings = link.settings
        require(settings.value("knet_transport"), oneOf: ["udp", "sctp"])
        checkTTL(of: link)
        // Priority 0 becomes the default, which is 1 (totemconfig.c:1256@cs3).
        if !isOverKnet, let entry = settings.value("knet_link_priority"), Int(entry.value) ?? 0 > 1 {
            refuse(entry.place, "\(entry.line) unless the transport is knet", "remove it", for: .everyMember)
        }
        checkGroup(of: link)
    }

    mutating func checkTTL(of link: Link) {
        guard conf.transport != .udp, let entry = link.settings.value("ttl"), Int(entry.value) != 1 else { return }
        let setting = "\(entry.line) and transport \(conf.transport.rawValue)"
        let isFatal = !isOverKnet && generation == .corosync3
        refuse(entry.place, setting, "remove ttl, which is for multicast", for: isFatal ? .everyMember : .daemon)
    }

    mutating func checkGroup(of link: Link) {
        let settings = link.settings
        guard let entry = settings.value("mcastaddr") else { return }
        checkAddress(entry, for: .daemon)
        guard conf.transport == .udp, settings.value("broadcast")?.value != "yes", let group = IPAddress(entry.value)
        else { return }
        if link.addresses.contains(where: { IPAddress($0.value).map { $0.family != group.family } ?? false }) {
            refuse(entry.place, "\(entry.line) for nodes of the other IP version", "use one version for both")
        } else if group.family == .ipv4, !group.isMulticast {
            refuse(entry.place, "\(entry.line), which is not a multicast address", "write one such as 239.192.1.1")
        }
    }
}

extension CorosyncSection.Entry {
    /// Nil for a host name. The resolver also takes short forms such as `10.1` for an IPv4 address.
    fileprivate var literalFamily: IPAddress.Family? {
        if let address = IPAddress(value) { return address.family }
        var address = in_addr()
        return !value.contains(where: \.isWhitespace) && inet_aton(value, &address) != 0 ? .ipv4 : nil
    }
}
