import Captures
import Dissection
import Glibc
import WireFormat

/// Estimates the clock offsets between hosts that captured the same traffic.
///
/// A packet is captured at its sender, and later at its receiver. The difference of the two timestamps is the offset
/// plus the delay in one direction, and the offset minus the delay in the other. If the path is symmetric, the offset
/// lies midway between the fastest packets of the two directions.
///
/// Only a sample of packets is compared, which bounds the memory. Two captures that overlap both have the time in which
/// the later one began, so the sample comes from the beginning of each file, and is then looked up in all of them.
public enum ClockAlignment {
    /// The number of packets that count as the beginning of a file.
    private static let beginning = 200_000
    /// The size of the sample of all files together, and the least that one file adds to it.
    private static let sampleSize = (total: 8192, ofFile: 64)
    /// Two records of one payload that lie more nanoseconds apart are different packets.
    private static let greatestDelay: Int64 = 20_000_000
    /// Absurd times are clamped to this, so that sums and differences cannot overflow.
    private static let latestTime: Int64 = 1 << 62 - 1 << 50
    /// So many packets must give the same offset, if only their payloads identify them.
    private static let fewestAgreeing = 6

    /// Reads a capture from its beginning, each time that it is called; nil if that is not possible.
    package typealias Opener = () -> (any PacketSource)?

    /// One file's record of a packet.
    private struct Sighting {
        var time: Int64
        var source: IPAddress
    }

    /// What identifies a datagram. See `Sightings`.
    private struct Digests {
        var unique: UInt64?
        var payload: UInt64
    }

    /// The datagrams of the sample in one file.
    private struct Sightings {
        /// Those that differ from every retransmission.
        var unique: [UInt64: Sighting] = [:]
        /// All, by their payloads, for a bridge's own recording, whose IP headers are made up. Nil for one that recurs.
        var byPayload: [UInt64: Sighting?] = [:]
    }

    private struct Scanner {
        private let identity = PacketIdentity()
        private let payloads = PayloadDigest()

        /// Reads up to `limit` packets, and returns whether the file has more.
        @discardableResult
        func scan(_ open: Opener, limit: Int, _ handle: (Digests, Sighting) -> Void) -> Bool {
            guard let reader = open() else { return false }
            var decapsulator = Decapsulator()
            while let packet = try? reader.next() {
                guard packet.frame <= limit else { return true }
                let content = decapsulator.decapsulate(packet)
                guard content.kind == .datagram, let source = content.source else { continue }
                let digests = decapsulator.withPayload(of: content, in: packet) {
                    Digests(unique: identity.number(of: content, $0), payload: payloads.digest(of: $0))
                }
                handle(digests, Sighting(time: min(max(packet.time, 0), latestTime), source: source))
            }
            return false
        }
    }

    /// The nanoseconds to add to the times of each of `paths` to align it with the first; nil for a file that shares no
    /// packet with an aligned file. Read errors are left to the code that reads the files afterwards.
    public static func offsets(of paths: [String]) -> [Int64?] { offsets(of: paths, beginning: beginning) }

    static func offsets(of paths: [String], beginning: Int) -> [Int64?] {
        offsets(
            of: paths.map { path in { canBeReadTwice(path) ? try? PacketReader(path: path) : nil } },
            beginning: beginning
        )
    }

    /// The same for captures that are not single files.
    package static func offsets(ofCaptures captures: [Opener]) -> [Int64?] {
        offsets(of: captures, beginning: beginning)
    }

    private static func offsets(of captures: [Opener], beginning: Int) -> [Int64?] {
        guard !captures.isEmpty else { return [] }
        let scanner = Scanner()
        let size = max(sampleSize.ofFile, sampleSize.total / captures.count)
        var sample: Set<UInt64> = []
        var hasMore = false
        for capture in captures {
            var choice = Choice(size: size)
            if scanner.scan(capture, limit: beginning, { digests, _ in choice.offer(digests) }) { hasMore = true }
            for digests in choice.all { sample.formUnion([digests.payload, digests.unique ?? digests.payload]) }
        }
        func offsets(within limit: Int) -> [Int64?] {
            Self.offsets(captures.map { sightings(of: sample, in: $0, limit: limit, scanner) })
        }
        let early = offsets(within: beginning)
        return hasMore && early.contains(nil) ? offsets(within: .max) : early
    }

