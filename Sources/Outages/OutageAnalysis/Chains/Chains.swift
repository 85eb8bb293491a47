import ClusterLogs
import OutageCauses
import OutageLedger
import OutageViews
import Reporting

/// Attaches failures, fences and outages to the incident that caused them, or starts a new incident. `ChainRules` has
/// the causes, and `ChainWriter` the text.
struct Chains {
    /// The faults of the ring in order of time, and then the other incidents as they were found.
    private(set) var incidents: [Incident]
    private let ringFaults: Int
    private let events: [LogEvent]
    private let roster: Roster
    private let timeouts: Timeouts
    private let writer: ChainWriter
    /// The incidents of Pacemaker's layer, in order of time.
    private var others: [(time: Int64, index: Int)] = []
    /// Each host's fences in order of time, with their incidents.
    private var fencesOfHost: [Host: [(fence: Fence, index: Int)]] = [:]
    private var failuresOfResource: [String: [(time: Int64, index: Int)]] = [:]

    /// Pacemaker starts the next step of a recovery within this time, unless an operation times out.
    private static let nextStep = 60 * Span.second
    /// The timeouts of operations on databases reach this.
    private static let longestOperation = 3600 * Span.second
    /// The number of recent incidents that are considered.
    private static let lookback = 32
    private static let duringRecovery = Fault.Reason(
        "failureDuringRecovery",
        "the failure came while the cluster was recovering from this fault"
    )

    init(_ faults: [Incident], _ events: [LogEvent], _ roster: Roster, _ wording: Wording, _ timeouts: Timeouts) {
        // A node that learns of its own fencing shuts down in good order, but nobody planned that.
        let notified = events.filter { $0.kind == .pacemaker(.toldFenced) }
        incidents = faults.sorted { $0.time < $1.time }.filter { fault in
            let notice = notified.from(fault.time - Self.nextStep, by: \.time).first
            guard let notice, notice.time <= fault.time + DaemonTime.stop else { return true }
            return fault.candidates != [.plannedLeave] || fault.hosts != [roster[notice]] || fault.has(.quorumLost)
        }
        ringFaults = incidents.count
        self.events = events
        self.roster = roster
        self.timeouts = timeouts
        writer = ChainWriter(roster: roster, wording: wording)
    }

    mutating func link(_ fences: [Fence], _ resources: ResourceHistory, _ outcome: Outcome, aftermath: [Consequence]) {
        enum Link {
            case cause(Incident), death(Incident)
            case failure(ResourceHistory.Failure)
            case fence(Fence)
        }
        var links: [(time: Int64, link: Link)] = resources.failures.map { (resources.rank(of: $0), .failure($0)) }
        for index in events.indices {
            // A fence device that is active twice has no data to corrupt.
            if let cause = incident(ofLine: index, ChainRules.causes), !resources.isFenceDevice(cause.resource ?? "") {
                links.append((events[index].time, .cause(cause)))
            }
            if let death = incident(ofLine: index, ChainRules.deaths) {
                links.append((events[index].time, .death(death)))
            }
        }
        // By another clock, the request can precede the decision, and the failure that led to it.
        links += fences.map { (min($0.decision?.event.time ?? $0.begin, $0.begin + ClockTime.slack), .fence($0)) }
        for (_, link) in links.sorted(by: { $0.time < $1.time }) {
            switch link {
            case .cause(let cause): linkCause(cause)
            case .death(let death): linkDeath(death)
            case .failure(let failure): linkFailure(failure, resources)
            case .fence(let fence): linkFence(fence)
            }
        }
        for consequence in aftermath { linkAftermath(consequence) }
        for outage in resources.outages { linkOutage(outage, outcome.state(after: outage)) }
        for index in events.indices { linkCircumstance(index) }
    }

    // MARK: Finding incidents

    /// The incidents that have begun by `time`, the latest first.
    private func recent(at time: Int64) -> [Int] {
        let limit = time + ClockTime.slack
        var low = 0
        var high = ringFaults
        while low < high {
            let middle = (low + high) / 2
            if incidents[middle].time <= limit { low = middle + 1 } else { high = middle }
        }
        let later = others.from(limit + 1, by: \.time).startIndex
        let indices = Array((0..<low).suffix(Self.lookback)) + others[..<later].suffix(Self.lookback).map(\.index)
        return indices.sorted { (incidents[$0].time, $0) > (incidents[$1].time, $1) }
    }

    /// The fault that the cluster is recovering from at `time`.
    private func recovery(at time: Int64, where fits: (Incident) -> Bool = { _ in true }) -> Int? {
        recent(at: time).first { index in
            let incident = incidents[index]
            return incident.isDisruptive && time <= incident.lastStep + Self.nextStep && fits(incident)
        }
    }

