import Configuration
import Reporting
import WireFormat

/// A member of the ring, with all that corosync 3 and Pacemaker must know it by.
struct RingNode: Sendable, Hashable {
    /// Its node id.
    var id: UInt32
    /// Its name; nil where neither corosync.conf nor Pacemaker has one.
    var name: String?
    /// `ring0_addr`: an address or a host name.
    var address: String
    /// `quorum_votes`.
    var votes: UInt32 = 1
    /// Where it stands.
    var place: ConfigurationPlace

    /// What to call it in messages.
    var label: String { name ?? address }

    /// What Pacemaker calls it as far as the file says it: a host name in place of the address is a name, too.
    var pacemakerName: String? { name ?? (IPAddress(address) == nil ? address : nil) }

    /// The largest node id of knet (totemconfig.c:1451@cs3).
    static let largestKnetID: UInt32 = 65_535

    /// Why corosync 3 would not start with `nodes` over knet; nil where it would. corosync 2 makes large ids from addresses.
    static func reasonAgainstKnet(_ nodes: [RingNode]) -> ConfigurationError? {
        let large = nodes.filter { $0.id > largestKnetID }
        guard let first = large.first else { return nil }
        return ConfigurationError(
            first.place,
            "\(large.count) of \(nodes.count) nodes have ids above \(largestKnetID), which knet does not take: \(first.label) has \(first.id)",
            remedy:
                "write small ones into the nodelist (nodeid: 1, 2, ...) while all nodes have corosync 2, and restart one after the other"
        )
    }
}

extension CorosyncSettings {
    /// The members that the file lists. What it lacks comes from `cib`, Pacemaker's own list, and is never guessed: with another name or id
    /// a node would be a new one to Pacemaker. What cannot be known goes to `reasons`.
    func ringNodes(cib: PacemakerCIB?, reasons: inout [ConfigurationError]) throws(ConfigurationError) -> [RingNode] {
        var result: [RingNode] = []
        for node in nodes {
            let place = node.sections.last?.place ?? place
            guard let address = node.values["ring0_addr"] else {
                reasons.append(ConfigurationError(place, "a node has no ring0_addr", remedy: "give its address on the cluster network"))
                continue
            }
            if let node = try ringNode(address, node.values, place, cib, &reasons) { result.append(node) }
        }
        if nodes.isEmpty {
            for address in listedMembers {
                if let node = try ringNode(address, [:], address.place, cib, &reasons) { result.append(node) }
            }
        }
        for (index, node) in result.enumerated() where result[..<index].contains(where: { $0.id == node.id }) {
            reasons.append(ConfigurationError(node.place, "node id \(node.id) is there twice", remedy: "give each node its own"))
        }
        return result
    }

    private func ringNode(
        _ address: Entry,
        _ values: [String: Entry],
        _ place: ConfigurationPlace,
        _ cib: PacemakerCIB?,
        _ reasons: inout [ConfigurationError]
    ) throws(ConfigurationError) -> RingNode? {
        let name = values["name"]?.value
        let known = cib?.nodes.first { $0.name == name ?? address.value }
        let given = try values["nodeid"].map(Self.number).flatMap { $0 == 0 ? nil : $0 }
        guard let id = given ?? known?.id ?? madeID(of: address.value) else {
            // What is no address is told anyway (`RelayLimits`).
            if address.value.contains(" ") { return nil }
            reasons.append(
                ConfigurationError(
                    place,
                    "the node at \(address.value) has no nodeid",
                    remedy: "write the one that `corosync-quorumtool -l` shows, or name Pacemaker's cib.xml with --cib"
                )
            )
            return nil
        }
        return RingNode(
            id: id,
            name: name ?? cib?.nodes.first { $0.id == id }?.name,
            address: address.value,
            votes: try values["quorum_votes"].map(Self.number) ?? 1,
            place: place
        )
    }

    /// The id that corosync makes from the IPv4 address of a node without one (totemconfig.c:551@ne). Nil where `totem.nodeid` may
    /// have given it another: that stands in each node's own file.
    private func madeID(of address: String) -> UInt32? {
        guard values["totem.nodeid"] == nil, let number = IPAddress(address)?.ipv4Number else { return nil }
        return values["totem.clear_node_high_bit"]?.value == "yes" ? number & 0x7FFF_FFFF : number
    }
}
