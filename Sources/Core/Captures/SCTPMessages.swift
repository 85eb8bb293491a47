/// Reassembles the user messages of SCTP associations from their DATA chunks, and detects retransmissions, in tables of
/// bounded size.
///
/// A message is complete as soon as its own chunks have arrived. It does not wait for earlier messages, which may have
/// used a network that was not captured. For the same reason, a direction is identified by its ports and tag, and not
/// by addresses.
package struct SCTPMessages: Sendable {
    /// The result of inserting a chunk.
    package enum Arrival: Sendable, Hashable {
        /// It is a complete message.
        case whole
        /// It was the last missing fragment of this message.
        case completed([UInt8])
        /// It is kept until the other fragments come.
        case fragment
        /// It was seen before.
        case repeated
    }

    private struct Key: Hashable, Sendable {
        var sourcePort: UInt16
        var destinationPort: UInt16
        var tag: UInt32

        init(_ packet: SCTPPacket) {
            sourcePort = packet.sourcePort
            destinationPort = packet.destinationPort
            tag = packet.verificationTag
        }
    }

    private struct Direction: Sendable {
        /// The latest sequence numbers, indexed modulo `window`.
        var seen = [UInt32?](repeating: nil, count: SCTPMessages.window)
        var fragments: [UInt32: SCTPChunk] = [:]
        var bytes = 0
        var lastUse: UInt64 = 0
    }

    /// A retransmission is detected within this many chunks.
    private static let window = 1024
    private static let directionLimit = 256
    /// The limits on the pending fragments of one direction, and on their bytes.
    private static let fragmentLimit = 64, byteLimit = 64 << 10

    private var directions: [Key: Direction] = [:]
    private var clock: UInt64 = 0
    /// The total number of fragments that were discarded for lack of space.
    package private(set) var abandoned = 0

    package init() {}

    /// Whether chunks of the direction of `packet` were inserted.
    package func follows(_ packet: SCTPPacket) -> Bool { directions[Key(packet)] != nil }

    /// Inserts a DATA chunk of `packet`.
    package mutating func insert(_ chunk: SCTPChunk, of packet: SCTPPacket) -> Arrival {
        let key = Key(packet)
        // Removing the entry from the dictionary avoids copying its tables.
        var direction = directions.removeValue(forKey: key) ?? newDirection()
        defer { directions[key] = direction }
        clock += 1
        direction.lastUse = clock
        let slot = Int(chunk.sequence) % Self.window
        guard direction.seen[slot] != chunk.sequence, direction.fragments[chunk.sequence] == nil else {
            return .repeated
        }
        direction.seen[slot] = chunk.sequence
        if chunk.begins, chunk.ends { return .whole }
        direction.fragments[chunk.sequence] = chunk
        direction.bytes += chunk.value.count
        if let message = Self.removeMessage(around: chunk.sequence, from: &direction) { return .completed(message) }
        while direction.fragments.count > Self.fragmentLimit || direction.bytes > Self.byteLimit,
            let oldest = direction.fragments.keys.max(by: { Self.age($0, at: chunk) < Self.age($1, at: chunk) })
        {
            let count = direction.fragments.removeValue(forKey: oldest)?.value.count ?? 0
            direction.bytes -= count
            abandoned += 1
        }
        return .fragment
    }

    private static func age(_ sequence: UInt32, at chunk: SCTPChunk) -> Int32 {
        Int32(bitPattern: chunk.sequence &- sequence)
    }

    private mutating func newDirection() -> Direction {
        if directions.count >= Self.directionLimit,
            let oldest = directions.min(by: { $0.value.lastUse < $1.value.lastUse })
        {
            abandoned += oldest.value.fragments.count
            directions[oldest.key] = nil
        }
        return Direction()
    }

    /// The message that the fragment `sequence` belongs to, if all its fragments are there. They have consecutive
    /// numbers.
    private static func removeMessage(around sequence: UInt32, from direction: inout Direction) -> [UInt8]? {
        var first = sequence
        var last = sequence
        while direction.fragments[first]?.begins == false {
            first &-= 1
            guard direction.fragments[first]?.ends == false else { return nil }
        }
        while direction.fragments[last]?.ends == false {
            last &+= 1
            guard direction.fragments[last]?.begins == false else { return nil }
        }
        var message: [UInt8] = []
        for step in 0...(last &- first) {
            message += direction.fragments.removeValue(forKey: first &+ step)?.value ?? []
        }
        direction.bytes -= message.count
        return message
    }
}