    /// The first datagrams of a file, and an even choice of the rest, since its host may be cut off at first.
    private struct Choice {
        let size: Int
        private(set) var all: [Digests] = []
        private var offered = 0
        private var step = 1

        init(size: Int) { self.size = size }

        mutating func offer(_ digests: Digests) {
            offered += 1
            guard offered.isMultiple(of: step) else { return }
            all.append(digests)
            guard all.count > size else { return }
            all = all[..<(size / 2)] + stride(from: size / 2, to: all.count, by: 2).map { all[$0] }
            step *= 2
        }
    }

    private static func sightings(of sample: Set<UInt64>, in capture: Opener, limit: Int, _ scanner: Scanner)
        -> Sightings
    {
        var result = Sightings()
        scanner.scan(capture, limit: limit) { digests, sighting in
            if let number = digests.unique, sample.contains(number), result.unique[number] == nil {
                result.unique[number] = sighting
            }
            guard sample.contains(digests.payload) else { return }
            guard let known = result.byPayload[digests.payload] else {
                result.byPayload[digests.payload] = sighting
                return
            }
            if let known, sighting.time - known.time > greatestDelay { result.byPayload[digests.payload] = .some(nil) }
        }
        return result
    }

    private static func offsets(_ sightings: [Sightings]) -> [Int64?] {
        var offsets = [Int64?](repeating: nil, count: sightings.count)
        offsets[0] = 0
        var aligned = [(index: 0, offset: Int64(0))][...]
        while let known = aligned.popFirst() {
            for index in sightings.indices where offsets[index] == nil {
                guard let difference = difference(sightings[known.index], sightings[index]) else { continue }
                offsets[index] = known.offset &- difference
                aligned.append((index, known.offset &- difference))
            }
        }
        return offsets
    }

    /// False for a pipe.
    package static func canBeReadTwice(_ path: String) -> Bool {
        var status = stat()
        return path != "-" && stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }

    /// By how much the second clock is ahead of the first.
    private static func difference(_ first: Sightings, _ second: Sightings) -> Int64? {
        let certain = differences(first.unique, second.unique)
        guard certain.isEmpty else { return midpoint(of: certain) }
        let likely = differences(first.byPayload.compactMapValues { $0 }, second.byPayload.compactMapValues { $0 })
        guard !likely.isEmpty else { return nil }
        let median = likely.map(\.time).sorted()[likely.count / 2]
        let agreeing = likely.filter { abs($0.time - median) <= greatestDelay }
        // A daemon that has restarted sends the same bytes again, but not in step with another one.
        guard agreeing.count >= max(fewestAgreeing, likely.count / 2), Set(agreeing.map(\.source)).count > 1 else {
            return nil
        }
        return median
    }

    /// The packets that both have, each with the difference of its times.
    private static func differences(_ first: [UInt64: Sighting], _ second: [UInt64: Sighting]) -> [Sighting] {
        first.compactMap { number, one in
            second[number].flatMap {
                $0.source == one.source ? Sighting(time: $0.time - one.time, source: one.source) : nil
            }
        }
    }

    private static func midpoint(of differences: [Sighting]) -> Int64? {
        var bounds: [IPAddress: (lowest: Int64, highest: Int64)] = [:]
        for difference in differences {
            let known = bounds[difference.source] ?? (difference.time, difference.time)
            bounds[difference.source] = (min(known.lowest, difference.time), max(known.highest, difference.time))
        }
        // Packets sent at the first capture point arrive late at the second, and vice versa.
        guard let late = bounds.values.max(by: { $0.lowest < $1.lowest }),
            let early = bounds.values.min(by: { $0.highest < $1.highest })
        else { return nil }
        return bounds.count == 1 ? late.lowest : late.lowest / 2 + early.highest / 2
    }
}
