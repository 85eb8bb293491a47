import Reporting
import UpgradeModel

/// The procedure for one node: it leaves the cluster, is changed, and returns.
///
/// `steps` is a pure function of the five properties. Tests/Upgrade/UpgradeDriverTests/Golden has its results.
struct VisitProcedure {
    let plan: UpgradePlan
    let progress: UpgradeProgress
    let hooks: Set<Hook>
    let node: UpgradePlan.Node
    let purpose: VisitPurpose

    var steps: [Step] {
        var preliminaries: [Step.Preliminary] =
            purpose == .rollback ? [.comparePackages] : [.checkDeadline, .recordPackages]
        if comparesCapabilities { preliminaries.append(.recordCapabilities) }
        var begin = Step(.begin, "\(purpose.rawValue) begins", gates: [firstGate], first: preliminaries)
        begin.retreats = mayHarmServices
        let end = Step(.end, "\(purpose.rawValue) is complete", first: [.recordPackages, .recordSystem])
        let downloads = purpose == .upgrade && plan.system != nil && hooks.contains(.prepare)
        let fetching: [Action] = [.hook(.prepare), .skipIfIdle]
        let download =
            downloads ? [Step(.download, first: [.checkDeadline], actions: fetching, completedBy: [.downloaded])] : []
        var returning = starting(stopsFirst: true) + resuming
        for index in returning.indices { returning[index].retreats = mayHarmServices }
        return assigned(download + [begin] + leaving + changing + returning + [end])
    }

    /// Undoes a visit whose node has not stopped completely, and is therefore unchanged.
    /// `gates` precede its return to service.
    func abandonment(of visit: Visit, gates: [GateDefinition] = []) -> [Step] {
        var restart: [Step] = []
        // The bans go first: one could keep a replica from becoming the primary that the gate waits for. But one that
        // has stopped this node's copy is like its standby.
        let stopping = plan.cloneBans(from: node).filter(progress.constraints.contains)
        var actions = progress.constraints.filter { !stopping.contains($0) }.map(Action.restore)
        if visit.hasStarted(.standby) || !stopping.isEmpty, !staleCopyChecks.isEmpty {
            actions.append(.wait(gate(.online, staleCopyChecks + fragileCopyChecks)))
            actions += promotionOfStaleCopies
        }
        actions += (stopping + node.connectionSettings).map(Action.restore)
        if !progress.withdrawn.contains(node.name) { actions.append(.restore(.standby(node: node.name))) }
        if visit.hasStarted(.stop), let departure = visit.departure {
            let unchanged = VisitProcedure(plan: plan, progress: progress, hooks: hooks, node: node, purpose: .restart)
            restart = unchanged.starting(stopsFirst: false)
            actions.insert(send(.enable(departure.enabled)), at: 0)
        }
        return assigned(restart + [Step(.abandon, gates: gates, actions: actions)])
    }

    /// The part of the visit that needs no other node.
    var systemChange: [Step] { assigned(changing + [boot]) }

    /// Starts the node from its own copy of the CIB, because the only other one is lost. The visit stays open, and is
    /// completed once `peer` is back.
    func startingAlone(without peer: UpgradePlan.Node, fences: Bool) -> [Step] {
        let system = gate(.corosync, [.system, .prerequisites])
        let starts = activeUnits.filter { $0 != .corosync }.map { Action.when(.unitIsStopped($0), send(.start([$0]))) }
        let fencing: NodeChange = fences ? .fence(node: peer.name) : .confirmFencing(node: peer.name)
        // The lost node must not win a fence race when it returns.
        let delays = plan.fenceDelays.map { Action.restore($0.setting) }
        let takeover = promotionOfStaleCopies + [.restore(.standby(node: node.name))] + delays
        let fit: [Check] = [.joinedPacemaker, .replicaCanStart] + plan.forPostgres(.collation)
        let steps = [
            Step(.stage, if: .stackNeedsStart, gates: [system], actions: configuration.map(send)),
            Step(.startCorosync, if: .stackNeedsStart, actions: [send(.start([.corosync]))]),
            Step(.startPacemaker, gates: [gate(.pacemaker, [.alone], duration: .settle)], actions: starts),
            Step(
                fences ? .fence : .confirmFencing,
                gates: [gate(.online, [.alone, .joinedPacemaker])],
                actions: [send(fencing)]
            ),
            Step(.takeOver, gates: [gate(.online, fit)], actions: takeover),
            Step(.recover, gates: [gate(.recover, [.servicesRun] + ports, duration: .settle)]),
        ]
        return assigned(steps.map(repeated))
    }

