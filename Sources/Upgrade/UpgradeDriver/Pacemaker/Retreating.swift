import Applications
import Reporting
import UpgradeModel

/// Runs the steps of a retreat, and says how it has ended.
extension PacemakerMethod {
    static let wayOut = "To give the retreat up, run `ringbridge upgrade apply --abandon-retreat`."
    private static let failoverPollPeriod = 1.0

    func retreat(after failure: DriverOutcome) throws -> DriverOutcome {
        let failedStep = driver.currentStep
        var outcome = failure
        do {
            try beginRetreat(from: failure.seen)
            try completeRetreat()
            driver.currentStep = failedStep
            outcome.remedy = "Every service runs again. \(adviceAfterRetreat)"
        } catch let second as DriverOutcome {
            outcome = second
            outcome.seen = (failure.seen + second.seen).distinct
        }
        return outcome
    }

    /// The hook goes on meanwhile. Only `before-standby` may be moving the services itself.
    func watchHook(of step: Step, on snapshot: ClusterSnapshot) throws {
        guard step.purpose == .upgrade, step.id != .beforeStandby, hasSeenHealth,
            deferredOutcome == nil
        else { return }
        let harm = snapshot.harmDuringHook
        guard !harm.isEmpty else { return }
        let hookStep = driver.currentStep
        var failure = DriverOutcome(.failed, "An updated node has failed during the \(step.title):", node: harm[0].node)
        failure.seen = harm
        deferredOutcome = try retreat(after: failure)
        driver.currentStep = hookStep
        try site.save(driver.currentStep)
    }

    /// `ringbridge upgrade apply --abandon-retreat`. What protects the unchanged node's copies stays.
    func abandonRetreat() throws -> DriverOutcome? {
        guard progress.isRetreating else { return nil }
        try driver.run(procedure.recallSuspension)
        var entry = JournalEntry(time: site.now, step: .retreat, state: .failed)
        entry.suspects = progress.retreatingFrom
        try driver.record(entry, "abandon the retreat")
        driver.currentStep = nil
        try site.save(nil)
        let snapshot = driver.surveyCluster()
        let lines = ["To go on with the update, run `crm_resource --cleanup`, and then \(commandToGoOn)."] + wayToEnd
        let isServed = snapshot.instances != nil && driver.outageRecord.outages.isEmpty
        var outcome = DriverOutcome(isServed ? .held : .failed, "The retreat is abandoned.", node: progress.visit?.node)
        outcome.reason = .retreatAbandoned
        outcome.remedy = lines.joined(separator: "\n")
        return outcome
    }

    private var commandToGoOn: String {
        Self.command(afterLossOf: progress.losses.open.keys)
    }

    /// Nil unless an earlier run has left a retreat unfinished.
    func resumeRetreat() throws -> DriverOutcome? {
        guard progress.isRetreating else { return nil }
        return try retreat(after: failure(of: progress.retreatingFrom))
    }

    /// For a failure that an earlier run has seen.
    func failure(of nodes: [String]) -> DriverOutcome {
        let losses = driver.surveyCluster().lossReports
        let subject = losses.isEmpty ? "A service has failed on" : "The cluster has lost"
        var outcome = DriverOutcome(
            .failed,
            "\(subject) \(Phrase.commaList(nodes)) after the update.",
            node: nodes.first
        )
        outcome.seen = losses
        return outcome
    }

    func completeRetreat() throws {
        guard progress.isRetreating else { return }
        awaitFailover()
        do { try driver.run(procedure.recall) } catch let outcome as DriverOutcome {
            let failedStep = driver.currentStep
            try driver.run(procedure.recallSuspension)
            driver.currentStep = failedStep
            let state = driver.outageRecord.outages.isEmpty ? "Every service runs, but the" : "The"
            let advice = "\(state) retreat is not complete. Deal with the above, and repeat the command to continue it."
            throw advising(outcome, "\(advice)\n\(Self.wayOut)")
        }
        do {
            while try beginRetreat(from: withdraw()) {}
        } catch let outcome as DriverOutcome {
            // The run that brings the administrator's confirmation continues the retreat.
            guard outcome.reason != .application else { throw outcome }
            let failedStep = driver.currentStep
            try endRetreat()
            driver.currentStep = failedStep
            throw advising(outcome, adviceAfterRetreat)
        }
        try endRetreat()
    }

    /// The recall lifts the ban of a former primary if there is no other. In the middle of a failover, Pacemaker would
    /// then give up the promotion that is under way, for one of a copy that may be behind.
    private func awaitFailover() {
        let deadline = site.now + options.timeout
        guard driver.surveyCluster().isFailingOverToThirdCopy else { return }
        site.report(DriverEvent(event: .waiting, time: site.now, text: "waiting until Pacemaker has failed over"))
        repeat {
            driver.sleep(Self.failoverPollPeriod)
        } while site.now < deadline && driver.surveyCluster().isFailingOverToThirdCopy
    }

    /// Returns the harm that the services meet on the nodes that they go to.
    private func withdraw() throws -> [DriverFinding] {
        do { try driver.run(procedure.withdrawal) } catch let outcome as DriverOutcome
            where outcome.seen.contains(where: \.callsForRetreat)
        {
            return outcome.seen
        }
        return driver.surveyCluster().harm
    }

