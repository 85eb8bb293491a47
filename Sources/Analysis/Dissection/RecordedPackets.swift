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
        var time: Int64 = 0
        var input: UInt32 = 0
        /// How many entries before it the one before it in its chain stands; more than there are when it is the first.
        var link: UInt32 = 0
    }

    /// The entries that have one place, latest first.
    private struct Chain {
        private var word: UInt32 = 0

        init() {}

        /// A chain whose latest entry has the running number `latest`.
        init(latest: Int, marks: UInt32) {
            word = UInt32(truncatingIfNeeded: latest) << 8 | marks
        }

        /// One of eight bits for each of its entries, and for some that it had: most packets are known to be new without a look at any.
        var marks: UInt32 { word & 0xFF }

        /// The bit of an entry.
        static func mark(of digest: UInt64) -> UInt32 { 1 &<< UInt32(truncatingIfNeeded: digest >> 61) }

        /// How many entries before the one with the number `next` its latest stands. After 2²⁴ entries without one of its own it leads to
        /// those of another chain, whose digests do not fit.
        func age(at next: Int) -> Int { (next &- Int(word >> 8)) & 0xFF_FFFF }
    }

    private static let entryCount = 16_384
    private static let chainCount = 32_768
    /// How many entries of a chain are looked at before the senders' numbers count as useless.
    private static let longestSearch = 32
    /// How far apart two recordings of a packet can be, in nanoseconds: what clocks of hosts differ by. Numbers of packets come again later.
    private static let longestDelay: Int64 = 60_000_000_000
    /// The same for packets that only time tells apart. A token is sent again after 30 ms at the earliest (docs/protocol/totem-ring.md).
    private static let longestDelayOfUnnumbered: Int64 = 5_000_000

    private let identity = PacketIdentity()
    private var tables = Tables()
    /// The running numbers of the first entry and of the next one. Empty chains are too old from the start.
    private static let first = entryCount + 1
    private var next = first
    /// Whether a numbered packet has its chain by that number. Those of a sender are side by side then, in memory that the processor has at
    /// hand, which saves a tenth of a packet's time; but a sender can put all into one.
    private var trustsNumbers = true

    /// Both in one object, so that a packet asks once whether a copy of the dissector has them too.
    private final class Tables {
        /// In the order of the packets, round and round: places all over the memory would each have to be waited for.
        let entries = UnsafeMutablePointer<Entry>.allocate(capacity: entryCount)
        let chains = UnsafeMutablePointer<Chain>.allocate(capacity: chainCount)

        init() {
            entries.initialize(repeating: Entry(), count: entryCount)
            chains.initialize(repeating: Chain(), count: chainCount)
        }

        @inline(never)
        init(copying other: Tables) {
            entries.initialize(from: other.entries, count: entryCount)
            chains.initialize(from: other.chains, count: chainCount)
        }

        deinit {
            entries.deallocate()
            chains.deallocate()
        }
    }

    /// The frame that had the same datagram before; nil when it is new, and then it is remembered.
    @inline(always)
    mutating func earlier(_ packet: Dissection, _ payload: UnsafeRawBufferPointer) -> EarlierRecording? {
        if !isKnownUniquelyReferenced(&tables) { tables = Tables(copying: tables) }
        guard packet.content.source != nil, !payload.isEmpty else { return nil }
        let digest = identity.digest(of: packet.content, payload)
        var chain = chain(of: packet.content, digest)
        // Of one that was sent again only the latest counts: a later recording is one of that.
        var search = latest(with: digest, in: chain)
        if _slowPath(search.isTooLong) {
            chainByDigests()
            chain = self.chain(of: digest)
            search = latest(with: digest, in: chain)
        }
        if let entry = search.entry?.pointee, Self.isSame(packet.content, payload, packet.time &- entry.time) {
            return EarlierRecording(frame: entry.frame, input: Int(entry.input), delay: packet.time &- entry.time)
        }
        append(Entry(digest: digest, frame: packet.frame, time: packet.time, input: UInt32(truncatingIfNeeded: packet.input)), to: chain)
        return nil
    }

    @inline(__always)
    private func entry(_ number: Int) -> UnsafeMutablePointer<Entry> { tables.entries + (number & (Self.entryCount - 1)) }

    @inline(__always)
    private func chain(of number: UInt64) -> UnsafeMutablePointer<Chain> {
        tables.chains + (Int(truncatingIfNeeded: number) & (Self.chainCount - 1))
    }

    @inline(__always)
    private func chain(of content: Decapsulation, _ digest: UInt64) -> UnsafeMutablePointer<Chain> {
        guard content.identification != 0, trustsNumbers else { return chain(of: digest) }
        let way = ((content.source?.bits ?? 0) << 32 | (content.destination?.bits ?? 0)) &* 0x9E37_79B9_7F4A_7C15
        return chain(of: way >> 48 &+ UInt64(content.identification))
    }

    /// The latest entry with `digest`.
    @inline(__always)
    private func latest(with digest: UInt64, in chain: UnsafeMutablePointer<Chain>) -> (
        entry: UnsafeMutablePointer<Entry>?, isTooLong: Bool
    ) {
        guard chain.pointee.marks & Chain.mark(of: digest) != 0 else { return (nil, false) }
        var (age, steps) = (chain.pointee.age(at: next), 0)
        while age <= Self.entryCount {
            let entry = entry(next &- age)
            if entry.pointee.digest == digest { return (entry, false) }
            age &+= Int(entry.pointee.link)
            steps &+= 1
            if steps == Self.longestSearch, trustsNumbers { return (nil, true) }
        }
        return (nil, false)
    }

    @inline(__always)
    private mutating func append(_ new: consuming Entry, to chain: UnsafeMutablePointer<Chain>) {
        let age = chain.pointee.age(at: next)
        let marks = age <= Self.entryCount ? chain.pointee.marks : 0
        new.link = UInt32(truncatingIfNeeded: max(1, age))
        chain.pointee = Chain(latest: next, marks: marks | Chain.mark(of: new.digest))
        entry(next).pointee = new
        next &+= 1
    }

    /// From now on every packet has its chain by its digest, which no sender can foresee.
    @inline(never)
    private mutating func chainByDigests() {
        trustsNumbers = false
        tables.chains.update(repeating: Chain(), count: Self.chainCount)
        let count = min(next - Self.first, Self.entryCount)
        next -= count
        for _ in 0..<count {
            let known = entry(next).pointee
            append(known, to: chain(of: known.digest))
        }
    }

    @inline(__always)
    private static func isSame(_ content: Decapsulation, _ payload: UnsafeRawBufferPointer, _ delay: Int64) -> Bool {
        guard delay.magnitude <= longestDelay else { return false }
        return delay.magnitude <= longestDelayOfUnnumbered || PacketIdentity.isUnique(content, payload)
    }
}
