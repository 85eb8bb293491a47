import Glibc
import WireFormat

/// What the standby's raw sockets share.
enum RawPackets {
    static let socketType = Int32(SOCK_RAW.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)

    static func word(_ bytes: [UInt8], at offset: Int) -> Int { Int(bytes[offset]) << 8 | Int(bytes[offset + 1]) }

    static func bytes(_ word: Int) -> [UInt8] { [word >> 8, word].map { UInt8(truncatingIfNeeded: $0) } }

    /// That of RFC 1071, for an even number of bytes.
    static func checksum(of bytes: [UInt8]) -> Int {
        var sum = stride(from: 0, to: bytes.count, by: 2).reduce(0) { $0 + word(bytes, at: $1) }
        while sum > 0xFFFF { sum = sum & 0xFFFF + sum >> 16 }
        return ~sum & 0xFFFF
    }

    /// Returns the error number, or nil if the kernel has accepted `packet`.
    @discardableResult
    static func send(_ packet: [UInt8], to target: IPAddress, through socket: Int32) -> Int32? {
        withSocketAddress(target) { sendto(socket, packet, packet.count, 0, $0, $1) < 0 ? errno : nil }
    }

    static func withSocketAddress<Result>(
        _ address: IPAddress,
        port: UInt16 = 0,
        _ body: (UnsafePointer<sockaddr>?, socklen_t) -> Result
    ) -> Result {
        func call(_ bytes: UnsafeRawBufferPointer) -> Result {
            body(bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self), socklen_t(bytes.count))
        }
        if address.family == .ipv6 {
            var target = sockaddr_in6()
            target.sin6_family = sa_family_t(AF_INET6)
            target.sin6_port = port.bigEndian
            withUnsafeMutableBytes(of: &target.sin6_addr) { $0.copyBytes(from: address.networkBytes) }
            return withUnsafeBytes(of: target, call)
        }
        var target = sockaddr_in()
        target.sin_family = sa_family_t(AF_INET)
        target.sin_port = port.bigEndian
        withUnsafeMutableBytes(of: &target.sin_addr) { $0.copyBytes(from: address.networkBytes.prefix(4)) }
        return withUnsafeBytes(of: target, call)
    }
}
