import CmanTools

/// The phases of a move from cman, and the steps that concern the whole cluster.
extension CmanState {
    /// The phase that is under way, or else the next one of the upgrade; nil if only the conclusion remains.
    var nextPhase: Phase? {
        guard !progress.hasEnded, !progress.isBeingAbandoned else { return nil }
        if !progress.hasDone(hasQuorumDisk ? .stopQuorumDisk : .publish) { return .preparation }
        if let index = nextHandover {
            return journal.handover?.isReturning == true ? .handBack(index) : .handover(index)
        }
        return nextNode.map { .visit($0, progress.visit?.purpose ?? .upgrade) }
    }

    /// The same for a rollback, which mirrors the upgrade, except that the services which are `down` go first.
    func rollbackPhase(preferring down: Set<String> = []) -> Phase? {
        if let visited, journal.handover == nil { return .visit(visited, .rollback) }
        let due = journal.released.filter { cman.handovers[$0].position >= upgradedNodes.count }
        let urgent = due.filter { services(of: [$0]).contains { down.contains($0.name) } }
        if let index = journal.handover?.index ?? urgent.max() ?? due.max() { return .handBack(index) }
        return upgradedNodes.last.map { .visit($0, .rollback) }
    }

    func visit(_ node: UpgradePlan.Node, _ purpose: VisitPurpose, hooks: Set<Hook>) -> CmanVisit {
        let visit = VisitProcedure(plan: plan, progress: progress, hooks: hooks, node: node, purpose: purpose)
        return CmanVisit(state: self, visit: visit)
    }

    /// A step's actions depend on what the steps before it have journalled, so ask again for each.
    func steps(of phase: Phase, hooks: Set<Hook>) -> [Step] {
        var steps = ownSteps(of: phase, hooks: hooks).map(addingBootChecks)
        guard !handoversWithStorage.isEmpty else { return steps }
        for index in steps.indices {
            // While clients wait, the gates of a handover ask only about what its next step needs.
            guard let last = steps[index].gates.indices.last, steps[index].stage == nil else { continue }
            steps[index].gates[last].checks.append(.oneOwner)
        }
        return steps
    }

    private func ownSteps(of phase: Phase, hooks: Set<Hook>) -> [Step] {
        switch phase {
        case .preparation:
            // A cluster.conf that cannot be activated shows here, before any service has stopped.
            let gate = GateDefinition(.leave, [.cmanHealthy, .clusterConf])
            var first = gate
            if !handoversWithStorage.isEmpty { first.checks.append(.devicesKnown) }
            let beginning = [Step(.prepare, gates: [first]), installingBootChecks].compactMap(\.self)
            return beginning + [publishing(Step(.publish, gates: [gate]))] + removingQuorumDisk
        case .visit(let node, let purpose): return visit(node, purpose, hooks: hooks).steps
        case .handover(let index): return HandoverProcedure(state: self, index: index, hooks: hooks).forward
        case .handBack(let index): return HandoverProcedure(state: self, index: index, hooks: hooks).backward
        case .conclusion(let purpose): return conclusion(purpose)
        case .stage: preconditionFailure("\(plan.method) has no stages")
        }
    }

    var votesOfOldSide: Int { max(1, oldNodes.reduce(0) { $0 + cman[$1].votes }) }

    /// Lets cman expect only the votes of the old side. It still needs a majority of its members.
    var expectingOldSide: [Action] {
        Action.shell(.expectVotes(votesOfOldSide), on: oldNodes.suffix(1)).when(.expectsMore(than: votesOfOldSide))
    }

    /// No other node may run cman by then.
    var loweringQuorum: Step {
        let verification = Action.wait(GateDefinition(.cman, [.quorumLowered]))
        return Step(.lowerQuorum, actions: expectingOldSide + [verification], completedBy: [])
    }

    /// The nodes, and a separate host of the bridge.
    var hosts: [String] { plan.order + cman.bridgeHosts.map(\.name).filter { plan[$0] == nil } }

