/// A sender's recent packets, by its own packet number, to find what the first message of a packet continues.
///
/// The fragment number is not enough. Packets that were queued before a membership change follow after synchronisation,
/// and their fragment numbers may match those of the packets in between.
struct SenderTrace: Sendable {
    /// How a packet ends.
    enum End: Sendable, Equatable {
        /// The packet has not been seen, or too long ago.
        case unknown
        /// Its last message is complete, or not of group `sync`.
        case ordinary
        /// Its last message is a part of one of group `sync`, of which packet `number` has the latest bytes.
        case cut(number: Int32)
    }

    private enum State: UInt8, Sendable {
        case unseen, ordinary, cut, withheld
    }

    private struct Packet: Sendable {
        var number: Int32 = 0
        /// Low half of the sequence number of its ring.
        var ring: UInt32 = 0
        /// Where the latest bytes of a cut message are.
        var cut: Int32 = 0
        /// Its fragment number, which the next packet repeats; of a withheld packet, how often it was.
        var fragment: UInt8 = 0
        var state = State.unseen
    }

    /// The number of packets to remember, a power of two. Nodes request retransmissions only from the last few token
    /// rotations.
    static let capacity = 1024
    /// A packet passes after being withheld this often: every node had its predecessor before the relay started.
    private static let withholdingLimit: UInt8 = 3

    private var packets = [Packet](repeating: Packet(), count: capacity)
    /// The number of the first packet that was seen.
    private var first: Int32?

    private func place(_ number: Int32) -> Int { Int(number) & (Self.capacity - 1) }

    /// How packet `number` ends, if its fragment number is `fragment`.
    func end(of number: Int32, fragment: UInt8) -> End {
        let packet = packets[place(number)]
        guard packet.number == number else { return .unknown }
        switch packet.state {
        case .unseen, .withheld: return .unknown
        case .ordinary: return .ordinary
        case .cut: return packet.fragment == fragment ? .cut(number: packet.cut) : .ordinary
        }
    }

    /// Whether packet `number`, whose predecessor has not been seen, is to wait until that comes.
    mutating func withholds(_ number: Int32) -> Bool {
        let place = place(number)
        var packet = packets[place]
        // Nothing is known of packets from before the relay started, or from too long ago.
        guard let first, number > first, packet.state == .unseen || packet.number <= number else { return false }
        if packet.number != number || packet.state == .unseen { packet = Packet(number: number, state: .withheld) }
        // This is a retransmission of a packet that has already passed.
        guard packet.state == .withheld else { return false }
        guard packet.fragment < Self.withholdingLimit else { return false }
        packet.fragment += 1
        packets[place] = packet
        return true
    }

    /// Records how packet `number` of `ring` ends. Forgets the earlier packets if the sender has restarted its
    /// numbering.
    mutating func note(_ number: Int32, ring: UInt64, fragment: UInt8, _ end: End) {
        let ring = UInt32(truncatingIfNeeded: ring)
        let earlier = packets[place(number)]
        // The same packet is always of the same ring.
        if earlier.number == number, earlier.state == .ordinary || earlier.state == .cut, earlier.ring != ring {
            self = SenderTrace()
        }
        if first == nil { first = number }
        var packet = Packet(number: number, ring: ring, fragment: fragment, state: .ordinary)
        if case .cut(let cut) = end {
            packet.cut = cut
            packet.state = .cut
        }
        packets[place(number)] = packet
    }

    /// Records that packet `number` of `ring` is a recovery packet, so the next packet continues the one before it.
    mutating func passOn(_ number: Int32, ring: UInt64) {
        let before = packets[place(number &- 1)]
        let end = end(of: number &- 1, fragment: before.fragment)
        note(number, ring: ring, fragment: before.fragment, end == .unknown ? .ordinary : end)
    }
}
