/// Finds the files of one host that are in another time zone than the rest, by the messages that it wrote to several.
struct ZoneComparison {
    /// When each message was logged, and whether its file has a known zone.
    private var known: [String: (time: Int64, isFixed: Bool)] = [:]

    struct Match: Hashable {
        /// By how much the file's zone is ahead.
        let ahead: Int64
        /// Whether that is relative to a file with offsets.
        let isFixed: Bool
    }

    /// Adds the messages of a file, and compares them with the earlier files. `isFixed` means that the file has UTC
    /// offsets.
    mutating func process(_ messages: [(text: String, time: Int64)], isFixed: Bool) -> Match? {
        let once = Dictionary(grouping: messages, by: \.text).compactMapValues { $0.count == 1 ? $0[0].time : nil }
        var votes: [Int64: (count: Int, isFixed: Bool)] = [:]
        var shared = 0
        for (text, time) in once where !isFixed {
            guard let other = known[text] else { continue }
            shared += 1
            let zone = Timestamp.nearestZone(to: time - other.time)
            // Rotated files have the same messages too, but not at the same second of a quarter of an hour.
            guard abs(zone) <= Timestamp.widestZone,
                abs(time - other.time - zone) <= ClockComparison.tolerance(isCoarse: true)
            else { continue }
            votes[zone] = ((votes[zone]?.count ?? 0) + 1, other.isFixed || votes[zone]?.isFixed == true)
        }
        let match = votes.first { $0.value.count * 2 > shared }.map { Match(ahead: $0.key, isFixed: $0.value.isFixed) }
        for (text, time) in once where known[text] == nil {
            known[text] = (time - (match?.ahead ?? 0), isFixed || match?.isFixed == true)
        }
        return match
    }
}
