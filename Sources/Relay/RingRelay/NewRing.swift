import EngineKit
import TotemWire
import WireFormat

/// A ring that has just formed, whose first messages must not reach the nodes that it has left out.
///
/// Such a node answers a foreign message with a JOIN, which makes the ring form again. Over knet, the daemon sends each
/// message to every node whose link is up, and the relay keeps all links up. So a node that hears only some members
/// would end each ring before it had synchronised, and Pacemaker would never learn that the node must be fenced.
struct NewRing: Sendable {
    /// udpu waits between 0.4 and 0.8 s (corosync 2.4.6, exec/totemudpu.c:398 and 1494-1517).
    static let quietTime = Interval.milliseconds(600)

    private let id: RingID
    private let members: [UInt32]
    private let quietUntil: Instant

    init(_ token: CommitToken<Corosync3>, at now: Instant) {
        id = token.ring
        members = token.addresses.map(\.nodeID)
        quietUntil = now + Self.quietTime
    }

    /// Whether `datagram` is one of those messages, and `node` one of those nodes.
    func hides(_ datagram: UnsafeRawBufferPointer, from node: UInt32, at now: Instant) -> Bool {
        guard now < quietUntil, !members.contains(node),
            let (kind, byteOrder) = try? TotemPacket<Corosync3>.identify(datagram), kind == .mcast
        else { return false }
        return (try? Mcast<Corosync3>(reading: datagram, byteOrder: byteOrder))?.ring == id
    }
}
