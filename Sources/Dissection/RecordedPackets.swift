import Captures
import WireFormat

/// Another frame that holds the very same packet.
public struct EarlierRecording: Sendable, Hashable {
    /// The number of that frame.
    public var frame: Int
    /// Which of the recording's inputs it is from.
    public var input: Int
    /// How much later this one was recorded, in nanoseconds; less than zero where the clocks of two hosts disagree.
    public var delay: Int64
}

/// The datagrams that were recorded last. A packet stands in a recording twice when it was taken on two interfaces of a host (`-i any`), or
/// by two hosts whose files are merged. That is no retransmission: what is sent again is a packet of its own.
///
/// Senders number their IPv4 packets, so that addresses, number and bytes tell a packet. Where there is no number (IPv6, and knet, which
/// forbids fragments) bytes that cannot come again do the same, and of others only time tells.
struct RecordedPackets {
    private struct Entry {
        var digest: UInt64 = 0
        var frame = 0
        var input = 0
        var time: Int64 = 0
    }

    /// Finds eight entries without looking at them. Of a full one the oldest goes.
    private struct Finder {
        /// One byte of the digest of each.
        var marks: UInt64 = 0
        /// Their places among the entries, 16 bits each. In both the latest is the lowest.
        var places: (later: UInt64, earlier: UInt64) = (0, 0)

        @inline(__always)
        func place(_ slot: Int) -> Int { Int(UInt16(truncatingIfNeeded: (slot < 4 ? places.later : places.earlier) &>> (16 &* slot))) }

        @inline(__always)
        mutating func add(_ mark: UInt64, at place: Int) {
            marks = marks << 8 | mark
            places = (places.later << 16 | UInt64(truncatingIfNeeded: place), places.earlier << 16 | places.later >> 48)
        }

        /// With another mark it is not found again.
        @inline(__always)
        mutating func forget(_ slot: Int) { marks ^= 0xFF &<< UInt64(truncatingIfNeeded: 8 &* slot) }
    }

    private static let entryCount = 16_384
    private static let finderCount = 2048
    /// How far apart two recordings of a packet can be, in nanoseconds: what clocks of hosts differ by. Numbers of packets come again later.
    private static let longestDelay: Int64 = 60_000_000_000
    /// The same for packets that only time tells apart. A token is sent again after 30 ms at the earliest (docs/protocol/totem-ring.md).
    private static let longestDelayOfUnnumbered: Int64 = 5_000_000

    private let identity = PacketIdentity()
    /// In the order of the packets, round and round: places all over the memory would each have to be waited for.
    private var entries = [Entry](repeating: Entry(), count: entryCount)
    private var next = 0
    private var finders = [Finder](repeating: Finder(), count: finderCount)

    /// The frame that had the same datagram before; nil when it is new, and then it is remembered.
    @inline(always)
    mutating func earlier(_ packet: Dissection, _ payload: UnsafeRawBufferPointer) -> EarlierRecording? {
        guard packet.content.source != nil, !payload.isEmpty else { return nil }
        let number = identity.digest(of: packet.content, payload)
        let set = Self.finder(for: packet.content, digest: number)
        let mark = UInt64(UInt8(truncatingIfNeeded: number))
        var finder = finders[set]
        var found = Self.places(of: mark, in: finder.marks)
        while found != 0 {
            let slot = found.trailingZeroBitCount &>> 3
            found &= found &- 1
            let entry = entries[finder.place(slot)]
            guard entry.digest == number, entry.frame > 0 else { continue }
            let delay = packet.time &- entry.time
            if Self.isSame(packet.content, payload, delay) {
                return EarlierRecording(frame: entry.frame, input: entry.input, delay: delay)
            }
            // It was sent again: a later recording is one of this.
            finder.forget(slot)
            break
        }
        entries[next] = Entry(digest: number, frame: packet.frame, input: packet.input, time: packet.time)
        finder.add(mark, at: next)
        finders[set] = finder
        next = (next &+ 1) & (Self.entryCount - 1)
        return nil
    }

    /// Which finder knows a datagram. Numbered packets of a sender have theirs side by side, where the processor has fetched them before the
    /// digest is known.
    @inline(__always)
    private static func finder(for content: Decapsulation, digest: UInt64) -> Int {
        guard content.identification != 0 else { return Int(truncatingIfNeeded: digest >> 32) & (finderCount - 1) }
        let way = ((content.source?.bits ?? 0) << 32 | (content.destination?.bits ?? 0)) &* 0x9E37_79B9_7F4A_7C15
        return (Int(truncatingIfNeeded: way >> 48) &+ Int(content.identification)) & (finderCount - 1)
    }

    /// The upper bit of every byte of `marks` that is `mark`, and perhaps of some behind the first of them that are not.
    @inline(__always)
    private static func places(of mark: UInt64, in marks: UInt64) -> UInt64 {
        let differences = marks ^ mark &* 0x0101_0101_0101_0101
        return (differences &- 0x0101_0101_0101_0101) & ~differences & 0x8080_8080_8080_8080
    }

    @inline(__always)
    private static func isSame(_ content: Decapsulation, _ payload: UnsafeRawBufferPointer, _ delay: Int64) -> Bool {
        guard delay.magnitude <= longestDelay else { return false }
        return delay.magnitude <= longestDelayOfUnnumbered || PacketIdentity.isUnique(content, payload)
    }
}
