import ClusterLogs
import OutageLedger
import OutageViews

/// Follows each resource through Pacemaker's lines: where it ran, where it failed, and when it was down.
struct ResourceHistory {
    struct Failure {
        var operation: PacemakerEvent.Operation
        var host: Host
        var event: LogEvent
        /// Whether it is known only from the scheduler's failure record, and happened long before that line.
        var isOld = false
        /// The first error that the agent logged before it.
        var agentError: LogEvent?

        /// How a result ends that says no more than that the action failed.
        private static let bareResults = [
            "error", "error)", "error (1)", "error occurred", "status 1", "not installed",
        ]

        private var result: String { if case .failed(let text) = operation.outcome { text.lowercased() } else { "" } }

        var hasReason: Bool { !Self.bareResults.contains(where: result.hasSuffix) }

        /// Agents also report a missing file as "not installed". A missing program is a "Setup problem".
        var lacksAgent: Bool {
            result.hasPrefix("not installed") && agentError?.text.contains("Setup problem") != false
        }
    }

    /// A time in which a resource ran nowhere, or had no promoted instance.
    struct Outage {
        enum Beginning {
            /// At a stop or a demotion.
            case stopped
            /// At a failure, or some time before a monitor noticed it.
            case failed
            /// At some time after the fault of its node.
            case nodeLost
        }

        let resource: String
        /// Where it had run.
        let host: Host
        var beginning: Beginning
        var from: LogEvent
        var needsPromotion = false
        /// Whether it is only one instance of a clone that is down.
        var isOfInstance = false
        /// The start or promotion that ended it.
        var end: LogEvent?
        /// The scheduler's decisions in the meantime.
        var plans: [LogEvent] = []
        /// Whether a stop has succeeded since, so that the resource surely did not run on.
        var hasStopped = false
        var lastStop: Int64?
        /// Whether the scheduler's latest decision is to leave the resource stopped.
        var isGivenUp = false
        /// Whether that decision is to start it.
        var isPending = false
        /// Whether an administrator disabled it.
        var isDisabled = false
        var lastFailure: LogEvent?
        /// The probe that keeps it from another node.
        var missingAgent: LogEvent?
        /// The change on its node that came before the decision to stop it.
        var attributeChange: LogEvent?

        /// Whether no operation has failed since the scheduler decided to start it.
        var isStartAwaited: Bool { isPending && plans.last?.time ?? 0 >= lastFailure?.time ?? 0 }

        var latest: LogEvent { [from, plans.last, lastFailure].compactMap { $0 }.max { $0.time < $1.time } ?? from }
    }

    /// A time in which a resource ran on a host.
    struct Run {
        let resource: String
        let host: Host
        /// Nil before the start and after the end of the logs.
        var from: Int64?
        var until: Int64?
        var start: LogEvent?
    }

    /// All in order of time.
    private(set) var failures: [Failure] = []
    private(set) var outages: [Outage] = []
    private(set) var runs: [Run] = []

    private struct Instance: Hashable {
        let resource: String
        /// Nil for the resource as a whole.
        let host: Host?
    }

    private let roster: Roster
    private let fencesOfHost: [Host: [Fence]]
    private var clones: Set<String> = []
    private var devices: Set<String> = []
    private var promoted: [String: Host] = [:]
    private var openOutages: [Instance: Int] = [:]
    private var openRuns: [Instance: Int] = [:]
    private var latestRuns: [String: Int] = [:]
    private var hasRun: Set<Instance> = []
    private var latestFailures: [Instance: [PacemakerEvent.Action: Int]] = [:]
    private var latestPlans: [String: (step: PacemakerEvent.Plan.Step, event: LogEvent)] = [:]
    private var agentErrors: [Instance: LogEvent] = [:]
    private var failCounts: [Instance: Failure] = [:]
    private var missingAgents: [String: LogEvent] = [:]
    private var fallenAttributes: [Host: LogEvent] = [:]
    /// When a resource was last disabled. Nil stands for one whose name is unknown.
    private var disabled: [String?: Int64] = [:]
    private var stoppedOn: [String: Set<Host>] = [:]
    /// The nodes that each host has lost.
    private var lost: Set<[Host]> = []

    /// The executor, two controllers and the scheduler report one failure within this time.
    private static let sameFailure = 10 * Span.second
    /// The scheduler reacts to a change within this time, which includes the dampening of an attribute.
    private static let reaction = 45 * Span.second

