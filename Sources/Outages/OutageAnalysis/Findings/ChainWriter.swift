import ClusterLogs
import Reporting

/// Describes failures, fences and outages, both as steps of a chain and as separate incidents.
struct ChainWriter {
    let roster: Roster
    let wording: Wording

    private func step(
        _ kind: Consequence.Kind,
        _ sighting: Sighting,
        of hosts: [Host],
        _ text: String,
        resource: String? = nil
    ) -> Consequence {
        Consequence(
            kind: kind,
            moment: sighting.moment,
            hosts: hosts,
            text: text,
            line: sighting.line,
            resource: resource
        )
    }

    /// The line itself.
    func quote(_ event: LogEvent, as kind: Consequence.Kind) -> Consequence {
        let text = "\(wording.host(roster[event])) logged \"\(Wording.line(event.text))\""
        return step(kind, Sighting(event, roster), of: [roster[event]], text, resource: event.resource)
    }

    private func incident(_ severity: Finding.Severity, _ cause: Cause, _ summary: String, from step: Consequence)
        -> Incident
    {
        var incident = Incident(
            severity,
            cause.rawValue,
            [cause],
            of: step.hosts,
            at: step.moment.time,
            summary,
            frames: [step.moment.frame]
        )
        incident.resource = step.resource
        incident.add([step])
        return incident
    }

    // MARK: Daemons and hosts

    func death(of daemon: String, _ event: LogEvent) -> Consequence {
        var step = quote(event, as: .daemonDied)
        step.text = "\(daemon.visible) died on \(wording.host(roster[event])): \(Wording.line(event.text))"
        return step
    }

    func incident(ofDeath step: Consequence) -> Incident { incident(.warning, .pacemakerDied, step.text, from: step) }

    /// Nil for trouble that matters only as the trigger of another incident.
    func incident(of trouble: HostTrouble, _ event: LogEvent) -> Incident? {
        let name = wording.host(roster[event])
        let step = quote(event, as: .hostTrouble)
        return switch trouble {
        case .outOfMemory(let process):
            incident(.warning, .outOfMemory, "the OOM killer ended \(process.visible) on \(name)", from: step)
        case .hungTask(let process):
            incident(
                .warning,
                .storageError,
                "\(process.visible) hung in the kernel on \(name), usually on I/O",
                from: step
            )
        case .storageError: incident(.warning, .storageError, "the kernel of \(name) reported I/O errors", from: step)
        case .lockup: incident(.warning, .nodePaused, "a CPU of \(name) was stuck", from: step)
        case .highLoad: incident(.notice, .nodeOverloaded, "Pacemaker found a high load on \(name)", from: step)
        case .sbdServant:
            incident(
                .warning,
                .selfFenced,
                "a servant of sbd on \(name) was unhealthy, which can reset the host",
                from: step
            )
        case .networkCardHang: incident(.warning, .linkDown, "a network card of \(name) hung", from: step)
        case .panic: nil
        }
    }

    func incident(ofStarvedWatchdog event: LogEvent) -> Incident {
        let summary = "sbd on \(wording.host(roster[event])) stopped feeding the watchdog, and recovered in time"
        return incident(.warning, .selfFenced, summary, from: quote(event, as: .hostTrouble))
    }

    func incident(ofMaintenance event: LogEvent) -> Incident {
        var step = quote(event, as: .administration)
        step.hosts = []
        return incident(.notice, .maintenance, "maintenance mode was switched on", from: step)
    }

    // MARK: Resources

    func failure(_ failure: ResourceHistory.Failure) -> Consequence {
        let operation = failure.operation
        let subject = "the \(operation.action.rawValue) of \(operation.resource.visible)"
        var text = "\(subject) timed out on \(wording.host(failure.host))"
        if case .failed(let reason) = operation.outcome {
            text = "\(subject) failed on \(wording.host(failure.host)): \(reason.visible)"
        }
        return step(
            .operationFailed,
            Sighting(failure.event, roster),
            of: [failure.host],
            text,
            resource: operation.resource
        )
    }

