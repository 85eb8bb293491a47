import CmanTools

/// The steps that take one node from cman to corosync and Pacemaker, or back.
struct CmanVisit {
    let state: CmanState
    let visit: VisitProcedure

    var steps: [Step] {
        let purpose = visit.purpose
        let isUpgrade = purpose == .upgrade
        let begin = Step(
            .begin,
            "\(purpose.rawValue) begins",
            gates: [gate(.leave, visit.moveGates.canSpare(node))],
            first: isUpgrade ? [.checkDeadline] : []
        )
        var steps =
            [begin] + (isUpgrade ? leavingCman + upgrading + joiningRing : leavingRing + joiningCman + resumingServices)
        steps.append(settle)
        if isUpgrade, visit.hooks.contains(.afterNode) { steps.append(Step(.afterNode, actions: [.hook(.afterNode)])) }
        return visit.assigned(steps + [Step(.end, "\(purpose.rawValue) is complete")])
    }

    /// Returns an upgraded node to the ring after its rollback was cancelled. The steps belong to that rollback.
    var cancellation: [Step] {
        let restart = joiningRing.filter { $0.id != .stage && $0.id != .loadCIB }
        return visit.assigned(restart + [settle, Step(.abandon)]).map { step in
            var step = step
            step.purpose = .rollback
            return step
        }
    }

    // MARK: The upgrade

    private var leavingCman: [Step] {
        // Those that move may need those that stay, such as one that runs DRBD on this node.
        let services = state.oldServices.filter(state.hasOldNode) + state.oldServices.filter { !state.hasOldNode($0) }
        let relocations = services.flatMap { service -> [Action] in
            let name = state.cman.toolName(of: service)
            let target = state.refuge(of: service)
            // Its other nodes may be fenced, and then it must not be given up.
            guard target != nil || !state.hasOldNode(service) && service.nodes.contains(node.name) else { return [] }
            let change: ShellChange = target.map { .relocate(service: name, to: $0) } ?? .disable(service: name)
            let move = target.map { Relocation(service: service.name, giver: node.name, receiver: $0) }
            let plain = Action.notingProcesses(of: [service], on: .old) + shell(change)
            let leaving = move.flatMap { state.movesFiles ? [Action.relocate($0)] : nil } ?? plain
            return leaving.when(.runs(service.name, on: node.name))
        }
        // This copy goes into the snapshot, and must start nothing if that boots after a handover.
        var disarmed = state.revision
        disarmed.removedServices = Set(state.cman.services.map(\.name))
        // Kernel cman keeps its expected votes after `leave remove`, and so raises the quorum again at the next
        // transition (membership.c:2794@cman-kernel). RHEL 5 does that at once, in its versions before April 2008.
        let announcement = isCutover && state.cman.generation != .corosync ? state.expectingOldSide : []
        let stop =
            forestalling(.leave) + state.leavingStorage(node) + announcement
            + shell(.stop(own.scripts, state.cman.generation, lowersQuorum: isCutover))
            + shell(.write(disarmed, path: NodePaths.clusterConf)) + state.notingRestingDisks(of: node)
        let health: [Check] = [.shellAnswers, .cmanHealthy, .newSideHealthy] + state.baseline
        // Once its services move, DRBD may stop with them, and the hook may be unable to succeed.
        let started = [UpgradeStep.relocate, .stop].filter { state.progress.visit?.hasStarted($0) == true }
        let data =
            started.isEmpty
            ? visit.moveGates.keepsData(without: node) : started == [.relocate] ? state.latestCopies : []
        // Only now are the files of its services at rest.
        let rest = state.consent(to: node) + data + state.recorded(of: node)
        let ended: [Check] = relocations.isEmpty || isFenced ? [] : [.relocatedProcessesEnded]
        let spared = gate(.stop, health + [.servicesRelocated, .marginOfBothSides] + ended + rest)
        var steps = [Step(.stop, gates: [spared], actions: isFenced ? [] : stop)]
        if !relocations.isEmpty, !isFenced {
            let gates = [gate(.leave, [.shellAnswers, .cmanHealthy] + data + peersHaveDisks(on: .old))]
            let relocation = Step(.relocate, gates: gates, actions: relocations, completedBy: [.done(.stop)])
            steps = state.provingDisks(until: .stop) + [relocation] + steps
        }
        guard isCutover, node != state.plan.nodes.last else { return steps }
        // An old node that boots would fence a node that cluster.conf lists.
        let removal = Step(.removeNode, gates: [gate(.stop, [.cmanAnswers, .outOfBothSides])])
        var lowering = state.loweringQuorum
        lowering.gates = [gate(.stop, [.outOfBothSides])]
        lowering.completedBy = [.done(.lowerQuorum), .started(.upgradeSystem)]
        return steps + [lowering, publishing(removal)]
    }

