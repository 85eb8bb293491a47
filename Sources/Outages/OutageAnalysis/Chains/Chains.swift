import ClusterLogs
import Reporting

/// Attaches failures, fences and outages to the incident that caused them, or starts a new incident. `ChainWriter`
/// supplies the text.
struct Chains {
    /// The faults of the ring in order of time, and then the other incidents as they were found.
    private(set) var incidents: [Incident]
    private let ringFaults: Int
    private let log: ClusterLog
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

    init(_ faults: [Incident], _ log: ClusterLog, _ roster: Roster, _ wording: Wording, _ timeouts: Timeouts) {
        incidents = faults.sorted { $0.time < $1.time }
        ringFaults = faults.count
        self.log = log
        self.roster = roster
        self.timeouts = timeouts
        writer = ChainWriter(roster: roster, wording: wording)
    }

    mutating func link(_ fences: [Fence], _ resources: ResourceHistory, aftermath: [Consequence]) {
        enum Link {
            case death(LogEvent, String)
            case failure(ResourceHistory.Failure)
            case fence(Fence)
        }
        var links: [(time: Int64, link: Link)] = resources.failures.map { ($0.event.time, .failure($0)) }
        for event in log.events {
            if case .pacemaker(.daemonDied(let name)) = event.kind { links.append((event.time, .death(event, name))) }
        }
        links += fences.map { ($0.begin, .fence($0)) }
        for (_, link) in links.sorted(by: { $0.time < $1.time }) {
            switch link {
            case .death(let event, let name): linkDeath(of: name, event)
            case .failure(let failure): linkFailure(failure, resources)
            case .fence(let fence): linkFence(fence)
            }
        }
        for consequence in aftermath { linkAftermath(consequence) }
        for outage in resources.outages { linkOutage(outage) }
        for event in log.events { linkCircumstance(event) }
    }

    // MARK: Finding incidents