    func incident(of failure: ResourceHistory.Failure, _ step: Consequence) -> Incident {
        let cause: Cause = failure.operation.action == .stop ? .stopFailed : .resourceFailed
        guard failure.isOld else { return incident(.warning, cause, step.text, from: step) }
        var old = incident(.notice, cause, "the CIB still records an earlier failure: \(step.text)", from: step)
        old.finding.subject = "old-failure"
        old.finding.remedy = "add the logs of that time, and then run `crm_resource --cleanup`"
        return old
    }

    func incident(ofPlanned outage: ResourceHistory.Outage) -> Incident {
        let resource = outage.resource.visible
        let source = wording.host(outage.host)
        let destination = outage.end.map { roster[$0] }
        let fact =
            switch destination {
            case nil: "\(resource) was \(outage.needsPromotion ? "demoted" : "stopped") on \(source)"
            case outage.host: "\(resource) was restarted on \(source)"
            case let host?: "\(resource) moved from \(source) to \(wording.host(host))"
            }
        var trigger = quote(outage.from, as: .recoveryPlanned)
        trigger.hosts = [outage.host]
        guard outage.beginning == .nodeLost else {
            return incident(.notice, .plannedMove, "\(fact), and the logs show no failure before that", from: trigger)
        }
        var lost = incident(.warning, .symptom, "\(fact), because Pacemaker had lost that node", from: trigger)
        lost.finding.subject = "node-lost"
        lost.finding.remedy = "add corosync's log of all nodes"
        return lost
    }

    /// The scheduler's decisions, and where and when the resource ran again. A resource on a lost node may be down
    /// `since` the fault.
    func steps(of outage: ResourceHistory.Outage, since fault: Int64, hasAllLogs: Bool) -> [Consequence] {
        var steps = outage.plans.map(decision)
        let resource = outage.resource.visible
        let from = outage.beginning == .nodeLost ? min(fault, outage.from.time) : outage.from.time
        guard let end = outage.end else {
            let isDown = outage.hasStopped && !outage.isOfInstance && (outage.isGivenUp || hasAllLogs)
            let verb = outage.needsPromotion ? "promoted" : "started"
            let text =
                isDown
                ? "\(resource) stayed down: it was not \(verb) again before the logs end"
                : "these logs do not show that \(resource) was \(verb) "
                    + "again\(outage.isOfInstance ? " on \(wording.host(outage.host))" : "")"
            let last = Sighting(outage.plans.last ?? outage.from, roster)
            return steps + [
                step(isDown ? .resourceDown : .resourceNotRecovered, last, of: [], text, resource: outage.resource)
            ]
        }
        let downtime = max(0, end.time - from)
        let bound =
            switch outage.beginning {
            case .stopped: ""
            case .failed: "at least "
            case .nodeLost: "up to "
            }
        let span = downtime < Threshold.shortestDowntime ? "less than a second" : bound + Wording.duration(downtime)
        let text =
            "\(resource) \(outage.needsPromotion ? "was promoted" : "started") on \(wording.host(roster[end])), "
            + "after \(outage.isOfInstance ? "that instance" : "it") had been down for \(span)"
        steps.append(step(.resourceStarted, Sighting(end, roster), of: [roster[end]], text, resource: outage.resource))
        steps[steps.count - 1].downtime = downtime
        return steps
    }

    private func decision(_ event: LogEvent) -> Consequence {
        var step = quote(event, as: .recoveryPlanned)
        step.text = "the scheduler on \(wording.host(roster[event])) decided: \(Wording.line(event.text))"
        if case .pacemaker(.thresholdReached(let resource, let node)) = event.kind {
            step.kind = .thresholdReached
            step.hosts = [roster[name: node]]
            step.text =
                "\(resource.visible) may no longer run on \(wording.hosts(step.hosts)): "
                + "it reached its migration threshold"
        }
        return step
    }

