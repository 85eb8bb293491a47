import Reporting
import UpgradeModel

/// The loop that runs the steps.
extension Driver {
    func run(_ steps: [Step]) throws {
        for step in steps where !progress.isComplete(step) {
            if let node = step.node, progress.skipped.contains(node.name) { return }
            if let outcome = deferredOutcome, step.id == .settle || progress.visit?.hasStarted(.stop) != true {
                deferredOutcome = nil
                throw outcome
            }
            try announce(step)
            var isUndone = step.undoing != .never
            do {
                if try resumeHook(of: step) { continue }
                var snapshot: ClusterSnapshot?
                for gate in step.gates {
                    snapshot = try waitForGate(gate, of: step, while: step.condition)
                    if snapshot?.holds(step.condition, for: step.node) == false { break }
                }
                if step.condition != nil, snapshot == nil { snapshot = surveyCluster() }
                if snapshot?.holds(step.condition, for: step.node) == false { continue }
                isUndone = step.undoing == .always
                try perform(step, on: snapshot)
            } catch let outcome as DriverOutcome where step.retreats && outcome.seen.contains(where: \.callsForRetreat)
            {
                throw try retreat(after: outcome)
            } catch let outcome as DriverOutcome where isUndone {
                throw try undo(after: outcome)
            }
        }
    }

    /// Runs a visit from wherever it is.
    func run(_ visit: VisitProcedure) throws {
        try prepare(gate: visit.firstGate)
        // The steps depend on what `prepare` has recorded.
        try run(procedure.visit(visit.node, visit.purpose).steps)
    }

    /// The actions of this step depend on what its gate sees, so the gate comes first.
    func prepare(gate: GateDefinition) throws {
        guard !progress.hasDone(.prepare) else { return }
        try announce(Step(.prepare))
        let snapshot = try waitForGate(gate)
        if let silent = snapshot.silence(among: plan.nodes).first { throw failure(at: gate.name, gate.node, [silent]) }
        try perform(procedure.preparation(gate: gate, csyncNodes: snapshot.csyncNodes), on: snapshot)
    }

    private func announce(_ step: Step) throws {
        currentStep = StepStatus(step: step.id, node: step.node?.name, state: .running, time: site.now)
        try site.save(currentStep)
    }

    /// Journals the intention, performs the actions, and journals that. `snapshot` is what the step's gate saw.
    private func perform(_ step: Step, on snapshot: ClusterSnapshot?) throws {
        var snapshot = snapshot
        func observed() -> ClusterSnapshot {
            let known = snapshot ?? surveyCluster()
            snapshot = known
            return known
        }
        var entry = step.entry(.started, at: site.now)
        if let snapshot { method.addObservations(of: snapshot, to: &entry) }
        if let node = step.node {
            for preliminary in step.preliminaries {
                try perform(preliminary, for: node, in: &entry, observed: observed)
            }
        }
        if !step.actions.isEmpty || step.node == nil { try record(entry, step.title) }
        hookOutput = nil
        for action in step.actions {
            try perform(action, of: step, observed: observed)
            // What follows a wait depends on its result.
            if case .wait = action { snapshot = lastOpening?.snapshot }
        }
        entry.reboots = hookOutput?.reboots
        if let warnings = hookOutput?.warnings, !warnings.isEmpty { entry.warnings = warnings }
        entry.state = .done
        try record(entry, step.title)
    }

    private func perform(
        _ preliminary: Step.Preliminary,
        for node: UpgradePlan.Node,
        in entry: inout JournalEntry,
        observed: () -> ClusterSnapshot
    ) throws {
        switch preliminary {
        case .checkDeadline: try checkDeadline(before: node)
        case .recordPackages: try recordPackages(of: [node.name])
        case .comparePackages: entry.hasOriginalPackages = try recordPackages(of: [node.name])
        case .recordSystem: entry.system = lastOpening?.snapshot.survey[node.name]?.system
        case .recordCapabilities:
            // A node that is locked out can do nothing.
            guard !options.accepted.contains(.capabilities), !observed().isLockedOut(node) else { return }
            let simulates = plan.isManaged(node) && !options.accepted.contains(.takeover)
            entry.departure?.capabilities = try baseline(for: .capabilities) {
                try site.capabilities(of: node, on: observed(), simulates: simulates)
            }
        case .recordProbes:
            // Without the other node there is no CIB to be had, and no service to protect.
            guard !options.accepted.contains(.probes), options.fencedNode == nil else { return }
            entry.probes = try baseline(for: .probes) { try site.probeResources(of: node, on: observed()) }
            let names = (entry.probes ?? [:]).filter(\.value.isInconclusive).keys.sorted()
            guard !names.isEmpty else { return }
            entry.warnings = [
                "Not compared: the probes of \(Phrase.shortList(names)) on \(node.name), "
                    + "which did not answer \"not running\" before the update."
            ]
        case .recordUnits:
            guard !options.accepted.contains(.capabilities), progress.visit?.hasStarted(.stop) == false else { return }
            do {
                entry.units = ActiveUnits(among: try site.ask(.readUnits(names: nil), on: node.name, for: \.asUnits))
            } catch {
                entry.warnings = ["Not compared: the systemd units of \(node.name) (\(error.text))."]
            }
        case .recordTrial: entry.tried = observed().servicesOnTrial(beside: node)
        case .recordDefinition:
            entry.definition =
                try progress.visit?.definition
                ?? require {
                    try site.ask(.readDefinition(node: node.name), on: observed().cibNode(besides: node), for: \.asText)
                }
        }
    }

