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
            do { try driver.run(procedure.tour(of: route.targets)) } catch let failure as DriverOutcome {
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
        let procedure = procedure(for: service, homes: move.homes)
        var obstacles: [Obstacle] = []
        // A start that is under way gets its usual time.
        do { try driver.waitForGate(procedure.endOfStarts) } catch let failure as DriverOutcome {
            obstacles = failure.seen
        }
        // The return erases these failures from Pacemaker's history.
        for obstacle in obstacles { site.report(DriverEvent(event: .notice, time: site.now, text: obstacle.sentence)) }
        try recover(by: procedure, after: obstacles)
    }

    /// For the dry run and `status`.
    func failoverSteps(on sides: CmanSnapshot) throws -> [Step] {
        if let move = state.journal.failover.openMove,
            let service = cman.services.first(where: { $0.name == move.service })
        {
            let procedure = procedure(for: service, homes: move.homes)
            return [procedure.recovery(after: []), procedure.clearing]
        }
        guard options.testsFailover else { return [] }
        return try driver.require { try routes(on: sides) }.filter { !$0.targets.isEmpty }.flatMap {
            procedure(for: $0, on: sides).tour(of: $0.targets)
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
        do { try recover(by: procedure, after: failure.seen) } catch let second as DriverOutcome {
            outcome.seen = (failure.seen + second.seen).distinct
            outcome.remedy = second.remedy
            return outcome
        }
        driver.currentStep = failedStep
        outcome.remedy =
            "\(move.service) runs on \(procedure.home) again. Fix the cause, then run \(Self.failoverCommand)."
        return outcome
    }

    private func recover(by procedure: FailoverProcedure, after obstacles: [Obstacle]) throws {
        do { try driver.run([procedure.recovery(after: obstacles)]) } catch var failure as DriverOutcome {
            let name = procedure.service.name
            let blocked = driver.surveyCluster().failedStops
            failure.summary = "\(name) has not returned to \(procedure.home) after its failover test:"
            // After a failed stop the constraint stays, or the cleanup would start the service on the faulty node.
            guard blocked.isEmpty else {
                failure.seen = (failure.seen + blocked).distinct
                failure.remedy =
                    "After that cleanup, Pacemaker starts \(name) on \(procedure.home). Then repeat the command."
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
        try driver.run([procedure.clearing])
    }

    private func procedure(for route: FailoverRoute, on sides: CmanSnapshot) -> FailoverProcedure {
        var homes = nextPhase == nil ? sides.owners.filter { route.interrupted.contains($0.key) } : [:]
        homes[route.service.name] = route.home
        return procedure(for: route.service, homes: homes)
    }

    private func procedure(for service: CmanPlan.Service, homes: [String: String]) -> FailoverProcedure {
        FailoverProcedure(state: state, service: service, homes: homes, hooks: site.hooks, settle: options.settle)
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