    init(_ events: [LogEvent], _ fences: [Fence], _ roster: Roster) {
        self.roster = roster
        fencesOfHost = Dictionary(grouping: fences.filter { $0.reset != nil || $0.failure != nil }, by: \.target)
        for event in events {
            switch event.kind {
            case .pacemaker(.planned(let plan)) where plan.isCloneInstance: clones.insert(plan.resource)
            case .pacemaker(.result(let result)) where [.promote, .demote].contains(result.action):
                clones.insert(result.resource)
            case .pacemaker(.fenceDevice(let name)): devices.insert(name)
            default: break
            }
        }
        var resets = fences.filter { $0.reset != nil }.sorted { $0.reset ?? 0 < $1.reset ?? 0 }[...]
        for event in events {
            while let fence = resets.first, fence.reset ?? 0 < event.time {
                processReset(resets.removeFirst(), before: event)
            }
            if case .pacemaker(let pacemakerEvent) = event.kind { process(pacemakerEvent, event) }
        }
    }

    func isFenceDevice(_ resource: String) -> Bool { devices.contains(resource) }

    private mutating func process(_ pacemakerEvent: PacemakerEvent, _ event: LogEvent) {
        switch pacemakerEvent {
        case .result(let operation):
            let host = roster.place(event)
            if operation.outcome == .succeeded {
                processSuccess(operation, on: host, event)
            } else {
                processFailure(Failure(operation: operation, host: host, event: event), isRecalled: false)
            }
        case .recordedFailure(let operation, let isOld):
            let host = roster.place(event)
            processFailure(
                Failure(operation: operation, host: host, event: event, isOld: isOld ?? false),
                isRecalled: true
            )
        case .failCount(let operation):
            let host = roster[operation.node, in: event]
            let instance = Instance(resource: operation.resource, host: host)
            // A node that joins logs old counts, before anything has run on it.
            guard hasRun.contains(instance) || agentErrors[instance] != nil else { return }
            failCounts[instance] = Failure(operation: operation, host: host, event: event)
        case .agentError(let resource):
            let instance = Instance(resource: resource, host: roster[event])
            if agentErrors[instance]?.time ?? .min < event.time - Self.sameFailure { agentErrors[instance] = event }
        case .planned(let plan): processPlan(plan, event)
        case .thresholdReached(let resource, _), .cannotRunAnywhere(let resource):
            guard let index = openOutages[Instance(resource: resource, host: nil)] else { return }
            outages[index].plans.append(event)
            if case .cannotRunAnywhere = pacemakerEvent { outages[index].isGivenUp = true }
        case .foundRunning(let resource, _)
        where openRuns[Instance(resource: resource, host: roster.place(event))] == nil:
            beginRun(of: resource, on: roster.place(event), event)
        case .monitoring(let resource, _):
            // The node's own log may have ended before the start.
            guard let outage = openOutages[Instance(resource: resource, host: nil)].map({ outages[$0] }),
                outage.isStartAwaited, !outage.needsPromotion, !clones.contains(resource)
            else { return }
            endRun(of: resource, on: outage.host, at: event.time)
            beginRun(of: resource, on: roster.place(event), event)
        case .notInstalled(let resource, _):
            missingAgents[resource] = event
            changeOutage(of: resource) { $0.missingAgent = event }
        case .abandoned(let resource):
            open(resource, on: roster[event], .failed, event, isPromoted: false)
            changeOutage(of: resource) {
                $0.hasStopped = true
                $0.isGivenUp = true
            }
        case .disabled(let resource):
            disabled[resource] = event.time
            if let resource { changeOutage(of: resource) { $0.isDisabled = $0.lastFailure == nil } }
        case .attribute(_, let node, hasFallen: true): fallenAttributes[roster[name: node]] = event
        case .administration, .shutdownRequested, .stopping: fallenAttributes = [:]
        case .peer(let name, let isMember):
            if isMember {
                lost.remove([roster[event], roster[name: name]])
            } else {
                lost.insert([roster[event], roster[name: name]])
            }
        default: break
        }
    }

    private mutating func changeOutage(of resource: String, _ change: (inout Outage) -> Void) {
        if let index = openOutages[Instance(resource: resource, host: nil)] { change(&outages[index]) }
    }

    private mutating func beginRun(of resource: String, on host: Host, _ event: LogEvent) {
        let whole = Instance(resource: resource, host: nil)
        let instance = Instance(resource: resource, host: host)
        endRun(of: resource, on: host, at: event.time)
        openRuns[instance] = runs.count
        hasRun.insert(instance)
        runs.append(Run(resource: resource, host: host, from: event.time, start: event))
        latestRuns[resource] = runs.count - 1
        stoppedOn[resource]?.remove(host)
        if missingAgents[resource].map(roster.place) == host { missingAgents[resource] = nil }
        close(instance, by: event)
        if openOutages[whole].map({ outages[$0].needsPromotion }) == false { close(whole, by: event) }
    }

