import Glibc
import Reporting
import TotemWire
import WireFormat

/// Which address of a host name is used. The raw values are those of `totem.ip_version`.
package enum AddressOrder: String, Sendable, Hashable {
    case ipv4
    case ipv6
    /// IPv4 if there is one.
    case ipv4First = "ipv4-6"
    /// IPv6 if there is one.
    case ipv6First = "ipv6-4"

    /// Interprets `text`, or applies the default, as a daemon of `generation` does (totemconfig.c:915@cs3,
    /// totemconfig.c:483@ne).
    init(_ text: String?, _ generation: TotemGeneration, _ transport: CorosyncConf.Transport) {
        let standard: AddressOrder =
            switch generation {
            case .corosync3: transport == .udp ? .ipv4 : .ipv6First
            case .corosync2: .ipv4
            default: .ipv4First
            }
        self = text.flatMap { AddressOrder(rawValue: $0) } ?? standard
    }

    /// Whether an address of `family` is allowed.
    func allows(_ family: IPAddress.Family) -> Bool {
        switch self {
        case .ipv4: family == .ipv4
        case .ipv6: family == .ipv6
        case .ipv4First, .ipv6First: true
        }
    }
}

/// Queries the system's resolver (hosts file, DNS). It may block, so it is used only before the event loop starts.
package enum NameResolver {
    /// The address of `name` that `order` selects, by default the first one; nil if there is none. A numeric address is
    /// returned as it is.
    package static func address(of name: String, _ order: AddressOrder? = nil) -> IPAddress? {
        if let address = IPAddress(name) { return address }
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_DGRAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(name, nil, &hints, &list) == 0, let first = list else { return nil }
        defer { freeaddrinfo(first) }
        var addresses: [IPAddress] = []
        var each: UnsafeMutablePointer<addrinfo>? = first
        while let entry = each {
            if let address = address(in: entry.pointee) { addresses.append(address) }
            each = entry.pointee.ai_next
        }
        guard let order else { return addresses.first }
        let preferred: IPAddress.Family = order == .ipv4 || order == .ipv4First ? .ipv4 : .ipv6
        return addresses.first { $0.family == preferred } ?? addresses.first { order.allows($0.family) }
    }

    private static func address(in entry: addrinfo) -> IPAddress? {
        var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
        guard getnameinfo(entry.ai_addr, entry.ai_addrlen, &text, socklen_t(text.count), nil, 0, NI_NUMERICHOST) == 0
        else { return nil }
        return IPAddress(String(decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self))
    }
}

extension CorosyncConf {
    /// The addresses of `node`, with host names resolved.
    package func resolvedAddresses(of node: Node) throws(ConfigurationError) -> [IPAddress] {
        var result: [IPAddress] = []
        for (ring, text) in node.addresses.enumerated() {
            guard let resolved = standIns[text] ?? NameResolver.address(of: text, addressOrder) else {
                let wanted = [.ipv4, .ipv6].contains(addressOrder) ? " with ip_version \(addressOrder.rawValue)" : ""
                var error = ConfigurationError(
                    node.place,
                    "ring\(ring)_addr \(text) is unknown to the resolver\(wanted)",
                    remedy: "add the name to /etc/hosts, or replace it with the IP address"
                )
                error.isTransient = true
                throw error
            }
            result.append(resolved)
        }
        return result
    }

    /// Resolves each host name of the nodelist that `known` lacks, and adds it there. Later lookups are answered from
    /// `known`.
    package mutating func resolveNames(_ known: inout [String: String]) throws(ConfigurationError) {
        standIns = known.compactMapValues { IPAddress($0) }
        for node in nodes {
            for (name, address) in zip(node.addresses, try resolvedAddresses(of: node)) where IPAddress(name) == nil {
                standIns[name] = address
                known[name] = address.description
            }
        }
    }

    /// The addresses of `node` as far as they are known without the resolver.
    package func knownAddresses(of node: Node) -> [IPAddress?] { node.addresses.map { IPAddress($0) ?? standIns[$0] } }

    /// The address of `node` on the first ring.
    package func resolvedAddress(of node: Node) throws(ConfigurationError) -> IPAddress {
        try resolvedAddresses(of: node)[0]
    }
}

/// Detects a common mistake: a host name that resolves to a loopback address. Debian maps the host's own name to
/// `127.0.1.1` in /etc/hosts.
package enum LoopbackNames {
    /// Throws if a host name in `nodes` resolved to a loopback address while another node has a non-loopback address.
    package static func check(_ nodes: [(name: String, address: IPAddress, place: ConfigurationPlace)])
        throws(ConfigurationError)
    {
        guard nodes.contains(where: { !$0.address.isLoopback }),
            let node = nodes.first(where: { IPAddress($0.name) == nil && $0.address.isLoopback })
        else { return }
        throw ConfigurationError(
            node.place,
            "\(node.name) resolves to \(node.address), a loopback address, which no other node can reach",
            remedy: "fix /etc/hosts, or replace the name with the IP address"
        )
    }
}
