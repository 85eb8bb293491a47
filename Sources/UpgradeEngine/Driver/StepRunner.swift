import UpgradeModel

/// The loop that runs the steps.
extension Driver {
    func run(_ steps: [Step]) throws {
        for step in steps where !progress.isComplete(step) {
            try announce(step)
            var isStopping = false
            do {
                if try resumeHook(of: step) { continue }
                var snapshot: ClusterSnapshot?
                for gate in step.gates {
                    snapshot = try waitForGate(gate, while: step.condition)
                    if snapshot?.holds(step.condition, for: step.node) == false { break }
                }
                if step.condition != nil, snapshot == nil { snapshot = surveyCluster() }
                if snapshot?.holds(step.condition, for: step.node) == false { continue }
                // A stack that has failed to stop is in an unknown state, which is no reason to start it.
                isStopping = step.id == .stop
                try perform(step, on: snapshot)
            } catch let outcome as DriverOutcome where step.isUndoneOnFailure && !isStopping {
                throw try undoVisit(after: outcome)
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

    func abandonVisit() throws {
        guard let visit = progress.visit, let current = procedure.currentVisit else { return }
        try run(current.abandonment(of: visit))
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
        snapshot?.addObservations(to: &entry)
        if step.id == .stop, lastOpening?.gate.duration == .trial { entry.moved = lastOpening?.passingSince }
        if step.id == .end { addResult(to: &entry) }
        if step.id == .renumber, plan.hasPacemaker, let node = step.node {
            entry.definition =
                try progress.visit?.definition
                ?? require {
                    try site.ask(.readDefinition(node: node.name), on: observed().cibNode(besides: node), for: \.asText)
                }
        }
        if !step.actions.isEmpty || step.node == nil { try record(entry, step.title) }
        for action in step.actions { try perform(action, of: step, observed: observed) }
        entry.state = .done
        try record(entry, step.title)
    }

    private func perform(_ action: Action, of step: Step, observed: () -> ClusterSnapshot) throws {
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
                try record(entry)
            }
            try send(.set(change), to: [cibNode()])
        case .restore(let setting):
            if let original = progress.original(of: setting) { try send(.set(original), to: [cibNode()]) }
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
        case .hook(let hook): try call(hook, in: step)
        case .manual(let hook): throw waitingOutcome(for: hook, node: step.node)
        case .wait(let gate): try waitForGate(gate)
        case .when(let condition, let action):
            if observed().holds(condition, for: step.node) { try perform(action, of: step, observed: observed) }
        }
    }

    /// Adds what the gate `next` has seen of the node's return.
    private func addResult(to entry: inout JournalEntry) {
        guard let opening = lastOpening, let visit = progress.visit else { return }
        entry.system = opening.snapshot.survey[visit.node]?.system
        guard opening.snapshot.instances?.contains(where: { $0.node == visit.node && $0.isService }) == true,
            let online = visit.entries.last(where: { $0.step == .online && $0.state == .started })
        else { return }
        entry.failback = max(0, opening.time - options.settle - online.time)
    }

    // MARK: Hooks

    /// Completes a step whose hook an earlier run has started, or whose work the administrator has done. Its gate no
    /// longer applies, because the node may be rebooting. Returns false for any other step.
    private func resumeHook(of step: Step) throws -> Bool {
        guard let hook = step.id.hook, let visit = progress.visit else { return false }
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
        if isConfirmed { try record(step.entry(.done, at: site.now)) }
        return isConfirmed
    }

    private func call(_ hook: Hook, in step: Step) throws {
        guard let node = step.node, let visit = progress.visit else { preconditionFailure("hooks run only in a visit") }
        switch site.call(hook, for: node, run: visit.run(of: hook), timeout: options.hookTimeout) {
        case .succeeded: break
        case .running(let text): throw failure(at: nil, node, [Obstacle(.hookRunning, node: node.name, text)])
        case .failed(let text):
            try record(step.entry(.failed, at: site.now), step.title)
            throw failure(at: nil, node, [Obstacle(.hookFailed, node: node.name, text)])
        }
    }

    // MARK: Undoing

    /// Returns the node to service if that is possible, and says so in the outcome.
    private func undoVisit(after failure: DriverOutcome) throws -> DriverOutcome {
        guard let visit = progress.visit, let node = plan[visit.node] else { return failure }
        // A node that is half upgraded cannot go back into service, nor can an old Pacemaker that has stopped last.
        let isIntact = visit.purpose != .rollback || progress.upgraded.contains(node.name) && !visit.hasStarted(.stop)
        guard isIntact, !surveyCluster().isLockedOut(node) else { return failure }
        let failedStep = currentStep
        defer { currentStep = failedStep }
        var outcome = failure
        do {
            try abandonVisit()
            if outcome.outcome == .failed {
                outcome.remedy = "\(node.name) may run resources again. Fix the cause, then repeat the command."
            }
        } catch let second as DriverOutcome {
            outcome.outcome = .failed
            outcome.seen = (outcome.seen + second.seen).distinct
        }
        return outcome
    }
}