    /// What `check` will compare with after the update.
    private func baseline<Answer>(for check: Check, _ question: () throws -> Answer) throws -> Answer {
        do { return try require(question) } catch var outcome as DriverOutcome {
            outcome.remedy?.append("\nTo go on without this comparison, pass --accept \(check.rawValue).")
            throw outcome
        }
    }

    func perform(_ action: Action, of step: Step, observed: () -> ClusterSnapshot) throws {
        func cibNode() throws -> String { try require { try observed().cibNode(besides: step.node) } }
        switch action {
        case .send(let change, .nodes(let names)): try send(change, to: names)
        case .send(let change, .eachRing): try send(change, to: require { try observed().oneMemberOfEachRing() })
        case .set(let change):
            if progress.original(of: change.setting) == nil {
                var entry = JournalEntry(time: site.now, step: .remember, state: .done, node: step.node?.name)
                entry.original = try require {
                    try site.ask(.readSetting(change.setting), on: cibNode(), for: \.asSetting)
                }
                // A constraint with our id is never the administrator's, even if another plan has left it.
                if change.setting.constraintID != nil { entry.original?.value = nil }
                try record(entry)
            }
            availability.requestedAt = site.now
            try send(.set(change), to: [cibNode()])
            movingDC = observed().dc?.name
        case .restore(let setting):
            guard let original = progress.original(of: setting) else { return }
            try guardCopies(stoppedBy: setting, on: observed(), through: cibNode())
            try send(.set(original), to: [cibNode()])
        case .moveServices: try moveServices(in: step, on: observed())
        case .loosenConstraints(let settings): try loosen(settings, in: step, on: observed())
        case .removeConstraints(let settings):
            for setting in settings { try perform(.restore(setting), of: step, observed: observed) }
        case .renumber(let node, let id):
            guard let definition = progress.visit?.definition else {
                throw failure(
                    at: nil,
                    step.node,
                    [Obstacle(.stepFailed, "the journal lacks the definition of \(node)")]
                )
            }
            try send(.renumber(node: node, id: id, definition: definition), to: [cibNode()])
        case .saveCIB(let node):
            _ = try site.save(cib: require { try site.ask(.readCIB, on: node, for: \.asText) }, as: Self.lastCIB)
        case .startDependents:
            guard let visit = progress.visit, let names = visit.units?.dependents else { return }
            // The check `capabilities` decides whether one that does not start matters.
            for name in names { _ = site.make(.startServices([name]), on: [visit.node]) }
        case .hook(let hook):
            guard let node = step.node else { preconditionFailure("hooks run only for a node") }
            try call(hook, for: node, run: HookRun(name: progress.run(of: hook, for: node)), in: step)
        case .convertData:
            guard let sides = observed().migration, let index = step.stage else { return }
            let handover = HandoverChecks(of: index, on: sides, site: site, accepted: options.accepted)
            let run = HookRun(name: progress.migration.conversionRun, services: handover.services.map(\.name))
            try call(.convertData, for: require { try handover.storageNode() }, run: run, in: step)
        case .measureStorage:
            guard let sides = observed().migration, let index = step.stage else { return }
            var entry = DeviceChecks(snapshot: sides, site: site).measurement(of: index)
            entry.changesMySQL = HandoverChecks(of: index, on: sides, site: site, accepted: []).changesMySQL
            try remember(entry)
        case .skipIfIdle: if let node = step.node, hookOutput.map(plan.hasNothingToDo) == true { try skip(node) }
        case .manual(let hook): throw waitingOutcome(for: hook, node: step.node)
        case .wait(let gate): try waitForGate(gate, of: step)
        case .when(let condition, let action):
            if observed().holds(condition, for: step.node) { try perform(action, of: step, observed: observed) }
        }
    }

    // MARK: Hooks

    /// Completes a step whose hook an earlier run has started, or whose work the administrator has done. Its gate no
    /// longer applies, because the node may be rebooting. Returns false for any other step.
    private func resumeHook(of step: Step) throws -> Bool {
        guard let hook = step.hook, let visit = progress.visit else { return false }
        var isConfirmed = false
        if hook == .upgradeSystem || hook == .restoreSystem {
            isConfirmed = options.isSystemDone && visit.hasStarted(step.id)
            // The option speaks of the node that was waiting, not of the next one.
            options.isSystemDone = false
        }
        if site.hooks.contains(hook), visit.isUnderWay(step.id), site.state(ofRun: visit.run(of: hook)) != .notStarted {
            try perform(step, on: nil)
            return true
        }
        guard isConfirmed else { return false }
        var entry = step.entry(.done, at: site.now)
        // With every service down, a survivor does not wait for a reboot that nothing has asked for.
        if options.fencedNode != nil { entry.reboots = false }
        try record(entry)
        return true
    }

    private func call(_ hook: Hook, for node: UpgradePlan.Node, run: HookRun, in step: Step) throws {
        var interruption: (any Error)?
        let result = site.call(hook, for: node, run: run, timeout: options.hookTimeout) {
            guard let snapshot = watchCluster(), interruption == nil else { return }
            do { try retreatDuringHook(of: step, on: snapshot) } catch { interruption = error }
        }
        if let interruption { throw interruption }
        switch result {
        case .succeeded(let output): hookOutput = output
        case .running(let text): throw failure(at: nil, node, [Obstacle(.hookRunning, node: node.name, text)])
        case .failed(let text):
            try record(step.entry(.failed, at: site.now), step.title)
            // The advice differs if the other node was lost meanwhile.
            let snapshot = outageRecord.outages.isEmpty || options.fencedNode != nil ? nil : surveyCluster()
            throw failure(at: nil, node, [Obstacle(.hookFailed, node: node.name, text)], on: snapshot)
        }
    }
}
