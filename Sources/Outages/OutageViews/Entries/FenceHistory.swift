import ClusterLogs
import OutageLedger

/// Merges the fencing reports in logs and packets into one `Fence` for each attempt, however many nodes report it.
struct FenceHistory {
    /// Sorted by start time.
    private(set) var fences: [Fence] = []

    private enum Step {
        case decided(LogEvent, PacemakerEvent.FenceReason)
        case requested
        case client(String, isInResult: Bool = false)
        case failed(Fence.Result)
        case succeeded(Fence.Result)
        case watchdog(LogEvent)
        /// The ring has dropped the node.
        case lost
        /// Pacemaker's daemons also say so if only the node's Pacemaker has gone, and its corosync is still a member.
        case lostToPacemaker
        case booted
        case joined(with: [Host])

        /// The line with a result also names the client.
        var isOfResult: Bool {
            switch self {
            case .succeeded: true
            case .client(_, let isInResult): isInResult
            default: false
            }
        }
    }

    private typealias Report = (target: Host, sighting: Sighting, step: Step)

    private let analysis: CaptureAnalysis
    private let roster: Roster
    private let timeouts: Timeouts
    private let eventsOfHost: [Host: [LogEvent]]
    /// The latest fence of each host, until the host is a member again.
    private var current: [Host: Int] = [:]
    private var lost: Set<Host> = []
    /// Those of `lost` for which there is only Pacemaker's word.
    private var lostToPacemaker: Set<Host> = []

    /// Pacemaker tries again at least at each `cluster-recheck-interval`, which is 15 minutes by default.
    private static let retryInterval = 20 * 60 * Span.second
    /// A large server takes this long from its reset to its first log line.
    private static let longestBoot = 10 * 60 * Span.second
    /// Reports of one result, and the last lines of a host, can be this late by the logs' clocks.
    private static let skew = 3 * Span.second
    /// A watchdog fires within this time of the last warning: SAP HANA's clusters on Azure wait 60 s.
    private static let watchdogTimeout = 60 * Span.second

    init(_ analysis: CaptureAnalysis, _ draft: Ledger.Draft, _ roster: Roster) {
        self.analysis = analysis
        self.roster = roster
        timeouts = draft.timeouts
        eventsOfHost = Dictionary(grouping: analysis.log.events) { roster[$0] }
        var reports = analysis.log.events.compactMap(report) + capturedReports
        for ring in draft.rings {
            reports += ring.left.map { ($0, Sighting(ring.moment), .lost) }
            // The first ring that a node logs after its start lists the other nodes as joined.
            if !ring.joined.isEmpty, ring.members.count > 1 {
                reports += ring.members.map { ($0, Sighting(ring.moment), .joined(with: ring.members)) }
            }
        }
        // A node that is alone sends no packets, so the ring in which it fences is not captured.
        for contact in draft.contacts
        where contact.state == .silent && contact.link == nil && draft.sight.writers.isEmpty && draft.members.count == 2
        {
            reports.append((contact.from, contact.since, .lost))
        }
        // A closed port only allows for a boot. Like a line in a log, a fresh start shows that the old corosync is gone.
        for start in draft.events where start.kind == .started && analysis.log.events.isEmpty {
            reports.append((start.host, start.sighting, .booted))
        }
        for report in reports.sorted(by: { $0.sighting.time < $1.sighting.time }) { process(report) }
        findRaces()
        let agentErrors = analysis.log.events.filter { $0.kind == .fenceAgentError }
        for (index, fence) in fences.enumerated() {
            fences[index].reset = reset(by: fence)
            fences[index].agentError = agentErrors.from(fence.begin - Self.skew, by: \.time).prefix(1).first {
                $0.time <= fence.last
            }
        }
        fences = fences.filter { !wasDiscarded($0, draft.rings) }
    }

    private func report(_ event: LogEvent) -> Report? {
        var sighting = Sighting(event, roster)
        let result = Fence.Result(sighting: sighting, text: event.text)
        switch event.kind {
        case .pacemaker(.fenceDecided(let target, let reason)):
            return (roster[name: target], sighting, .decided(event, reason))
        case .pacemaker(.fenceClient(let target, let client, let origin)):
            if let origin { sighting.host = roster[name: origin] }
            return (roster[name: target], sighting, .client(client, isInResult: origin != nil))
        case .fencing(let target, .requested): return (roster[name: target], sighting, .requested)
        case .fencing(let target, .failed): return (roster[name: target], sighting, .failed(result))
        case .fencing(let target, .succeeded): return (roster[name: target], sighting, .succeeded(result))
        case .pacemaker(.toldFenced): return (roster[event], sighting, .succeeded(result))
        case .pacemaker(.peer(let name, let isMember)):
            let peer = roster[name: name]
            guard peer != roster[event] else { return nil }
            return (peer, sighting, isMember ? .joined(with: [roster[event], peer]) : .lostToPacemaker)
        case .selfFenced: return (roster[event], sighting, .watchdog(event))
        case .watchdogStarved where isLastWord(event): return (roster[event], sighting, .watchdog(event))
        case .booted, .started: return (roster[event], sighting, .booted)
        default: return nil
        }
    }

