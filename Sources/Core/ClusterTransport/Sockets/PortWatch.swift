import CLinuxNet
import Glibc
import Reporting
import WireFormat

/// Detects whether a process on this host has bound a UDP socket to an address and port.
///
/// A trial bind would detect it too, but could keep a daemon that starts at that moment from binding its port.
package final class PortWatch {
    package let endpoint: Endpoint
    /// The descriptor for querying the kernel's socket table; nil if the kernel does not support the query.
    private let table: Int32?

    package init(_ endpoint: Endpoint) {
        self.endpoint = endpoint
        let number = linuxnet_diagnosis_open()
        // A kernel without `udp_diag` only reports that it found no socket, so test it with a known one.
        let known = try? DatagramSocket(bindingTo: Endpoint(IPAddress(ipv4: 0x7F00_0001), 0), role: .node)
        var address = linuxnet_address(IPAddress(ipv4: 0x7F00_0001))
        if number >= 0, let known, linuxnet_udp_is_taken(number, &address, known.local.port) == 1 {
            table = number
        } else {
            if number >= 0 { close(number) }
            table = nil
        }
    }

    deinit {
        if let table { close(table) }
    }

    /// Whether the endpoint is bound. Costs two system calls and no allocation.
    package var isTaken: Bool {
        var address = linuxnet_address(endpoint.address)
        if let table {
            let result = linuxnet_udp_is_taken(table, &address, endpoint.port)
            if result >= 0 { return result == 1 }
        }
        return isListed
    }

    /// The fallback for `isTaken`, which scans the list of all sockets in /proc.
    var isListed: Bool {
        guard let file = fopen(endpoint.address.family == .ipv4 ? "/proc/net/udp" : "/proc/net/udp6", "r") else {
            return false
        }
        defer { fclose(file) }
        var line = [CChar](repeating: 0, count: 256)
        let wanted = ":" + Hex.digits(endpoint.port, width: 4, uppercase: true)
        let address = endpoint.address.ipv4Number.map { Hex.digits($0.byteSwapped, width: 8, uppercase: true) }
        while fgets(&line, Int32(line.count), file) != nil {
            let words = String(decoding: line.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self).split(
                separator: " "
            )
            guard words.count > 1, words[1].hasSuffix(wanted) else { continue }
            if address.map({ words[1].hasPrefix($0) || words[1].hasPrefix("00000000") }) ?? true { return true }
        }
        return false
    }
}