    private func conclusion(_ purpose: VisitPurpose) -> [Step] {
        let reachable = hosts.filter { !journal.fencedNodes.contains($0) }
        let removal = ShellChange.release(directories: [NodePaths.programs, NodePaths.lockDirectory])
        var release = Step(.release, actions: removingBootChecks(from: reachable))
        release.actions.append(.send(.shell(removal), to: .nodes(reachable)))
        release.purpose = purpose
        guard purpose == .upgrade else {
            let gate = GateDefinition(.leave, [.cmanAnswers, .clusterConf])
            var restore = Step(.restore, "restore cluster.conf", gates: [gate])
            restore.purpose = purpose
            return (progress.hasStarted(.publish) ? [publishing(restore)] + restoringQuorumDisk : []) + [release]
        }
        let gate = GateDefinition(.next, [.bothSidesHealthy] + baseline + [.newSideFences])
        var steps = provingDisks(as: .confirmDisks, until: .restore)
        for index in steps.indices {
            steps[index].actions.append(.wait(GateDefinition(.finish, [.disksProvedToFinish])))
        }
        if !bridgeHosts.isEmpty {
            // The standby goes first, or it would take over.
            let actions = bridgeHosts.reversed().flatMap(\.removal)
            steps.append(Step(.retire, "stop and remove the bridge", gates: [gate], actions: actions))
        }
        if let file = cman.finalRing { steps.append(writing(file)) }
        let changes: [NodeChange] = cman.temporarySettings.map { .cman(.withdraw($0)) } + [.cman(.removeHold)]
        let actions = changes.flatMap { Action.each($0, on: newNodes.suffix(1)) }
        steps.append(Step(.restore, "remove the temporary settings from the CIB", gates: [gate], actions: actions))
        release.actions.insert(contentsOf: clearingUp, at: 0)
        return steps + [release]
    }

    private func writing(_ ring: UpgradePlan.File) -> Step {
        let reload = Action.each(.write([ring]), on: newNodes) + Action.each(.reload, on: newNodes.suffix(1))
        guard !cman.startsQuorumDevice else { return addingQuorumDevice(after: reload) }
        let change = plan.method == .bridge ? "remove the bridge's setting from" : "put the configured votes into"
        let unedited = GateDefinition(.next, [.bothSidesHealthy, .clusterConf])
        return Step(.write, "\(change) corosync.conf", gates: [unedited], actions: reload)
    }
}

extension CmanSnapshot {
    /// The steps that remain if all goes well.
    func projection(hooks: Set<Hook>) -> [Step] {
        var state = state
        var result: [Step] = []
        func shiftVotes(for next: Step? = nil) {
            guard let step = state.shiftingVotes(for: next) else { return }
            result.append(step)
            state.progress.add(step.entry(.done, at: 0))
        }
        if state.progress.hasStarted(.publish), let step = state.installingBootChecks {
            result.append(step)
            state.progress.add(step.entry(.done, at: 0))
        }
        shiftVotes()
        while !state.progress.hasEnded {
            let phase = state.nextPhase ?? .conclusion(state.progress.isBeingAbandoned ? .rollback : .upgrade)
            for id in state.steps(of: phase, hooks: hooks).map(\.id) {
                let step = state.steps(of: phase, hooks: hooks).first { $0.id == id }
                guard let step, !state.progress.isComplete(step) else { continue }
                if id == .stop { shiftVotes(for: step) }
                result.append(step)
                if !step.actions.isEmpty { state.progress.add(step.entry(.started, at: 0)) }
                var entry = step.entry(.done, at: 0)
                if id == .validate, let index = step.stage { entry.services = enabledServices(of: index) }
                state.progress.add(entry)
                shiftVotes()
            }
            // What follows these depends on the administrator's next command.
            if case .visit(_, .rollback) = phase { break }
            if case .handBack = phase { break }
        }
        return result
    }
}