    /// The incidents that have begun by `time`, the latest first.
    private func recent(at time: Int64) -> [Int] {
        let limit = time + Episode.slack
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

    private mutating func add(_ steps: [Consequence], to index: Int, by rule: Rule.Name? = nil) {
        incidents[index].add(steps)
        if let rule, !incidents[index].rules.contains(rule) { incidents[index].rules.append(rule) }
    }

    // MARK: Triggers

    private mutating func linkDeath(of daemon: String, _ event: LogEvent) {
        let host = roster[event]
        let step = writer.death(of: daemon, event)
        // Pacemaker's daemons exit when corosync has gone, and when they learn of their own fencing.
        let earlier = recent(at: event.time).first { index in
            let incident = incidents[index]
            let isCause =
                incident.isDisruptive
                || !Set(incident.candidates).isDisjoint(with: [.daemonDied, .plannedLeave, .configMismatch])
            let isOwn = incident.involved.contains(host) || incident.involved.isEmpty
            return isCause && isOwn && event.time <= max(incident.lastStep, incident.until) + Self.nextStep
        }
        if let earlier {
            add([step], to: earlier, by: .failureDuringRecovery)
        } else {
            begin(writer.incident(ofDeath: step))
        }
    }

    private mutating func linkFailure(_ failure: ResourceHistory.Failure, _ resources: ResourceHistory) {
        let step = writer.failure(failure)
        let resource = failure.operation.resource
        let time = failure.event.time
        guard !failure.isOld else {
            begin(writer.incident(of: failure, step))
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
        if let earlier = own ?? ongoing {
            index = earlier
            add([step], to: index, by: .failureDuringRecovery)
        } else {
            index = begin(writer.incident(of: failure, step))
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
        let isIncident = (hasOutcome || hasOrigin) && !fence.isPresumed
        guard owner != nil || isIncident else { return }
        let index = owner?.index ?? begin(writer.incident(of: fence))
        let rule =
            fence.decision != nil
            ? Rule.Name.schedulerGaveTheReason : fence.client != nil ? .clientAskedForTheFence : nil
        add(writer.steps(of: fence), to: index, by: owner?.rule ?? rule)
        if fence.reset != nil, index < ringFaults {
            add([], to: index, by: fence.isPresumed ? .restartMayBeFencing : .fenceEndsTheEvidence)
        }
        if fence.rival != nil { add([], to: index, by: .requestsCrossed) }
        if case .resourceFailed = fence.decision?.reason, incidents[index].resource != nil,
            let culprit = failedStops[fence.target] ?? latestFailures[fence.target], culprit.index == index
        {
            writer.blame(culprit.failure, for: fence, in: &incidents[index])
        }
        writer.advise(on: fence, in: &incidents[index])
        fencesOfHost[fence.target, default: []].append((fence, index))
    }

    private func owner(of fence: Fence) -> (index: Int, rule: Rule.Name)? {
        let target = fence.target
        let time = fence.begin
        if let race = fence.rival.flatMap({ latestFence(of: $0, at: time) }), race.fence.rival == target {
            return (race.index, .requestsCrossed)
        }
        switch fence.decision?.reason {
        case .resourceFailed:
            let culprits = [failedStops[target], latestFailures[target]].compactMap { $0 }
            return culprits.first { time - $0.failure.event.time <= Self.longestOperation }.map {
                ($0.index, .schedulerGaveTheReason)
            }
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
        // The scheduler's log may be missing, or may only show that the node has not come back.
        let previous = latestFence(of: target, at: time).flatMap { $0.fence.rejoin ?? .max > time ? $0.index : nil }
        let own =
            candidates.first { isLoss($0) && isOwn($0) }
            ?? candidates.first { $0 >= ringFaults && isOwn($0) && incidents[$0].isDisruptive }
        // Of two sides, either may be the one that is blamed.
        let other = candidates.first {
            isLoss($0) && (incidents[$0].dropped.contains(target) || incidents[$0].hosts.count != 1)
        }
        let any = fence.wasMember ? nil : candidates.first { $0 < ringFaults }
        return (own ?? previous ?? other ?? any).map { ($0, .fenceFollowsTheLoss) }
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

    private mutating func linkOutage(_ outage: ResourceHistory.Outage) {
        let time = outage.from.time
        let until = outage.end?.time ?? .max
        // A stop that was meant as a move can fail, and so can the start after it.
        let failure = failuresOfResource[outage.resource]?.from(time, by: \.time).first.flatMap {
            $0.time <= until ? $0.index : nil
        }
        let fence = latestFence(of: outage.host, at: time + Self.nextStep).flatMap { fence, index in
            time <= fence.last + Self.nextStep && (outage.beginning == .nodeLost || !fence.wasMember) ? index : nil
        }
        let own = recovery(at: time) { $0.involved.contains(outage.host) }
        let owner =
            outage.beginning == .failed
            ? failure : fence ?? own ?? recovery(at: time) ?? failure ?? plannedStop(of: outage.host, at: time)
        let index = owner ?? begin(writer.incident(ofPlanned: outage))
        let hasAllLogs = log.hosts.count > 1 && log.hosts.count >= roster.members.count
        add(writer.steps(of: outage, since: incidents[index].time, hasAllLogs: hasAllLogs), to: index)
    }

    /// Pacemaker stops its resources before corosync leaves.
    private func plannedStop(of host: Host, at time: Int64) -> Int? {
        recent(at: time + timeouts.recovery).last { index in
            incidents[index].candidates == [.plannedLeave] && incidents[index].involved.contains(host)
                && incidents[index].time >= time - Self.nextStep
        }
    }

    // MARK: Circumstances

    /// Adds a line to the incident that it may explain, or else reports it separately.
    private mutating func linkCircumstance(_ event: LogEvent) {
        let host = roster[event]
        func following(within span: Int64, where fits: (Incident) -> Bool) -> Int? {
            recent(at: event.time + span).last {
                event.time <= incidents[$0].lastStep + Episode.slack && fits(incidents[$0])
            }
        }
        switch event.kind {
        case .trouble(let trouble):
            if let index = following(within: timeouts.recovery, where: { $0.rank == 0 && $0.involved.contains(host) }) {
                add([writer.quote(event, as: .hostTrouble)], to: index, by: .hostTroubleCameFirst)
            } else if let incident = writer.incident(of: trouble, event) {
                begin(incident)
            }
        case .watchdogStarved:
            guard following(within: timeouts.recovery, where: { $0.rank == 0 && $0.involved.contains(host) }) == nil
            else { return }
            begin(writer.incident(ofStarvedWatchdog: event))
        case .pacemaker(.agentError(let resource)):
            let next = failuresOfResource[resource]?.from(event.time - ClockTime.resolution, by: \.time).first
            guard let next, next.time - event.time <= Self.nextStep else { return }
            add([writer.quote(event, as: .agentError)], to: next.index)
        case .pacemaker(.administration):
            guard
                let index = following(
                    within: Self.nextStep,
                    where: { $0.resource != nil && $0.time >= event.time - Episode.slack }
                )
            else { return }
            add([writer.quote(event, as: .administration)], to: index)
        case .pacemaker(.fencingBlocked):
            // A node without quorum logs this too, and is fenced by the quorate partition.
            guard let index = recovery(at: event.time), !incidents[index].has(.nodeFenced) else { return }
            add([writer.quote(event, as: .fenceDecided)], to: index)
        case .pacemaker(.maintenance(isOn: true)): begin(writer.incident(ofMaintenance: event))
        default: break
        }
    }
}

extension ResourceHistory {
    /// Whether a single outage covers the whole interval.
    fileprivate func isDown(_ resource: String, from: Int64, until: Int64) -> Bool {
        outages[..<outages.from(from + 1, by: \.from.time).startIndex].suffix(256).contains {
            $0.resource == resource && $0.end?.time ?? .max >= until
        }
    }
}
