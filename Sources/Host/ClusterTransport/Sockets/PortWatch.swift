import CLinuxNet
import Glibc
import WireFormat

/// Tells whether some process of this host has a UDP socket at an address and port.
///
/// To try and bind one would tell it too, but keep a daemon that starts at that moment from its port.
package final class PortWatch {
    /// The address and port.
    package let endpoint: Endpoint
    /// Descriptor of the kernel's table of sockets; nil where it cannot be asked for one of them.
    private let table: Int32?

    /// Watches `endpoint`.
    package init(_ endpoint: Endpoint) {
        self.endpoint = endpoint
        let number = linuxnet_diagnosis_open()
        // A kernel without `udp_diag` finds none, and says no more than that.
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

    /// Whether it is taken. Two system calls, and no memory.
    package var isTaken: Bool {
        var address = linuxnet_address(endpoint.address)
        if let table {
            let result = linuxnet_udp_is_taken(table, &address, endpoint.port)
            if result >= 0 { return result == 1 }
        }
        return isListed
    }

    /// The same from a file that lists all sockets.
    var isListed: Bool {
        guard let file = fopen(endpoint.address.family == .ipv4 ? "/proc/net/udp" : "/proc/net/udp6", "r") else { return false }
        defer { fclose(file) }
        var line = [CChar](repeating: 0, count: 256)
        let wanted = ":" + hexadecimal(UInt32(endpoint.port), digits: 4)
        let address = endpoint.address.ipv4Number.map { hexadecimal($0.byteSwapped, digits: 8) }
        while fgets(&line, Int32(line.count), file) != nil {
            let words = String(decoding: line.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self).split(separator: " ")
            guard words.count > 1, words[1].hasSuffix(wanted) else { continue }
            if address.map({ words[1].hasPrefix($0) || words[1].hasPrefix("00000000") }) ?? true { return true }
        }
        return false
    }

    private func hexadecimal(_ number: UInt32, digits: Int) -> String {
        let text = String(number, radix: 16, uppercase: true)
        return String(repeating: "0", count: max(0, digits - text.count)) + text
    }
}