    // MARK: Leaving

    /// Until the stack has stopped, a resumed run repeats all of these.
    private var leaving: [Step] {
        var steps: [Step] = []
        if mayPassPointOfNoReturn {
            // The saved CIB is for a rollback with downtime, so it must not have the standby.
            var save = Action.when(.notStarted(.standby), .saveCIB(from: node.name))
            if !bans.isEmpty { save = .when(.notStarted(.switchover), save) }
            if triesInService { save = .when(.notStarted(.moveServices), save) }
            steps.append(Step(.saveCIB, if: .isLastOldMember, gates: [schedulerGate], actions: [save]))
        }
        if isManaged {
            if hooks.contains(.beforeStandby) {
                steps.append(
                    Step(.beforeStandby, if: .isMember, gates: [leaveGate()], actions: [.hook(.beforeStandby)])
                )
            }
            steps += switchover + trial
            let standby = Action.set(CIBChange(.standby(node: node.name), "on"))
            let actions = appointments(goingBack: purpose == .rollback) + [standby]
            steps.append(Step(.standby, if: .isMember, gates: [leaveGate()], actions: actions))
            steps += unbanning
        }
        if let first = node.disconnection.first {
            let wait = Action.wait(gate(.stop, [.disconnected, .othersHealthy]))
            let actions = [.set(first), wait] + node.disconnection.dropFirst().map(Action.set)
            let gates = [stopGate(if: .stackRuns)] + (mayHarmServices ? [trialGate] : [])
            steps.append(Step(.disconnect, if: .answeredAtBegin, gates: gates, actions: actions))
        }
        // Without Pacemaker there is no standby, so the stop is what a resumed run has to check in full.
        var gates = isManaged ? [] : [leaveGate(if: .isMember)]
        gates.append(departureGate)
        if mayHarmServices, node.disconnection.isEmpty { gates.append(trialGate) }
        if mayPassPointOfNoReturn { gates.append(finalTrialGate) }
        // Only the hook can roll back a node that is out of the ring and cannot be reached.
        let stop = purpose == .rollback ? .when(.answeredAtBegin, send(.stop)) : send(.stop)
        // From here on this node is no way back, and must not win a fence race against the one with the services.
        let isLast = purpose == .upgrade && node == plan.clusterNodes.last
        let actions = (isLast ? plan.fenceDelays.map { Action.restore($0.setting) } : []) + [stop]
        steps.append(Step(.stop, gates: gates, first: comparesCapabilities ? [.recordUnits] : [], actions: actions))
        for index in steps.indices {
            steps[index].completedBy =
                [.done(.stop)] + (steps[index].id == .beforeStandby ? [.done(.beforeStandby)] : [])
            // A stack that has failed to stop is in an unknown state, which is no reason to start it.
            steps[index].undoing = steps[index].id == .stop ? .atGates : .always
            steps[index].retreats = mayHarmServices
        }
        return steps
    }

    // MARK: Out of the cluster

    private var changing: [Step] {
        switch purpose {
        case .upgrade: plan.system == nil ? [] : upgrading
        case .rollback: reopening + restoring + restoringID
        case .renumber: renumbering
        case .restart: []
        }
    }

    private var upgrading: [Step] {
        var steps = hooks.contains(.snapshot) ? [systemStep(.snapshot, .snapshot)] : []
        if mayHarmServices {
            let end: [Step.Milestone] = [.done(.probe), .started(.snapshot)]
            steps.insert(Step(.probe, gates: [absenceGate], first: [.recordProbes], completedBy: end), at: 0)
        }
        if let relay {
            // SUSE's migration rewrites a corosync.conf that is not for knet, and reads the other nodes' files for it.
            steps.append(Step(.preconfigure, gates: [absenceGate], actions: [send(.write(relay.files))]))
        }
        for index in steps.indices { steps[index].completedBy.append(.started(.upgradeSystem)) }
        return steps + [systemStep(.upgradeSystem, .upgradeSystem)]
    }

