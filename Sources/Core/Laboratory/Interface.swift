import Glibc

extension Laboratory {
    /// A network interface of a host: one end of a veth pair whose other end is a port of the switch.
    public struct Interface: Sendable, Equatable {
        /// The index of the network, from 0.
        public let network: Int
        /// The addresses with their prefix lengths, such as `10.83.0.1/24`.
        public let addresses: [String]

        private let host: Int

        init(host: Int, network: Int, addresses: [String]) throws(LaboratoryError) {
            for address in addresses where !Self.isValid(address) {
                throw LaboratoryError(
                    "\(address) is not an address with a prefix length, such as 10.83.0.1/24 or fd83::1/64"
                )
            }
            self.host = host
            self.network = network
            self.addresses = addresses
        }

        /// The name on the host: `eth0` for network 0.
        public var name: String { "eth\(network)" }

        /// The name of the port in the switch's namespace: `p3-0` for host 3 and network 0.
        public var port: String { "p\(host)-\(network)" }

        /// The MAC address: `02:77:00:00:01:03` for host 3 and network 1.
        public var hardwareAddress: String {
            "02:77:00:00:"
                + [network, host].map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined(separator: ":")
        }

        /// The ip(8) commands for the switch that create the pair, with the host's end in the network namespace at the
        /// path `namespace`.
        func creation(in namespace: String, plugged: Bool) -> [String] {
            [
                "link add \(port) type veth peer name \(name) address \(hardwareAddress) netns \(namespace)",
                "link set \(port) master br\(network) \(plugged ? "up" : "down")",
            ]
        }

        /// The ip(8) commands for the host that configure its end.
        var configuration: [String] {
            // Without segmentation offload, the switch sees the packets that a real wire would carry.
            ["link set \(name) gso_max_segs 1 up"]
                + addresses.map { "address add \($0) dev \(name) " + ($0.contains(":") ? "nodad" : "broadcast +") }
                // The kernel adds the multicast route for IPv6 itself.
                + ["route add 224.0.0.0/4 dev \(name) metric \(network)"]
        }

        private static func isValid(_ text: String) -> Bool {
            let parts = text.split(separator: "/", omittingEmptySubsequences: false)
            guard parts.count == 2, !text.utf8.contains(0), let length = UInt8(parts[1]), String(length) == parts[1]
            else { return false }
            var address = in6_addr()
            let (family, bits) = parts[0].contains(":") ? (AF_INET6, 128) : (AF_INET, 32)
            return length <= bits && inet_pton(family, String(parts[0]), &address) == 1
        }
    }
}
