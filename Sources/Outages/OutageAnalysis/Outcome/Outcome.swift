import ClusterLogs
import OutageCauses
import OutageLedger
import OutageViews

/// How a node or a service is at the end of the input, the worst first.
enum EndState: Comparable {
    case down, unknown
    /// With evidence that this was intended.
    case stopped
    case running
}

/// An end state, and what shows it.
struct Fate {
    var state: EndState
    var text: String
    var sighting: Sighting?
    /// Whether it went away, and the input shows neither its return nor an intent.
    let isMissing: Bool
    /// Whether all that shows it is that other nodes lost this one.
    var isHearsay = false

    init(_ state: EndState, _ text: String, _ sighting: Sighting?, isMissing: Bool = false) {
        self.isMissing = isMissing || state == .down
        self.state = state
        self.text = text
        self.sighting = sighting
    }

    var time: Int64 { sighting?.time ?? 0 }
}

/// The state of each node and service at the end of the input. It needs no knowledge of causes.
struct Outcome {
    let nodes: [Host: Fate]
    private(set) var services: [String: Fate] = [:]
    /// The outages that left a service missing.
    private(set) var lasting: [ResourceHistory.Outage] = []

    private let roster: Roster
    private let hasAllLogs: Bool
    /// Where the logs end of the nodes that may still run a service.
    private let logEnds: [(host: Host, time: Int64)]
    /// Whether the resource manager was stopped on every node that has a log.
    private let isShutDown: Bool
    /// Until when a capture would have shown a start.
    private let capturedUntil: Int64

    /// The DC begins the next action within this time.
    private static let nextAction = 3 * Span.second
    /// The default timeout of an operation.
    private static let longestStart = 20 * Span.second

    init(_ analysis: CaptureAnalysis, _ events: [LogEvent], _ outline: Outline, _ resources: ResourceHistory) {
        let fates = NodeFates(analysis, events, outline)
        let writers = analysis.log.hosts.map { outline.roster[$0] }
        roster = outline.roster
        var ends = outline.bridge?.fates(besides: fates.all, analysis) ?? fates.all
        // Such a kernel goes on sending HELLOs.
        for (node, crash) in analysis.legacy.strayVotes.crashes where !crash.hasRejoined {
            ends[.node(node)] = Fate(.down, "received a packet that crashes kernel cman", Sighting(crash.received))
        }
        nodes = ends
        hasAllLogs = writers.count > 1 && writers.count >= outline.roster.members.count
        logEnds = zip(writers, analysis.log.hosts.map(\.last)).filter { [nodes] host, _ in
            nodes[host]?.state != .down && nodes[host]?.state != .stopped
        }
        isShutDown = !writers.isEmpty && writers.allSatisfy(fates.isShuttingDown)
        capturedUntil = outline.ledger.rings.last?.members.count == 1 ? 0 : analysis.recording.last?.time ?? 0
        for (resource, runs) in Dictionary(grouping: resources.runs, by: \.resource)
        where !resources.isFenceDevice(resource) {
            services[resource] = fate(of: runs, outline)
        }
        for outage in resources.outages where outage.end == nil && !outage.isOfInstance {
            let state = state(after: outage)
            let early = logsThatEnd(before: outage)
            let loss =
                outage.beginning == .nodeLost
                ? "lost" : outage.beginning == .failed ? "failed" : outage.needsPromotion ? "demoted" : "stopped"
            let sequel =
                switch state {
                case .stopped: outage.isDisabled ? "by an administrator" : "with the whole cluster"
                case .down: "and not \(outage.needsPromotion ? "promoted" : "started") again"
                case .unknown where hasAllLogs && !early.isEmpty:
                    "and the log\(early.count > 1 ? "s" : "") of \(outline.wording.hosts(early)) "
                        + "end\(early.count > 1 ? "" : "s") too early to show a recovery"
                case .running, .unknown: "and the input shows no recovery"
                }
            let text = "\(loss) on \(outline.wording.host(outage.host)), \(sequel)"
            let hasFailed = outage.beginning != .stopped || outage.lastFailure != nil || outage.missingAgent != nil
            let isMissing =
                state == .unknown
                && (hasFailed || hasAllLogs && early.isEmpty && outage.hasStopped
                    || wouldShowStart(after: outage, analysis, outline))
            let fate = Fate(state, text, Sighting(outage.from, outline.roster), isMissing: isMissing)
            services[outage.resource] = fate
            if fate.isMissing { lasting.append(outage) }
        }
    }

