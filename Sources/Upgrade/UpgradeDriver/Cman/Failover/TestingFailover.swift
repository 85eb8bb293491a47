/// `ringbridge upgrade apply --test-failover`.
extension CmanMethod {
    static let failoverCommand = "`ringbridge upgrade apply --test-failover`"

    func testFailover() throws {
        let healthy = GateDefinition(.failover, [.bothSidesHealthy] + state.baseline + [.newSideFences])
        try driver.announce(Step(.testFailover))
        var present = sides(of: try driver.waitForGate(healthy))
        let routes = try driver.require { try self.routes(on: present) }
        failoverOmissions = routes.flatMap(\.omissions)
        for line in cost(of: routes) { site.report(DriverEvent(event: .notice, time: site.now, text: line)) }
        for route in routes where !route.targets.isEmpty {
            try holdIfAsked(before: route.service)
            let procedure = procedure(for: route, on: present)
            do { try driver.run(procedure.tour(of: route.targets, pinsOthers: route.isSimulated)) } catch let failure
                as DriverOutcome
            {
                throw try undoMove(of: procedure, after: failure)
            }
            present = sides(of: try driver.waitForGate(healthy))
        }
    }

    /// Returns the service that an earlier run has left on its way.
    func endFailoverTest() throws {
        guard let move = state.journal.failover.openMove,
            let service = cman.services.first(where: { $0.name == move.service })
        else { return }
        let procedure = procedure(for: service, homes: move.homes, followers: move.followers ?? [])
        var obstacles: [Obstacle] = []
        var holder = state.journal.failover.holder ?? procedure.home
        let enabled = driver.surveyCluster().nodesWithDC().first?.report.enabledResources
        if enabled?.isSuperset(of: procedure.movers.flatMap(\.resources)) != false {
            // A start that is under way gets its usual time. Clients may have written since.
            do {
                holder = sides(of: try driver.waitForGate(procedure.endOfStarts)).owners[service.name] ?? holder
            } catch let failure as DriverOutcome { obstacles = failure.seen }
        }
        // The return erases these failures from Pacemaker's history.
        for obstacle in obstacles { site.report(DriverEvent(event: .notice, time: site.now, text: obstacle.sentence)) }
        try recover(by: procedure, on: holder, after: obstacles)
    }

    /// For the dry run and `status`.
    func failoverSteps(on sides: CmanSnapshot) throws -> [Step] {
        if let move = state.journal.failover.openMove,
            let service = cman.services.first(where: { $0.name == move.service })
        {
            let procedure = procedure(for: service, homes: move.homes, followers: move.followers ?? [])
            let owner = sides.owners[service.name]
            let holder = owner ?? state.journal.failover.holder ?? procedure.home
            return [procedure.settling(on: holder, isRunningThere: owner != nil, after: [])]
                + (holder == procedure.home ? [] : procedure.returning(from: holder)) + [procedure.clearing]
        }
        guard options.testsFailover else { return [] }
        return try driver.require { try routes(on: sides) }.filter { !$0.targets.isEmpty }.flatMap {
            procedure(for: $0, on: sides).tour(of: $0.targets, pinsOthers: $0.isSimulated)
        }
    }

    func routes(on sides: CmanSnapshot) throws(Obstacle) -> [FailoverRoute] {
        var routes = sides.failoverRoutes
        guard nextPhase == nil, !options.accepted.contains(.takeover) else { return routes }
        for index in routes.indices { try routes[index].simulate(on: sides, site: site) }
        return routes
    }

    private func holdIfAsked(before service: CmanPlan.Service) throws {
        guard site.isPauseRequested || site.now > options.deadline ?? .infinity else { return }
        throw DriverOutcome.held(
            site.isPauseRequested ? .paused : .deadline,
            "All nodes are upgraded, and the failover test of \(service.name) is next.",
            remedy: "Run \(Self.failoverCommand) to continue."
        )
    }

    private func undoMove(of procedure: FailoverProcedure, after failure: DriverOutcome) throws -> DriverOutcome {
        guard let move = state.journal.failover.openMove else { return failure }
        var outcome = failure
        if state.journal.failover.nodes(of: move.service, passed: false).contains(move.node) {
            outcome.summary = "\(move.service) has failed the failover test on \(move.node):"
            outcome.node = move.node
        }
        let failedStep = driver.currentStep
        let holder = state.journal.failover.holder ?? procedure.home
        // A return that has failed is not tried again.
        let goesHome = failure.gate != .failback && move.node != procedure.home
        do { try recover(by: procedure, on: holder, goesHome: goesHome, after: failure.seen) } catch let second
            as DriverOutcome
        {
            outcome.seen = (failure.seen + second.seen).distinct
            outcome.remedy = second.remedy
            return outcome
        }
        driver.currentStep = failedStep
        let node = goesHome ? procedure.home : holder
        outcome.remedy = "\(move.service) runs on \(node) again. Fix the cause, then run \(Self.failoverCommand)."
        return outcome
    }

    private func recover(
        by procedure: FailoverProcedure,
        on holder: String,
        goesHome: Bool = true,
        after obstacles: [Obstacle]
    )
        throws
    {
        try settle(procedure, on: holder, after: obstacles)
        if goesHome, holder != procedure.home {
            do { try driver.run(procedure.returning(from: holder)) } catch var failure as DriverOutcome {
                let failedStep = driver.currentStep
                try recover(by: procedure, on: holder, goesHome: false, after: failure.seen)
                driver.currentStep = failedStep
                failure.summary = "\(procedure.service.name) has not returned to \(procedure.home):"
                failure.remedy = "It stays on \(holder). Fix the cause, and repeat the command."
                throw failure
            }
        }
        try driver.run([procedure.clearing])
    }

    private func settle(_ procedure: FailoverProcedure, on holder: String, after obstacles: [Obstacle]) throws {
        let owners = sides(of: driver.surveyCluster()).owners
        let isRunning = procedure.movers.allSatisfy { owners[$0.name] == holder }
        do {
            try driver.run([procedure.settling(on: holder, isRunningThere: isRunning, after: obstacles)])
        } catch var failure as DriverOutcome {
            let name = procedure.service.name
            let blocked = driver.surveyCluster().failedStops
            failure.summary = "\(name) has not returned to \(holder) after its failover test:"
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
            try driver.run([procedure.clearing])
            driver.currentStep = failedStep
            failure.remedy =
                "The test's constraints are removed, so Pacemaker may run \(name) on any of its nodes.\n"
                + "Fix the cause, run `crm_resource --cleanup` on a node, and repeat the command."
            throw failure
        }
    }

    private func procedure(for route: FailoverRoute, on sides: CmanSnapshot) -> FailoverProcedure {
        var homes = nextPhase == nil ? sides.owners.filter { route.interrupted.contains($0.key) } : [:]
        homes[route.service.name] = route.home
        return procedure(for: route.service, homes: homes, followers: route.followers.sorted())
    }

    private func procedure(for service: CmanPlan.Service, homes: [String: String], followers: [String])
        -> FailoverProcedure
    {
        FailoverProcedure(
            state: state,
            service: service,
            homes: homes,
            followers: followers,
            hooks: site.hooks,
            settle: options.settle
        )
    }
}

extension Driver {
    /// Nil unless `--test-failover` was given in vain.
    var refusalOfFailoverTest: DriverOutcome? {
        guard options.testsFailover, plan.cman == nil || progress.hasEnded else { return nil }
        return DriverOutcome(
            .unusable,
            "--test-failover works only in a move from cman, before `finish`.",
            remedy: "Omit that option, and move the services with pcs or crm."
        )
    }
}