    private func latestFence(of host: Host, at time: Int64) -> (fence: Fence, index: Int)? {
        let fences = fencesOfHost[host] ?? []
        return fences[..<fences.from(time + 1, by: \.fence.begin).startIndex].last
    }

    @discardableResult
    private mutating func begin(_ incident: Incident) -> Int {
        others.insert((incident.time, incidents.count), at: others.from(incident.time + 1, by: \.time).startIndex)
        incidents.append(incident)
        return incidents.count - 1
    }

    private mutating func add(_ steps: [Consequence], to index: Int, by ties: [Fault.Reason] = []) {
        incidents[index].add(steps)
        incidents[index].ties += ties.filter { !incidents[index].ties.contains($0) }
    }

    // MARK: Triggers

    private func incident(ofLine index: Int, _ rules: [ChainRule<LineFacts>]) -> Incident? {
        let line = LineFacts(events: events, index: index)
        return rules.row(for: line).map { writer.incident(of: line, $0) }
    }

    private func incident(of failure: ResourceHistory.Failure, fence: Fence? = nil) -> Incident? {
        ChainRules.failures.row(for: failure).map { writer.incident(of: failure, $0, fence: fence) }
    }

    private mutating func linkCause(_ cause: Incident) {
        // Each new ring starts an election.
        if cause.candidates == [.electionLoop], cause.hosts.isEmpty,
            let unrest = recent(at: cause.time + timeouts.onset).first(where: {
                $0 < ringFaults && incidents[$0].has(.ringStalled) && incidents[$0].rank == 0
                    && cause.time <= incidents[$0].lastStep
            })
        {
            return add(cause.consequences, to: unrest, by: [Self.duringRecovery])
        }
        let near = recent(at: cause.time + Self.nextStep).filter { index in
            let other = incidents[index]
            let isOwn = other.involved.isEmpty || other.involved.contains(where: cause.hosts.contains)
            return other.rank == 0 && isOwn && other.resource == cause.resource
                && cause.time <= other.lastStep + Self.nextStep
        }
        func isVaguer(_ index: Int) -> Bool {
            let known = incidents[index].candidates
            let isMereEnd = Set(known).isSubset(of: [.daemonDied, .pacemakerDied, .nodeKilled])
            // A node is also expelled as the result of another fault.
            if cause.candidates == [.nodeKilled] { return known == cause.candidates }
            return isMereEnd || known.count > cause.candidates.count && known.contains(where: cause.candidates.contains)
        }
        // A node that was fenced, and then cannot start, has two faults.
        if let index = near.first(where: { isVaguer($0) && !incidents[$0].has(.hostBooted) }) {
            incidents[index].restate(as: cause)
        } else if let index = near.first(where: { incidents[$0].candidates.contains(where: cause.candidates.contains) })
        {
            add(cause.consequences, to: index)
        } else {
            begin(cause)
        }
    }

    private mutating func linkDeath(_ death: Incident) {
        // Pacemaker's daemons exit when corosync has gone, and when they learn of their own fencing.
        let earlier = recent(at: death.time).first { index in
            let incident = incidents[index]
            let isOwn = incident.involved.contains(where: death.hosts.contains) || incident.involved.isEmpty
            // A planned stop explains nothing before it, nor after the next start.
            if incident.candidates == [.plannedLeave] {
                return isOwn && (1...DaemonTime.stop).contains(death.time - incident.time)
            }
            let isCause =
                incident.isDisruptive
                || !Set(incident.candidates).isDisjoint(with: [
                    .daemonDied, .plannedLeave, .configMismatch, .rejoinedEarly,
                ])
            let lostCorosync = incident.crashed.contains(where: death.hosts.contains)
            return (isCause && isOwn || lostCorosync)
                && death.time <= max(incident.lastStep, incident.until) + Self.nextStep
        }
        if let earlier {
            add(death.consequences, to: earlier, by: [Self.duringRecovery])
        } else {
            begin(death)
        }
    }

