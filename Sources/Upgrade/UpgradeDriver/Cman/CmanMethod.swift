import CmanTools
import Reporting

/// The methods `bridge` and `cutover`, which move the nodes and services from cman and rgmanager to Pacemaker.
final class CmanMethod: MethodProcedure {
    unowned let driver: Driver
    let cman: CmanPlan
    var history: ServiceHistory
    /// The moves that this run's failover test has left out, in sentences.
    var failoverOmissions: [String] = []
    /// Otherwise a return to rgmanager ends the run, because it follows a failure.
    var isRollingBack: Bool { options.isRollback }

    init(_ driver: Driver, _ cman: CmanPlan) {
        self.driver = driver
        self.cman = cman
        history = driver.site.load()
    }

    var plan: UpgradePlan { driver.plan }
    var progress: UpgradeProgress { driver.progress }
    var site: any UpgradeSite { driver.site }
    var options: Driver.Options { driver.options }
    var state: CmanState { CmanState(plan: plan, cman: cman, progress: progress) }

    func sides(of snapshot: ClusterSnapshot) -> CmanSnapshot { CmanSnapshot(snapshot, cman) }

    func claim(takesOver: Bool) -> NodeChange { .shell(.claim(takesOver: takesOver)) }

    /// A node that has rebooted during an interrupted publication cannot rejoin, and every gate would wait for it.
    func recover() throws {
        try confirmRepairs()
        try updateFencedNodes()
        try resumeProofs()
        try installMissingBootChecks()
        try endOpenMove()
        do { try republish() } catch let failure as DriverOutcome {
            throw try restartServices(after: failure) ?? failure
        }
    }

    func republish() throws {
        guard progress.hasStarted(.publish), !state.oldNodes.isEmpty,
            let repair = Republication(sides(of: driver.surveyCluster()))
        else { return }
        var entry = JournalEntry(time: site.now, step: .remember, state: .done)
        entry.configVersion = repair.latestVersion
        try driver.record(entry)
        try driver.run([repair.step(in: state)])
    }

    private func confirmRepairs() throws {
        var mounts: DoubleMounts = site.load()
        let accepted = driver.options.accepted.take(.fsck)
        let repaired = mounts.times.keys.sorted().filter { accepted.covers(Waiver(.fsck, saying: $0)) }
        guard !repaired.isEmpty else { return }
        var entry = JournalEntry(time: site.now, step: .confirmRepair, state: .done)
        entry.warnings = repaired.map { "Both sides had \($0) mounted, and you have confirmed its check." }
        try driver.record(entry, entry.step.title)
        for subject in repaired { mounts.times[subject] = nil }
        try site.store(mounts)
    }

    func resume() throws {
        try endRelocations()
        guard let name = progress.cman.fencedNodes.intersection(progress.upgraded).min() else { return }
        let remedy = "Run `ringbridge upgrade rollback` to return the services to rgmanager, or start \(name) again."
        throw DriverOutcome.held(.alone, "The upgraded node \(name) is fenced.", node: name, remedy: remedy)
    }

    // MARK: Phases

    var nextPhase: Phase? { state.nextPhase }
    /// Nothing may delay a handover whose services may be down.
    var nodeAfterHold: UpgradePlan.Node? {
        let state = state
        let isAwaited = state.servicesAwaitingRescue.contains { service in
            driver.outageRecord.outages.contains { $0.resource == service.name } || state.isOrphaned(service)
        }
        return state.journal.handover == nil && !isAwaited ? state.nextNode : nil
    }

    func run(_ phase: Phase) throws {
        switch phase {
        case .handover(let index):
            testBootChecks()
            do { try runSteps(of: phase) } catch let failure as DriverOutcome {
                throw try returnServices(of: index, after: failure)
            }
            reportHandover(index)
        case .handBack(let index) where !isRollingBack && cancelsReturn(index):
            do { try runSteps(of: phase) { handover(index).cancellation } } catch let failure as DriverOutcome {
                throw try keepServices(of: index, after: failure) ?? failure
            }
        case .handBack(let index) where !isRollingBack:
            // The administrator has to learn of that, but not at the price of a service that is down.
            guard !cman.handovers.indices.contains(where: state.awaitsRecovery) else { return try runReturn(index) }
            throw try handBack(index, after: DriverOutcome(.failed, "An earlier handover was being undone."))
        case .handBack(let index): try runReturn(index)
        case .visit(let node, let purpose) where progress.visit == nil:
            try purpose == .rollback ? evacuate(node) : failBack()
            try runSteps(of: phase)
        default: try runSteps(of: phase)
        }
    }

