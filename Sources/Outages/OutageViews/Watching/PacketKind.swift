import Captures
import Dissection
import TotemWire

/// The type of a packet, as far as the analysis cares. Comparing names once per packet is cheaper than in every watch.
package enum PacketKind {
    case token, mcast, ping, pong, join, commitToken, mergeDetect, holdCancel
    /// Encrypted, and no key fits.
    case unreadable
    /// Any other packet of Totem or knet.
    case otherTotem
    case cman
    /// Not cluster traffic, or traffic between relays.
    case foreign

    private static let names: [(StaticString, PacketKind)] = [
        ("token", .token), ("mcast", .mcast), ("ping", .ping), ("pong", .pong), ("join", .join),
        ("merge-detect", .mergeDetect),
        ("hold-cancel", .holdCancel), ("commit-token", .commitToken),
    ]

    package init(_ packet: Dissection) {
        let message = packet.message
        if message.isEqual(to: "encrypted") {
            // A key that fitted before leaves an envelope, and the problem of a bad digest.
            self = packet.envelope == nil || !packet.problems.isEmpty ? .unreadable : .foreign
        } else if let dialect = packet.dialect, packet.content.kind == .datagram {
            self = dialect.generation == nil ? .cman : Self.names.first { $0.0.isEqual(to: message) }?.1 ?? .otherTotem
        } else {
            self = .foreign
        }
    }

    /// Whether the node id in such a packet is always that of its sender.
    var namesSender: Bool { self == .join || self == .mergeDetect || self == .ping || self == .pong || self == .cman }
}

extension Dissection {
    /// Whether the capture has cut off fields that the analysis needs, so that only the packet's type and size count.
    package func hidesContent(_ kind: PacketKind) -> Bool {
        guard isCut else { return false }
        // Another capture may have all of it.
        if isOfSeveralInputs, kind != .ping, kind != .pong, kind != .cman { return true }
        return [.token, .join, .commitToken, .ping, .pong].contains(kind) && !facts.isComplete
    }

    /// Its length with that of the knet fragments before it.
    var messageLength: Int { content.length + facts.earlierFragmentBytes }

    /// The sequence number of the ring that the packet's sender is in, or was in last if it is a join.
    func ringSequence(_ kind: PacketKind) -> UInt64? {
        guard !hidesContent(kind), !isCut || ring?.sequence != 0 else { return nil }
        guard kind == .join else { return kind == .commitToken ? nil : ring?.sequence }
        // The summary of a join ends with it.
        var sequence: UInt64?
        detail.withBytes { bytes in
            let start = bytes.lastIndex(of: UInt8(ascii: " ")).map { $0 + 1 } ?? 0
            sequence = UInt64(String(decoding: bytes[start...], as: UTF8.self))
        }
        return sequence
    }
}
