import Glibc
import WireFormat

/// Finds out whether the firewall of this host drops what its corosync sends to another node. Linux reports that only
/// to the sender, so the probe is an empty datagram with corosync's addresses and ports.
struct FirewallProbe {
    let source: IPAddress
    let target: IPAddress
    let port: UInt16

    private static let length = 8

    /// Its checksum is wrong, so that it never reaches the other daemon. A checksum of 0 would not be checked.
    var datagram: [UInt8] {
        let header = [Int(port), Int(port), Self.length].flatMap(RawPackets.bytes)
        let addresses = Array(source.networkBytes) + Array(target.networkBytes)
        let pseudoHeader = addresses + [Int(IPPROTO_UDP), Self.length].flatMap(RawPackets.bytes)
        return header + RawPackets.bytes(RawPackets.checksum(of: pseudoHeader + header) == 1 ? 2 : 1)
    }

    /// Needs CAP_NET_RAW. The socket is closed at once, because it gets a copy of every datagram for corosync.
    func isRefused() -> Bool {
        let descriptor = socket(source.family == .ipv6 ? AF_INET6 : AF_INET, RawPackets.socketType, Int32(IPPROTO_UDP))
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        guard RawPackets.withSocketAddress(source, { bind(descriptor, $0, $1) }) == 0 else { return false }
        return RawPackets.send(datagram, to: target, through: descriptor) == EPERM
    }
}