    var sendsRequests: Bool { site.hooks.contains(.serving) && !options.accepted.contains(.serving) }

    /// Says exactly what has been checked. An open port is no served client.
    private func reportHandover(_ index: Int) {
        let owners = driver.lastOpening?.snapshot.cman?.owners ?? [:]
        let verdicts = sendsRequests ? (site.load() as RequestHistory).verdicts : [:]
        for service in state.services(of: [index]) {
            guard let owner = owners[service.name] else { continue }
            let ports = driver.checkedAddresses.filter { $0.service == service.name }.flatMap(\.ports)
            let evidence = ports.isEmpty ? ["its monitors pass"] : ports.map(\.evidence)
            let request =
                switch verdicts[service.name] {
                case .served: "The hook serving has succeeded"
                case .excused: "The hook serving has failed"
                case .skipped, nil: "No request was tried"
                }
            let text = "runs \(service.name): \(Phrase.shortList(evidence)). \(request)"
            site.report(DriverEvent(event: .notice, time: site.now, node: owner, text: text))
            driver.testStarts.forget(service.name, on: owner)
            if !sendsRequests { driver.untried.append(service.name) }
        }
    }

    func perform(_ action: Action, of step: Step, observed: () -> ClusterSnapshot) throws {
        func cibNode() throws -> String { try driver.require { try observed().cibNode(besides: nil) } }
        switch action {
        case .set(let change): try driver.send(.set(change), to: [cibNode()])
        case .forgetFailures(let group): try driver.send(.cman(.forgetFailures(group: group)), to: [cibNode()])
        case .convertData:
            guard let sides = observed().cman, let index = step.stage else { return }
            let handover = HandoverChecks(of: index, on: sides, site: site, accepted: options.accepted)
            let run = HookRun(name: progress.cman.conversionRun, services: handover.services.map(\.name))
            try driver.call(.convertData, for: driver.require { try handover.storageNode() }, run: run, in: step)
        case .relocate(let move): try relocate(move, in: step, observed: observed)
        case .forestallFailbacks(let event): try forestallFailbacks(at: event, in: step)
        case .makeServicesStay: try makeServicesStay(observed: observed)
        case .files(let action): try FileMove.perform(action, of: step, by: self, observed: observed)
        case .noteProcesses(let names, let side): try noteProcesses(of: names, on: side, observed: observed())
        case .measureStorage:
            guard let sides = observed().cman, let index = step.stage else { return }
            var entry = DeviceChecks(snapshot: sides, site: site).measurement(of: index)
            entry.changesMySQL = HandoverChecks(of: index, on: sides, site: site, accepted: []).changesMySQL
            try driver.remember(entry)
        case .markDisks(let side):
            // The services' file systems may have been measured since the step's gate.
            guard let index = step.stage else { return }
            let snapshot = ClusterSnapshot(plan: plan, progress: progress, survey: observed().survey)
            try driver.remember(DeviceChecks(snapshot: sides(of: snapshot), site: site).marks(of: index, on: side))
        case .markDisksOfMove(let move):
            var entry = JournalEntry(time: site.now, step: .remember, state: .done)
            entry.disks = DeviceChecks(snapshot: sides(of: observed()), site: site).marks(of: move)
            try driver.remember(entry)
        case .reportDisks: try reportDisks(on: observed)
        case .proveDisks(let test): try proveDisks(test, on: observed())
        case .noteRestingDisks: if let node = step.node { try noteRestingDisks(of: node) }
        default: preconditionFailure("\(plan.method) has no action \(action)")
        }
    }

    func remainingSteps(on snapshot: ClusterSnapshot, isExact: Bool) throws -> [Step] {
        let sides = sides(of: snapshot)
        var steps = sides.projection(hooks: site.hooks)
        let end = steps.firstIndex { finishingSteps.contains($0.id) } ?? 0
        steps.insert(contentsOf: try failoverSteps(on: sides), at: end)
        return steps
    }