    /// A node that has left sees no messages, and one that is alone sends none.
    private func wouldShowStart(after outage: ResourceHistory.Outage, _ analysis: CaptureAnalysis, _ outline: Outline)
        -> Bool
    {
        let time = outage.latest.time
        let view = outline.ledger.rings.from(time, by: \.moment.time).first { $0.members.count == 1 }
        let hasLeave = analysis.membership.leaves.all.last?.moment.time ?? 0 > time
        let end = view?.moment.time ?? analysis.recording.last?.time ?? 0
        return outage.from.frame != nil && !hasLeave && end - time >= Self.nextAction
    }

    private func fate(of runs: [ResourceHistory.Run], _ outline: Outline) -> Fate {
        let live = runs.filter { run in
            guard let node = nodes[run.host], node.state != .running else { return run.until == nil }
            let isMerelyUnseen = node.state == .unknown && node.sighting == nil
            return run.until == nil && isMerelyUnseen
        }
        guard let start = live.last?.start else {
            return Fate(.unknown, "last seen on \(outline.wording.hosts(runs.suffix(1).map(\.host)))", nil)
        }
        return Fate(
            .running,
            "on \(outline.wording.hosts(Set(live.map(\.host)).sorted()))",
            Sighting(start, outline.roster)
        )
    }

    func state(after outage: ResourceHistory.Outage) -> EndState {
        guard outage.end == nil else { return .running }
        guard outage.hasStopped, !outage.isOfInstance else { return .unknown }
        if outage.isDisabled { return .stopped }
        if outage.from.frame != nil {
            // Packets do not show the scheduler's decisions.
            let hasFault = outage.lastFailure != nil || outage.missingAgent != nil
            return hasFault && capturedUntil - outage.latest.time >= Self.nextAction ? .down : .unknown
        }
        if isShutDown, outage.beginning == .stopped, outage.lastFailure == nil {
            return hasAllLogs ? .stopped : .unknown
        }
        let hasObstacle = outage.lastFailure != nil || lacksAgentAtDestination(outage)
        guard hasAllLogs, logsThatEnd(before: outage).isEmpty || lacksAgentAtDestination(outage) else {
            // A scheduler without quorum does not know what the other side runs.
            let lacksQuorum = outage.plans.last?.text.contains("no quorum") ?? false
            return outage.isGivenUp && !lacksQuorum ? .down : .unknown
        }
        return outage.isGivenUp || !outage.isPending || hasObstacle ? .down : .unknown
    }

    /// The nodes that could have started the service after their logs' last lines.
    private func logsThatEnd(before outage: ResourceHistory.Outage) -> [Host] {
        let time = max(outage.lastStop ?? 0, outage.latest.time)
        var destination: Host?
        if outage.isStartAwaited, case .pacemaker(.planned(let plan))? = outage.plans.last?.kind {
            destination = roster[name: plan.destination ?? plan.node]
        }
        let banned = Set(
            outage.plans.compactMap { plan -> Host? in
                guard case .pacemaker(.thresholdReached(_, let node)) = plan.kind else { return nil }
                return roster[name: node]
            }
        )
        let candidates = logEnds.filter { !banned.contains($0.host) }
        // A start takes time, so the log of its node has to go on for longer.
        return candidates.filter { $0.time <= time + ($0.host == destination ? Self.longestStart : 0) }.map(\.host)
            .sorted()
    }

    private func lacksAgentAtDestination(_ outage: ResourceHistory.Outage) -> Bool {
        guard case .pacemaker(.planned(let plan))? = outage.plans.last?.kind else { return outage.missingAgent != nil }
        return outage.missingAgent.map(roster.place) == roster[name: plan.destination ?? plan.node]
    }
}
