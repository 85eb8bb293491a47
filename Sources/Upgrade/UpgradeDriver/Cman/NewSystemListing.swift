import Reporting

/// Lists all that the new systems lack. A gate stops at its first failed check, so each fault would cost a run.
extension CmanMethod {
    private static let ofNewSystems: [Check?] = [
        .system, .prerequisites, .firewall, .disksHidden, .ringAddress, .inactive, .stopKnown, .validation, .data,
        .devicesKnown, .testStart, .fencing, .prepared,
    ]

    func respond(to failure: DriverOutcome, in step: Step, undoing: Bool) -> DriverOutcome {
        // While a service is down, the administrator needs the message at once.
        guard failure.outcome == .failed, driver.outageRecord.outages.isEmpty,
            failure.seen.contains(where: { Self.ofNewSystems.contains($0.check) }),
            !failure.seen.contains(where: { $0.isOf(.unreachable) || $0.isOf(.hostKey) || $0.isOf(.wrongBoot) })
        else { return failure }
        var outcome = failure
        if failure.gate == .corosync, let node = step.node {
            outcome.seen = (failure.seen + lacks(ofJoining: node)).distinct
        } else if step.id == .validate {
            outcome.seen = (failure.seen + lacksOfUpgradedNodes()).distinct
        }
        return outcome
    }

    private var pendingHandovers: [Int] { cman.handovers.indices.filter { !state.journal.released.contains($0) } }

    /// Also for the first hold and the dry run, which may ask about one `service` alone.
    func lacksOfUpgradedNodes(for service: String? = nil) -> [DriverFinding] {
        let fitness = Check.validation.variant(parts: Check.fitToTakeOver.parts) { try $0.handover.invalidOnNewNodes() }
        let checks = state.prepared + [fitness, .testStart]
        let handovers = pendingHandovers.filter { index in
            service == nil || state.services(of: [index]).contains { $0.name == service }
        }
        let gates = handovers.map { GateDefinition(.handover, checks, subject: .stage($0)) }
        if let service {
            return allFindings(at: gates, on: driver.surveyCluster()).filter { $0.service ?? service == service }
        }
        let copies = Check.sameDisk.variant { try $0.devices.copiesOnUpgradedNodes }
        return allFindings(
            at: [GateDefinition(.handover, [.newSideFences, copies])] + gates,
            on: driver.surveyCluster()
        )
    }

    private func lacks(ofJoining node: UpgradePlan.Node) -> [DriverFinding] {
        let snapshot = driver.surveyCluster()
        guard snapshot.survey[node.name] != nil else { return [] }
        var checks = state.checksOfNewHost
        // Without Pacemaker's tools and the agents, every service would only repeat that they are missing.
        if sides(of: snapshot).missingPackages(on: node).isEmpty, provideAgents(on: node) {
            let all = Array(cman.handovers.indices)
            let hooks = site.hooks
            let fitness = Check.validation.variant(parts: Check.fitToTakeOver.parts) {
                // `fitToJoin` has the safer advice for an active resource.
                try $0.newSystem.unfitness(ofJoining: $0.node, for: all, hooks: hooks).filter { $0.check != .inactive }
            }
            let starts = Check.testStart.variant { try $0.failedStarts(of: all) }
            checks += [.fitToJoin, fitness, .newSideFences, starts]
        }
        return allFindings(at: [GateDefinition(.corosync, checks, subject: .node(node, .upgrade))], on: snapshot)
    }

    /// The step `stage` would install the same files.
    private func provideAgents(on node: UpgradePlan.Node) -> Bool {
        guard !cman.agents.isEmpty, progress.visit?.hasDone(.stage) != true else { return true }
        return progress.visit?.hasDone(.boot) == true
            && site.make(.cman(.installAgents(cman.agents)), on: [node.name]).isEmpty
    }

    private func allFindings(at gates: [GateDefinition], on snapshot: ClusterSnapshot) -> [DriverFinding] {
        gates.flatMap { gate in
            let evaluation = GateEvaluation(gate, on: snapshot, site: site, options: options)
            evaluation.fencingProofs = driver.fencingProofs
            evaluation.testStarts = driver.testStarts
            defer { driver.fencingProofs = evaluation.fencingProofs }
            return gate.checks.flatMap { evaluation.findings(of: [$0]) }
        }.distinct
    }
}

extension Driver {
    /// For the dry run of a move from cman, between two of its steps.
    package func examineUpgradedNodes() -> [String]? {
        guard let method = examiningMethod else { return nil }
        let findings = method.lacksOfUpgradedNodes().map(\.warningOfHandover)
        return testStarts.notes + findings
    }

    /// The same for one service, which may be named by its group. Throws a `DriverOutcome` if that cannot be tested now.
    package func dryRun(of name: String) throws -> DryRun {
        guard let cman = plan.cman else { throw DriverOutcome(.unusable, "--service works only in a move from cman.") }
        guard let service = cman.services.first(where: { [$0.name, $0.group].contains(name) }) else {
            let remedy = "Use one of \(Phrase.commaList(cman.services.map(\.group)))."
            throw DriverOutcome(.unusable, "--service \(name): the cluster has no such service.", remedy: remedy)
        }
        guard let method = examiningMethod, method.state.oldServices.contains(where: { $0.name == service.name }),
            method.state.hasNewNode(service)
        else {
            let summary =
                "--service tests \(service.name) only before its handover, once one of its nodes is upgraded, and "
                + "while no node is away."
            let remedy = "`ringbridge upgrade apply` makes the same test before a node joins or a service stops."
            throw DriverOutcome(.unusable, summary, remedy: options.completingCommands(in: remedy))
        }
        // A waiver keeps the other services of its handover from being started.
        options.accepted.all += cman.services.filter { $0.name != service.name }.map {
            Waiver(.testStart, of: $0.group)
        }
        let findings = method.lacksOfUpgradedNodes(for: service.name).map(\.warningOfHandover)
        let verdict = findings.isEmpty ? ["The upgraded nodes have passed these checks for \(service.name)."] : []
        var listing = DryRun(steps: [], notes: testStarts.notes + findings + verdict, holdsAfterFirstNode: false)
        listing.isOfOneService = true
        return listing
    }

    private var examiningMethod: CmanMethod? {
        guard let method = method as? CmanMethod, !progress.hasEnded, progress.visit == nil,
            progress.cman.handover == nil, !method.state.newNodes.isEmpty
        else { return nil }
        return method
    }
}
