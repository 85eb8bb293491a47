/// Compares clocks by the rings that they saw. All members log a new ring within one rotation of the token.
enum ClockComparison {
    /// An event that several hosts log at the same moment.
    enum Landmark: Hashable {
        case ring(LoggedRing)
        /// The hosts of these two clocks lost each other.
        case split(Int, Int)
        /// The first failure of this operation on this node, which the DC logs too.
        case failure(resource: String, PacemakerEvent.Action, node: String)

        var basis: String {
            switch self {
            case .ring: "shared rings"
            case .split: "the moment at which the nodes lost each other"
            case .failure: "the failed operations in both"
            }
        }
    }

    struct Clock {
        var sightings: [Landmark: Int64] = [:]
        /// Whether its time zone is known rather than assumed.
        var isZoneKnown = false
        /// Whether it logs whole seconds.
        var isCoarse = false
    }

    /// How a clock differs from the others.
    struct Offset {
        /// Nanoseconds by which it is ahead; 0 if that is within the precision of the logs.
        var ahead: Int64 = 0
        /// Whether some rings disagree with `ahead`, as they do if the clock was set.
        var isUnsteady = false
        /// Clocks of the same group are connected by rings.
        var group: Int
    }

    /// A slow network or a busy host delays a line by less than this.
    static func tolerance(isCoarse: Bool) -> Int64 { Timestamp.second * (isCoarse ? 2 : 1) }

    /// The median of `differences`, which must not be empty, and whether any is far from it.
    static func median(of differences: [Int64]) -> (value: Int64, isUnsteady: Bool) {
        let sorted = differences.sorted()
        // Of two middle values, prefer the smaller correction.
        let value = [sorted[(sorted.count - 1) / 2], sorted[sorted.count / 2]].min { $0.magnitude < $1.magnitude } ?? 0
        return (value, sorted.contains { $0 < value - 5 * Timestamp.second || $0 > value + 5 * Timestamp.second })
    }

    /// Within each group, the reference is the clock with which most others agree, among those whose zone is known if
    /// there are any.
    static func offsets(of clocks: [Clock]) -> [Offset] {
        var offsets = [Offset?](repeating: nil, count: clocks.count)
        var clocksOfRing: [Landmark: [Int]] = [:]
        for (index, clock) in clocks.enumerated() {
            for ring in clock.sightings.keys { clocksOfRing[ring, default: []].append(index) }
        }
        for root in clocks.indices where offsets[root] == nil {
            var group = [root]
            var reached = Set([root])
            var times = [Landmark: Int64]()
            var position = 0
            while position < group.count {
                let index = group[position]
                position += 1
                let differences = clocks[index].sightings.compactMap { ring, time in times[ring].map { time - $0 } }
                let (ahead, isUnsteady) = differences.isEmpty ? (0, false) : median(of: differences)
                offsets[index] = Offset(ahead: ahead, isUnsteady: isUnsteady, group: root)
                var neighbours: [Int] = []
                for (ring, time) in clocks[index].sightings where times[ring] == nil {
                    times[ring] = Timestamp.clamped(time - ahead)
                    neighbours += clocksOfRing[ring, default: []].filter { reached.insert($0).inserted }
                }
                group += neighbours.sorted()
            }
            let limit = tolerance(isCoarse: group.contains { clocks[$0].isCoarse })
            let trusted = group.filter { clocks[$0].isZoneKnown }
            let voters = (trusted.isEmpty ? group : trusted).sorted().compactMap { offsets[$0]?.ahead }
            let support = voters.map { (voter: Int64) -> Int in
                voters.count(where: { $0 > voter - limit && $0 < voter + limit })
            }
            let reference = voters[support.firstIndex(of: support.max() ?? 0) ?? 0]
            for index in group {
                let ahead = Timestamp.clampedDifference((offsets[index]?.ahead ?? 0) - reference)
                offsets[index]?.ahead = abs(ahead) < limit ? 0 : ahead
            }
        }
        return offsets.compactMap { $0 }
    }

