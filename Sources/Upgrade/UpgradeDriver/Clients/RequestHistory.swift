import Reporting

/// What the hook `serving` has said about each service.
struct RequestHistory: PlanRecord {
    /// One run of the hook, for one of its services. Times are seconds since 1970.
    struct Request: Codable, Sendable {
        var service: String
        var start: Double
        var end: Double
        var isServed: Bool
    }

    enum Verdict: Codable, Sendable, Equatable {
        case served
        /// The failure has closed no gate, because that would have held a recovery up.
        case excused(cause: String)
        case skipped
    }

    static let fileName = "requests.json"

    /// In the order of their times. A failure before a stop is not among them, because it may be the hook's own.
    var requests: [Request] = []
    /// By service.
    var verdicts: [String: Verdict] = [:]

    /// The services that have moved, or are about to, without a success of the hook.
    var unproven: Set<String> { Set(verdicts.filter { $0.value != .served }.keys) }

    var notes: [String] {
        let failures = verdicts.compactMap { service, verdict in
            if case .excused(let cause) = verdict { (service, cause) } else { nil }
        }
        return Dictionary(grouping: failures, by: \.1).map { cause, services in
            "Test \(Phrase.list(services.map(\.0).sorted())) from a client now, because \(cause)."
        }.sorted()
    }
}

extension [Interruption] {
    /// With more seconds than these between two observations, it is unknown what clients had meanwhile.
    private static let longestGap = 120.0

    /// Adds the times in which the hook failed. A service that has not served since a move has been down all along.
    func including(_ requests: [RequestHistory.Request]) -> [Interruption] {
        let byService = Dictionary(grouping: requests, by: \.service).filter { !$0.value.allSatisfy(\.isServed) }
        return filter { $0.kind != .down || byService[$0.resource] == nil }
            + byService.sorted { $0.key < $1.key }.flatMap { service, own in
                let stops = filter { $0.kind == .down && $0.resource == service }.sorted { $0.start < $1.start }
                let failures = own.indices.filter { !own[$0].isServed }.map { stops.period(of: $0, in: own) }
                return (stops + failures).sorted { $0.start < $1.start }.merged(by: [[service]])
            }
    }

    /// Around one failure of the hook, among the stops of its service.
    private func period(of index: Int, in requests: [RequestHistory.Request]) -> Interruption {
        let failure = requests[index]
        let previous = requests[..<index].last
        let stop = last { $0.start <= failure.start }.flatMap { $0.start > previous?.start ?? -.infinity ? $0 : nil }
        let before = stop.map { $0.start + $0.seconds } ?? previous.flatMap { $0.isServed ? nil : $0.end }
        let following = [requests[(index + 1)...].first?.start, first { $0.start > failure.start }?.start]
        let start = before.flatMap { failure.start - $0 <= Self.longestGap ? Swift.min($0, failure.start) : nil }
        let end = following.compactMap(\.self).min().flatMap { $0 - failure.end <= Self.longestGap ? $0 : nil }
        var period = Interruption(resource: failure.service, start: start ?? failure.start, end: end ?? failure.end)
        period.seconds = (end ?? failure.end) - period.start
        period.isObserved = start != nil && end != nil
        period.source = .hook
        return period
    }
}