    // MARK: Fences

    func steps(of fence: Fence) -> [Consequence] {
        let name = wording.host(fence.target)
        var steps: [Consequence] = []
        func add(_ kind: Consequence.Kind, _ sighting: Sighting?, _ text: @autoclosure () -> String) {
            if let sighting { steps.append(step(kind, sighting, of: [fence.target], text())) }
        }
        if let event = fence.decision?.event { add(.fenceDecided, Sighting(event, roster), decision(event).text) }
        let asker = fence.client?.sighting ?? fence.request
        add(.fenceRequested, fence.request ?? asker, "\(requester(of: fence)) asked for the fencing of \(name)")
        if let failure = fence.failure {
            add(.fencingFailed, failure.sighting, result(failure, of: name, hasSucceeded: false))
        }
        if let event = fence.watchdog {
            add(.nodeFenced, Sighting(event, roster), "\(name) fenced itself: \(reason(ofWatchdog: event))")
        }
        if let success = fence.success, fence.watchdog == nil {
            add(.nodeFenced, success.sighting, result(success, of: name, hasSucceeded: true))
        }
        if let rival = fence.rival {
            let text = "\(wording.hosts([fence.target, rival].sorted())) fenced each other: their requests crossed"
            steps.append(
                step(
                    .fenceRace,
                    asker ?? Sighting(Moment(time: fence.begin)),
                    of: [fence.target, rival].sorted(),
                    text
                )
            )
        } else if fence.reset != nil, fence.success == nil, fence.watchdog == nil, !fence.isPresumed {
            add(
                .nodeFenced,
                asker,
                "\(name) was fenced, since it booted after the request; the result is not in the logs"
            )
        }
        add(
            .hostBooted,
            fence.boot,
            fence.isPresumed
                ? "\(name) came back after a boot, which may have been its fencing" : "\(name) was up again"
        )
        return steps
    }

    private func requester(of fence: Fence) -> String {
        let place = (fence.client?.sighting ?? fence.request)?.host.map { " on \(wording.host($0))" } ?? ""
        return (fence.client?.name.visible ?? "Pacemaker") + place
    }

    private func result(_ result: Fence.Result, of name: String, hasSucceeded: Bool) -> String {
        func host(_ name: [UInt8]) -> String { wording.host(roster[name: String(decoding: name, as: UTF8.self)]) }
        let fact = "\(name) \(hasSucceeded ? "was" : "could not be") fenced"
        if let attempt = result.attempt {
            let executor = attempt.executor.isEmpty || !hasSucceeded ? "" : " by \(host(attempt.executor))"
            return "\(fact) (\(Wording.text(attempt.action)))\(executor), "
                + "at the request of \(Wording.text(attempt.client)) on \(host(attempt.origin))"
        }
        if let report = result.report {
            return "\(fact) by \(wording.node(report.by))"
                + (report.device.isEmpty ? "" : " with the device \(Wording.text(report.device))")
        }
        return "\(fact): \(Wording.line(result.text ?? ""))"
    }

    private func reason(ofWatchdog event: LogEvent) -> String {
        if case .selfFenced(let reason) = event.kind { return reason.visible }
        return "sbd stopped feeding the watchdog, and the log ends there"
    }

    /// "node 2 was fenced", or less if the input does not show that.
    private func fate(_ fence: Fence) -> String {
        "\(wording.host(fence.target)) "
            + "\(fence.reset != nil ? "was" : fence.failure != nil ? "could not be" : "was to be") fenced"
    }