    /// Whether a host's log ends, or goes on with a boot, soon after this line.
    private func isLastWord(_ event: LogEvent) -> Bool {
        let later = eventsOfHost[roster[event]]?.from(event.time, by: \.time) ?? []
        let deadline = event.time + Self.watchdogTimeout
        if let next = later.prefix(1000).first(where: { $0.time > deadline || $0.kind.isStart }) {
            return next.kind.isStart
        }
        return analysis.log.hosts.first { $0.name == event.host }?.last ?? 0 <= deadline
    }

    private var capturedReports: [Report] {
        func host(_ name: [UInt8]) -> Host { roster[name: String(decoding: name, as: UTF8.self)] }
        var reports: [Report] = analysis.fencing.requests.map {
            (host($0.target), Sighting($0.moment, by: .node($0.by)), .requested)
        }
        // A capture can begin after the ring has dropped a node.
        let ring = analysis.membership.first?.members.map(Host.node) ?? []
        let isRingKnown = ring.count == analysis.rotations.firstRingSize
        for (target, request) in Dictionary(reports.map { ($0.target, $0.sighting.time) }, uniquingKeysWith: min) {
            let heard = roster.addresses[target]?.compactMap { analysis.traffic[$0]?.first?.time }.min()
            let isOutside = analysis.rotations.ringSize == nil || isRingKnown && !ring.contains(target)
            if isOutside || heard ?? .max > request, let start = analysis.recording.first {
                reports.insert((target, Sighting(start), .lost), at: 0)
            }
        }
        for attempt in analysis.fencing.attempts where attempt.action != Array("on".utf8) {
            let result = Fence.Result(sighting: Sighting(attempt.moment, by: host(attempt.origin)), attempt: attempt)
            let client = String(decoding: attempt.client.prefix { $0 != UInt8(ascii: ".") }, as: UTF8.self)
            if !client.isEmpty, !PacemakerEvent.isOwnDaemon(client) {
                reports.append((host(attempt.target), result.sighting, .client(client)))
            }
            reports.append(
                (host(attempt.target), result.sighting, attempt.hasSucceeded ? .succeeded(result) : .failed(result))
            )
        }
        for report in analysis.fencing.reports {
            let result = Fence.Result(sighting: Sighting(report.moment, by: .node(report.by)), report: report)
            reports.append((.node(report.target), result.sighting, .succeeded(result)))
        }
        return reports
    }

    private mutating func process(_ report: Report) {
        let (target, sighting, step) = report
        switch step {
        case .lostToPacemaker: if lost.insert(target).inserted { lostToPacemaker.insert(target) }
        case .lost:
            lost.insert(target)
            guard lostToPacemaker.remove(target) != nil, let index = current[target] else { return }
            // The clocks need no allowance if a line says that only Pacemaker had gone.
            let slack = hasLostOnlyPacemaker(fences[index]) ? 0 : ClockTime.slack
            let isLater = sighting.time - fences[index].begin > slack
            if isLater, fences[index].decision?.reason != .nodeLost { fences[index].wasMember = true }
        case .joined(let members):
            // Fenced nodes that meet only each other are not back, unless they are the majority.
            guard members.contains(where: { current[$0] == nil }) || 2 * members.count > roster.members.count else {
                return
            }
            lostToPacemaker.remove(target)
            // A ring that another node joins is irrelevant to a node that was never dropped and is still to be fenced.
            guard lost.remove(target) != nil || current[target].map({ fences[$0].boot != nil }) == true,
                let index = current[target]
            else { return }
            fences[index].rejoin = sighting.time
            // Fencing still goes ahead if the node has rejoined on its own.
            if fences[index].success != nil || fences[index].boot != nil { current[target] = nil }
        case .booted:
            guard let index = current[target], fences[index].boot == nil else { return }
            fences[index].boot = sighting
        default:
            let index = fence(for: report)
            fences[index].last = sighting.time
            Self.note(step, sighting, in: &fences[index])
        }
    }

    private func hasLostOnlyPacemaker(_ fence: Fence) -> Bool {
        let lines = eventsOfHost[fence.target]?.from(fence.begin - Self.skew, by: \.time) ?? []
        return fence.decision?.reason == .pacemakerLost
            || lines.prefix { $0.time <= fence.begin }.contains {
                if case .pacemaker(.daemonDied) = $0.kind { true } else { false }
            }
    }

