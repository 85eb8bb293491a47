import ClusterLogs
import OutageCauses
import OutageLedger
import OutageViews
import Reporting

/// Words failures, fences and outages, both as steps of a chain and as separate incidents. A `ChainRule` has the cause.
struct ChainWriter {
    /// What the reason of a rule can mention.
    enum Blank: Substring {
        case node, resource, process, line, fate, client, fencer, peer, count, duration
    }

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
        let text =
            "\(wording.host(roster[event])) \(event.frame == nil ? "logged" : "reported") "
            + "\"\(Wording.line(event.text))\""
        return step(kind, Sighting(event, roster), of: [roster[event]], text, resource: event.resource)
    }

    private var fencer: String { wording.isOfCman ? "fenced" : "Pacemaker" }

    func incident<Subject>(
        _ rule: ChainRule<Subject>,
        of hosts: [Host],
        at moment: Moment,
        _ values: [Blank: String?],
        details: [String] = [],
        frames: [Int?] = []
    ) -> Incident {
        let parts = rule.reason.split(omittingEmptySubsequences: false) { $0 == "{" || $0 == "}" }
        let summary = parts.map { part -> String in
            guard let blank = Blank(rawValue: part) else { return String(part) }
            return blank == .node ? wording.hosts(hosts) : values[blank, default: nil] ?? "a \(part)"
        }.joined()
        var incident = Incident(
            rule.severity,
            rule.kind ?? rule.causes[0].rawValue,
            rule.causes,
            of: hosts,
            at: moment.time,
            summary,
            details: details,
            frames: [moment.frame] + frames,
            advice: rule.advice ?? wording.advice(rule.causes[0])
        )
        incident.confidence = rule.confidence
        incident.reasons = [Fault.Reason(rule.name, summary)]
        return incident
    }

    private func incident<Subject>(_ rule: ChainRule<Subject>, from step: Consequence, _ values: [Blank: String?])
        -> Incident
    {
        var incident = incident(rule, of: step.hosts, at: step.moment, values)
        incident.resource = step.resource
        incident.add([step])
        return incident
    }

    // MARK: Daemons and hosts

    func incident(of line: LineFacts, _ rule: ChainRule<LineFacts>) -> Incident {
        let kind: Consequence.Kind =
            switch line.kind {
            case .pacemaker(.maintenance): .administration
            case .pacemaker(.activeTwice), .pacemaker(.notInstalled): .operationFailed
            case .cman(.returnedWithState): .daemonDied
            case .trouble, .watchdogStarved, .cman, .pacemaker(.election): .hostTrouble
            default: .daemonDied
            }
        let witness = line.witness
        var step = quote(witness, as: kind)
        step.hosts = line.hosts(roster)
        step.count = witness.count
        var values: [Blank: String?] = [.line: Wording.line(witness.text), .resource: witness.resource?.visible]
        switch line.kind {
        case .trouble(.outOfMemory(let process)), .trouble(.hungTask(let process)): values[.process] = process.visible
        default: break
        }
        return incident(rule, from: step, values)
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

    /// `fence` is the one that the scheduler ordered for this failure.
    func incident(of failure: ResourceHistory.Failure, _ rule: ChainRule<ResourceHistory.Failure>, fence: Fence? = nil)
        -> Incident
    {
        let step = self.failure(failure)
        let lead = fence.map { "\(fate($0)) because " } ?? ""
        let reason = failure.agentError.flatMap { failure.hasReason ? nil : " (\(Wording.line($0.text)))" } ?? ""
        return incident(rule, from: step, [.line: lead + step.text + reason])
    }

    func incident(
        of outage: ResourceHistory.Outage,
        _ state: EndState,
        _ rule: ChainRule<(outage: ResourceHistory.Outage, state: EndState)>
    ) -> Incident {
        let resource = outage.resource.visible
        let source = wording.host(outage.host)
        let destination = outage.end.map(roster.place)
        let fact =
            switch destination {
            case nil: "\(resource) was \(outage.needsPromotion ? "demoted" : "stopped") on \(source)"
            case outage.host: "\(resource) was restarted on \(source)"
            case let host?: "\(resource) moved from \(source) to \(wording.host(host))"
            }
        let missingAgent = state == .down ? outage.missingAgent : nil
        let witness = missingAgent ?? outage.attributeChange ?? outage.from
        var trigger = quote(
            witness,
            as: witness == outage.from ? .recoveryPlanned : witness == missingAgent ? .agentError : .attributeChanged
        )
        trigger.hosts = [missingAgent.map(roster.place) ?? outage.host]
        trigger.resource = outage.resource
        return incident(rule, from: trigger, [.fate: fact, .resource: resource, .line: Wording.line(witness.text)])
    }

    /// The scheduler's decisions, and where and when the resource ran again. A resource on a lost node may be down
    /// `since` the fault.
    func steps(of outage: ResourceHistory.Outage, since fault: Int64, state: EndState) -> [Consequence] {
        var steps = outage.plans.map(decision)
        let resource = outage.resource.visible
        let from = outage.beginning == .nodeLost ? min(fault, outage.from.time) : outage.from.time
        guard let end = outage.end else {
            let isDown = state == .down || state == .stopped
            let verb = outage.needsPromotion ? "promoted" : "started"
            let text =
                isDown
                ? "\(resource) stayed down: it was not \(verb) again before the input ends"
                : "the input does not show that \(resource) was \(verb) "
                    + "again\(outage.isOfInstance ? " on \(wording.host(outage.host))" : "")"
            let last = Sighting(outage.latest, roster)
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
            "\(resource) \(outage.needsPromotion ? "was promoted" : "started") on \(wording.host(roster.place(end))), "
            + "after \(outage.isOfInstance ? "that instance" : "it") had been down"
            + (wording.hasTimes ? " for \(span)" : "")
        steps.append(
            step(.resourceStarted, Sighting(end, roster), of: [roster.place(end)], text, resource: outage.resource)
        )
        steps[steps.count - 1].downtime = wording.hasTimes ? downtime : nil
        return steps
    }

    private func decision(_ event: LogEvent) -> Consequence {
        var step = quote(event, as: .recoveryPlanned)
        step.text =
            "\(wording.isOfCman ? "" : "the scheduler on ")\(wording.host(roster[event])) decided: "
            + "\(Wording.line(event.text))"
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
            if let event = fence.agentError { steps.append(quote(event, as: .agentError)) }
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
        } else if fence.reset != nil, fence.success == nil, fence.watchdog == nil {
            add(
                .nodeFenced,
                asker,
                "\(name) was fenced, since it booted after the request; the result is not in the logs"
            )
        }
        add(
            .hostBooted,
            fence.boot,
            "\(name) was up again"
        )
        return steps
    }

    private func requester(of fence: Fence) -> String {
        let place = (fence.client?.sighting ?? fence.request)?.host.map { " on \(wording.host($0))" } ?? ""
        return (fence.client?.name.visible ?? fencer) + place
    }

    private func result(_ result: Fence.Result, of name: String, hasSucceeded: Bool) -> String {
        func host(_ name: [UInt8]) -> String { wording.host(roster[name: String(decoding: name, as: UTF8.self)]) }
        let fact = "\(name) \(hasSucceeded ? "was" : "could not be") fenced"
        if let attempt = result.attempt {
            let executor = attempt.executor.isEmpty || !hasSucceeded ? "" : " by \(host(attempt.executor))"
            // A fencer names itself as the client of a request that it forwards.
            let client = Wording.text(attempt.client)
            let isForwarded = client.hasPrefix("pacemaker-fenced") || client.hasPrefix("stonith-ng")
            return "\(fact) (\(Wording.text(attempt.action)))\(executor)"
                + (isForwarded ? "" : ", at the request of \(client) on \(host(attempt.origin))")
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
        "\(wording.host(fence.target)) \(fence.reset != nil ? "was" : "was to be") fenced"
    }

    func incident(of fence: Fence, _ rule: ChainRule<Fence>) -> Incident {
        let decision = fence.decision?.event
        let line = decision.map { Wording.line($0.text) } ?? fence.watchdog.map(reason(ofWatchdog:))
        let values: [Blank: String?] = [
            .fate: fate(fence), .resource: decision?.resource?.visible, .client: requester(of: fence), .line: line,
            .fencer: fencer,
        ]
        var incident = incident(rule, of: [fence.target], at: Moment(time: fence.begin), values)
        let kind = fence.reset == nil && fence.failure != nil ? Consequence.Kind.fencingFailed : .nodeFenced
        let frames = [fence.request, fence.success?.sighting, fence.failure?.sighting].compactMap { $0?.moment.frame }
        incident.finding.subject = kind.rawValue
        incident.frames = Set(frames).filter { $0 > 0 }.sorted()
        incident.next = rule.advice
        if kind == .fencingFailed {
            let error = fence.agentError?.text ?? fence.failure?.text
            incident.finding.summary += "; it could not be fenced" + (error.map { ": \(Wording.line($0))" } ?? "")
        }
        return incident
    }

    func advise(on fence: Fence, in incident: inout Incident) {
        let advice: String
        if fence.rival != nil {
            advice = "give one node a head start with `pcmk_delay_base` or `priority-fencing-delay`"
        } else if fence.failure != nil, fence.success == nil {
            let error = fence.agentError.map { " (\(Wording.line($0.text)))" } ?? ""
            advice = "test the fence device\(error): until fencing succeeds, none of the node's resources is recovered"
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
