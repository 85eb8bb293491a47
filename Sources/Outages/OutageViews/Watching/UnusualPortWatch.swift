import Captures
import WireFormat

/// Distinguishes knet on a port that the decoder does not know from other encrypted traffic between equal ports, such
/// as WireGuard's.
///
/// A node that gets no answers sends nothing but pings, which are short and all of one length.
struct UnusualPortWatch {
    private struct Socket: Hashable {
        let address: IPAddress?
        let port: UInt16
    }

    private var runs: [Socket: (length: Int, count: Int)] = [:]

    /// With a salt and padding, and with or without a digest. WireGuard's keepalives are shorter.
    private static let pingLengths = 42...112
    private static let enough = 4
    private static let limit = 4096

    /// Processes a datagram of an unknown protocol, and returns whether its socket has been identified as knet's.
    mutating func accepts(_ datagram: Decapsulation) -> Bool {
        let socket = Socket(address: datagram.source, port: datagram.sourcePort)
        let run = runs[socket] ?? (0, 0)
        guard run.count < Self.enough else { return true }
        guard runs.count < Self.limit || run.length > 0 else { return false }
        let continues = run.length == datagram.length && Self.pingLengths.contains(datagram.length)
        runs[socket] = (datagram.length, continues ? run.count + 1 : 1)
        return false
    }
}
