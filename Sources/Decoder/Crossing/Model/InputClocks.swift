/// Notices when the packets of files are mixed whose clocks could not be aligned.
struct InputClocks {
    private(set) var mayDiffer = false
    private let offsets: [Int64?]
    private var finished: Set<Int> = []
    private var latest: (input: Int, mark: Mark)?

    init(offsets: [Int64?]) { self.offsets = offsets }

    /// `hasBothSides` is about the packets before this one.
    mutating func note(_ input: Int, at now: Mark, hasBothSides: Bool) {
        defer { latest = (input, now) }
        guard let latest, latest.input != input, !mayDiffer, !isAligned(input) || !isAligned(latest.input) else {
            return
        }
        // The files of a recorder that rotates share no packet either, but each goes on where the last one ended.
        finished.insert(latest.input)
        mayDiffer = !hasBothSides || finished.contains(input) || now.seconds(since: latest.mark) > RingReader.silence
    }

    private func isAligned(_ input: Int) -> Bool { input >= offsets.count || offsets[input] != nil }
}