    private mutating func linkFailure(_ failure: ResourceHistory.Failure, _ resources: ResourceHistory) {
        guard let separate = incident(of: failure) else { return }
        let resource = failure.operation.resource
        let time = failure.event.time
        guard !failure.isOld else {
            begin(separate)
            return
        }
        let isMonitor = failure.operation.action == .monitor
        // A failed monitor starts a new incident, unless its node is already in trouble. Any other operation is a step
        // of some recovery.
        let ongoing = recovery(at: time) { incident in
            guard isMonitor else { return true }
            return incident.resource == nil
                && (incident.involved.contains(failure.host) || resources.isFenceDevice(resource))
        }
        let own = failuresOfResource[resource]?.last.flatMap { last in
            !isMonitor && time - last.time <= Self.longestOperation
                && resources.isDown(resource, from: last.time, until: time) ? last.index : nil
        }
        let index: Int
        // A fenced node comes back with whatever its reset left behind.
        let fenced = latestFence(of: failure.host, at: time).flatMap { fence, index in
            let back = max(fence.last, fence.boot?.time ?? .min)
            return fence.reset != nil && time - back <= Self.nextStep ? index : nil
        }
        if let earlier = own ?? ongoing ?? fenced {
            index = earlier
            add(separate.consequences, to: index, by: [Self.duringRecovery])
        } else {
            index = begin(separate)
        }
        if failure.operation.action == .stop { failedStops[failure.host] = (failure, index) }
        latestFailures[failure.host] = (failure, index)
        failuresOfResource[resource, default: []].append((time, index))
    }

    private var failedStops: [Host: (failure: ResourceHistory.Failure, index: Int)] = [:]
    private var latestFailures: [Host: (failure: ResourceHistory.Failure, index: Int)] = [:]

    // MARK: Fences

    private mutating func linkFence(_ fence: Fence) {
        let owner = owner(of: fence)
        // A request without any effect, such as that of a node which was fenced first, is not an incident.
        let hasOutcome = fence.reset != nil || fence.failure != nil
        let hasOrigin = fence.decision != nil || fence.client != nil
        let isIncident = hasOutcome || hasOrigin
        guard owner != nil || isIncident, let cause = ChainRules.fences.row(for: fence) else { return }
        let index = owner ?? begin(writer.incident(of: fence, cause))
        add(writer.steps(of: fence), to: index, by: fence.ties(hasOwner: owner != nil, isOfRing: index < ringFaults))
        if case .resourceFailed = fence.decision?.reason, incidents[index].resource != nil,
            let culprit = failedStops[fence.target] ?? latestFailures[fence.target], culprit.index == index,
            let blamed = incident(of: culprit.failure, fence: fence)
        {
            incidents[index].restate(as: blamed)
        }
        writer.advise(on: fence, in: &incidents[index])
        fencesOfHost[fence.target, default: []].append((fence, index))
    }

    private func owner(of fence: Fence) -> Int? {
        let target = fence.target
        let time = fence.begin
        if let race = fence.rival.flatMap({ latestFence(of: $0, at: time) }), race.fence.rival == target {
            return race.index
        }
        switch fence.decision?.reason {
        case .resourceFailed:
            let culprits = [failedStops[target], latestFailures[target]].compactMap { $0 }
            return culprits.first { time - $0.failure.event.time <= Self.longestOperation }?.index
        case .requested: return nil
        case nil where fence.client != nil && fence.wasMember: return nil
        default: break
        }
        let candidates = recent(at: fence.reset ?? time).filter { index in
            let incident = incidents[index]
            return incident.rank == 0 && time <= max(incident.until, incident.lastStep) + timeouts.recovery
        }
        func isLoss(_ index: Int) -> Bool {
            index < ringFaults && (incidents[index].isDisruptive || incidents[index].isLoss)
        }
        func isOwn(_ index: Int) -> Bool { incidents[index].involved.contains(target) }
        // The failure of a resource does not make its node leave the ring.
        func mayCauseIt(_ incident: Incident) -> Bool {
            incident.finding.severity != .notice && (incident.resource == nil || fence.reason != .nodeLost)
        }
        // The scheduler's log may be missing, or may only show that the node has not come back.
        let previous = latestFence(of: target, at: time).flatMap { $0.fence.rejoin ?? .max > time ? $0.index : nil }
        let own =
            candidates.first { isLoss($0) && isOwn($0) }
            ?? candidates.first { $0 >= ringFaults && isOwn($0) && mayCauseIt(incidents[$0]) }
        // Of two sides, either may be the one that is blamed.
        let other = candidates.first {
            isLoss($0) && (incidents[$0].dropped.contains(target) || incidents[$0].hosts.count != 1)
        }
        let any = fence.wasMember ? nil : candidates.first { $0 < ringFaults }
        return own ?? previous ?? other ?? any
    }

    private mutating func linkAftermath(_ consequence: Consequence) {
        let time = consequence.moment.time
        let own = consequence.hosts.compactMap { latestFence(of: $0, at: time) }.filter {
            $0.fence.rejoin ?? .max >= time - timeouts.onset
        }
        let fences = own.isEmpty ? fencesOfHost.keys.compactMap { latestFence(of: $0, at: time) } : own
        guard let index = fences.max(by: { ($0.fence.begin, $0.index) < ($1.fence.begin, $1.index) })?.index else {
            return
        }
        add([consequence], to: index)
    }

