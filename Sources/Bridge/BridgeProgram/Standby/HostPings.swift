import Glibc
import LinuxRuntime
import WireFormat

/// Sends ICMP echo requests to the nodes' Totem addresses, because a ring's packets reach only its members. ARP probes
/// would pass every firewall, but make a host that is just adding the address give it up (RFC 5227).
final class HostPings {
    private let descriptor: FileDescriptor
    private let hosts: [(node: UInt32, address: IPAddress)]
    private let isIPv4: Bool
    /// Tells our replies from those for other programs.
    private let cookie = (0..<10).map { _ in UInt8.random(in: 0 ... .max) }
    private var buffer = [UInt8](repeating: 0, count: 128)

    /// Type, code and checksum, followed by the cookie and the host's index.
    private static let size = 16
    private static let readLimit = 1024

    /// Needs CAP_NET_RAW.
    init(_ hosts: [(node: UInt32, address: IPAddress)]) throws(SystemCallError) {
        let isIPv4 = hosts.first?.address.family != .ipv6
        let type = RawPackets.socketType
        let number = socket(isIPv4 ? AF_INET : AF_INET6, type, Int32(isIPv4 ? IPPROTO_ICMP : IPPROTO_ICMPV6))
        guard number >= 0 else { throw SystemCallError("open the standby's ICMP socket", code: errno) }
        descriptor = FileDescriptor(owning: number)
        self.hosts = hosts
        self.isIPv4 = isIPv4
    }

    private var requestType: UInt8 { isIPv4 ? 8 : 128 }
    private var replyType: UInt8 { isIPv4 ? 0 : 129 }

    /// A request that cannot be sent counts as unanswered.
    func ask() {
        for (index, host) in hosts.enumerated() {
            var request: [UInt8] = [requestType, 0, 0, 0] + cookie + RawPackets.bytes(index)
            // For IPv6 the kernel replaces the checksum.
            request[2..<4] = RawPackets.bytes(RawPackets.checksum(of: request))[...]
            RawPackets.send(request, to: host.address, through: descriptor.number)
        }
    }

    /// The nodes whose addresses have answered since the last call.
    func answers() -> Set<UInt32> {
        var nodes: Set<UInt32> = []
        for _ in 0..<Self.readLimit {
            let count = buffer.withUnsafeMutableBytes { read(descriptor.number, $0.baseAddress, $0.count) }
            guard count >= 0 else { break }
            // With IPv4, the IP header comes first.
            let reply = buffer[..<count].suffix(Self.size)
            guard reply.first == replyType, reply.dropFirst(4).dropLast(2).elementsEqual(cookie) else { continue }
            let index = RawPackets.word(buffer, at: count - 2)
            if index < hosts.count { nodes.insert(hosts[index].node) }
        }
        return nodes
    }
}
