import Reporting

/// What the reports and `status` say about a migration.
extension Driver {
    /// For how many seconds a service may be down before `apply` calls that an outage.
    private static let ordinaryPause = 15.0

    func survey(_ state: MigrationState, withVisited: Bool = true) -> ClusterSurvey {
        let onlyOld = state.journal.isInPause && [.removeService, .startService].contains(currentStep?.step)
        let survey = site.survey(state, withVisited: withVisited, onlyOld: onlyOld)
        let snapshot = MigrationSnapshot(
            state: state,
            cluster: ClusterSnapshot(plan: plan, progress: progress, survey: survey)
        )
        let unseen = Set(onlyOld ? state.services(of: state.journal.released).map(\.name) : [])
        let enabled = state.enabledServices.subtracting(unseen)
        serviceHistory.observe(
            state.migration.services.filter { enabled.contains($0.name) },
            in: snapshot,
            at: site.now
        )
        noteOutages(of: snapshot.stoppedServices(expendable: options.expendable + unseen).map(\.name))
        return survey
    }

    private func noteOutages(of names: [String]) {
        outageRecord.outages = names.map { name in
            let lastSeen = serviceHistory.lastSeen(name)
            let since = outageRecord.outages.first { $0.resource == name }?.since ?? site.now
            let text = "\(name) has not been seen running\(lastSeen.map { " since \(site.clock($0))" } ?? "")"
            return Outage(resource: name, state: .down, since: since, lastSeen: lastSeen, text: text)
        }
        guard isDriving else { return }
        let lasting = outageRecord.outages.filter { site.now - $0.since >= Self.ordinaryPause }
        let texts =
            lasting.filter { !announcedOutages.contains($0.resource) }.map(\.text)
            + announcedOutages.subtracting(names).sorted().map { "the outage of \($0) is over" }
        announcedOutages = Set(lasting.map(\.resource))
        for text in texts { site.report(DriverEvent(event: .outage, time: site.now, text: text)) }
    }

    func addMigrationSummary(to outcome: inout DriverOutcome) {
        let interruptions = serviceHistory.interruptions
        outcome.report = (progress.completed + progress.abandoned).sorted { $0.number < $1.number }.map { visit in
            var row = DriverOutcome.Row(visit, availability)
            row.interruption = interruptions.downtime(during: visit.period)
            row.isObserved = true
            return row
        }
        outcome.interruptions = interruptions
        outcome.outages = outageRecord.outages
        outcome.withoutRedundancy = availability.gaps
        if !interruptions.isEmpty { outcome.notes.append("Clients need their own time to reconnect.") }
        outcome.notes += migrationWarnings
    }

    /// A rollback withdraws the reminder to make a node's new address permanent, which would now cut it off from cman.
    private var migrationWarnings: [String] {
        var entries: [JournalEntry] = []
        for entry in progress.history {
            if entry.step == .restoreSystem {
                entries.removeAll { $0.step == .stage && $0.node == entry.node }
            }
            if entry.warnings != nil { entries.append(entry) }
        }
        return entries.flatMap { $0.warnings ?? [] }
    }

    /// Why the services could not be moved now.
    package func migrationObstacles() -> [Obstacle] {
        guard let snapshot = surveyCluster().migration else { return [] }
        let faults = snapshot.cmanHealth(of: plan.nodes) + plan.nodes.flatMap(snapshot.margin)
        guard faults.isEmpty else { return faults }
        return HandoverChecks(snapshot: snapshot, site: site, services: snapshot.state.oldServices).disagreements()
    }

