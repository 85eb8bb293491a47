import WireFormat

/// Addresses for the host names of two corosync.conf, for whoever sends nothing there and asks no resolver.
enum AddressStandIns {
    /// The first one: 198.18.0.1, of a network that no cluster has (RFC 2544).
    private static let first: UInt32 = 0xC612_0001

    /// An address for each name. Where one file has a name and the other a number for the same node, that number counts.
    static func table(_ old: CorosyncConf, _ new: CorosyncConf) -> [String: IPAddress] {
        var table: [String: IPAddress] = [:]
        var next = first
        let byID = Dictionary((new.nodes + old.nodes).map { ($0.id, $0) }) { first, _ in first }
        for node in old.nodes + new.nodes {
            let other = byID[node.id]
            for (place, name) in node.addresses.enumerated() where IPAddress(name) == nil && table[name] == nil {
                let counterpart = other.flatMap { $0.addresses.indices.contains(place) ? $0.addresses[place] : nil }
                if let known = counterpart.flatMap({ IPAddress($0) ?? table[$0] }) {
                    table[name] = known
                } else {
                    table[name] = IPAddress(ipv4: next)
                    next += 1
                }
            }
        }
        return table
    }
}