    private var upgrading: [Step] {
        var snapshot = systemStep(.snapshot, .snapshot)
        snapshot.completedBy.append(.started(.upgradeSystem))
        return (visit.hooks.contains(.snapshot) && !isFenced ? [snapshot] : [])
            + [systemStep(.upgradeSystem, .upgradeSystem)]
    }

    /// The node may reboot at any time, so a resumed run repeats all but the installation.
    private var joiningRing: [Step] {
        let files = state.ringFiles(at: position)
        // A new system may have started the stack with a configuration of its own.
        let installation = NodeChange.install(files, enabled: [], relayPorts: nil)
        let fit = gate(.corosync, state.checksOfNewHost)
        let agents: [NodeChange] = state.cman.agents.isEmpty ? [] : [.cman(.installAgents(state.cman.agents))]
        let staging = ([.stop, .setCIBAside, installation] + agents).flatMap(send) + state.updatingFiles
        let stage = Step(.stage, gates: [fit], actions: staging)
        // A rollback has masked the stack.
        let isRestart = state.progress.history.contains { $0.step == .cancelRollback && $0.node == node.name }
        // Once corosync runs, the old address may be that of the node's proxy.
        let swapping = swap(own.oldAddress, for: own.newAddress).map { Action.when(.unitIsStopped(.corosync), $0) }
        let addressing = swapping + (own.secondAddress.map { shell(.addAddress($0)) } ?? [])
        let start =
            (isRestart ? send(installation) : []) + addressing + reconfiguringRing(files) + send(.start([.corosync]))
        // Until corosync runs, the administrator can still reboot the node without harm.
        var starts: [Check] = state.journal.released.isEmpty ? [] : [.testStartBeforeJoin]
        if state.journal.released.contains(where: state.hasStorage) { starts.insert(.disksReadyToJoin, at: 0) }
        if !state.journal.released.isEmpty { starts += state.plan.forPostgres(.collation(on: .new)) }
        let harmless = gate(.corosync, [.systemOfItsSide, .newSideHealthy] + starts + [.fitToJoin] + fencing)
        var steps =
            state.provingDisks(as: .proveNode, for: node) + [Step(.startCorosync, gates: [harmless], actions: start)]
        if let host = state.bridgeHost(of: node) { steps.append(Step(.startBridge, actions: starting(host))) }
        let joined = [gate(.pacemaker, [.joinedNewRing])]
        if position > 0 {
            steps.append(Step(.include, gates: joined, actions: onPeer(.include(node: node.name, own.inclusion))))
        }
        let staying: [Action] = state.movesFiles && !state.journal.released.isEmpty ? [.makeServicesStay] : []
        steps.append(Step(.startPacemaker, gates: joined, actions: staying + send(.start([.pacemaker]))))
        let online = [gate(.online, [.joinedNewPacemaker])]
        if position == 0, let cib = state.cman.cib {
            steps.append(Step(.loadCIB, gates: online, actions: send(.cman(.loadCIB(cib)))))
        }
        steps.append(Step(.enable, gates: online, actions: send(.enable([.corosync, .pacemaker]))))
        // A repeated load would undo what the administrator has corrected in the CIB.
        return [boot, stage] + steps.map { $0.id == .loadCIB ? $0 : visit.repeated($0) }
    }

