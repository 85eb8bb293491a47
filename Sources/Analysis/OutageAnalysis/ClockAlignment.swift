import Captures
import Dissection
import WireFormat

/// Finds out by how much the clocks of hosts differ that recorded the same traffic.
///
/// A packet is recorded where it is sent and later where it arrives. Of packets one way the receiver's clock shows the
/// delay too much, of those the other way too little: between the quickest of both lies the difference of the clocks,
/// when the ways are equally long.
public enum ClockAlignment {
    /// How many packets of each file are looked at.
    private static let packetLimit = 200_000

    /// What one file has of a packet.
    private struct Sighting {
        var time: Int64
        var source: IPAddress
    }

    /// Nanoseconds to be added to the times of each of `paths`, so that they are those of the first one; nil for a file
    /// that has no packet in common with one that is aligned. Errors are left to whoever reads the files.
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
        // Those who send at the first place arrive late at the second, and the other way about.
        guard let late = bounds.values.max(by: { $0.lowest < $1.lowest }),
            let early = bounds.values.min(by: { $0.highest < $1.highest })
        else { return nil }
        return bounds.count == 1 ? late.lowest : late.lowest / 2 + early.highest / 2
    }
}
