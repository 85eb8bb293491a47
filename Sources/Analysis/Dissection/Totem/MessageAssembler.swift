import TotemWire
import WireFormat

/// Puts messages together that totempg split over packets (docs/protocol/process-groups.md), by sequence number, in whatever order the
/// packets come and wherever a recording starts.
///
/// What belongs together is known from the packets themselves: a piece continues the last piece of the sender's previous packet. Which
/// packet that is, is certain when every sequence number between the two was seen, or when the sender's own counter says so.
struct MessageAssembler {
    /// Pieces of one message that belong together without a gap. Their bytes lie apart, so that looking through all runs counts nobody's
    /// references.
    private struct Run {
        var first: McastPosition
        var last: McastPosition
        /// What the first piece says of the one before it, and the last one of the one behind it.
        var continuation: UInt8
        var fragmented: UInt8
        var hasStart: Bool
        var hasEnd: Bool

        var isWhole: Bool { hasStart && hasEnd }
    }

    private var runs: [Run] = []
    /// The bytes of each.
    private var contents: [[UInt8]] = []
    private var spareBuffers: [[UInt8]] = []
    private var bytesHeld = 0
    /// Runs that wait for what comes before them; in a recording without loss there are none.
    private var orphans = 0
    /// Whole messages that were not taken out yet.
    private var wholeRuns = 0
    /// The number of the fragment that was added since the last `join`, if a message goes on behind it.
    private var openedFragment: UInt8?

    private static let runLimit = 128
    private static let byteLimit = 64 << 20

    /// Messages given up for want of room.
    private(set) var abandoned = 0

    /// Adds a piece. `startsHere` says that a message begins with it, `endsHere` that it is the message's last.
    mutating func add(
        _ piece: UnsafeRawBufferPointer,
        at position: McastPosition,
        continuation: UInt8,
        fragmented: UInt8,
        startsHere: Bool,
        endsHere: Bool,
        rings: RingHistories
    ) {
        if !startsHere, let index = predecessor(of: position, continuation: continuation, rings: rings) {
            contents[index].append(contentsOf: piece)
            runs[index].last = position
            runs[index].fragmented = fragmented
            runs[index].hasEnd = endsHere
            if runs[index].isWhole { wholeRuns += 1 }
        } else {
            var buffer = spareBuffers.popLast() ?? []
            buffer.removeAll(keepingCapacity: true)
            buffer.append(contentsOf: piece)
            if !startsHere { orphans += 1 }
            runs.append(
                Run(
                    first: position,
                    last: position,
                    continuation: continuation,
                    fragmented: fragmented,
                    hasStart: startsHere,
                    hasEnd: endsHere
                )
            )
            contents.append(buffer)
        }
        if !endsHere { openedFragment = fragmented }
        bytesHeld += piece.count
        while runs.count > Self.runLimit || bytesHeld > Self.byteLimit {
            remove(at: 0)
            abandoned += 1
        }
    }

    /// Joins runs whose neighbours have come with the mcast at `position`.
    mutating func join(after position: McastPosition, rings: RingHistories) {
        let opened = openedFragment.take()
        guard orphans > 0 else { return }
        // A message of recovery has turned the histories to its old ring.
        let isLate = rings.current.ring != position.ring || rings.current.lastWasMissing
        guard isLate || opened != nil else { return }
        while let (before, index) = neighbours(after: position, isLate: isLate, opened: opened, rings: rings) {
            let orphan = runs[index]
            contents[before].append(contentsOf: contents[index])
            runs[before].last = orphan.last
            runs[before].fragmented = orphan.fragmented
            runs[before].hasEnd = orphan.hasEnd
            if runs[before].isWhole { wholeRuns += 1 }
            bytesHeld += contents[index].count
            remove(at: index)
        }
    }

    /// Two runs that belong together since the mcast at `position` has come.
    @inline(never)
    private func neighbours(after position: McastPosition, isLate: Bool, opened: UInt8?, rings: RingHistories) -> (Int, Int)? {
        for index in runs.indices where Self.canHaveChanged(runs[index], by: position, isLate: isLate, opened: opened) {
            if let before = predecessor(of: runs[index].first, continuation: runs[index].continuation, rings: rings) {
                return (before, index)
            }
        }
        return nil
    }

