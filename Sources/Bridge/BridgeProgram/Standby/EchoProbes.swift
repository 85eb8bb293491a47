import Glibc
import WireFormat

/// Sends empty datagrams from the ring's address of this host to the ring's port of legacy nodes, for `EchoTest`. Linux
/// reports the ICMP error of a closed port only to a connected socket, so each node has its own.
final class EchoProbes {
    private let source: IPAddress
    private let port: UInt16
    private let hosts: [UInt32: IPAddress]
    private var sockets: [UInt32: Int32] = [:]

    init(from source: IPAddress, toPort port: UInt16, of hosts: [UInt32: IPAddress]) {
        self.source = source
        self.port = port
        self.hosts = hosts
    }

    deinit { for descriptor in sockets.values { close(descriptor) } }

    /// A datagram that cannot be sent counts as unanswered.
    func ask(_ nodes: Set<UInt32>) {
        for node in nodes {
            if sockets[node] == nil { sockets[node] = hosts[node].flatMap(openSocket) }
            if let descriptor = sockets[node] { send(descriptor, nil, 0, 0) }
        }
    }

    /// The nodes that have answered since the last call. The firewall of RHEL 4 answers "host prohibited".
    func answers() -> Set<UInt32> {
        let answered = sockets.filter { recv($0.value, nil, 0, 0) < 0 && [ECONNREFUSED, EHOSTUNREACH].contains(errno) }
        for (node, descriptor) in answered {
            close(descriptor)
            sockets[node] = nil
        }
        return Set(answered.keys)
    }

    private func openSocket(to target: IPAddress) -> Int32? {
        let type = Int32(SOCK_DGRAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)
        let descriptor = socket(source.family == .ipv6 ? AF_INET6 : AF_INET, type, 0)
        guard descriptor >= 0 else { return nil }
        guard RawPackets.withSocketAddress(source, { bind(descriptor, $0, $1) }) == 0,
            RawPackets.withSocketAddress(target, port: port, { connect(descriptor, $0, $1) }) == 0
        else {
            close(descriptor)
            return nil
        }
        return descriptor
    }
}
