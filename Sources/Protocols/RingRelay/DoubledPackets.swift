import EngineKit

/// Copies of a sender's packets that come over two networks.
///
/// Relays, and old nodes with `rrp_mode: active`, send everything over both. The daemons don't mind doubles, but they cost as much as the
/// packets. A packet that is sent again has to pass again, so copies are counted: the n-th passes over whichever network it comes first.
struct DoubledPackets: Sendable {
    private struct Packet: Sendable {
        var hash: UInt64 = 0
        /// When the first copy came.
        var time = Instant.zero
        /// Copies that came over each network.
        var copies: InlineArray<2, UInt8> = [0, 0]
        /// Copies that have passed.
        var passed: UInt8 = 0
    }

    /// Packets that are remembered, a power of two.
    private static let capacity = 512
    /// How long. The copies come within milliseconds; what comes later is sent anew, even if it is the same, as a JOIN can be, and perhaps
    /// over the one network that is left.
    private static let memory = Interval.milliseconds(100)

    private var packets = [Packet](repeating: Packet(), count: capacity)
    /// Where the packet stands that was admitted last.
    private var latest = 0

    /// Whether `datagram`, which has come over network 0 or 1, is more than the double of one that has passed.
    mutating func admits(_ datagram: UnsafeRawBufferPointer, over network: Int, at now: Instant) -> Bool {
        let hash = Self.hash(datagram)
        let place = Int(truncatingIfNeeded: hash >> 32) & (Self.capacity - 1)
        var packet = packets[place]
        if packet.hash != hash || now - packet.time > Self.memory || packet.copies[network] == .max {
            packet = Packet(hash: hash, time: now)
        }
        packet.copies[network] += 1
        let passes = packet.copies[network] > packet.passed
        if passes {
            packet.passed = packet.copies[network]
            latest = place
        }
        packets[place] = packet
        return passes
    }

    /// The packet that was admitted last was of no use yet: its next copy passes, over whichever network it comes.
    mutating func wantAgain() {
        if packets[latest].passed > 0 { packets[latest].passed -= 1 }
    }

    /// Packets hardly ever share it: they have numbers of their own.
    private static func hash(_ datagram: UnsafeRawBufferPointer) -> UInt64 {
        var hash = UInt64(truncatingIfNeeded: datagram.count)
        func mix(_ word: UInt64) {
            hash = (hash ^ word) &* 0x9E37_79B9_7F4A_7C15
            hash ^= hash >> 29
        }
        var offset = 0
        while offset + 8 <= datagram.count {
            mix(datagram.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
            offset += 8
        }
        while offset < datagram.count {
            mix(UInt64(datagram[offset]))
            offset += 1
        }
        return hash
    }
}