    /// A replica that has caught up gets its promotion score from the primary's next monitor, and a primary that fails
    /// within the monitor's interval would never give it one.
    func updateScores(on snapshot: ClusterSnapshot) {
        // The agent must not run beside an action of Pacemaker's.
        guard snapshot.transition == nil else { return }
        for service in plan.replicated where service.kind.application.scoringCommand(for: service.resource) != nil {
            let primaries = snapshot.primaries(of: service.resource).filter(plan.order.contains)
            // A primary's monitor exits with 8. The check `replicas` decides whether it has helped.
            _ = site.make(.updateScores(resource: service.resource, service.kind), on: primaries)
        }
    }

    var adviceAfterRetreat: String {
        let isLost = !progress.losses.open.isEmpty
        guard !progress.withdrawn.isEmpty else {
            let retry = "Fix the cause, then \(isLost ? "run \(commandToGoOn)" : "repeat the command")."
            return ((mayFinish ? wayToEnd : []) + [retry]).joined(separator: "\n")
        }
        let names = Phrase.commaList(progress.withdrawn.sorted())
        let repair = isLost ? "find out why it was lost, let it rejoin" : "repair the system there"
        var lines = [
            "The standby keeps the services off \(names)."

        ]
        if site.hooks.contains(.restoreSystem), !driver.surveyCluster().isPastPointOfNoReturn {
            lines.append("To undo the update, run `ringbridge upgrade rollback`.")
        }
        let retry = "To try again, \(repair), run `crm_resource --cleanup`, and then \(commandToGoOn)."
        return (lines + wayToEnd + [retry]).joined(separator: "\n")
    }

    private var wayToEnd: [String] {
        plan.method == .rolling ? ["To end the run as it is, run `ringbridge upgrade finish`."] : []
    }

    /// Returns whether any of `findings` calls for one.
    @discardableResult
    private func beginRetreat(from findings: [DriverFinding]) throws -> Bool {
        let causes = findings.filter { $0.callsForRetreat && $0.node.map(progress.retreatingFrom.contains) != true }
        guard let first = causes.first else { return false }
        var entry = JournalEntry(time: site.now, step: .retreat, state: .started)
        entry.suspects = Set(causes.compactMap(\.node)).sorted()
        try driver.record(entry, "retreat from \(first.sentence)")
        return true
    }

    private func endRetreat() throws {
        if let visit = progress.visit, !visit.hasDone(.stop), let current = procedure.currentVisit {
            try driver.run(current.abandonment(of: visit))
        } else {
            try driver.run([procedure.constraintRemoval()])
        }
        var entry = JournalEntry(time: site.now, step: .retreat, state: .done)
        entry.suspects = progress.retreatingFrom
        try driver.record(entry, UpgradeStep.retreat.title)
    }

    /// Some failures keep a resource off every node. Clearing them is left to the administrator, because that starts
    /// the agent on the failed node again.
    private func advising(_ failure: DriverOutcome, _ advice: String) -> DriverOutcome {
        guard failure.outcome == .failed else { return failure }
        var outcome = failure
        outcome.remedy = advice
        let snapshot = driver.surveyCluster()
        let unconnected = failure.seen.filter { $0.check == .replication && !$0.isCatchingUp }.map(\.node)
        let cutOff = plan.replicated.compactMap { snapshot.cutOffPrimary(of: $0.resource) }
        if let primary = cutOff.first(where: { unconnected.contains($0.successor) }) {
            let ban = plan.ban(primary.service, from: primary.successor, role: plan.promotedRoleName).setting
            let copy = ReturningCopy(resource: primary.service.resource, node: primary.successor)
            let own = progress.returningCopies.contains(copy) ? [plan.ban(of: copy).setting] : []
            outcome.remedy = primary.advice(removing: progress.constraints.filter { $0 == ban } + own)
            return outcome
        }
        let cleanups = (driver.outageRecord.outages.isEmpty ? [] : snapshot.failedActions).map {
            Shell.line(["crm_resource", "--cleanup", "--resource=\($0.resource)", "--node=\($0.node)"])
        }
        let bans = lastingBans(on: snapshot)
        let commands = bans + Set(cleanups).sorted()
        guard let dc = snapshot.dc, !commands.isEmpty else { return outcome }
        outcome.commands = commands.map { DriverOutcome.Command(node: dc.name, command: $0) }
        let lead = "To let Pacemaker recover the services, run as root on \(dc.name):"
        let undoing =
            bans.isEmpty ? [] : ["After the repair, repeat each ban's command with --clear in place of --ban."]
        outcome.remedy = ([lead] + commands.map { "    \($0)" } + undoing + [advice]).joined(separator: "\n")
        return outcome
    }

    /// Keeps the failed services off the updated nodes that stay in service, such as the last synchronous standby.
    /// A ban can move a primary, so none is advised while a copy may still be stale.
    private func lastingBans(on snapshot: ClusterSnapshot) -> [String] {
        guard !progress.isRetreating, !snapshot.onlineNodes.isSubset(of: progress.updated) else { return [] }
        let failed = Set(snapshot.failedActions.map(\.resource))
        let nodes = snapshot.onlineNodes.intersection(progress.updated).sorted()
        return snapshot.expectedInstances.filter { !$0.isClone }.resources.filter(failed.contains).flatMap { resource in
            nodes.map { Shell.line(["crm_resource", "--ban", "--resource=\(resource)", "--node=\($0)"]) }
        }
    }
}
