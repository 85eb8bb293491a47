import Applications

/// The checks of each gate of a visit.
extension VisitProcedure {
    var isManaged: Bool { plan.isManaged(node) }

    /// Whether it does is decided from the nodes' versions, when its turn comes.
    var mayPassPointOfNoReturn: Bool { runsPacemaker && purpose == .upgrade && plan.system != nil }

    /// Whether the visit installs something that might harm a service.
    var mayHarmServices: Bool { isManaged && purpose == .upgrade && plan.system != nil }

    var comparesCapabilities: Bool { purpose == .upgrade && plan.system != nil }

    var moveGates: MoveGates {
        MoveGates(plan: plan, progress: progress, hooks: hooks, side: purpose == .rollback ? .old : .new)
    }

    var firstGate: GateDefinition {
        var gate = leaveGate(if: purpose == .rollback ? .isNotYetOut : nil)
        // The administrator is asked last.
        let place = gate.checks.firstIndex(of: .switchover) ?? gate.checks.endIndex
        if mayHarmServices { gate.checks.insert(contentsOf: moveGates.requests, at: place) }
        return gate
    }

    func leaveGate(if condition: Condition? = nil) -> GateDefinition {
        gate(.leave, moveGates.canSpare(node, mayBeLast: mayPassPointOfNoReturn), if: condition)
    }

    /// The new scheduler takes over when the last old node stops, so it is asked first.
    var schedulerGate: GateDefinition {
        gate(.pointOfNoReturn, [.clusterHealthy, .consent, .scheduler, .agents, .resources, .schema])
    }

    func stopGate(if condition: Condition) -> GateDefinition { gate(.stop, stopChecks, if: condition) }

    /// While the node is in standby, it can still take back a service that does not answer elsewhere.
    var departureGate: GateDefinition { gate(.stop, stopChecks + (purpose == .rollback ? [] : ports), if: .stackRuns) }

    /// The services that have left only with the standby have to prove themselves while that can still be undone.
    var trialGate: GateDefinition {
        gate(.trial, [.servicesSurvive] + stopChecks + ports + servingHook, if: .hasServicesOnTrial, duration: .trial)
    }

    /// The same for the last node with the old Pacemaker.
    var finalTrialGate: GateDefinition {
        var checks: [Check] = [.servicesSurvive] + stopChecks + ports + [.consent]
        if plan.healthyKnowsStandby, hooks.contains(.healthy) { checks.append(.applicationInStandby) }
        checks += servingHook
        return gate(.pointOfNoReturn, checks, if: .isLastOldMember, duration: .trial)
    }

    var absenceGate: GateDefinition { gate(.stop, [.stackStopped] + plan.forPostgres(.rebuilt)) }

    var erasureGate: GateDefinition { gate(.stop, [.stackStopped] + moveGates.canErase + plan.forPostgres(.rebuilt)) }

    var corosyncGate: GateDefinition {
        let mayBeReinstalled = node.kind == .cluster && plan.system != nil && [.upgrade, .rollback].contains(purpose)
        let setup: [Check] = mayBeReinstalled ? [.firewall, .certificates, .hostSettings] : []
        var compatibility: [Check] = mayPassPointOfNoReturn ? [.pacemakerVersion, .schema, .agents] : []
        if mayHarmServices { compatibility.append(.probes) }
        let restored: [Check] = purpose == .rollback && progress.changedSystems.contains(node.name) ? [.packages] : []
        return gate(.corosync, [.system, .prerequisites] + restored + setup + compatibility)
    }

    /// Skipped if the cluster needs the node now, because a degraded node is better than none.
    var comparisonGates: [GateDefinition] {
        let checks = (comparesCapabilities ? [.capabilities] : []) + fencing
        return checks.isEmpty ? [] : [gate(.online, [.joinedPacemaker] + checks, if: .canWaitInStandby)]
    }

    var onlineGate: GateDefinition {
        let mayNeedOperator = plan.switchable(on: node).contains(where: \.mayNeedOperator)
        let copies = staleCopyChecks + (purpose == .rollback ? fragileCopyChecks : []) + plan.forPostgres(.collation)
        return gate(.online, [.joinedPacemaker] + copies + (mayNeedOperator ? [.replicaCanStart] : []))
    }

    var fragileCopyChecks: [Check] { plan.fragileCopies(on: node).isEmpty ? [] : [.follow] }

    /// The checks that keep a node in standby while its stale copy could be promoted. Galera has no single primary, and
    /// its agent needs every node to find the newest copy.
    var staleCopyChecks: [Check] { plan.singlePrimaries(for: node).isEmpty ? [] : [.primaryRuns] }

    var nextGate: GateDefinition {
        var checks: [Check] = [.clusterRecovered]
        // A replica that refuses its clients may not replicate either, and the port is the better explanation.
        if purpose != .rollback { checks += ports }
        if isManaged { checks += [.standbyEnded] + replicas }
        if comparesCapabilities { checks.append(.capabilities) }
        if purpose != .rollback { checks += [.storage] + fencing }
        return gate(.next, checks + moveGates.hook, duration: .settle)
    }

    func gate(
        _ name: Gate,
        _ checks: [Check],
        if condition: Condition? = nil,
        duration: GateDefinition.Duration? = nil
    ) -> GateDefinition {
        let subject = GateDefinition.Subject.node(node, purpose)
        return GateDefinition(name: name, checks: checks, subject: subject, condition: condition, duration: duration)
    }

    private var runsPacemaker: Bool { isManaged && node.kind == .cluster }

    var replicas: [Check] { isManaged ? [.replication, .replicas] : [] }

    var ports: [Check] { plan.hasPorts ? [.ports] : [] }

    private var fencing: [Check] { runsPacemaker ? [.fencing] : [] }
    private var quorum: [Check] { node.kind == .cluster ? [.quorumMargin] : [] }

    private var stopChecks: [Check] {
        let moved: [Check] = isManaged ? [.resourcesMoved] : []
        return [.nodeAnswers, .othersHealthy] + moved + [.lockspacesReleased] + quorum + replicas
    }

    var servingHook: [Check] { hooks.contains(.serving) ? [.serving] : [] }
}