    /// Once every node has had a relay, the relays are bypassed and no longer listen to old nodes.
    private var reopening: [Step] {
        guard relay != nil, !others.isEmpty, others.allSatisfy(progress.upgraded.contains) else { return [] }
        let requests = others.map { Action.when(.relayIsBypassed(node: $0), .send(.reopen, to: .nodes([$0]))) }
        let actions = requests + [.wait(gate(.reopen, [.relaysReopened]))]
        return [
            Step(.reopen, gates: [gate(.reopen, [.othersAnswer])], actions: actions, completedBy: [.started(.stage)])
        ]
    }

    private var restoring: [Step] {
        guard progress.changedSystems.contains(node.name) else { return [] }
        var step = systemStep(.restoreSystem, .restoreSystem)
        step.completedBy.append(.started(.stage))
        if hooks.contains(.restoreSystem) {
            step.gates[0].checks.append(.archived)
        } else {
            step.condition = .systemDiffers
        }
        return [step]
    }

    /// The other nodes reload before this one returns: corosync 3 sends the token by node id (totemudpu.c:1164@cs3),
    /// and the DC recreates the nodes of the nodelist that it knows.
    private var renumbering: [Step] {
        node.newID.map { [changingID(.renumber, to: $0, files: plan.stages[progress.renumbered.count].files)] } ?? []
    }

    /// For a node that has not returned under its new id.
    private var restoringID: [Step] {
        guard progress.halfRenumbered == node.name else { return [] }
        return [changingID(.restoreID, to: node.id, files: progress.oldFiles(of: node, in: plan))]
    }

    private func changingID(_ step: UpgradeStep, to id: UInt32, files: [UpgradePlan.File]) -> Step {
        var actions: [Action] = [
            .send(.write(files), to: .nodes(plan.clusterNodes.map(\.name))),
            .send(.reload, to: .nodes(others.suffix(1))),
        ]
        if isManaged { actions.append(.renumber(node: node.name, id: id)) }
        let preliminaries: [Step.Preliminary] = isManaged ? [.recordDefinition] : []
        return Step(step, "change the node id to \(id)", first: preliminaries, actions: actions)
    }

    func systemStep(_ id: UpgradeStep, _ hook: Hook) -> Step {
        guard hooks.contains(hook) else {
            return Step(id, "wait for the administrator", gates: [erasureGate], actions: [.manual(hook)])
        }
        return Step(id, gates: [hook == .snapshot ? absenceGate : erasureGate], actions: [.hook(hook)])
    }

    // MARK: Returning

    private var boot: Step { repeated(Step(.boot, gates: [gate(.corosync, [.system])])) }

    /// The node may reboot at any time, so a resumed run repeats these and starts whatever does not run.
    private func starting(stopsFirst: Bool) -> [Step] {
        var steps = [boot]
        if stopsFirst {
            // A new system may start the stack at boot, with a configuration of its own.
            steps.append(
                Step(
                    .stopAgain,
                    if: .stackStartedAtBoot,
                    gates: [gate(.corosync, [.system]), stopGate(if: .runsResourceManager)],
                    actions: [send(.stop)],
                    completedBy: [.started(.startCorosync)]
                )
            )
        }
        let stage = Step(.stage, if: .stackNeedsStart, gates: [corosyncGate], actions: configuration.map(send))
        let start = send(.start([node.base]))
        steps.append(repeated(stage))
        steps.append(repeated(Step(.startCorosync, "start \(node.base.name)", if: .stackNeedsStart, actions: [start])))
        if node.kind == .cluster { steps.append(repeated(startingAboveCorosync)) }
        return steps
    }

    private var configuration: [NodeChange] {
        let sbd = enabledUnits.filter(ServiceUnit.watchdogs.contains)
        func install(_ files: [UpgradePlan.File], relayPorts: [UInt16]? = nil) -> NodeChange {
            .install(files, enabled: sbd, relayPorts: relayPorts)
        }
        guard let relay else { return [install(node.files)] }
        let ports = relay.temporaryPorts + relay.lastingPorts
        switch purpose {
        case .upgrade:
            // The new system may have started csync2 again.
            let csync: [NodeChange] = progress.csyncNodes?.contains(node.name) == true ? [.suspendCopying(true)] : []
            return csync + [install(relay.files, relayPorts: ports)]
        case .rollback:
            let added = relay.files.map(\.path).filter { !node.files.map(\.path).contains($0) }
            return [.removeRelay(ports: ports), .delete(paths: added), install(progress.oldFiles(of: node, in: plan))]
        case .renumber: return [install(plan.stages[progress.renumbered.count].files)]
        case .restart: return [install(progress.files(of: node, in: plan))]
        }
    }

