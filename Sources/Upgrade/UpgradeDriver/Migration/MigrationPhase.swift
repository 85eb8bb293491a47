/// A part of a migration that runs as a whole.
enum MigrationPhase {
    case preparation
    case visit(UpgradePlan.Node, VisitPurpose)
    case handover(Int)
    case handBack(Int)
    case conclusion(VisitPurpose)
}

extension MigrationState {
    /// The phase that is under way, or else the next one of the upgrade; nil once the plan has ended.
    var phase: MigrationPhase? {
        guard !progress.hasEnded else { return nil }
        if progress.isBeingAbandoned { return .conclusion(.rollback) }
        if !progress.hasDone(.publish) { return .preparation }
        if let index = nextHandover {
            return journal.handover?.isReturning == true ? .handBack(index) : .handover(index)
        }
        return nextNode.map { .visit($0, progress.visit?.purpose ?? .upgrade) } ?? .conclusion(.upgrade)
    }

    /// The next phase of a rollback, which mirrors the upgrade.
    var rollbackPhase: MigrationPhase {
        if let visited { return .visit(visited, .rollback) }
        let due = journal.released.filter { migration.handovers[$0].position >= upgradedNodes.count }
        if let index = journal.handover?.index ?? due.max() { return .handBack(index) }
        return upgradedNodes.last.map { .visit($0, .rollback) } ?? .conclusion(.rollback)
    }

    /// A step's actions depend on what the steps before it have journalled, so ask again for each.
    func steps(of phase: MigrationPhase, hooks: Set<Hook>) -> [Step] {
        switch phase {
        case .preparation:
            // A cluster.conf that cannot be activated shows here, before any service has stopped.
            let gate = GateDefinition(name: .leave, checks: [.cmanHealthy, .clusterConf], subject: .cluster)
            return [Step(.prepare, gates: [gate]), publishing(Step(.publish, gates: [gate]))]
        case .visit(let node, let purpose):
            let visit = VisitProcedure(plan: plan, progress: progress, hooks: hooks, node: node, purpose: purpose)
            return MigrationVisit(state: self, visit: visit).steps
        case .handover(let index): return HandoverProcedure(state: self, index: index, hooks: hooks).forward
        case .handBack(let index): return HandoverProcedure(state: self, index: index, hooks: hooks).backward
        case .conclusion(let purpose): return conclusion(purpose)
        }
    }

    /// The steps that remain if all goes well.
    func projection(hooks: Set<Hook>) -> [Step] {
        var state = self
        var result: [Step] = []
        while let phase = state.phase {
            for id in state.steps(of: phase, hooks: hooks).map(\.id) {
                let step = state.steps(of: phase, hooks: hooks).first { $0.id == id }
                guard let step, !state.progress.isComplete(step) else { continue }
                result.append(step)
                if !step.actions.isEmpty { state.progress.add(step.entry(.started, at: 0)) }
                state.progress.add(step.entry(.done, at: 0))
            }
            // What follows these depends on the administrator's next command.
            if case .visit(_, .rollback) = phase { break }
            if case .handBack = phase { break }
        }
        return result
    }

    /// The nodes, and a separate host of the bridge.
    var hosts: [String] { plan.order + migration.bridgeHosts.map(\.name).filter { plan[$0] == nil } }

    private func conclusion(_ purpose: VisitPurpose) -> [Step] {
        let reachable = hosts.filter { !journal.fencedNodes.contains($0) }
        var release = Step(.release, actions: [.send(.shell(.release), to: .nodes(reachable))])
        release.purpose = purpose
        guard purpose == .upgrade else {
            let gate = GateDefinition(name: .leave, checks: [.cmanAnswers, .clusterConf], subject: .cluster)
            var restore = Step(.restore, "restore cluster.conf", gates: [gate])
            restore.purpose = purpose
            return (progress.hasStarted(.publish) ? [publishing(restore)] : []) + [release]
        }
        let gate = GateDefinition(name: .next, checks: [.clusterHealthy, .servicesRun], subject: .cluster)
        let removal = Action.each(.migration(.removeHold), on: newNodes.suffix(1))
        let hold = Step(.restore, "remove the default that holds the resources", gates: [gate], actions: removal)
        guard !bridgeHosts.isEmpty else { return [hold, release] }
        // The standby goes first, or it would take over.
        let actions = bridgeHosts.reversed().flatMap(\.removal)
        return [Step(.retire, "stop and remove the bridge", gates: [gate], actions: actions), hold, release]
    }
}
