/// The order of the visits, and the steps that concern the whole cluster. It is a pure function of its properties.
struct Procedure {
    let plan: UpgradePlan
    var progress: UpgradeProgress
    let hooks: Set<Hook>

    private var members: Action.Target { .nodes(plan.clusterNodes.map(\.name)) }

    func visit(_ node: UpgradePlan.Node, _ purpose: VisitPurpose) -> VisitProcedure {
        VisitProcedure(plan: plan, progress: progress, hooks: hooks, node: node, purpose: purpose)
    }

    /// The visit that is under way.
    var currentVisit: VisitProcedure? {
        guard let current = progress.visit, let node = plan[current.node] else { return nil }
        return visit(node, current.purpose)
    }

    /// The visit that is under way, or else the next one of `apply`.
    var nextVisit: VisitProcedure? {
        guard plan.method != .reload else { return nil }
        if let currentVisit { return currentVisit }
        if let node = plan.nodes.first(where: { $0.newID != nil && !progress.renumbered.contains($0.name) }) {
            return visit(node, .renumber)
        }
        return plan.nodes.first { !progress.isDone($0.name) }.map { visit($0, .upgrade) }
    }

    /// The changes that last for the whole upgrade. `gate` is that of the first step after them.
    func preparation(gate: GateDefinition, csyncNodes: [String]) -> Step {
        var tasks = [UpgradeStep.prepare.title]
        var actions = plan.fenceDelays.map(Action.set)
        if !csyncNodes.isEmpty {
            tasks.append("stop csync2")
            actions.insert(.send(.suspendCopying(true), to: .nodes(csyncNodes)), at: 0)
        }
        if !plan.fenceDelays.isEmpty { tasks.append("let the unchanged node win a fence race") }
        return Step(.prepare, tasks.joined(separator: ", "), gates: [gate], actions: actions)
    }

    // MARK: The method `reload`

    /// The index of the next stage on the way to `target`; nil once that is verified.
    func nextStage(towards target: Int) -> Int? {
        let verified = progress.verifiedStage
        let direction = (target - verified).signum()
        guard !progress.isStageSettled else { return direction == 0 ? nil : verified + direction }
        // A stage that was written but not verified is completed, or undone by the one before it.
        return (progress.writtenStage - verified).signum() == direction ? progress.writtenStage : verified
    }

    func reloadGate(stage index: Int) -> GateDefinition {
        // After an interrupted write, a node that has restarted with the other key is missing from the ring, and only
        // this stage brings it back.
        let checks: [Check] =
            progress.isStageSettled ? [.clusterHealthy, .filesUnchanged, .remainingLinks] : [.othersAnswer]
        return GateDefinition(name: .leave, checks: checks, subject: .stage(index))
    }

    /// A resumed run repeats all steps of its stage.
    func reloading(stage index: Int) -> [Step] {
        let stage = plan.stages[index]
        let isUndo = index < progress.verifiedStage || index == 0
        let title = isUndo ? "undo: \(plan.stages[index + 1].text)" : stage.text
        let subject = GateDefinition.Subject.stage(index)
        let links = GateDefinition(name: .links, checks: [.clusterHealthy, .links], subject: subject)
        let wire = GateDefinition(name: .wire, checks: [.clusterHealthy, .wire], subject: subject, duration: .settle)
        let changesKey = mayChangeKey(stage: index)
        var steps = changesKey ? [enteringMaintenance(stage: index)] : []
        steps += [
            Step(.write, title, gates: [reloadGate(stage: index)], actions: [.send(.write(stage.files), to: members)]),
            Step(.reload, actions: [.send(.reload, to: .eachRing)]),
            Step(.verify, actions: [.wait(links), .wait(wire)] + (changesKey ? [.restore(.maintenanceMode)] : [])),
        ]
        for position in steps.indices {
            steps[position].stage = index
            steps[position].completedBy = []
        }
        return steps
    }

    // MARK: The end

    var relayRemoval: [Step] {
        guard let relay = plan.relay, !progress.upgraded.isEmpty else { return [] }
        let checks: [Check] = [.clusterHealthy, .filesUnchanged, .relaysBypassed]
        let bypass = GateDefinition(name: .bypass, checks: checks, subject: .cluster)
        // A node that reboots without its drop-ins has no relay, so the gate could never open again.
        let gates = progress.hasStarted(.detach) ? [] : [bypass]
        let removal: [NodeChange] = [
            .removeRelay(ports: relay.temporaryPorts),
            .delete(paths: [UpgradePlan.oldConfigurationPath]),
            .write([relay.final]),
        ]
        let enabling = plan.clusterNodes.compactMap { node in
            progress.originals[node.name].map { Action.send(.enable($0.enabled), to: .node(node)) }
        }
        return [
            Step(.detach, gates: gates, actions: [.send(.removeDropIns, to: members)]),
            Step(.retire, actions: removal.map { .send($0, to: members) } + enabling),
        ]
    }

    /// The settings that keep the visited node's copies from starting or from being promoted, after a retreat that was
    /// given up.
    var protection: [CIBSetting] {
        guard progress.hasAbandonedRetreat, let visit = progress.visit, !visit.hasDone(.resync) else { return [] }
        let isInStandby = visit.hasStarted(.standby) && !visit.hasDone(.recall)
        return progress.constraints.filter { $0.bannedNode == visit.node }
            + (isInStandby ? [.standby(node: visit.node)] : [])
    }

    /// Undoes `preparation`, and leaves the nodes.
    func conclusion(_ purpose: VisitPurpose) -> [Step] {
        let kept = progress.withdrawn.map { CIBSetting.standby(node: $0) } + protection
        var restoring = progress.settings.map(\.setting).filter { !kept.contains($0) }.map(Action.restore)
        if let names = progress.csyncNodes, !names.isEmpty {
            restoring.append(.send(.suspendCopying(false), to: .nodes(names)))
        }
        var releasing: [Action] = []
        if plan.method == .relay { releasing.append(.send(.deleteRecordings, to: members)) }
        if plan.method == .reload, purpose == .rollback, progress.hasStarted(.write) {
            // The key of a ring that had none.
            let added = Set(plan.files.map(\.path)).subtracting(plan.stages[0].files.map(\.path))
            releasing.append(.send(.delete(paths: added.sorted()), to: members))
        }
        releasing.append(.send(.release, to: .nodes(plan.order)))
        var steps = restoring.isEmpty ? [] : [Step(.restore, actions: restoring)]
        steps.append(Step(.release, actions: releasing))
        for index in steps.indices { steps[index].purpose = purpose }
        // A run that is given up must be able to end, whatever is broken.
        let isComplete = purpose == .upgrade && nextVisit == nil && progress.withdrawn.isEmpty
        if isComplete, plan.hasPacemaker, !progress.hasStarted(.release) {
            steps[0].gates = [clusterGate(.finish, [.fencing])]
        }
        return steps
    }
}