    func runSteps(of phase: Phase) throws { try runSteps(of: phase) { state.steps(of: phase, hooks: site.hooks) } }

    func runSteps(of phase: Phase, _ steps: () -> [Step]) throws {
        if case .handBack = phase, site.state(ofRun: state.journal.conversionRun) == .running {
            let text = "the hook \(Hook.convertData.rawValue) is still running, and needs the storage: wait for it"
            throw driver.failure(at: nil, nil, [DriverFinding(.hookRunning, text)])
        }
        try shiftVotes()
        for id in steps().map(\.id) {
            let next = steps().filter { $0.id == id }
            awaitReload(before: next.first)
            try runWithTheirVotes(next)
            if state.awaitsVoteShift { try shiftVotes() }
            if id == .end || id == .confirmDisks { try failBack() }
        }
    }

    // MARK: The end

    /// The last gate of the last node has seen every service, but each only on one node.
    func verify() throws {
        try failBack()
        // No later gate would ask about a service whose recovery has gone on without the hook.
        if sendsRequests, !(site.load() as RequestHistory).unproven.isEmpty {
            try driver.announce(Step(.verifyService))
            try driver.waitForGate(GateDefinition(.next, [.servingBeforeStop()]))
        }
        if options.testsFailover { try testFailover() }
    }

    var finishingSteps: [UpgradeStep] { [.confirmDisks, .retire, .write, .restore] }

    var mayFinish: Bool { nextPhase == nil }

    func prepareConclusion(restarts: Bool) throws { try failBack() }

    // MARK: The rollback

    func refusal(ofRollback name: String?) -> DriverOutcome? {
        guard !state.isPastPointOfNoReturn else {
            var outcome = DriverOutcome(.failed, "The point of no return has passed: no node runs cman any more.")
            outcome.gate = .pointOfNoReturn
            return outcome
        }
        guard let name, progress.upgraded.contains(name), let latest = state.visited ?? state.upgradedNodes.last,
            latest.name != name
        else { return nil }
        return DriverOutcome(.unusable, "\(latest.name) was upgraded after \(name).", remedy: "Roll it back first.")
    }

    func beginRollback(of name: String?) throws {
        try endRelocations()
        driver.options.isRollback = true
        try claimServicesOfFencedNodes()
        try driver.visitToRollBack(for: name)
        guard progress.visit?.purpose != .rollback, state.journal.handover == nil, let text = rebootsOfRollback else {
            return
        }
        site.report(DriverEvent(event: .notice, time: site.now, text: text))
    }

    func rollbackPhase(of name: String?) throws -> Phase? {
        if let name, state.visited?.name != name, !progress.upgraded.contains(name) { return nil }
        let lost = state.journal.fencedNodes.subtracting(progress.changedSystems)
        guard lost.isEmpty else {
            let summary =
                "A rollback without \(Phrase.list(lost.sorted())) is unsafe: "
                + "a node with an outdated cluster.conf could boot, and run the services too."
            throw DriverOutcome(.failed, summary, remedy: Self.instructions(forFenced: lost.sorted()))
        }
        return state.rollbackPhase(preferring: Set(driver.outageRecord.outages.map(\.resource)))
    }

    /// Each phase of the rollback ends with a gate, but a shift of the votes may follow that.
    func verifyRollback() throws { try shiftVotes() }

    /// From `add-node` on, cman may expect the node.
    func canCancel(_ visit: Visit) -> Bool { !visit.hasStarted(.addNode) }

    func hasKeptSystem(since visit: Visit) throws -> Bool {
        // The upgrade then goes on with the gate that examines the system.
        guard state.journal.stagedNodes.contains(visit.node) else { return true }
        let report = try driver.require { try site.ask(.observeCman, on: visit.node, for: \.asCman) }
        return report.hasSystemd && !report.hasCmanTool
    }

    func returnToService() throws {
        guard let node = state.visited else { return }
        try shiftVotes()
        try driver.run(state.visit(node, .upgrade, hooks: site.hooks).cancellation)
    }
}