    func status(of state: MigrationState, isRunning: Bool, current: StepStatus?) throws -> UpgradeStatus {
        let snapshot = progress.hasEnded ? nil : surveyCluster()
        let outages = snapshot == nil ? [] : outageRecord.outages
        var problems = outages.map { Obstacle(.outage, $0.text) }
        if let snapshot {
            let gate = GateDefinition(name: .next, checks: [.cmanHealthy, .clusterHealthy], subject: .cluster)
            problems += GateEvaluation(gate, on: snapshot, site: site, options: options).obstacles(to: gate.checks)
            problems += state.journal.fencedNodes.sorted().map { Obstacle(.cman, node: $0, "is fenced: keep it off") }
        }
        if let current, current.state == .failed {
            let text = "the step \(current.step.rawValue) failed (\(current.reason ?? ""))"
            problems.append(Obstacle(.stepFailed, node: current.node, text))
        }
        let advice = [state.nextCommand(isWaiting: current?.state == .waiting)] + state.waysOut(of: problems)
        var status = UpgradeStatus(
            cluster: plan.cluster,
            method: plan.method,
            time: site.now,
            isRunning: isRunning,
            hasEnded: progress.hasEnded,
            nodes: plan.nodes.map { self.status(of: $0, system: snapshot?.survey[$0.name]?.system) },
            steps: try stepStatuses(on: snapshot, stored: current, isRunning: isRunning),
            outages: outages,
            problems: problems,
            next: progress.ending.map(finalOutcome)?.summary
                ?? (isRunning ? "A driver is running." : options.completingCommands(in: advice.joined(separator: " ")))
        )
        status.services = snapshot?.migration?.serviceStatuses
        return status
    }
}

/// A service in `ringbridge upgrade status`.
struct ServiceStatus: Encodable, Sendable {
    enum Manager: String, Encodable, Sendable {
        case rgmanager, pacemaker
        /// In the middle of a handover.
        case neither
    }

    var name: String
    var manager: Manager
    /// Nil unless it was seen running.
    var node: String?
}

extension MigrationSnapshot {
    fileprivate var serviceStatuses: [ServiceStatus] {
        let owners = owners
        return state.migration.handovers.enumerated().flatMap { index, handover in
            let successor: ServiceStatus.Manager = state.journal.released.contains(index) ? .pacemaker : .neither
            let manager = state.journal.removed.contains(index) ? successor : .rgmanager
            return handover.services.map { ServiceStatus(name: $0.name, manager: manager, node: owners[$0.name]) }
        }
    }
}

extension MigrationState {
    /// Completes "for".
    var nextTask: String {
        guard let index = nextHandover else { return nextNode?.name ?? "the end" }
        return "the handover of \(Phrase.shortList(services(of: [index]).map(\.name)))"
    }

    /// A line about the interruptions that follow `nextTask` without a hold; empty if there are none.
    var laterHandovers: String {
        let later = migration.handovers.indices.filter { $0 != nextHandover && !journal.released.contains($0) }
        guard !later.isEmpty else { return "" }
        return "\nUnless you limit it, that run also hands over \(Phrase.shortList(services(of: later).map(\.name)))."
    }

    /// Throws unless each of `names` is a service or its group.
    func checkingNames(_ names: [String]) throws -> [String] {
        let known = Set(migration.services.flatMap { [$0.name, $0.group] })
        guard let unknown = names.first(where: { !known.contains($0) }) else { return names }
        let remedy = "Use one of \(Phrase.commaList(migration.services.map(\.group)))."
        throw DriverOutcome(.unusable, "--allow-stop \(unknown): the cluster has no such service.", remedy: remedy)
    }

    func waysOut(of obstacles: [Obstacle]) -> [String] {
        let silent = (isPastPointOfNoReturn ? [] : oldNodes + newNodes).filter { node in
            obstacles.contains { $0.isOf(.unreachable) && $0.node == node.name }
        }
        var lines = silent.map { node in
            "If \(node.name) is lost, switch it off, keep it off, and run "
                + "`ringbridge upgrade apply --confirm-fenced \(Shell.word(node.name))`."
        }
        if progress.visit?.purpose == .upgrade, let visited, !isPastPointOfNoReturn {
            lines.append("To return the node to cman, run `ringbridge upgrade rollback \(Shell.word(visited.name))`.")
        }
        return lines
    }

    fileprivate func nextCommand(isWaiting: Bool) -> String {
        var command = "apply"
        switch phase {
        case .conclusion: return "Next: `ringbridge upgrade finish`."
        case .visit(_, .rollback): command = "rollback"
        case .visit(let node, _) where node == plan.nodes.last && visited == nil:
            command += " --past-point-of-no-return"
        default: break
        }
        return "Next: `ringbridge upgrade \(command)\(isWaiting ? " --system-done" : "")`, for \(nextTask)."
    }
}
