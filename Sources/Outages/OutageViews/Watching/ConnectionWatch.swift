import Captures
import Dissection
import WireFormat

/// Counts the TCP connections of RHEL 4's ccsd and rgmanager, and how they ended.
package struct ConnectionWatch {
    private struct Key: Hashable {
        var daemon: LegacyDaemon
        var client: IPAddress
        var server: IPAddress
    }

    /// Identifies a SYN or a reset, which may be retransmitted, or recorded on several interfaces.
    private struct Segment: Hashable {
        var source: Endpoint
        var destination: Endpoint
        var sequence: UInt32
        var isReset: Bool
    }

    private var counts: [Key: Connections] = [:]
    private var recent: Set<Segment> = []
    private static let limit = 4096

    package var all: [Connections] {
        func order(_ key: Key) -> (String, IPAddress, IPAddress) { (key.daemon.rawValue, key.client, key.server) }
        return counts.sorted { order($0.key) < order($1.key) }.map(\.value)
    }

    mutating func processSegment(_ packet: Dissection) {
        let content = packet.content
        let addressed = LegacyDaemon(port: content.destinationPort)
        let isReset = content.flags.contains(.reset)
        guard isReset || content.flags.contains(.synchronise), let source = content.source,
            let destination = content.destination, let daemon = addressed ?? LegacyDaemon(port: content.sourcePort)
        else { return }
        if recent.count == Self.limit { recent.removeAll(keepingCapacity: true) }
        let segment = Segment(
            source: Endpoint(source, content.sourcePort),
            destination: Endpoint(destination, content.destinationPort),
            sequence: content.sequence,
            isReset: isReset
        )
        guard recent.insert(segment).inserted else { return }
        let (client, server) = addressed == nil ? (destination, source) : (source, destination)
        let key = Key(daemon: daemon, client: client, server: server)
        guard counts[key] != nil || counts.count < Self.limit else { return }
        var entry = counts[key] ?? .init(daemon: daemon.rawValue, client: "\(client)", server: "\(server)")
        if isReset {
            // The answer to a SYN for a closed port has the sequence number 0 (RFC 9293 section 3.10.7.1).
            if content.sequence == 0 { entry.refused += 1 } else { entry.reset += 1 }
            entry.firstResetFrame = entry.firstResetFrame ?? packet.frame
        } else if content.flags.contains(.acknowledge) {
            entry.accepted += 1
        } else {
            entry.requested += 1
        }
        counts[key] = entry
    }
}

/// The connections from one host to ccsd or rgmanager on another.
public struct Connections: Encodable, Sendable {
    public var daemon: String
    public var client: String
    public var server: String
    public var requested = 0
    public var accepted = 0
    public var refused = 0
    /// After they had been accepted.
    public var reset = 0
    /// The first that was refused or reset.
    public var firstResetFrame: Int?
}
