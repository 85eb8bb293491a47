import Reporting

/// The methods `relay`, `rolling` and `reload`, in which one Pacemaker has the services throughout.
final class PacemakerMethod: MethodProcedure {
    unowned let driver: Driver
    /// The boot ids with which this run has seen the updated nodes in the cluster.
    var sightings: [String: String] = [:]
    /// The same just before their Pacemaker started, for a node that is lost before it has joined.
    var bootsBeforeJoin: [String: String] = [:]
    /// The returning copies whose ban this run has set.
    var bannedCopies: Set<ReturningCopy> = []
    /// The result of a retreat during a hook. It ends the run once the visited node is back.
    var deferredOutcome: DriverOutcome?

    init(_ driver: Driver) { self.driver = driver }

    var plan: UpgradePlan { driver.plan }
    var progress: UpgradeProgress { driver.progress }
    var procedure: Procedure { driver.procedure }
    var site: any UpgradeSite { driver.site }
    var options: Driver.Options { driver.options }

    func claim(takesOver: Bool) -> NodeChange { .claim(takesOver: takesOver) }

    /// A resumed step repairs its own work.
    func recover() {}

    func proceed(without lost: String) throws -> DriverOutcome? { try startAlone(without: lost) }

    func resume() throws {
        try acceptLosses()
        let retreat = try resumeRetreat()
        // After a retreat during a hook, the visited node has to return before anything else is decided.
        if let absent = progress.absentNode, !progress.withdrawn.isEmpty, !progress.withdrawn.contains(absent) {
            var outcome = retreat ?? failure(of: progress.withdrawn.sorted())
            outcome.remedy = retreat?.remedy ?? adviceAfterRetreat
            deferredOutcome = outcome
            return
        }
        if let retreat { throw retreat }
        try refuseAfterLoss()
        try driver.run(procedure.readmission)
        try driver.skipIdleNodes()
    }

    // MARK: Phases

    var nextPhase: Phase? {
        guard plan.method != .reload else {
            return procedure.nextStage(towards: plan.stages.count - 1).map(Phase.stage)
        }
        return procedure.nextVisit.map { .visit($0.node, $0.purpose) }
    }

    var nodeAfterHold: UpgradePlan.Node? { procedure.nextVisit.flatMap { $0.purpose == .upgrade ? $0.node : nil } }

    func run(_ phase: Phase) throws {
        switch phase {
        case .visit(let node, let purpose): try run(procedure.visit(node, purpose))
        case .stage(let index): try reload(stage: index)
        case .conclusion(let purpose):
            if purpose == .upgrade { try driver.run(procedure.relayRemoval) }
            try driver.run(procedure.conclusion(purpose))
        // The first visit or stage includes the preparation, which depends on its gate.
        case .preparation, .handover, .handBack: preconditionFailure("\(plan.method) has no phase \(phase)")
        }
    }

    func remainingSteps(on snapshot: ClusterSnapshot, isExact: Bool) throws -> [Step] {
        // The values in the CIB matter only for the commands.
        guard isExact else { return try Projection(procedure, on: snapshot) { _ in nil }.steps }
        // The commands depend on the units that each node runs.
        let silent = snapshot.silence(among: plan.nodes.filter { progress.originals[$0.name] == nil })
        guard silent.isEmpty else { throw driver.failure(at: .leave, nil, silent) }
        return try Projection(procedure, on: snapshot) { [self] setting in
            try driver.require {
                try site.ask(.readSetting(setting), on: snapshot.cibNode(besides: nil), for: \.asSetting)
            }.value
        }.steps
    }

    private func reload(stage index: Int) throws {
        let wasSettled = progress.isStageSettled
        if wasSettled, progress.hasDone(.verify), site.isPauseRequested {
            throw DriverOutcome.held(.paused, "The reload is paused.", remedy: "Repeat the command to continue.")
        }
        try prepare(gate: procedure.reloadGate(stage: index))
        var rings: [String?] = []
        for step in procedure.reloading(stage: index) {
            try driver.run([step])
            rings.append(driver.lastOpening?.snapshot.survey[plan.nodes[0].name]?.ringID)
        }
        guard wasSettled, let old = rings.first, let new = rings.last, old != new else { return }
        let change = "the ring \(old ?? "?") was replaced by \(new ?? "?") during the reload"
        let finding = DriverFinding(.ringChanged, "\(change): read corosync's log before you continue")
        throw driver.failure(at: .wire, nil, [finding])
    }

    // MARK: The end

    func verify() throws {
        guard plan.method != .reload, !progress.hasStarted(.detach) else { return }
        try driver.run(procedure.verification)
        try driver.recordPackages(of: plan.order)
        try recordRemainingWork()
    }

    var finishingSteps: [UpgradeStep] { [.detach] }

    var mayFinish: Bool {
        if nextPhase == nil || progress.hasStarted(.detach) { return true }
        guard plan.method != .reload else { return false }
        // Nodes can be left out as long as none depends on a relay.
        return hasGivenUpVisit || progress.visit == nil && (plan.method == .rolling || progress.upgraded.isEmpty)
    }