    // MARK: Resources

    private mutating func linkOutage(_ outage: ResourceHistory.Outage, _ state: EndState) {
        var outage = outage
        let time = outage.from.time
        let until = outage.end?.time ?? .max
        // A stop that was meant as a move can fail, and so can the start after it.
        let failure = failuresOfResource[outage.resource]?.from(time, by: \.time).first.flatMap {
            $0.time <= until ? $0.index : nil
        }
        let fence = latestFence(of: outage.host, at: time + Self.nextStep).flatMap { fence, index in
            // A cause precedes its effect.
            let followsLoss = !fence.wasMember && incidents[index].time <= time + ClockTime.slack
            return time <= fence.last + Self.nextStep && (outage.beginning == .nodeLost || followsLoss) ? index : nil
        }
        let own = recovery(at: time) { $0.involved.contains(outage.host) }
        let fault =
            outage.isDisabled
            ? nil : outage.beginning == .failed ? failure : fence ?? own ?? recovery(at: time) ?? failure
        let rule = ChainRules.outages.row(for: (outage, state))
        guard let index = fault ?? rule.map({ begin(writer.incident(of: outage, state, $0)) }) else { return }
        // Clients lose a service with its node, however much later that node stops it.
        if index == fault, incidents[index].isLoss, incidents[index].hosts.contains(outage.host) {
            outage.beginning = .nodeLost
        }
        add(writer.steps(of: outage, since: incidents[index].time, state: state), to: index)
        if let probe = outage.missingAgent, state == .down { add([writer.quote(probe, as: .agentError)], to: index) }
    }

    // MARK: Circumstances

    /// Adds a line to the incident that it may explain, or else reports it separately.
    private mutating func linkCircumstance(_ line: Int) {
        let event = events[line]
        let host = roster[event]
        func following(within span: Int64, where fits: (Incident) -> Bool) -> Int? {
            recent(at: event.time + span).last {
                event.time <= incidents[$0].lastStep + ClockTime.slack && fits(incidents[$0])
            }
        }
        switch event.kind {
        case .trouble, .watchdogStarved, .cman(.quorumDiskFailed):
            // Pacemaker finds a high load on any busy node.
            if event.kind != .trouble(.highLoad),
                let index = following(within: timeouts.recovery, where: { $0.rank == 0 && $0.involved.contains(host) })
            {
                let link = Fault.Reason("hostTroubleCameFirst", "the host reported trouble shortly before")
                add([writer.quote(event, as: .hostTrouble)], to: index, by: [link])
            } else if let incident = incident(ofLine: line, ChainRules.circumstances) {
                begin(incident)
            }
        case .pacemaker(.agentError(let resource)):
            let next = failuresOfResource[resource]?.from(event.time - ClockTime.resolution, by: \.time).first
            guard let next, next.time - event.time <= Self.nextStep else { return }
            add([writer.quote(event, as: .agentError)], to: next.index)
        case .pacemaker(.administration), .pacemaker(.disabled):
            guard
                let index = following(
                    within: Self.nextStep,
                    where: { $0.resource != nil && $0.time >= event.time - ClockTime.slack }
                )
            else { return }
            add([writer.quote(event, as: .administration)], to: index)
        case .pacemaker(.fencingBlocked):
            // A node without quorum logs this too, and is fenced by the quorate partition.
            guard let index = recovery(at: event.time), !incidents[index].has(.nodeFenced) else { return }
            add([writer.quote(event, as: .fenceDecided)], to: index)
        case .pacemaker(.maintenance), .pacemaker(.notInstalled):
            if let incident = incident(ofLine: line, ChainRules.circumstances) { begin(incident) }
        default: break
        }
    }
}

extension ResourceHistory {
    /// The time by which a failure is ordered. A recovery can be quicker than the logs' clocks are exact, but a start
    /// elsewhere always follows the monitor that failed.
    fileprivate func rank(of failure: Failure) -> Int64 {
        let time = failure.event.time
        guard failure.operation.action == .start else { return time }
        let monitor = failures.from(time, by: \.event.time).prefix(Incident.listLimit).first {
            $0.operation.action == .monitor && $0.operation.resource == failure.operation.resource
                && $0.event.host != failure.event.host && $0.event.time - time <= ClockTime.resolution
        }
        return monitor.map { $0.event.time + 1 } ?? time
    }

    /// Whether a single outage covers the whole interval.
    fileprivate func isDown(_ resource: String, from: Int64, until: Int64) -> Bool {
        outages[..<outages.from(from + 1, by: \.from.time).startIndex].suffix(256).contains {
            $0.resource == resource && $0.end?.time ?? .max >= until
        }
    }
}
