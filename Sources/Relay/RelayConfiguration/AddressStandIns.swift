import Configuration
import WireFormat

/// Placeholder addresses for the host names in two corosync.conf files, for callers that send no packets and must not
/// query the resolver.
enum AddressStandIns {
    /// 198.18.0.1, from the benchmarking range (RFC 2544), which no cluster uses.
    private static let first: UInt32 = 0xC612_0001

    /// An address for each name. If one file has a host name and the other a numeric address for the same node, that
    /// address is used.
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
