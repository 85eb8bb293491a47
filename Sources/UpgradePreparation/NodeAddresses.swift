import Configuration
import WireFormat

/// What kind of addresses a corosync.conf gives its nodes.
extension CorosyncSettings {
    /// The addresses of all nodes on all networks, as they are written.
    private var addresses: [String] {
        let first: [Entry] = nodes.compactMap { $0.values["ring0_addr"] }
        let others: [Entry] = nodes.flatMap { $0.secondAddresses }
        return (first + others + listedMembers).map { $0.value }
    }

    /// Whether the resolver is asked for any of them.
    var hasHostNames: Bool { addresses.contains { IPAddress($0) == nil } }

    /// Whether the ring runs over IPv6.
    var usesIPv6: Bool { values["totem.ip_version"]?.value == "ipv6" || addresses.contains { $0.contains(":") } }
}