    /// Whether `run` waits for what comes before it, and the mcast at `position` can be that, because it has `opened` that fragment, or close
    /// the gap to that, because it came behind later ones.
    @inline(__always)
    private static func canHaveChanged(_ run: Run, by position: McastPosition, isLate: Bool, opened: UInt8?) -> Bool {
        guard !run.hasStart else { return false }
        if run.continuation == opened, run.first.sender == position.sender { return true }
        return isLate && run.first.ring == position.ring && run.first.sequence &- position.sequence < RingHistory.adjacencyLimit
    }

    /// Takes out a whole message, if there is one, and hands its bytes to `body`.
    mutating func takeWhole(_ body: (McastPosition, UnsafeRawBufferPointer) -> Void) -> Bool {
        guard wholeRuns > 0, let index = runs.firstIndex(where: \.isWhole) else { return false }
        contents[index].withUnsafeBytes { body(runs[index].last, $0) }
        remove(at: index)
        return true
    }

    private mutating func remove(at index: Int) {
        let run = runs.remove(at: index)
        let bytes = contents.remove(at: index)
        bytesHeld -= bytes.count
        if !run.hasStart { orphans -= 1 }
        if run.isWhole { wholeRuns -= 1 }
        if spareBuffers.count < 8 { spareBuffers.append(bytes) }
    }

    /// The run that ends where the piece at `position` goes on.
    private func predecessor(of position: McastPosition, continuation: UInt8, rings: RingHistories) -> Int? {
        var nearest: Int?
        var older: Int?
        for index in runs.indices
        where runs[index].last.sender == position.sender && runs[index].fragmented == continuation && !runs[index].hasEnd {
            let last = runs[index].last
            if last.ring == position.ring {
                let distance = Int32(bitPattern: position.sequence &- last.sequence)
                guard distance > 0 else { continue }
                if last.counter &+ 1 == position.counter { return index }
                // Between the others and the piece lies the nearest one, so that they cannot be adjacent.
                if nearest.map({ Int32(bitPattern: last.sequence &- runs[$0].last.sequence) > 0 }) ?? true { nearest = index }
            } else if older == nil, last.ring.layout == position.ring.layout, last.ring.id.sequence < position.ring.id.sequence {
                older = index
            }
        }
        guard nearest != nil || older != nil, let history = rings[position.ring] else { return nil }
        if let nearest, history.areAdjacent(runs[nearest].last.sequence, position.sequence, in: position.sender) { return nearest }
        if let older, canContinueOlder(position, history) { return older }
        return nil
    }

    /// Whether a message that was begun on an older ring goes on at `position`: a sender that stays keeps what it had begun, sends what the
    /// services need for their synchronisation on the new ring, and then goes on (docs/protocol/totem-ring.md#entering-operational).
    private func canContinueOlder(_ position: McastPosition, _ history: RingHistory) -> Bool {
        guard position.sequence < RingHistory.adjacencyLimit else { return false }
        let begunHere = runs.contains { other in
            !other.hasEnd && other.last.sender == position.sender && other.last.ring == position.ring
                && Int32(bitPattern: position.sequence &- other.last.sequence) > 0
        }
        // Nothing of the ring may be missing before it: the message's next piece could be in what is.
        return !begunHere && (1..<max(1, position.sequence)).allSatisfy { history.record($0) != nil }
    }
}

/// The rings of a recording, the ones used last kept.
struct RingHistories {
    /// The ring that was turned to last, apart from the others: most packets are of the ring of the one before.
    var current = RingHistory(RingKey(RingID(), in: .corosync3))
    private var others: [RingHistory] = []
    private var uses = 0
    private static let limit = 16

    subscript(ring: RingKey) -> RingHistory? {
        current.ring == ring ? current : others.first { $0.ring == ring }
    }

    /// Makes `ring` the current one. When it is new, the one that was used longest ago may go.
    @inline(__always)
    mutating func turn(to ring: RingKey) {
        uses += 1
        if current.ring != ring || uses == 1 { find(ring) }
        current.lastUse = uses
    }

    @inline(never)
    private mutating func find(_ ring: RingKey) {
        if let index = others.firstIndex(where: { $0.ring == ring }) { return swap(&current, &others[index]) }
        // The first one takes the place of none.
        if uses > 1 {
            if others.count + 1 >= Self.limit, let oldest = others.indices.min(by: { others[$0].lastUse < others[$1].lastUse }) {
                others.remove(at: oldest)
            }
            others.append(current)
        }
        current = RingHistory(ring)
    }
}
