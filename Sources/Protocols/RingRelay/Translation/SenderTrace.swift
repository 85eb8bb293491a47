/// The last packets of one sender, by its own count of them: what the first message of a packet goes on from.
///
/// The fragment number does not tell that. Packets that were queued before a membership change follow when synchronisation has ended, and
/// their numbers may be those of packets in between.
struct SenderTrace: Sendable {
    /// How a packet ends.
    enum End: Sendable, Equatable {
        /// The packet has not been seen, or too long ago.
        case unknown
        /// Its last message is whole, or none of group `sync`.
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

    /// Packets that are remembered, a power of two. Nodes ask again for what the last rotations of the token have brought.
    static let capacity = 1024
    /// A packet whose predecessor does not come even so passes: everybody had it before the relay began.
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
        // Nothing is known of what came before the relay, or too long ago.
        guard let first, number > first, packet.state == .unseen || packet.number <= number else { return false }
        if packet.number != number || packet.state == .unseen { packet = Packet(number: number, state: .withheld) }
        // One that has passed is only sent again.
        guard packet.state == .withheld else { return false }
        guard packet.fragment < Self.withholdingLimit else { return false }
        packet.fragment += 1
        packets[place] = packet
        return true
    }

    /// Notes how packet `number` of `ring` ends. The sender's earlier packets are forgotten when it has begun to count anew.
    mutating func note(_ number: Int32, ring: UInt64, fragment: UInt8, _ end: End) {
        let ring = UInt32(truncatingIfNeeded: ring)
        let earlier = packets[place(number)]
        // The same packet is always of the same ring.
        if earlier.number == number, earlier.state == .ordinary || earlier.state == .cut, earlier.ring != ring { self = SenderTrace() }
        if first == nil { first = number }
        var packet = Packet(number: number, ring: ring, fragment: fragment, state: .ordinary)
        if case .cut(let cut) = end { (packet.cut, packet.state) = (cut, .cut) }
        packets[place(number)] = packet
    }

    /// Packet `number` of `ring` carries an old ring's message in recovery: the next one goes on from where the one before it ended.
    mutating func passOn(_ number: Int32, ring: UInt64) {
        let before = packets[place(number &- 1)]
        let end = end(of: number &- 1, fragment: before.fragment)
        note(number, ring: ring, fragment: before.fragment, end == .unknown ? .ordinary : end)
    }
}
