import KnetNode
import Reporting
import TotemWire
import WireFormat

/// The nodelist, or the members that older files list in its place.
extension CorosyncConfReader {
    /// Finds the id of a node that has no `nodeid`.
    private struct IDRules {
        /// By node name; nil if the resolver may be asked.
        var known: [String: UInt32]?
        var clearsHighBit: Bool
        /// Whether the id can come from the IPv4 address (totemconfig.c:997@cs3, generate_nodeid).
        var derives: Bool

        func id(name: String, address: String) -> UInt32? {
            if let id = known?[name] ?? known?[address] { return id }
            guard derives,
                let number = (known == nil ? NameResolver.address(of: address, .ipv4) : IPAddress(address))?.ipv4Number
            else {
                return nil
            }
            return clearsHighBit ? number & 0x7FFF_FFFF : number
        }
    }

    private static let addressKeys = (0..<KnetConfiguration.linkLimit).map { "ring\($0)_addr" }

    mutating func readNodes(_ knownIDs: [String: UInt32]?) {
        let rules = IDRules(
            known: knownIDs,
            clearsHighBit: totem.value("clear_node_high_bit")?.value == "yes",
            // totem.nodeid differs from node to node, so that one file does not show the ids of the others.
            derives: !isOverKnet && (knownIDs == nil || totem.value("nodeid") == nil)
        )
        let list = root.section("nodelist")
        conf.nodeSections = list?.sections.filter { $0.name == "node" } ?? []
        if let list { warnOfSections(in: list, path: "nodelist.", besides: ["node"]) }
        guard !conf.nodeSections.isEmpty else {
            let remedy = "add a node section with nodeid, name and ring0_addr for every node"
            guard generation < .corosync3 else {
                return unread(list?.place ?? conf.file, "has no nodes in a nodelist", remedy)
            }
            if let list { conflict(list.place, "the nodelist is empty", remedy) }
            return readMembers(rules)
        }
        let links = Self.addressKeys.indices.filter { link in
            conf.nodeSections.contains { $0.value(Self.addressKeys[link]) != nil }
        }
        if isOverKnet, !links.isEmpty { conf.linkNumbers = links }
        var ids: [UInt32: ConfigurationPlace] = [:]
        var firstAddresses: [String: ConfigurationPlace] = [:]
        var allAddresses: [String: ConfigurationPlace] = [:]
        for section in conf.nodeSections {
            let addresses = readAddresses(section)
            guard let first = addresses.first, let node = readNode(section, addresses, rules) else { continue }
            if let other = ids.updateValue(node.place, forKey: node.id) {
                duplicate(
                    "nodeid \(node.id)",
                    at: node.hasOwnID ? section.value("nodeid")?.place ?? first.place : first.place,
                    other
                )
            }
            if let other = firstAddresses.updateValue(node.place, forKey: first.value) {
                duplicate(first.line, at: first.place, other)
            }
            for entry in addresses.dropFirst() where isOverKnet {
                if let other = allAddresses[entry.value] { duplicate(entry.line, at: entry.place, other) }
            }
            for entry in addresses { allAddresses[entry.value] = node.place }
            conf.nodes.append(node)
        }
    }

    private mutating func duplicate(_ what: String, at place: ConfigurationPlace, _ other: ConfigurationPlace) {
        unread(place, "\(what) is used twice, also by the node in line \(other.line ?? 0)", "give each node its own")
    }

    /// In the order of the rings or links; empty without an address on the first.
    private mutating func readAddresses(_ section: CorosyncSection) -> [Entry] {
        let links = isOverKnet ? conf.linkNumbers : generation == .corosync3 ? [0] : [0, 1]
        let keys = links.map { Self.addressKeys[$0] }
        for entry in section.entries
        where !keys.contains(entry.key) && !["nodeid", "name", "quorum_votes"].contains(entry.key) {
            if !entry.key.hasPrefix("ring") || !entry.key.hasSuffix("_addr") {
                warn(entry.place, "nodelist.node.\(entry.key) is unknown to Ringbridge and has no effect")
            } else if !isOverKnet {
                let limit = generation == .corosync3 ? "only one with udp and udpu" : "two at most"
                unread(
                    entry.place,
                    "\(entry.key) is an additional ring, but \(generation.name) has \(limit)",
                    "remove it from every node"
                )
            }
        }
        let addresses = keys.compactMap { section.value($0) }
        conf.addressEntries += addresses
        guard addresses.first?.key == keys[0] else {
            unread(section.place, "this node has no \(keys[0])", "add its address on the cluster network")
            return []
        }
        guard let (entry, key) = zip(addresses, keys).first(where: { $0.key != $1 }) else { return addresses }
        unread(entry.place, "this node has \(entry.key) but no \(key)", "give every node the same links")
        return addresses
    }

    private mutating func readNode(_ section: CorosyncSection, _ addresses: [Entry], _ rules: IDRules) -> CorosyncConf
        .Node?
    {
        let address = addresses[0].value
        let name = section.value("name")?.value
        let votes = number("quorum_votes", in: section, 0...65_535)
        // The daemons treat node id 0 as unset.
        let hasOwnID = section.value("nodeid").map { $0.value != "0" } ?? false
        let found =
            hasOwnID
            ? number("nodeid", in: section, 1...Int64(UInt32.max)).map { UInt32($0) }
            : missingID(name ?? address, addresses[0], rules)
        guard let id = found else { return nil }
        var node = CorosyncConf.Node(
            id: id,
            givenName: name,
            name: name ?? address,
            addresses: addresses.map(\.value),
            place: section.place
        )
        node.hasOwnID = hasOwnID
        if let votes { node.votes = UInt32(votes) }
        return node
    }

    private mutating func missingID(_ name: String, _ address: Entry, _ rules: IDRules) -> UInt32? {
        if let id = rules.id(name: name, address: address.value) { return id }
        let other = rules.known == nil ? "" : ", or pass Pacemaker's cib.xml with --cib"
        unread(
            address.place,
            "the node at \(address.value) has no nodeid, and none can be derived from its address",
            "add the nodeid that `corosync-quorumtool -l` shows for it\(other)"
        )
        return nil
    }

    /// Reads the `member` sections of each `interface`, which udpu has had since corosync 1.3. The first interface
    /// determines the order of the nodes.
    private mutating func readMembers(_ rules: IDRules) {
        let lists: [[Entry]] = totem.sections.filter { $0.name == "interface" }
            .map { $0.sections.filter { $0.name == "member" }.compactMap { $0.value("memberaddr") } }.filter {
                !$0.isEmpty
            }
        guard let first = lists.first, generation > .openais080 else { return }
        conf.addressEntries = lists.flatMap { $0 }
        if let other = lists.first(where: { $0.count != first.count }) {
            let problem = "this interface has \(other.count) members, but the first one has \(first.count)"
            return unread(other[0].place, problem, "list every node in each interface, in the same order")
        }
        var ids: [UInt32: ConfigurationPlace] = [:]
        for (index, member) in first.enumerated() {
            guard let id = missingID(member.value, member, rules) else { continue }
            if let other = ids.updateValue(member.place, forKey: id) { duplicate(member.line, at: member.place, other) }
            let addresses = lists.map { $0[index].value }
            conf.nodes.append(
                CorosyncConf.Node(
                    id: id,
                    name: member.value,
                    addresses: addresses,
                    hasOwnID: false,
                    place: member.place
                )
            )
        }
    }
}