    private mutating func processSuccess(_ operation: PacemakerEvent.Operation, on host: Host, _ event: LogEvent) {
        let resource = operation.resource
        let whole = Instance(resource: resource, host: nil)
        let instance = Instance(resource: resource, host: host)
        switch operation.action {
        case .start, .migrateFrom:
            // Two runs of a primitive at once mean that the end of the first was not logged.
            if let other = latestRuns[resource], !clones.contains(resource) {
                endRun(of: resource, on: runs[other].host, at: event.time)
            }
            beginRun(of: resource, on: host, event)
        case .promote:
            promoted[resource] = host
            if openRuns[instance] == nil { beginRun(of: resource, on: host, event) }
            close(whole, by: event)
        case .stop, .demote:
            // An excerpt can lack the result of the operation that failed.
            if let failure = failCounts.removeValue(forKey: instance),
                event.time - failure.event.time <= Self.sameFailure
            {
                processFailure(failure, isRecalled: true)
            }
            if operation.action == .stop {
                endRun(of: resource, on: host, at: event.time)
                stoppedOn[resource, default: []].insert(host)
            }
            let isLastInstance = roster.members.count > 1 && stoppedOn[resource]?.isSuperset(of: roster.members) == true
            let isWhole = operation.action == .demote || !clones.contains(resource) || isLastInstance
            // A live migration ends with a stop on the source, which interrupts nothing.
            if isWhole, migrating.remove(instance) == nil {
                open(resource, on: host, .stopped, event, isPromoted: operation.action == .demote)
            }
            guard let index = openOutages[isWhole ? whole : instance] else { return }
            outages[index].hasStopped = true
            outages[index].lastStop = event.time
        case .migrateTo: migrating.insert(instance)
        case .monitor, .reload: break
        }
    }

    private var migrating: Set<Instance> = []

    private mutating func processFailure(_ failure: Failure, isRecalled: Bool) {
        let operation = failure.operation
        let instance = Instance(resource: operation.resource, host: failure.host)
        if let index = latestFailures[instance]?[operation.action] {
            let isSame = abs(failure.event.time - failures[index].event.time) <= Self.sameFailure
            // Only some of the reports have the agent's reason.
            if isSame, case .failed(let known) = failures[index].operation.outcome,
                case .failed(let text) = operation.outcome,
                text.count > known.count, failure.event.kind != .pacemaker(.failCount(operation)),
                !isRecalled || !known.contains("(")
            {
                failures[index].operation = operation
                failures[index].event.file = failure.event.file
                failures[index].event.line = failure.event.line
            }
            let isDated = failure.event.kind == .pacemaker(.recordedFailure(operation, isOld: false))
            if isSame
                || isRecalled
                    && !(isDated && failure.event.time - failures[index].event.time > Threshold.recalledFailure)
            {
                return
            }
        }
        latestFailures[instance, default: [:]][operation.action] = failures.count
        failures.append(failure)
        if let error = agentErrors.removeValue(forKey: instance), failure.event.time - error.time <= Self.reaction {
            failures[failures.count - 1].agentError = error
        }
        guard !failure.isOld else { return }
        let isPromoted = promoted[operation.resource] == failure.host || [.promote, .demote].contains(operation.action)
        open(operation.resource, on: failure.host, .failed, failure.event, isPromoted: isPromoted)
        changeOutage(of: operation.resource) {
            $0.lastFailure = failure.event
            $0.isDisabled = false
        }
    }

    private mutating func processPlan(_ plan: PacemakerEvent.Plan, _ event: LogEvent) {
        let host = roster[name: plan.node]
        // The loser of a split makes plans too, which are never carried out.
        guard !plan.isBlocked, host == roster[event] || !isBeingFenced(roster[event], at: event.time) else { return }
        if !plan.isCloneInstance || plan.step == .promote { latestPlans[plan.resource] = (plan.step, event) }
        let isLost = isBeingFenced(host, at: event.time) || lost.contains([roster[event], host])
        if isLost, [.stop, .move, .recover, .demote].contains(plan.step),
            !clones.contains(plan.resource) || plan.isPromoted
        {
            open(plan.resource, on: host, .nodeLost, event, isPromoted: plan.isPromoted)
        }
        guard let index = openOutages[Instance(resource: plan.resource, host: nil)],
            !plan.isCloneInstance || plan.step == .promote
        else { return }
        outages[index].plans.append(event)
        outages[index].isGivenUp = plan.step == .stop
        outages[index].isPending = plan.step != .stop
    }