    private func starting(_ host: CmanPlan.BridgeHost) -> [Action] {
        var changes: [NodeChange] = host.spareAddress.map { [.shell(.addAddress($0))] } ?? []
        changes.append(.shell(.write(state.revision, path: NodePaths.bridgeClusterConf)))
        changes.append(.cman(.startBridge(state.cman.bridgeFiles, spareAddress: host.spareAddress)))
        return changes.map { .send($0, to: .nodes([host.name])) }
    }

    // MARK: The rollback

    private var leavingRing: [Step] {
        guard state.journal.stagedNodes.contains(node.name) else { return [] }
        let data = state.progress.visit?.hasStarted(.stop) == true ? [] : visit.moveGates.keepsData(without: node)
        let hasServices = !state.journal.released.isEmpty && state.progress.visit?.hasStarted(.stop) != true
        let disks = hasServices ? peersHaveDisks(on: .new) : []
        let files: [Check] = hasServices && state.movesFiles ? [.leavesNoLocalData] : []
        let spared = [gate(.stop, [.newSideHealthy, .marginOfBothSides, .bridgeSpared] + data + disks + files)]
        var steps = hasServices ? state.provingDisks(of: state.journal.released.sorted(), until: .stop) : []
        if let host = state.bridgeHost(of: node) {
            let handover = position == 0 ? [] : send(.cman(.handBridgeOver)).when(.hasActiveBridge(node.name))
            let removal = host.name == node.name ? host.removal.when(.agentAnswers(node.name)) : host.removal
            steps.append(Step(.stopBridge, gates: spared, actions: handover + removal))
        }
        let stop = (send(.stop) + state.notingRestingDisks(of: node)).when(.agentAnswers(node.name))
        steps.append(Step(.stop, gates: spared, actions: stop))
        guard position > 0 else { return steps }
        let exclusion = onPeer(.exclude(node: node.name, own.exclusion))
        let actions = exclusion + reconfiguringRing(state.cman.rings[position - 1])
        return steps + [Step(.exclude, gates: [gate(.stop, [.outOfBothSides])], actions: actions)]
    }

    private var joiningCman: [Step] {
        guard state.journal.stoppedNodes.contains(node.name) else { return [] }
        let isChanged = state.progress.changedSystems.contains(node.name)
        var steps = (isChanged ? [systemStep(.restoreSystem, .restoreSystem)] : []) + [boot]
        for var proof in isChanged ? state.provingDisks(as: .proveNode, for: node) : [] {
            proof.actions.append(.wait(gate(.cman, [.disksProvedForRgmanager])))
            steps.append(visit.repeated(proof))
        }
        var addition = publishing(Step(.addNode, gates: [gate(.cman, [.cmanAnswers])]), stopped: [node])
        // After an interrupted stop it may still be a member, and its ccsd would hand the former version back.
        if !isChanged, state.restartsCCSD {
            addition.actions =
                publishing(Step(.addNode), returning: [node]).actions.when(.isInCman(node.name, true))
                + addition.actions.when(.isInCman(node.name, false))
        }
        steps.append(addition)
        let storage = state.rejoiningStorage(node)
        let generation = state.cman.generation
        let release = own.secondAddress.map { shell(.removeAddress($0)) } ?? []
        let joining = release + swap(own.newAddress, for: own.oldAddress) + shell(.join(generation))
        let fencing = shell(.start(own.scripts.filter { $0 == (generation == .kernel ? .fenced : .cman) }))
        let start = state.resumingFiles(on: node) + joining + [.wait(gate(.cman, [.joinedCman]))] + fencing
        steps.append(visit.repeated(Step(.startCman, actions: storage.before + start + storage.after)))
        if isCutover { steps.append(publishing(Step(.publish), returning: [node])) }
        if own.scripts.contains(.rgmanager) {
            let start = forestalling(.join) + shell(.start([.rgmanager]))
            steps.append(visit.repeated(Step(.startRgmanager, actions: start)))
        }
        return steps + [Step(.enable, actions: shell(.enableAtBoot(own.enabledAtBoot)))]
    }

