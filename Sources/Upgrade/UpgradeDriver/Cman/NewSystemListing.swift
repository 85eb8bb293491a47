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

    /// Also for the first hold and the dry run.
    func lacksOfUpgradedNodes() -> [DriverFinding] {
        let fitness = Check.validation.variant(parts: Check.fitToTakeOver.parts) { try $0.handover.invalidOnNewNodes() }
        let checks = state.prepared + [fitness, .testStart]
        let gates = pendingHandovers.map { GateDefinition(.handover, checks, subject: .stage($0)) }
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
        guard let method = method as? CmanMethod, !progress.hasEnded, progress.visit == nil,
            progress.cman.handover == nil, !method.state.newNodes.isEmpty
        else { return nil }
        let findings = method.lacksOfUpgradedNodes().map(\.warningOfHandover)
        return testStarts.notes + findings
    }
}
