import Reporting

/// A time during which a resource ran nowhere, or a promotable clone had no primary. Times are seconds since 1970.
package struct Interruption: Codable, Sendable, Equatable {
    package enum Kind: String, Codable, Sendable {
        case down
        /// It had a primary, whose commits may have waited for another copy during a part of this time.
        case pause
    }

    package enum Source: String, Codable, Sendable {
        case ports
        /// For a part of the time, only the hook `serving` has shown it.
        case hook
    }

    static let caveat = "Clients need their own time to reconnect"

    package var resource: String
    package var kind = Kind.down
    package var start: Double
    /// Nil if it was still down when the driver last looked.
    package var end: Double?
    package var seconds = 0.0
    package var from: String?
    package var to: String?
    /// False if it began with a failure, which Pacemaker notices only after an unknown time, or if its start
    /// is unknown for another reason.
    package var isObserved: Bool?
    /// Nil for the times of the resource manager.
    package var source: Source?

    /// Each of the two may be off by the resolution.
    fileprivate func isContinued(by other: Interruption) -> Bool {
        other.start <= start + seconds + 2 * Availability.resolution
    }

    fileprivate mutating func absorb(_ other: Interruption) {
        let total = other.start + other.seconds - start
        if total > seconds { source = source ?? other.source }
        if other.source == .hook { source = .hook }
        seconds = max(seconds, total)
        end = end == nil || other.end == nil ? nil : start + seconds
        from = from ?? other.from
        to = other.to ?? to
        if other.isObserved == false { isObserved = false }
    }
}

/// A time during which a node could not have taken over: from its departure until its replicas were in sync again.
package struct RedundancyGap: Codable, Sendable, Equatable {
    package var node: String
    package var start: Double
    package var end: Double?
    package var seconds = 0.0
}

extension [Interruption] {
    /// One for each time that a service was down, however many of its resources stopped. Each of `services` has the
    /// resources that serve together. The interruptions must be in the order of their starts.
    func merged(by services: [Set<String>]) -> [Interruption] {
        let leaders = Dictionary(services.flatMap { set in set.map { ($0, set.min() ?? $0) } }) { first, _ in first }
        var merged: [(item: Interruption, names: Set<String>)] = []
        var latest: [String: Int] = [:]
        for item in self {
            let leader = item.kind == .down ? leaders[item.resource] : nil
            if let index = leader.flatMap({ latest[$0] }), merged[index].item.isContinued(by: item) {
                merged[index].item.absorb(item)
                merged[index].names.insert(item.resource)
            } else {
                if let leader { latest[leader] = merged.count }
                merged.append((item, [item.resource]))
            }
        }
        return merged.map { item, names in
            var item = item
            item.resource = Phrase.shortList(names.sorted())
            return item
        }
    }

    func overlapping(_ period: ClosedRange<Double>) -> [Interruption] {
        filter { $0.start + $0.seconds > period.lowerBound && $0.start + Availability.resolution < period.upperBound }
    }

    /// For how long any resource was down, of the interruptions that overlap `period`.
    func downtime(during period: ClosedRange<Double>) -> Double {
        var total = 0.0
        var covered = -Double.infinity
        for interruption in overlapping(period).sorted(by: { $0.start < $1.start }) {
            let end = interruption.start + interruption.seconds
            total += Swift.max(0, end - Swift.max(covered, interruption.start))
            covered = Swift.max(covered, end)
        }
        return total
    }
}
