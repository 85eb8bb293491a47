import EngineKit

/// Filters out the duplicates of a sender's packets that arrive over two networks.
///
/// Relays, and old nodes with `rrp_mode: active`, send everything over both. The daemons tolerate duplicates, but each
/// costs as much as a packet. A retransmission must pass again, so copies are counted per network: the n-th copy passes
/// on whichever network delivers it first.
struct DuplicateFilter: Sendable {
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
    /// How long a packet is remembered. Duplicates arrive within milliseconds. A later copy is a new transmission, even
    /// if it is identical, as a JOIN can be, and may arrive over the only remaining network.
    private static let memory = Interval.milliseconds(100)

    private var packets = [Packet](repeating: Packet(), count: capacity)
    /// The index of the most recently admitted packet.
    private var latest = 0

    /// Whether `datagram`, received on network 0 or 1, is not a duplicate of one that has passed.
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

    /// Lets the next copy of the last admitted packet pass on either network, because this one could not be used yet.
    mutating func admitNextCopy() {
        if packets[latest].passed > 0 { packets[latest].passed -= 1 }
    }

    /// Collisions are rare, because packets carry their own sequence numbers.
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