    private var startingAboveCorosync: Step {
        let gates = [gate(.pacemaker, [.joinedRing])]
        let units = activeUnits.filter { $0 != .corosync }
        guard !units.isEmpty else { return Step(.join, gates: gates) }
        var actions: [Action] = []
        if units.contains(.pacemaker) {
            if let id = purpose == .renumber ? node.newID : restoringID.isEmpty ? nil : node.id {
                // The DC rewrites the nodes when one joins the ring.
                actions.append(.when(.unitIsStopped(.pacemaker), .renumber(node: node.name, id: id)))
            }
            // The DC rejects the CIB of a newer version, and one with the old id would be edited until it replaced the
            // cluster's. The gate has shown that a peer holds the real one.
            actions.append(.when(.localCIBIsStale, send(.setCIBAside)))
        }
        actions += units.map { .when(.unitIsStopped($0), send(.start([$0]))) }
        return Step(.startPacemaker, "start \(Phrase.commaList(units.map(\.name)))", gates: gates, actions: actions)
    }

    private var resuming: [Step] {
        var steps: [Step] = []
        if comparesCapabilities {
            steps.append(Step(.startDependents, if: .hasDependentUnits, actions: [.startDependents]))
        }
        if !node.connectionSettings.isEmpty {
            steps.append(Step(.reconnect, actions: node.connectionSettings.map(Action.restore)))
        }
        if isManaged {
            if hooks.contains(.beforeOnline) {
                steps.append(
                    Step(.beforeOnline, gates: [gate(.online, [.joinedPacemaker])], actions: [.hook(.beforeOnline)])
                )
            }
            let gates = comparisonGates + [onlineGate]
            let actions = promotionOfStaleCopies + [.restore(.standby(node: node.name))]
            steps.append(Step(.online, gates: gates, actions: actions))
        }
        // Until the relays are removed, a node that reboots must not start Pacemaker unless an old node has the CIB.
        let staysDisabled = relay != nil && purpose == .upgrade
        if !staysDisabled, !enabledUnits.isEmpty { steps.append(Step(.enable, actions: [send(.enable(enabledUnits))])) }
        steps.append(Step(.settle, gates: [nextGate]))
        if purpose == .upgrade, hooks.contains(.afterNode) {
            steps.append(Step(.afterNode, actions: [.hook(.afterNode)]))
        }
        return steps.map { $0.id.hook == nil ? repeated($0) : $0 }
    }

    // MARK: Helpers

    private var relay: UpgradePlan.Relay? { node.kind == .cluster ? plan.relay : nil }
    private var others: [String] { plan.peers(of: node).map(\.name) }
    // `prepare` has recorded every node before a step runs. Only `status` lists the steps of a node that is unknown.
    private var activeUnits: [ServiceUnit] { progress.originals[node.name]?.active ?? [] }
    private var enabledUnits: [ServiceUnit] { progress.originals[node.name]?.enabled ?? [] }

    private func send(_ change: NodeChange) -> Action { .send(change, to: .node(node)) }

    func repeated(_ step: Step) -> Step {
        var step = step
        step.completedBy = [.done(.end)]
        return step
    }

    func assigned(_ steps: [Step]) -> [Step] {
        steps.map { step in
            var step = step
            step.node = node
            step.purpose = purpose
            return step
        }
    }
}

extension UpgradePlan.Node {
    /// The changes that make the cluster let go of a remote or guest node. A guest keeps running, and may then reboot
    /// without being recovered.
    fileprivate var disconnection: [CIBChange] {
        guard let resource else { return [] }
        guard kind == .guest else { return [CIBChange(.meta(resource: resource, name: "target-role"), "Stopped")] }
        return [
            CIBChange(.meta(resource: resource, name: "remote-node"), nil),
            CIBChange(.meta(resource: resource, name: "maintenance"), "true"),
        ]
    }

    /// In the order in which they are restored.
    fileprivate var connectionSettings: [CIBSetting] { disconnection.reversed().map(\.setting) }
}
