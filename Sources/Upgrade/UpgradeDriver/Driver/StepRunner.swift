import Reporting
import UpgradeModel

/// The loop that runs the steps.
extension Driver {
    func run(_ steps: [Step]) throws {
        for step in steps where !progress.isComplete(step) {
            if let node = step.node, progress.skipped.contains(node.name) { return }
            try method.willRun(step)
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
            } catch let outcome as DriverOutcome {
                throw try method.respond(to: outcome, in: step, undoing: isUndone)
            }
        }
    }

    func announce(_ step: Step) throws {
        currentStep = StepStatus(step: step.id, node: step.node?.name, state: .running, time: site.now)
        if options.isRollback { currentStep?.isRollback = true }
        try site.save(currentStep)
    }

    /// Journals the intention, performs the actions, and journals that. `snapshot` is what the step's gate saw.
    func perform(_ step: Step, on snapshot: ClusterSnapshot?) throws {
        var snapshot = snapshot
        func observed() -> ClusterSnapshot {
            let known = snapshot ?? surveyCluster()
            snapshot = known
            return known
        }
        var entry = step.entry(.started, at: site.now)
        if let snapshot { method.addObservations(of: snapshot, to: &entry) }
        if let node = step.node {
            if step.preliminaries.contains(.checkDeadline) { try checkDeadline(before: node) }
            for preliminary in step.preliminaries {
                try method.record(preliminary, for: node, in: &entry, observed: observed)
            }
        }
        // A resumed run repeats these, in case the node has rebooted.
        let starts: [UpgradeStep] = [.startCorosync, .startPacemaker, .startBridge, .startCman, .startRgmanager]
        let isRepeated = starts.contains(step.id) && progress.visit?.hasDone(step.id) == true
        let title = isRepeated ? "\(step.title), unless it is still running" : step.title
        if !step.actions.isEmpty || step.node == nil { try record(entry, title) }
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

    func perform(_ action: Action, of step: Step, observed: () -> ClusterSnapshot) throws {
        switch action {
        case .send(let change, .nodes(let names)): try send(change, to: names)
        case .hook(let hook):
            guard let node = step.node else { preconditionFailure("hooks run only for a node") }
            try call(hook, for: node, run: HookRun(name: progress.run(of: hook, for: node)), in: step)
        case .skipIfIdle: if let node = step.node, hookOutput.map(plan.hasNothingToDo) == true { try skip(node) }
        case .manual(let hook): throw waitingOutcome(for: hook, node: step.node)
        case .wait(let gate): try waitForGate(gate, of: step)
        case .when(let condition, let action):
            if observed().holds(condition, for: step.node) { try perform(action, of: step, observed: observed) }
        default: try method.perform(action, of: step, observed: observed)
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

    func call(_ hook: Hook, for node: UpgradePlan.Node, run: HookRun, in step: Step) throws {
        var interruption: (any Error)?
        let result = site.call(hook, for: node, run: run, timeout: options.hookTimeout) {
            guard let snapshot = watchCluster(), interruption == nil else { return }
            do { try method.watchHook(of: step, on: snapshot) } catch { interruption = error }
        }
        if let interruption { throw interruption }
        switch result {
        case .succeeded(let output): hookOutput = output
        case .running(let text): throw failure(at: nil, node, [DriverFinding(.hookRunning, node: node.name, text)])
        case .failed(let text):
            try record(step.entry(.failed, at: site.now), step.title)
            // The advice differs if the other node was lost meanwhile.
            let snapshot = outageRecord.outages.isEmpty || options.fencedNode != nil ? nil : surveyCluster()
            throw failure(at: nil, node, [DriverFinding(.hookFailed, node: node.name, text)], on: snapshot)
        }
    }
}
