import Reporting
import TotemWire
import WireFormat

/// Who is in the cluster, as corosync.conf says it.
extension CorosyncConfReader {
    mutating func readNodes(
        _ totem: CorosyncSection,
        _ transport: CorosyncConf.Transport?
    ) throws(ConfigurationError) -> [CorosyncConf.Node] {
        guard let list = root.sections.first(where: { $0.name == "nodelist" }) else {
            // Who is in the cluster then stands elsewhere, but for the members of udpu since corosync 1.3.
            guard generation == .corosync3 else { return try readMembers(totem) }
            throw ConfigurationError(
                ConfigurationPlace(file: file),
                "has no nodelist section",
                remedy: "list every node with nodeid, name and ring0_addr"
            )
        }
        var nodes: [CorosyncConf.Node] = []
        for section in list.sections {
            guard section.name == "node" else {
                warnings.append(ConfigurationWarning(section.place, "section nodelist.\(section.name) is unknown and has no effect"))
                continue
            }
            nodes.append(try readNode(section, totem, transport, besides: nodes))
        }
        guard !nodes.isEmpty else { throw ConfigurationError(list.place, "lists no node", remedy: "list every node") }
        return nodes
    }

    private mutating func readNode(
        _ section: CorosyncSection,
        _ totem: CorosyncSection,
        _ transport: CorosyncConf.Transport?,
        besides nodes: [CorosyncConf.Node]
    ) throws(ConfigurationError) -> CorosyncConf.Node {
        // 0 is none to the daemons.
        let idEntry = section.value("nodeid").flatMap { $0.value == "0" ? nil : $0 }
        guard let address = section.value("ring0_addr") else {
            throw ConfigurationError(section.place, "a node has no ring0_addr", remedy: "give its address on the cluster network")
        }
        let id: UInt32
        if let idEntry {
            id = UInt32(try number(idEntry, 1...Int64(UInt32.max)))
        } else {
            id = try derivedID(of: address, totem, transport)
        }
        let idPlace = idEntry?.place ?? address.place
        if nodes.contains(where: { $0.id == id }) {
            throw ConfigurationError(idPlace, "nodeid \(id) is there twice", remedy: "every node needs its own")
        }
        if nodes.contains(where: { $0.address == address.value }) {
            throw ConfigurationError(address.place, "ring0_addr \(address.value) is there twice", remedy: "every node needs its own")
        }
        var node = CorosyncConf.Node(
            id: id,
            name: section.value("name")?.value ?? address.value,
            addresses: isOverKnet ? try linkAddresses(section, of: id) : [address.value],
            place: section.place
        )
        if let (number, address) = node.addresses.enumerated().first(where: { link in
            link.offset > 0 && nodes.contains { $0.addresses.contains(link.element) }
        }) {
            throw ConfigurationError(section.place, "ring\(number)_addr \(address) is there twice", remedy: "every node needs its own")
        }
        node.hasOwnID = idEntry != nil
        for entry in section.entries {
            switch entry.key {
            case "quorum_votes": node.votes = UInt32(try number(entry, 0...65_535))
            case "ring1_addr" where generation != .corosync3: node.addresses.append(entry.value)
            case let key where key.hasPrefix("ring") && key.hasSuffix("_addr") && key != "ring0_addr":
                // The links of knet have been read.
                guard !isOverKnet else { continue }
                throw ConfigurationError(
                    entry.place,
                    "\(key) is a second ring, and \(generation.name) has \(generation == .corosync3 ? "one with udp and udpu" : "two at most")",
                    remedy: "remove \(key) from every node; corosync itself refuses it too"
                )
            case "nodeid", "name", "ring0_addr": break
            default: warnings.append(ConfigurationWarning(entry.place, "\(entry.key) of a node has no effect here"))
            }
        }
        return node
    }

    /// The id that the daemons make from an address of IPv4 (totemconfig.c:997@cs3, generate_nodeid).
    private func derivedID(
        of address: CorosyncSection.Entry,
        _ totem: CorosyncSection,
        _ transport: CorosyncConf.Transport?
    ) throws(ConfigurationError) -> UInt32 {
        guard transport != .knet, let number = NameResolver.address(of: address.value, .ipv4)?.ipv4Number else {
            throw ConfigurationError(
                address.place,
                "the node at \(address.value) has no nodeid",
                remedy: "give every node its own: 1, 2, ..."
            )
        }
        return totem.value("clear_node_high_bit")?.value == "yes" ? number & 0x7FFF_FFFF : number
    }

    /// The `member` sections of each `interface`: the nodes in the order of the first one.
    private func readMembers(_ totem: CorosyncSection) throws(ConfigurationError) -> [CorosyncConf.Node] {
        var lists: [[CorosyncSection.Entry]] = []
        for interface in totem.sections where interface.name == "interface" {
            let members = interface.sections.filter { $0.name == "member" }.compactMap { $0.value("memberaddr") }
            if !members.isEmpty { lists.append(members) }
        }
        guard let first = lists.first, generation > .openais080 else { return [] }
        if let other = lists.first(where: { $0.count != first.count }) {
            throw ConfigurationError(
                other[0].place,
                "an interface has \(other.count) members, and the first one \(first.count)",
                remedy: "list every node in each interface, in the same order"
            )
        }
        var nodes: [CorosyncConf.Node] = []
        for (index, member) in first.enumerated() {
            let id = try derivedID(of: member, totem, .udpu)
            guard !nodes.contains(where: { $0.id == id }) else {
                throw ConfigurationError(member.place, "memberaddr \(member.value) is there twice", remedy: "remove one")
            }
            var node = CorosyncConf.Node(id: id, name: member.value, addresses: lists.map { $0[index].value }, place: member.place)
            node.hasOwnID = false
            nodes.append(node)
        }
        return nodes
    }
}
