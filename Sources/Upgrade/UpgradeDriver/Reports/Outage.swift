import Reporting

/// A service that is not known to run. Times are seconds since 1970.
package struct Outage: Codable, Sendable, Equatable {
    enum State: String, Codable, Sendable {
        case down, unknown
        case noPrimary = "no-primary"
        /// Its manager runs it, and one of its ports is not known to answer.
        case unanswered
    }

    var resource: String
    var state: State
    /// When the driver first saw that.
    var since: Double
    /// The survey before that one.
    var lastSeen: Double?
    package var text = ""

    /// Surveys that are further apart, in seconds, do not show when an outage began.
    private static let longestGap = 15.0

    fileprivate func sentence(for service: MissingService, clock: (Double) -> String) -> String {
        let lead =
            switch state {
            case .down: "\(resource) has been down"
            case .noPrimary: "\(resource) has had no primary"
            case .unknown: "\(resource) may be down: no quorate \(service.manager) has answered"
            case .unanswered: "\(resource) has not been seen to serve at \(service.endpoint?.text ?? "its port")"
            }
        guard let lastSeen else { return "\(lead) since \(clock(since)) or earlier" }
        let doubt = since - lastSeen > Self.longestGap ? " or earlier; it was last seen at \(clock(lastSeen))" : ""
        return "\(lead) since \(clock(since))\(doubt)"
    }
}

/// The outages at the latest survey.
struct OutageRecord: PlanRecord {
    static let fileName = "outages.json"

    var time: Double?
    var outages: [Outage] = []
}

extension Driver {
    /// For how many seconds a move or an election may interrupt a service before that is called an outage.
    private static let ordinaryInterruption = 15.0

    func noteOutages(in snapshot: ClusterSnapshot) {
        let earlier = Dictionary(grouping: outageRecord.outages, by: \.resource)
        let unasked = method.unaskedServices(in: snapshot)
        var missing = method.missingServices(in: snapshot, excluding: [], expendable: options.expendable)
        let stopped = Set(missing.map(\.name))
        missing += unservedServices(in: snapshot, down: Set(earlier.keys)).filter { !stopped.contains($0.name) }
        let outages = missing.compactMap { service -> Outage? in
            guard !unasked.contains(service.name) else { return earlier[service.name]?.first }
            // The ports are watched between the surveys too.
            let silence = clients.interruptions.last { $0.resource == service.name && $0.end == nil }
            let since = silence.flatMap { $0.isObserved == true ? $0.start : nil } ?? site.now
            let new = Outage(resource: service.name, state: service.state, since: since, lastSeen: outageRecord.time)
            var outage = earlier[service.name]?.first ?? new
            outage.state = service.state
            outage.text = outage.sentence(for: service, clock: site.clock)
            return outage
        }
        outageRecord = OutageRecord(time: site.now, outages: outages + unconfirmedEnds(in: snapshot, besides: outages))
        if unasked.isEmpty { lastSnapshot = snapshot }
        for node in silentNodes.sorted() where snapshot.survey.hasAnswer(from: node) {
            silentNodes.remove(node)
            announce("\(node) answers again")
        }
        if isDriving { announceOutages(in: snapshot) }
    }

    /// When a node joins, the DC rewrites the status without the actions that are running. A primary in the middle of
    /// its demotion then looks sound, and only the busy DC shows that something is hidden.
    private func unconfirmedEnds(in snapshot: ClusterSnapshot, besides current: [Outage]) -> [Outage] {
        guard snapshot.transition?.isEmpty == true else { return [] }
        // `status` has only what the running driver has stored.
        let known = isDriving ? announcedOutages : Set(outageRecord.outages.map(\.resource))
        let ended = known.subtracting(current.map(\.resource))
        return outageRecord.outages.filter { $0.state == .noPrimary && ended.contains($0.resource) }
    }

    /// ssh takes half a minute to give up on a dead node, and no survey ends before that.
    func announceSilence(of node: String, since: Double) {
        guard let lastSnapshot, !silentNodes.contains(node) else { return }
        func missing(without nodes: Set<String>) -> [String] {
            method.missingServices(in: lastSnapshot, excluding: nodes, expendable: options.expendable).map(\.name)
        }
        let known = missing(without: silentNodes)
        let resources = missing(without: silentNodes.union([node])).filter { !known.contains($0) }
        guard !resources.isEmpty else { return }
        silentNodes.insert(node)
        announce("\(Phrase.shortList(resources)) may be down: \(node) has not answered since \(site.clock(since))")
    }

    private func announce(_ text: String) { site.report(DriverEvent(event: .outage, time: site.now, text: text)) }

    private func announceOutages(in snapshot: ClusterSnapshot) {
        let hasCause = method.showsFailure(snapshot)
        let current = outageRecord.outages
        let ended = announcedOutages.subtracting(current.map(\.resource))
        func isPlanned(_ outage: Outage) -> Bool {
            !hasCause && outage.state != .unknown && outage.since >= startedAt && method.mayBeMoving(outage.resource)
        }
        let begun = current.filter { outage in
            // The steps of a handover say that in time.
            guard !announcedMoves.contains(outage.resource), progress.cman.handover == nil || !isPlanned(outage) else {
                return !isPlanned(outage)
            }
            let isDue = hasCause || site.now - outage.since >= Self.ordinaryInterruption
            return isDue && !announcedOutages.contains(outage.resource)
        }
        guard !begun.isEmpty || !ended.isEmpty else { return }
        announcedOutages = announcedOutages.subtracting(ended).union(begun.map(\.resource))
        var texts = begun.map {
            isPlanned($0)
                ? "\($0.resource) is moving, and its clients are waiting" : $0.text
        }
        texts += ended.sorted().map { announcedMoves.contains($0) ? "\($0) runs again" : "the outage of \($0) is over" }
        announcedMoves.subtract(ended.union(begun.map(\.resource)))
        announcedMoves.formUnion(begun.filter(isPlanned).map(\.resource))
        let silent = Array(snapshot.survey.failures.values)
        if let advice = method.adviceForLostNode(among: silent, on: snapshot), options.fencedNode == nil {
            texts.append(options.completingCommands(in: advice))
        }
        texts.forEach(announce)
        // For `status`. A full disk fails the next entry of the journal.
        try? site.store(outageRecord)
    }
}
