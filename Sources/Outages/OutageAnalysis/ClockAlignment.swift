import Captures
import Dissection
import Glibc
import WireFormat

/// Estimates the clock offsets between hosts that captured the same traffic.
///
/// A packet is captured at its sender, and later at its receiver. The difference of the two timestamps is the offset
/// plus the delay in one direction, and the offset minus the delay in the other. If the path is symmetric, the offset
/// lies midway between the fastest packets of the two directions.
public enum ClockAlignment {
    /// The number of packets examined in each file.
    private static let packetLimit = 200_000
    /// Two records of one payload that lie further apart are different packets.
    private static let greatestDelay = 20 * Span.millisecond
    /// So many packets must give the same offset, if only their payloads identify them.
    private static let fewestAgreeing = 6

    /// One file's record of a packet.
    private struct Sighting {
        var time: Int64
        var source: IPAddress
    }

    /// The datagrams of one file.
    private struct Sightings {
        /// Those that differ from every retransmission.
        var unique: [UInt64: Sighting] = [:]
        /// All, by their payloads, for a bridge's own recording, whose IP headers are made up. Nil for one that recurs.
        var byPayload: [UInt64: Sighting?] = [:]
    }

    /// The nanoseconds to add to the times of each of `paths` to align it with the first; nil for a file that shares no
    /// packet with an aligned file. Read errors are left to the code that reads the files afterwards.
    public static func offsets(of paths: [String]) -> [Int64?] {
        let digests = PacketIdentity()
        let payloads = PayloadDigest()
        let sightings = paths.map { Self.sightings(in: $0, digests, payloads) }
        var offsets = [Int64?](repeating: nil, count: paths.count)
        guard !paths.isEmpty else { return [] }
        offsets[0] = 0
        var hasChanged = true
        while hasChanged {
            hasChanged = false
            for index in paths.indices where offsets[index] == nil {
                for known in paths.indices {
                    guard let base = offsets[known], let difference = difference(sightings[known], sightings[index])
                    else { continue }
                    offsets[index] = base &- difference
                    hasChanged = true
                    break
                }
            }
        }
        return offsets
    }

    private static func sightings(in path: String, _ identity: PacketIdentity, _ payloads: PayloadDigest) -> Sightings {
        var result = Sightings()
        guard canBeReadTwice(path), let reader = try? PacketReader(path: path) else { return result }
        var decapsulator = Decapsulator()
        while let packet = try? reader.next(), packet.frame <= packetLimit {
            let content = decapsulator.decapsulate(packet)
            guard content.kind == .datagram, let source = content.source else { continue }
            let (number, digest) = decapsulator.withPayload(of: content, in: packet) {
                (identity.number(of: content, $0), payloads.digest(of: $0))
            }
            let sighting = Sighting(time: Moment(time: packet.time).time, source: source)
            if let number, result.unique[number] == nil { result.unique[number] = sighting }
            guard let known = result.byPayload[digest] else {
                result.byPayload[digest] = sighting
                continue
            }
            if let known, sighting.time - known.time > greatestDelay { result.byPayload[digest] = .some(nil) }
        }
        return result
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
