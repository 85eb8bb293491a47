/// `ringbridge upgrade apply --test-failover`.
extension CmanMethod {
    static let failoverCommand = "`ringbridge upgrade apply --test-failover`"

    func testFailover() throws {
        let healthy = GateDefinition(.failover, [.bothSidesHealthy] + state.baseline + [.newSideFences])
        try driver.announce(Step(.testFailover))
        var present = sides(of: try driver.waitForGate(healthy))
        let routes = try driver.require { try self.routes(on: present) }
        failoverOmissions = routes.flatMap(\.omissions)
        for line in cost(of: routes) { site.report(.detail(line, on: nil, at: site.now)) }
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

    /// For the dry run and `status`.
    func failoverSteps(on sides: CmanSnapshot) throws -> [Step] {
        if let move = state.journal.failover.openMove, let procedure = procedure(for: move) {
            let owner = sides.owners[move.service]
            let holder = owner ?? state.journal.failover.holder ?? move.start
            let goesHome = move.origin == nil && holder != procedure.home
            return [procedure.settling(on: holder, isRunningThere: owner != nil, after: [])]
                + (goesHome ? procedure.returning(from: holder) : []) + [procedure.clearing()]
        }
        guard options.testsFailover else { return [] }
        return try driver.require { try routes(on: sides) }.filter { !$0.targets.isEmpty }.flatMap {
            procedure(for: $0, on: sides).tour(of: $0.targets, pinsOthers: $0.isSimulated)
        }
    }

    func routes(on sides: CmanSnapshot) throws(DriverFinding) -> [FailoverRoute] {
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

    private func procedure(for route: FailoverRoute, on sides: CmanSnapshot) -> FailoverProcedure {
        var homes = nextPhase == nil ? sides.owners.filter { route.interrupted.contains($0.key) } : [:]
        homes[route.service.name] = route.home
        return FailoverProcedure(of: route.service, homes: homes, followers: route.followers.sorted(), by: self)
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