    /// "2 h 0 min 3.1 s ahead of" or "3.1 s behind".
    static func describe(_ ahead: Int64) -> String {
        let tenths = (abs(ahead) + Timestamp.second / 20) / (Timestamp.second / 10)
        let parts: [(Int64, String)] = [
            (tenths / 864_000, "d"), (tenths / 36000 % 24, "h"), (tenths / 600 % 60, "min"),
        ]
        let whole = parts.drop { $0.0 == 0 }.map { "\($0.0) \($0.1) " }.joined()
        return "\(whole)\(tenths / 10 % 60).\(tenths % 10) s \(ahead > 0 ? "ahead of" : "behind")"
    }
}

extension Timestamp {
    /// Chains of corrections must not carry a time beyond the year 2106, where the difference of two could overflow.
    static func clamped(_ time: Int64) -> Int64 { min(max(time, 0), second << 32) }

    static func clampedDifference(_ difference: Int64) -> Int64 { difference.signum() * clamped(abs(difference)) }
}

extension ClusterLog {
    /// Aligns the logs with the clock of a capture, given the times at which the capture first shows each newly formed
    /// ring.
    ///
    /// Without a common ring, the reference is `recorder`, the host whose clock dated the packets of `period`: its log
    /// can differ from the packets only by a time zone.
    public mutating func align(
        withCapturedRings rings: [(representative: UInt32, sequence: UInt64, time: Int64)],
        recorder: String? = nil,
        period: ClosedRange<Int64>? = nil
    ) {
        let captured = Dictionary(grouping: rings) { $0.sequence }
        var differences: [Int64] = []
        for event in events {
            guard case .membership(let representative, let sequence, _, _) = event.kind else { continue }
            let matches = captured[sequence, default: []].prefix(HostGrouping.limit).filter {
                $0.representative == representative ?? $0.representative
            }
            if matches.count == 1 { differences.append(event.time - Timestamp.clamped(matches[0].time)) }
        }
        guard !events.isEmpty else { return }
        guard !differences.isEmpty else {
            remarks.append("no ring formed in both the logs and the capture, so their clocks were not compared")
            if let period {
                move(
                    by: zone(of: hosts.first { $0.name == recorder }, during: period),
                    "its host's clock and time zone"
                )
            }
            return
        }
        move(by: ClockComparison.median(of: differences).value, "the rings in both")
    }

    /// How far the logs are ahead of a capture. A zone offset is assumed only if the capture would otherwise lie
    /// outside the logs, which are then assumed to have been collected right after the capture.
    private func zone(of recorder: LogHost?, during period: ClosedRange<Int64>) -> Int64 {
        let drift = recorder.map { Timestamp.nearestZone(to: $0.correction) - $0.correction } ?? 0
        let compared = hosts.filter { recorder == nil || $0.clock == recorder?.clock }
        guard let first = compared.map(\.first).min(), let last = compared.map(\.last).max(),
            last - drift < period.lowerBound || first - drift > period.upperBound
        else { return drift }
        let zone = Timestamp.nearestZone(to: last - drift - Timestamp.clamped(period.upperBound))
        let overlaps = first - drift - zone <= period.upperBound && last - drift - zone >= period.lowerBound
        return drift + (overlaps && abs(zone) <= Timestamp.widestZone ? zone : 0)
    }

    /// Sets all times back by `ahead`, unless that is within the precision of the logs.
    package mutating func move(by ahead: Int64, _ reason: String) {
        guard abs(ahead) >= ClockComparison.tolerance(isCoarse: events.contains { $0.time % Timestamp.second == 0 })
        else { return }
        for index in events.indices { events[index].time = Timestamp.clamped(events[index].time - ahead) }
        for index in text.passages.indices { text.passages[index].time -= ahead }
        for index in hosts.indices {
            hosts[index].first = Timestamp.clamped(hosts[index].first - ahead)
            hosts[index].last = Timestamp.clamped(hosts[index].last - ahead)
        }
        remarks.append(
            "the logs are \(ClockComparison.describe(ahead)) the capture, by \(reason); their times were corrected"
        )
    }
}
