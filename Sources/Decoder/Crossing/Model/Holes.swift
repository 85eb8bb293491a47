/// The stretches of a capture in which sequence numbers were skipped, so that packets may be missing.
struct Holes {
    private struct Stretch {
        /// The frames on either side.
        var after: Mark
        var before: Int
        /// The numbers that would fill it; empty if none can.
        var skipped: [UInt16]
    }

    /// Oldest first.
    private var stretches: [Stretch] = []
    /// The latest frame with a sequence number. Nothing is known of the packets after it.
    private(set) var knownUntil = Mark(frame: 0, time: 0)
    /// Whether a token has shown a higher number since.
    var lacksLatest = false
    private static let limit = 64

    /// Notes a frame with a new sequence number. `isNext` is false if that does not follow the previous one.
    mutating func record(_ mark: Mark, isNext: Bool, skipped: [UInt16] = []) {
        if !isNext { add(after: knownUntil, before: mark.frame, skipped: skipped) }
        knownUntil = mark
        lacksLatest = false
    }

    /// Kernel cman numbers a message when it queues it, so others can pass it. Returns false unless it was skipped.
    mutating func fill(_ number: UInt16, at mark: Mark) -> Bool {
        guard let index = stretches.lastIndex(where: { $0.skipped.contains(number) }) else { return false }
        stretches[index].skipped.removeAll { $0 == number }
        stretches[index].before = mark.frame + 1
        if stretches[index].skipped.isEmpty { stretches.remove(at: index) }
        return true
    }

    /// Notes an mcast that was recorded out of order. What was sent right before and after it may still be missing.
    mutating func record(late mark: Mark) {
        add(after: Mark(frame: mark.frame - 1, time: mark.time), before: mark.frame + 1)
    }

    private mutating func add(after: Mark, before: Int, skipped: [UInt16] = []) {
        // Merging the oldest two keeps the memory bounded, and errs towards doubt.
        if stretches.count == Self.limit {
            let oldest = stretches.removeFirst()
            if oldest.after.frame < stretches[0].after.frame { stretches[0].after = oldest.after }
            stretches[0].before = max(stretches[0].before, oldest.before)
            stretches[0].skipped = []
        }
        stretches.append(Stretch(after: after, before: before, skipped: skipped))
    }

    /// Whether a packet may be missing between two frames, or up to `margin` seconds later.
    func overlap(_ first: Mark, _ last: Mark, margin: Double) -> Bool {
        func isInTime(_ start: Mark) -> Bool { start.frame < last.frame || start.seconds(since: last) < margin }
        return (lacksLatest && isInTime(knownUntil))
            || stretches.contains { isInTime($0.after) && $0.before > first.frame }
    }
}