    private func isBeingFenced(_ host: Host, at time: Int64) -> Bool {
        let fences = fencesOfHost[host] ?? []
        let next = fences.from(time + Self.sameFailure, by: \.begin).startIndex
        return next > 0 && time <= min(fences[next - 1].last + Self.sameFailure, fences[next - 1].rejoin ?? .max)
    }

    private mutating func processReset(_ fence: Fence, before event: LogEvent) {
        var reset = fence.decision?.event ?? event
        reset.time = fence.reset ?? event.time
        for instance in openRuns.keys.filter({ $0.host == fence.target }).sorted(by: { $0.resource < $1.resource }) {
            endRun(of: instance.resource, on: fence.target, at: reset.time)
            let isPromoted = promoted[instance.resource] == fence.target
            if isPromoted || !clones.contains(instance.resource) {
                open(instance.resource, on: fence.target, .nodeLost, reset, isPromoted: isPromoted)
            }
        }
    }

    private mutating func open(
        _ resource: String,
        on host: Host,
        _ beginning: Outage.Beginning,
        _ event: LogEvent,
        isPromoted: Bool
    ) {
        let isOfInstance = clones.contains(resource) && !isPromoted && beginning != .stopped
        let key = Instance(resource: resource, host: isOfInstance ? host : nil)
        guard openOutages[key] == nil, !devices.contains(resource) else { return }
        // A resource that is lost was running, even if the logs begin later than its start.
        if hasRun.insert(Instance(resource: resource, host: host)).inserted, !event.isFailedStart {
            runs.append(Run(resource: resource, host: host, until: event.time))
        }
        if isPromoted { promoted[resource] = nil }
        openOutages[key] = outages.count
        outages.append(
            Outage(
                resource: resource,
                host: host,
                beginning: beginning,
                from: event,
                needsPromotion: isPromoted,
                isOfInstance: isOfInstance
            )
        )
        outages[outages.count - 1] = withAntecedents(outages[outages.count - 1])
        // The clocks of two nodes can put a start before the stop or the loss that made way for it.
        let elsewhere = runs.suffix(Incident.listLimit).last {
            $0.resource == resource && $0.until == nil && $0.host != host
                && event.time - ($0.from ?? 0) <= ClockTime.slack
        }
        if let run = elsewhere ?? latestRuns[resource].map({ runs[$0] }), let start = run.start, run.until == nil,
            run.host != host,
            !clones.contains(resource),
            beginning == .stopped || beginning == .nodeLost && event.time - start.time <= Self.sameFailure
        {
            close(key, by: start)
        }
    }

    private func withAntecedents(_ bare: Outage) -> Outage {
        var outage = bare
        outage.missingAgent = missingAgents[outage.resource]
        guard outage.beginning == .stopped else { return outage }
        var decided = outage.from.time
        let started = latestRuns[outage.resource].flatMap { runs[$0].from } ?? .min
        if let (step, plan) = latestPlans[outage.resource], step != .start, plan.time >= started {
            decided = plan.time
            outage.plans = [plan]
            outage.isGivenUp = step == .stop
            outage.isPending = step != .stop
        }
        outage.isDisabled = [nil, outage.resource].contains { disabled[$0] ?? .min >= decided - Self.reaction }
        if let change = fallenAttributes[outage.host], !outage.isDisabled,
            (0...Self.reaction).contains(decided - change.time)
        {
            outage.attributeChange = change
        }
        return outage
    }

    private mutating func close(_ instance: Instance, by event: LogEvent) {
        if let index = openOutages.removeValue(forKey: instance) { outages[index].end = event }
    }

    private mutating func endRun(of resource: String, on host: Host, at time: Int64) {
        if let index = openRuns.removeValue(forKey: Instance(resource: resource, host: host)) {
            runs[index].until = time
        }
    }
}

extension Roster {
    /// The host on which the operation of a line ran.
    func place(_ event: LogEvent) -> Host {
        switch event.kind {
        case .pacemaker(.result(let operation)), .pacemaker(.recordedFailure(let operation, _)):
            self[operation.node, in: event]
        case .pacemaker(.notInstalled(_, let node)), .pacemaker(.foundRunning(_, let node)): self[node, in: event]
        case .pacemaker(.monitoring(_, let node)): self[name: node]
        default: self[event]
        }
    }
}

extension LogEvent {
    fileprivate var isFailedStart: Bool {
        switch kind {
        case .pacemaker(.result(let operation)), .pacemaker(.recordedFailure(let operation, _)):
            operation.action == .start
        default: false
        }
    }
}

private enum Threshold {
    /// The scheduler repeats a failure in each transition. One that it dates, this much later, is a new one.
    static let recalledFailure = 600 * Span.second
}