    /// rgmanager may have started them automatically, even one that was disabled.
    private var resumingServices: [Step] {
        let enabled = state.enabledServices
        let actions = state.services(awaiting: node, .rollback).flatMap { service -> [Action] in
            let name = state.cman.toolName(of: service)
            return enabled.contains(service.name)
                ? shell(.enable(service: name)).when(.isStopped(service.name)) : shell(.disable(service: name))
        }
        guard !actions.isEmpty else { return [] }
        return [visit.repeated(Step(.enableService, gates: [gate(.next, [.cmanHealthy])], actions: actions))]
    }

    // MARK: Helpers

    private var node: UpgradePlan.Node { visit.node }
    private var own: CmanPlan.Node { state.cman[node] }
    private var position: Int { state.plan.nodes.prefix { $0 != node }.count }
    private var isCutover: Bool { state.plan.method == .cutover }
    private var isFenced: Bool { state.journal.fencedNodes.contains(node.name) }

    private var boot: Step {
        visit.repeated(Step(.boot, gates: [gate(visit.purpose == .upgrade ? .corosync : .cman, [.systemOfItsSide])]))
    }

    private var settle: Step {
        let ring: Check = visit.purpose == .upgrade ? .bothSidesHealthy : .newSideHealthy
        let resumed: [Check] = state.services(awaiting: node, visit.purpose).isEmpty ? [] : [.resumed]
        let data = state.tags + state.replication + visit.moveGates.hook
        var settled = gate(.next, [.cmanHealthy, ring] + resumed + state.baseline + data)
        settled.duration = .settle
        return visit.repeated(Step(.settle, gates: [settled]))
    }

    /// The first node has no CIB before it has joined, and no service before a handover.
    private var fencing: [Check] { position > 0 ? [.newSideFences] : [] }

    private func forestalling(_ event: Relocation.Event) -> [Action] {
        let rules = state.oldServices.compactMap(\.failback).filter { event == .join || $0.followsEveryEvent }
        return state.movesFiles && !rules.isEmpty ? [.forestallFailbacks(event)] : []
    }

    private func peersHaveDisks(on side: ClusterSide) -> [Check] {
        state.handoversWithStorage.isEmpty ? [] : [.noCopiesOnPeers(of: side)]
    }

    private func gate(_ name: Gate, _ checks: [Check]) -> GateDefinition {
        GateDefinition(name, checks, subject: .node(node, visit.purpose))
    }

    private func send(_ change: NodeChange) -> [Action] { Action.each(change, on: [node]) }
    private func shell(_ change: ShellChange) -> [Action] { Action.shell(change, on: [node]) }

    private func onPeer(_ change: CmanChange) -> [Action] {
        Action.each(.cman(change), on: Array(state.newNodes.prefix(1)))
    }

    private func swap(_ former: InterfaceAddress?, for address: InterfaceAddress?) -> [Action] {
        guard var former, let address else { return [] }
        // The two systems may have different names for the interface.
        former.interface = address.interface
        return shell(.removeAddress(former)) + shell(.addAddress(address))
    }

    /// Without proxies, the ring has quorum only if its nodelist has no old node.
    private func reconfiguringRing(_ files: [UpgradePlan.File]) -> [Action] {
        guard isCutover else { return [] }
        return Action.each(.write(files), on: state.newNodes) + Action.each(.reload, on: state.newNodes.suffix(1))
    }

    private func publishing(_ step: Step, returning: [UpgradePlan.Node] = [], stopped: [UpgradePlan.Node] = []) -> Step
    {
        state.publishing(visit.assigned([step])[0], returning: returning, stopped: stopped)
    }

    private func systemStep(_ id: UpgradeStep, _ hook: Hook) -> Step {
        var step = visit.systemStep(id, hook)
        let archives = hook != .snapshot && state.archivesSystem(of: node, for: visit.purpose, hooks: visit.hooks)
        // The archive may take hours, so the cluster is judged after it.
        step.gates =
            [gate(.stop, [.outOfBothSides])] + (archives ? [gate(.system, [.archived])] : [])
            + [gate(.system, visit.moveGates.canErase)]
        return step
    }
}

extension CmanPlan.BridgeHost {
    var removal: [Action] {
        let changes: [NodeChange] =
            [.cman(.removeBridge)] + (spareAddress.map { [.shell(.removeAddress($0))] } ?? [])
        return changes.map { .send($0, to: .nodes([name])) }
    }
}
