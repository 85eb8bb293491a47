import UpgradeModel

/// Runs a service again whose move between upgraded nodes has failed, or was interrupted.
extension CmanMethod {
    /// For the service that an earlier run has left on its way.
    func endOpenMove() throws {
        guard let move = state.journal.failover.openMove, let procedure = procedure(for: move) else { return }
        var holder = state.journal.failover.holder ?? move.start
        let report = driver.surveyCluster().nodesWithDC().first?.report
        let started = procedure.movers.filter { report?.enabledResources?.isSuperset(of: $0.resources) != false }
        // The earlier run may have given these starts up, but not ended them.
        let disabled = Set(procedure.movers.flatMap(\.resources)).subtracting(started.flatMap(\.resources))
        let abandoned = (report?.pendingActions ?? []).filter { $0.kind == .starting && disabled.contains($0.resource) }
        var findings = abandoned.map { start in
            var finding = DriverFinding(.notMoved, node: start.node, "the start of \(start.resource) has not ended")
            finding.starting = start.resource
            return finding
        }
        if let first = started.first {
            // A start that is under way gets its usual time. Clients may have written since.
            do { try driver.waitForGate(procedure.endOfStarts(of: started)) } catch let failure as DriverOutcome {
                findings += failure.seen
            }
            holder = sides(of: driver.surveyCluster()).owners[first.name] ?? holder
        }
        // The return erases these failures from Pacemaker's history.
        for finding in findings { site.report(DriverEvent(event: .notice, time: site.now, text: finding.sentence)) }
        try recover(by: procedure, on: holder, goesHome: move.origin == nil, after: findings)
    }

    func procedure(for move: FailoverMove) -> FailoverProcedure? {
        cman.services.first { $0.name == move.service }.map {
            FailoverProcedure(of: $0, homes: move.homes, followers: move.followers ?? [], origin: move.origin, by: self)
        }
    }

    func undoMove(of procedure: FailoverProcedure, after failure: DriverOutcome) throws -> DriverOutcome {
        guard let move = state.journal.failover.openMove else { return failure }
        var outcome = failure
        if move.origin != nil {
            outcome.summary = "\(move.service) could not be moved to \(move.node) with its local files:"
        } else if state.journal.failover.nodes(of: move.service, passed: false).contains(move.node) {
            outcome.summary = "\(move.service) has failed the failover test on \(move.node):"
            outcome.node = move.node
        }
        let failedStep = driver.currentStep
        let hasArrived = serves(procedure, on: move.node, despite: failure)
        let holder = hasArrived ? move.node : state.journal.failover.holder ?? move.start
        // A return that has failed is not tried again.
        let goesHome = failure.gate != .failback && move.origin == nil && move.node != procedure.home
        do { try recover(by: procedure, on: holder, goesHome: goesHome, after: failure.seen) } catch let second
            as DriverOutcome
        {
            outcome.seen = (failure.seen + second.seen).distinct
            outcome.remedy = second.remedy
            return outcome
        }
        driver.currentStep = failedStep
        let node = goesHome ? procedure.home : holder
        let retry = move.origin == nil ? "run \(Self.failoverCommand)" : "repeat the command"
        outcome.remedy = "\(move.service) runs on \(node) again. Fix the cause, then \(retry)."
        return outcome
    }

    /// Whether the move has failed for a reason that has nothing to do with its services, whose writes then count.
    private func serves(_ procedure: FailoverProcedure, on node: String, despite failure: DriverOutcome) -> Bool {
        guard !failure.seen.contains(where: { $0.check == .ports || $0.check == .serving }) else { return false }
        let snapshot = driver.surveyCluster()
        let (owners, failures) = (sides(of: snapshot).owners, snapshot.nodesWithDC().first?.pacemaker.failures ?? [])
        return procedure.movers.allSatisfy { service in
            owners[service.name] == node
                && !service.resources.contains { resource in failures.contains { $0.hasPrefix("\(resource)_") } }
        }
    }

    private func recover(
        by procedure: FailoverProcedure,
        on holder: String,
        goesHome: Bool,
        after findings: [DriverFinding]
    )
        throws
    {
        let movesOn = goesHome && holder != procedure.home
        try settle(procedure, on: holder, movesOn: movesOn, after: findings)
        if movesOn {
            do { try driver.run(procedure.returning(from: holder)) } catch var failure as DriverOutcome {
                let failedStep = driver.currentStep
                try recover(by: procedure, on: holder, goesHome: false, after: failure.seen)
                driver.currentStep = failedStep
                failure.summary = "\(procedure.service.name) has not returned to \(procedure.home):"
                failure.remedy = "It stays on \(holder). Fix the cause, and repeat the command."
                throw failure
            }
        }
        try driver.run([procedure.clearing()])
    }

    private func settle(
        _ procedure: FailoverProcedure,
        on holder: String,
        movesOn: Bool,
        after findings: [DriverFinding]
    ) throws {
        let owners = sides(of: driver.surveyCluster()).owners
        let isRunning = procedure.movers.allSatisfy { owners[$0.name] == holder }
        do {
            let step = procedure.settling(on: holder, isRunningThere: isRunning, movesOn: movesOn, after: findings)
            try driver.run([step])
        } catch var failure as DriverOutcome {
            let name = procedure.service.name
            let blocked = driver.surveyCluster().failedStops
            failure.summary = "\(name) has not returned to \(holder):"
            let remains = failure.seen.contains {
                [.stoppedByPacemaker, .stopKnown].contains($0.check) && !$0.isMissingAnswer
            }
            guard blocked.isEmpty, !remains else {
                failure.seen = (failure.seen + blocked).distinct
                failure.remedy =
                    "\(name) stays down, or it could run twice. Afterwards, repeat the command to start it."
                throw failure
            }
            let failedStep = driver.currentStep
            let records = try site.systemRecords()
            let needsHolder = !isRunning && procedure.movers.contains { records?.mayHaveData(of: $0.name) == true }
            try driver.run([procedure.clearing(preferring: needsHolder ? holder : nil)])
            driver.currentStep = failedStep
            let rule =
                needsHolder ? "A constraint that expires prefers \(holder), but" : "The move has left no constraint, so"
            failure.remedy =
                "\(rule) Pacemaker may run \(name) on any of its nodes.\n"
                + "Fix the cause, run `crm_resource --cleanup` on a node, and repeat the command."
            throw failure
        }
    }
}
