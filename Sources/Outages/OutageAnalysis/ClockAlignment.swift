import Captures
import Dissection
import WireFormat

/// Estimates the clock offsets between hosts that captured the same traffic.
///
/// A packet is captured at its sender, and later at its receiver. The difference of the two timestamps is the offset
/// plus the delay in one direction, and the offset minus the delay in the other. If the path is symmetric, the offset
/// lies midway between the fastest packets of the two directions.
public enum ClockAlignment {
    /// The number of packets examined in each file.
    private static let packetLimit = 200_000

    /// One file's record of a packet.
    private struct Sighting {
        var time: Int64
        var source: IPAddress
    }

    /// The nanoseconds to add to the times of each of `paths` to align it with the first; nil for a file that shares no
    /// packet with an aligned file. Read errors are left to the code that reads the files afterwards.
    public static func offsets(of paths: [String]) -> [Int64?] {
        let digests = PacketIdentity()
        let sightings = paths.map { Self.sightings(in: $0, digests) }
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
                    offsets[index] = base - difference
                    hasChanged = true
                    break
                }
            }
        }
        return offsets
    }

    private static func sightings(in path: String, _ identity: PacketIdentity) -> [UInt64: Sighting] {
        var result: [UInt64: Sighting] = [:]
        guard path != "-", let reader = try? PacketReader(path: path) else { return result }
        var decapsulator = Decapsulator()
        while let packet = try? reader.next(), packet.frame <= packetLimit {
            let content = decapsulator.decapsulate(packet)
            guard content.kind == .datagram, let source = content.source else { continue }
            let number = decapsulator.withPayload(of: content, in: packet) { identity.number(of: content, $0) }
            guard let number, result[number] == nil else { continue }
            result[number] = Sighting(time: packet.time, source: source)
        }
        return result
    }

    /// By how much the second clock is ahead of the first.
    private static func difference(_ first: [UInt64: Sighting], _ second: [UInt64: Sighting]) -> Int64? {
        var bounds: [IPAddress: (lowest: Int64, highest: Int64)] = [:]
        for (number, sighting) in first {
            guard let other = second[number] else { continue }
            let difference = other.time - sighting.time
            let known = bounds[sighting.source] ?? (difference, difference)
            bounds[sighting.source] = (min(known.lowest, difference), max(known.highest, difference))
        }
        // Packets sent at the first capture point arrive late at the second, and vice versa.
        guard let late = bounds.values.max(by: { $0.lowest < $1.lowest }),
            let early = bounds.values.min(by: { $0.highest < $1.highest })
        else { return nil }
        return bounds.count == 1 ? late.lowest : late.lowest / 2 + early.highest / 2
    }
}