    /// For a fence that follows from no other incident.
    func incident(of fence: Fence) -> Incident {
        var causes: [Cause]
        let summary: String
        var next: String?
        var reason = fence.decision?.reason
        if !fence.wasMember, reason == .other || reason == nil && fence.isByController { reason = .nodeLost }
        switch reason {
        case .resourceFailed(let resource):
            causes = [.stopFailed, .resourceFailed]
            summary = "\(fate(fence)) because \(resource?.visible ?? "a resource") failed there"
            next = "add Pacemaker's log of that node, which has the operation and the agent's reason"
        case .requested:
            causes = [.fenceRequested]
            summary = "\(fate(fence)) because its `terminate` attribute was set, as `crm node fence` does"
        case .unseen:
            causes = [.startupFencing]
            summary = "\(fate(fence)) because it had not joined when Pacemaker started"
        case .pacemakerLost:
            causes = [.pacemakerDied]
            summary = "\(fate(fence)) because Pacemaker's controller had ended there, while corosync ran"
        case .nodeLost:
            causes = Cause.allCases.filter(Sign.silent.meaning.suggests.contains)
            summary = "\(fate(fence)) because it had left the ring, and the input does not show why"
            next = "add corosync's log and the whole journal of every node"
        case nil where fence.client != nil:
            causes = [.fenceRequested]
            summary = "\(fate(fence)) at the request of \(requester(of: fence))"
        case nil where fence.watchdog != nil && fence.request == nil:
            causes = [.selfFenced]
            summary = "\(wording.host(fence.target)) fenced itself: \(fence.watchdog.map(reason(ofWatchdog:)) ?? "")"
        case nil where fence.isByController && fence.request?.line == nil:
            causes = [.resourceFailed, .stopFailed, .fenceRequested, .pacemakerDied]
            summary = "\(fate(fence)) by Pacemaker while it was in the ring, and packets do not show why"
            next = "add Pacemaker's log of the DC, whose scheduler gives the reason after \"will be fenced\""
        case .other, nil:
            causes = [.nodeKilled]
            summary =
                fence.decision.map { "\(fate(fence)): \(Wording.line($0.event.text))" }
                ?? "\(fate(fence)), and the input does not show why"
            next = "add Pacemaker's log of the DC, whose scheduler gives the reason after \"will be fenced\""
        }
        let kind = fence.reset == nil && fence.failure != nil ? Consequence.Kind.fencingFailed : .nodeFenced
        let frames = [fence.request, fence.success?.sighting, fence.failure?.sighting].map { $0?.moment.frame }
        var incident = Incident(
            .warning,
            kind.rawValue,
            causes,
            of: [fence.target],
            at: fence.begin,
            summary,
            frames: frames,
            advice: next
        )
        incident.next = next
        if case .watchdogStarved = fence.watchdog?.kind, fence.boot == nil { incident.confidence = .probable }
        return incident
    }

    /// Makes the failure for which the scheduler fenced a node the headline of its incident.
    func blame(_ failure: ResourceHistory.Failure, for fence: Fence, in incident: inout Incident) {
        let cause: Cause = failure.operation.action == .stop ? .stopFailed : .resourceFailed
        incident.candidates = [cause]
        incident.hosts = [fence.target]
        incident.finding.subject = cause.rawValue
        incident.finding.summary = "\(fate(fence)) because \(self.failure(failure).text)"
        incident.finding.remedy = cause.advice
    }

    func advise(on fence: Fence, in incident: inout Incident) {
        let advice: String
        if fence.rival != nil {
            advice = "give one node a head start with `pcmk_delay_base` or `priority-fencing-delay`"
        } else if fence.failure != nil, fence.success == nil {
            advice = "test the fence device: until fencing succeeds, Pacemaker recovers none of the node's resources"
        } else {
            return
        }
        guard incident.finding.remedy?.hasPrefix(advice) != true else { return }
        incident.finding.remedy = ([advice] + [incident.finding.remedy].compactMap { $0 }).joined(separator: "; also ")
    }
}

extension LogEvent {
    /// The resource that the line is about.
    var resource: String? { if case .pacemaker(let pacemakerEvent) = kind { pacemakerEvent.resource } else { nil } }
}

private enum Threshold {
    /// A shorter downtime comes from two lines with the same whole second.
    static let shortestDowntime = Span.millisecond
}