    /// A scheduler that runs while two nodes are meeting can decide on a fence, which its controller then discards.
    private func wasDiscarded(_ fence: Fence, _ rings: [Ring]) -> Bool {
        guard fence.isPending, fence.request == nil, fence.client == nil, let (event, reason) = fence.decision,
            [.unseen, .pacemakerLost, .nodeLost, .other].contains(reason),
            analysis.log.hosts.contains(where: { $0.name == event.host && $0.hasManagerLines && $0.last > fence.last })
        else { return false }
        let pair: Set = [fence.target, roster[event]]
        let views = rings.from(fence.begin - Self.skew, by: \.moment.time).prefix {
            $0.moment.time <= fence.begin + Self.skew
        }
        guard let view = views.last, fence.last - fence.begin <= Self.skew else { return false }
        return pair.isSubset(of: view.members) && !pair.isDisjoint(with: view.joined)
    }

    /// The fence that a report belongs to, which may be a new one.
    private mutating func fence(for report: Report) -> Int {
        let time = report.sighting.time
        if let index = current[report.target], time - fences[index].last <= Self.retryInterval {
            let success = fences[index].success?.sighting.time ?? .max
            switch report.step {
            case .decided, .requested, .watchdog: if time - Self.skew <= success { return index }
            default: return index
            }
        }
        // Nodes that were apart learn of a result when they meet again.
        if report.step.isOfResult,
            let index = fences.indices.suffix(16).last(where: { fences[$0].target == report.target }),
            let rejoin = fences[index].rejoin, time - rejoin <= timeouts.onset
        {
            return index
        }
        current[report.target] = fences.count
        fences.append(Fence(of: report.target, at: time, wasMember: !lost.contains(report.target)))
        return fences.count - 1
    }

    private static func note(_ step: Step, _ sighting: Sighting, in fence: inout Fence) {
        switch step {
        case .decided(let event, let reason):
            if fence.decision == nil || fence.decision?.reason == .other && reason != .other {
                fence.decision = (event, reason)
            }
        case .requested: fence.request = fence.request ?? sighting
        case .client(let name, _): fence.client = fence.client ?? (name, sighting)
        case .watchdog(let event): fence.watchdog = fence.watchdog ?? event
        case .failed(let result):
            guard fence.success == nil else { return }
            fence.failures += 1
            fence.failure = fence.failure ?? result
        case .succeeded(let result):
            guard fence.success == nil else { return }
            fence.success = result
            if fence.boot == nil { fence.rejoin = nil }
        case .lost, .lostToPacemaker, .joined, .booted: break
        }
    }

    /// Two nodes that request each other's fencing can both lose power. At most one survives to log a result.
    private mutating func findRaces() {
        func wasCarriedOut(_ fence: Fence) -> Bool {
            let hasBooted = fence.boot.map { $0.time - fence.last <= Self.longestBoot } ?? false
            return fence.failure == nil && fence.request?.line != nil && (fence.success != nil || hasBooted)
        }
        for one in fences.indices where wasCarriedOut(fences[one]) {
            for other in fences.indices.dropFirst(one + 1).prefix(8) where wasCarriedOut(fences[other]) {
                let followsResult = fences[one].success.map { $0.sighting.time < fences[other].begin } ?? false
                guard !followsResult, fences[one].request?.host == fences[other].target,
                    fences[other].request?.host == fences[one].target,
                    fences[other].begin - fences[one].begin <= timeouts.recovery
                else { continue }
                fences[one].rival = fences[other].target
                fences[other].rival = fences[one].target
            }
        }
    }

    /// When the power went off: after the request and the node's last activity, and before the result.
    private func reset(by fence: Fence) -> Int64? {
        let hasBooted =
            fence.failure == nil && fence.request != nil
            && fence.boot.map { $0.time - fence.last <= Self.retryInterval } == true
        guard fence.success != nil || fence.watchdog != nil || fence.rival != nil || hasBooted else { return nil }
        let success = fence.success?.sighting.time
        // After a failure, a later attempt or an administrator reset the node.
        let asked =
            fence.failure == nil ? fence.request?.time ?? fence.watchdog?.time ?? fence.decision?.event.time : nil
        let earliest = asked ?? success ?? fence.begin
        let latest = min(success ?? fence.last + timeouts.recovery, (fence.boot?.time ?? .max) - 1)
        let lines = eventsOfHost[fence.target]?.from(earliest, by: \.time).prefix { $0.time <= latest } ?? []
        var signs = lines.prefix { !$0.kind.isStart }.suffix(1).map(\.time)
        for address in roster.addresses[fence.target] ?? [] {
            let silences = analysis.traffic[address]?.gaps.compactMap(\.before?.time) ?? []
            signs += silences.from(earliest) { $0 }.prefix(1).filter { $0 <= latest }
        }
        return min((signs + [earliest]).max() ?? earliest, max(latest, fence.begin))
    }
}

extension LogEvent.Kind {
    /// Whether it is among the first lines after a reset.
    package var isStart: Bool {
        if case .started = self { true } else { self == .booted }
    }
}