    /// With `restarts`, each node restarts without the relay's `netmtu`.
    func prepareConclusion(restarts: Bool) throws {
        if progress.visit == nil, !progress.hasAbandonedRetreat { try verify() }
        try driver.run(procedure.relayRemoval)
        if let visit = procedure.currentVisit, !hasGivenUpVisit { try run(visit) }
        guard restarts, progress.hasDone(.retire) else { return }
        for node in plan.clusterNodes where !progress.restarted.contains(node.name) {
            try run(.visit(node, .restart))
        }
    }

    /// Whether the visited node had returned and a retreat has followed, or the retreat to it was abandoned.
    private var hasGivenUpVisit: Bool {
        guard plan.method == .rolling, let visit = progress.visit, visit.purpose == .upgrade else { return false }
        let hadReturned = visit.hasDone(.online) || progress.withdrawn.contains(visit.node)
        let isOver = progress.hasAbandonedRetreat && progress.absentNode == nil
        return isOver || hadReturned && !progress.withdrawn.isEmpty && !progress.isRetreating
    }

    // MARK: The rollback

    func refusal(ofRollback name: String?) -> DriverOutcome? {
        guard progress.ending == .upgrade || progress.hasStarted(.detach) else { return nil }
        return .irreversible("The upgrade is finished, so it cannot be rolled back.")
    }

    func beginRollback(of name: String?) throws {
        try completeRetreat()
        if let (visit, node) = try driver.visitToRollBack(for: name, refusing: refuseIfIrreversible) {
            if visit.hasDone(.stop) || visit.purpose == .rollback {
                // A rollback replaces an unfinished upgrade, or a renumbering from which the node has not returned.
                // A node that has its new id and has yet to start first tries that, as in every release.
                let isUntried = visit.hasDone(.renumber) && !visit.hasStarted(.startCorosync)
                let isStuck = visit.purpose == .renumber && !visit.hasDone(.online) && !isUntried
                let isUndone = visit.purpose == .upgrade || isStuck
                try run(.visit(node, isUndone ? .rollback : visit.purpose))
            } else {
                try returnToService()
            }
        }
        if !progress.constraints.isEmpty {
            try driver.run([procedure.constraintRemoval(gates: procedure.formerPrimaryGates)])
        }
        // Remote nodes go first, and must not if the cluster nodes cannot follow.
        if name == nil, progress.upgraded.count > plan.clusterNodes.count { try refuseIfIrreversible(plan.nodes[0]) }
    }

    func rollbackPhase(of name: String?) throws -> Phase? {
        guard plan.method != .reload else { return procedure.nextStage(towards: 0).map(Phase.stage) }
        let remaining = plan.nodes.filter { (name == nil || name == $0.name) && progress.upgraded.contains($0.name) }
        // A node that a retreat has left in standby goes first, so that it can take over from the others.
        guard let node = remaining.last(where: { progress.withdrawn.contains($0.name) }) ?? remaining.last else {
            return nil
        }
        try refuseIfIrreversible(node)
        return .visit(node, .rollback)
    }

    /// An abandoned visit has no gate at its end.
    func verifyRollback() throws {
        let replicas: [Check] = plan.replicated.isEmpty ? [] : [.replication, .replicas]
        let checks = replicas + MoveGates(plan: plan, progress: progress, hooks: site.hooks, side: .old).hook
        guard !progress.abandoned.isEmpty, progress.withdrawn.isEmpty, !checks.isEmpty, !progress.isBeingAbandoned
        else { return }
        try driver.waitForGate(GateDefinition(name: .next, checks: checks, subject: .cluster))
    }

    private func refuseIfIrreversible(_ node: UpgradePlan.Node) throws {
        guard plan.pointOfNoReturn != nil, node.kind == .cluster else { return }
        let gate = procedure.visit(node, .rollback).gate(.leave, [.dcKnown])
        guard try driver.waitForGate(gate).isPastPointOfNoReturn else { return }
        throw DriverOutcome.irreversible(
            "The point of no return has passed: a newer Pacemaker is the DC, and no old one can rejoin."
        )
    }

    func canCancel(_ visit: Visit) -> Bool {
        guard visit.departure != nil, ![.reopen, .stage, .restoreID].contains(where: visit.hasStarted) else {
            return false
        }
        // An upgrade that resumes after its stop would leave the bans of a switchover in place.
        return progress.upgraded.contains(visit.node) || visit.hasDone(.stop) || !visit.hasStarted(.switchover)
    }

    func hasKeptSystem(since visit: Visit) throws -> Bool {
        let history: PackageHistory = site.load()
        let report = try driver.require {
            try site.ask(.observe(paths: [], links: false), on: visit.node, for: \.asReport)
        }
        guard report.system.release == visit.departure?.system.release else { return false }
        guard let packages = history.latest[visit.node] else { return true }
        return try driver.require { try site.ask(.readPackages, on: visit.node, for: \.asPackages) } == packages
    }

    func returnToService() throws { try abandonVisit(gates: procedure.formerPrimaryGates) }
}
