import CmanTools

/// The steps that move services from rgmanager to Pacemaker, and back.
///
/// One side gives a service up durably, and its resources are seen to be stopped, before the other side may start it.
struct HandoverProcedure {
    let state: CmanState
    let index: Int
    let hooks: Set<Hook>

    /// The remaining steps towards Pacemaker.
    var forward: [Step] {
        let presence = state.oldNodesPresent(for: index)
        let inSync = gates(to: .new).replicas(of: index)
        // The publication will need it too, when the services are already down.
        let fencing: [Check] = state.restartsCCSD ? [.fencingIdle] : []
        let disabling = services.reversed().flatMap { disable($0).when(.isEnabled($0.name)) }
        var steps = state.provingDisks(of: [index])
        steps += [
            step(
                .validate,
                gates: [gate(.handover, gates(to: .new).receiverIsReady(for: index))],
                actions: (hasStorage || hasMySQL ? [.measureStorage] : []) + files(.ahead, to: .new) + marking(on: .old)
            ),
            step(.validateAgain, gates: [gate(.handover, gates(to: .new).receiverIsStillReady(for: index))]),
            step(
                .disableService,
                gates: [gate(.handover, [.cmanHealthy, .newSideHealthy] + fencing)],
                actions: files(.noteOwners, to: .new) + Action.notingProcesses(of: services, on: .old) + disabling
            ),
            state.publishing(step(.removeService, gates: [gate(.release, [.stoppedByRgmanager])])),
        ]
        steps += state.copyingFiles(of: index, to: .new)
        var released: [Check] = [.published, .stoppedByRgmanager] + presence + inSync
        if storage.hasLocks {
            steps += releasingStorage(once: released)
            released += [.storageReleased] + (storage.dualPrimaries.isEmpty ? [] : [.demotedOnOldSide])
        }
        released += devicesReleased(by: .old, .everything)
        if !hasStarted(.startService) { released += sameDisks(givenUpBy: .old, needsProof: true) }
        let start = step(
            .startService,
            gates: [gate(.release, released)],
            actions: reporting + starts
        )
        if state.convertsData(in: index, hooks: hooks) {
            let conversion: [Action] = [.convertData, .wait(gate(.trial, [.mounted, .data, .testStart]))]
            steps += [
                step(.holdApplication, actions: holdApplications(as: "Stopped")), start,
                step(.convertData, gates: [gate(.trial, [.mounted])], actions: conversion),
                step(.startApplication, actions: holdApplications(as: nil)),
            ]
        } else {
            steps.append(start)
        }
        steps.append(
            step(.monitorService, actions: [.wait(trial(on: .new, canGoBack: true))] + files(.settle, to: .new))
        )
        // rgmanager forgets `disabled` when it loses quorum, so that lasts only once the service is removed.
        return steps.filter { step in
            switch step.id {
            // Until the services stop, a resumed run validates again.
            case .proveDisks, .validate: !hasStarted(.disableService)
            case .validateAgain: hasStarted(.disableService) && !hasStarted(.startService)
            case .disableService: !isDone(.removeService)
            case .copyFiles: true
            case .connectReplicas, .clearVolumes: !isDone(.startService)
            default: !isDone(step.id)
            }
        }
    }

    /// The remaining steps towards rgmanager, also from the middle of a handover.
    var backward: [Step] {
        let isReleased = state.journal.released.contains(index)
        let isRemoved = state.journal.removed.contains(index) || hasStarted(.restoreService)
        // Until Pacemaker has promoted its copy, the old side's has all writes.
        let inSync = gates(to: .old).replicas(of: index)
        // After a failure, or once the services have stopped, the new side's state is no reason to wait.
        let isServing = current == nil || current?.hasOnlyStopped == true && !hasStarted(.stopService)
        var ready = gates(to: .old).receiverIsReady(for: index)
        if !isServing {
            ready = gates(to: .old).receiverIsStillReady(for: index) + [.clusterConf]
            if isReleased, !hasStarted(.stopService) { ready += inSync + state.oneOwner }
        }
        let isGuarded = hasMySQL || state.mayHaveUsedData(in: index)
        let mayHaveOpenedData = isReleased && isGuarded && !hasStarted(.holdApplication)
        if mayHaveOpenedData || state.journal.converted.contains(index), !isDone(.handBack) {
            ready.append(.convertedData)
        }
        // A service that was stopped at `plan` and at its handover has not been measured.
        let measures = isServing && services.contains { !state.unidentifiedMounts(of: $0).isEmpty }
        // Otherwise the old side still has its storage, and its start of DRBD may be what has failed.
        let hasGivenStorageUp = isReleased || hasStarted(.releaseStorage)
        var steps =
            (isServing && isReleased ? state.provingDisks(of: [index]) : []) + (hasGivenStorageUp ? connecting : [])
        let measurements = (measures ? [.measureStorage] : []) + (isServing && isReleased ? marking(on: .new) : [])
        let ahead = isServing && isReleased ? files(.ahead, to: .old) : []
        steps.append(step(.handBack, gates: [gate(.handover, ready)], actions: ahead + measurements))
        if isReleased {
            var stops = services.reversed().flatMap { setRole(of: $0.group, to: "Stopped") }
            stops += storage.clones.reversed().flatMap { setRole(of: $0.name, to: "Stopped") }
            stops += storage.singlePrimaries.flatMap { setRole(of: $0.clone, to: "Unpromoted") }
            if hasStarted(.startService) {
                stops += (storage.clones + services).flatMap {
                    Action.each(.cman(.endStarts(group: $0.group)), on: state.newNodes)
                }
            }
            let notes = files(.noteOwners, to: .old) + Action.notingProcesses(of: services, on: .new)
            steps.append(step(.stopService, actions: notes + stops))
        }
        steps += state.copyingFiles(of: index, to: .old)
        if isRemoved {
            // Once cluster.conf may have the service, rgmanager may have started it.
            let isPending = isReleased && !hasStarted(.restoreService)
            let checks: [Check] = [.cmanAnswers] + (isPending ? [.stoppedByPacemaker] + inSync : [])
            if storage.hasLocks, hasGivenStorageUp { steps += restoringStorage(once: checks) }
            let unused = devicesReleased(by: .new, .everything)
            // The clustered storage has been compared before the old side could mount it.
            let same = isPending && !storage.hasLocks ? sameDisks(givenUpBy: .new, needsProof: true) : []
            var restoration = state.publishing(step(.restoreService, gates: [gate(.release, checks + unused + same)]))
            restoration.actions = (same.isEmpty ? [] : reporting) + restoration.actions
            steps.append(restoration)
        }
        let unused = isRemoved ? [] : devicesReleased(by: .new, .mounts)
        let free = gate(.release, [.cmanHealthy, .stoppedByRgmanager] + unused)
        steps.append(step(.enableService, gates: [free], actions: services.flatMap(enabling)))
        steps.append(step(.verifyService, actions: [.wait(trial(on: .old))] + files(.settle, to: .old) + cleanup))
        return steps.filter { step in
            switch step.id {
            case .proveDisks: true
            case .handBack: !hasStarted(.restoreService) && !hasStarted(.enableService) || !isDone(.handBack)
            case .connectReplicas, .copyFiles, .enableService: !isDone(.verifyService)
            default: !isDone(step.id)
            }
        }
    }

    /// Ends a return without a start in rgmanager. Once the old side has got anything back, the handover begins again.
    var cancellation: [Step] {
        if current?.hasOnlyStopped == true {
            let ended: [Check] = hasStarted(.stopService) ? [.noRemainsBesidePacemaker] : []
            return [
                step(
                    .cancelRollback,
                    gates: [gate(.release, [.newSideHealthy] + ended + devicesReleased(by: .old, .mounts))],
                    actions: (isDone(.stopService) ? files(.last, to: .new) : []) + starts + files(.settle, to: .new)
                )
            ]
        }
        return backward.filter { ![.proveDisks, .handBack, .enableService, .verifyService].contains($0.id) } + [
            step(.cancelRollback, actions: cleanup)
        ]
    }

    /// Undoes what a rollback has written to the clustered storage before the old side got it.
    var keepingStorage: Step {
        let relabelling = state.changingLockTables(of: index, for: .new) + state.settingShared(true, in: index)
        return step(
            .keepStorage,
            gates: [gate(.release, [.newSideHealthy] + devicesReleased(by: .old, .mounts))],
            actions: relabelling + state.removingMappings(of: index, on: state.oldNodes)
        )
    }

    /// A rollback without a publication, for services that rgmanager lists and Pacemaker does not run.
    var restart: Step {
        let free = gate(.release, [.cmanAnswers, .agreesWithRgmanager] + devicesReleased(by: .new, .mounts))
        return step(.enableService, gates: [free], actions: services.flatMap(enabling) + [.wait(trial(on: .old))])
    }

    private var starts: [Action] {
        let enabled = state.enabledServices
        let clones = (storage.replicas.map(\.clone) + storage.clones.map(\.name)).flatMap {
            setRole(of: $0, to: "Started")
        }
        return clones
            + services.flatMap { setRole(of: $0.group, to: enabled.contains($0.name) ? "Started" : "Stopped") }
    }

    /// With `canGoBack`, a failure returns the services to the side that they have left.
    func trial(on side: ClusterSide, canGoBack: Bool = false) -> GateDefinition {
        // Another service is down until this handover has ended.
        let isUrgent = state.cman.handovers.indices.contains { $0 != index && state.awaitsRecovery($0) }
        var checks: [Check] = [side == .new ? .monitored : .startedByRgmanager]
        if canGoBack || !isUrgent {
            if state.plan.hasPorts { checks.append(side == .new ? .portsOnTrial : .portsAfterReturn) }
            if !state.addressesThatGreet(of: services).isEmpty { checks.append(.greetings) }
        }
        if hooks.contains(.serving) {
            let hasWayBack = canGoBack && !services.contains(where: state.lacksOldNode)
            checks.append(.servingAfterMove(of: services, canGoBack: hasWayBack))
        }
        var trial = gate(side == .new ? .trial : .recover, checks + state.oneOwner)
        if canGoBack || !isUrgent { trial.duration = .settle }
        return trial
    }

    private var cleanup: [Action] {
        let started = storage.replicas.map(\.clone) + storage.clones.map(\.name) + services.map(\.group)
        let tried = state.journal.released.contains(index) || hasStarted(.promoteReplicas) ? started : []
        return (hasStarted(.holdApplication) ? holdApplications(as: nil) : [])
            + tried.flatMap { inPacemaker(.cman(.forgetFailures(group: $0))) }
    }

    // MARK: The clustered storage

    /// Every run repeats this, because an old node may have rebooted.
    private var connecting: [Step] {
        guard !storage.dualPrimaries.isEmpty else { return [] }
        return [step(.connectReplicas, gates: [gate(.release, [.cmanAnswers])], actions: state.connectingOldNodes)]
    }

    /// Only a primary of DRBD can change a volume group, and the two sides never have one each.
    private func releasingStorage(once released: [Check]) -> [Step] {
        let unmounted = devicesReleased(by: .old, .mounts)
        var release = state.releasingLocks(on: state.oldNodes) + [.wait(gate(.trial, [.storageReleased] + unmounted))]
        let unclustering = state.settingClustered(false, in: index)
        if !unclustering.isEmpty { release += state.settingPrimary(true, on: state.oldNodes) + unclustering }
        release += state.settingPrimary(false, on: state.oldNodes)
        // A busy GFS2 makes the services return. They cannot while one of their own file systems is busy.
        let stopped = gate(.release, released + devicesReleased(by: .old, .services))
        var steps = connecting + [step(.releaseStorage, gates: [stopped], actions: release)]
        var primaries: [GateDefinition] = []
        if !storage.dualPrimaries.isEmpty {
            primaries = [gate(.trial, [.promoted, .demotedOnOldSide])]
            let promotion = storage.dualPrimaries.flatMap { setRole(of: $0.clone, to: "Started") }
            let free = gate(.release, released + [.storageReleased, .demotedOnOldSide])
            steps.append(step(.promoteReplicas, gates: [free], actions: promotion + primaries.map(Action.wait)))
        }
        let same = sameDisks(givenUpBy: .old)
        let renaming = state.changingLockTables(of: index, for: .new, between: [.wait(gate(.trial, same))])
        if !renaming.isEmpty {
            // Until the tables have changed, an old node that boots can still mount.
            let eviction =
                Action.shell(.storage(.unmount), on: state.oldNodes) + [.wait(gate(.trial, unmounted + same))]
            steps.append(step(.changeLockTables, gates: primaries, actions: eviction + renaming))
        }
        let sharing = state.settingShared(true, in: index)
        guard !sharing.isEmpty else { return steps }
        // Every run repeats this. Once Pacemaker may have started, the volumes on the new side are its own.
        let booted = state.oldNodes + (hasStarted(.startService) ? [] : state.newNodes)
        let clearing = step(.clearVolumes, actions: state.removingMappings(of: index, on: booted))
        return steps + [step(.shareVolumes, gates: primaries, actions: sharing), clearing]
    }

    private func restoringStorage(once stopped: [Check]) -> [Step] {
        guard !isDone(.restoreStorage) else { return [] }
        let isReleased = state.journal.released.contains(index)
        let isReplicated = !storage.dualPrimaries.isEmpty
        let clearing = state.removingMappings(of: index, on: state.newNodes)
        var steps: [Step] = []
        var free = stopped + devicesReleased(by: .new, .mounts)
        let unsharing = state.settingShared(false, in: index)
        if !unsharing.isEmpty, isReleased || hasStarted(.shareVolumes) {
            let ready = gate(.release, free + (isReplicated ? [.promoted] : []))
            steps.append(step(.unshareVolumes, gates: [ready], actions: unsharing))
        }
        if isReplicated, isReleased || hasStarted(.promoteReplicas) {
            let demotion = storage.dualPrimaries.flatMap { setRole(of: $0.clone, to: "Unpromoted") }
            steps.append(step(.demoteReplicas, gates: [gate(.release, free)], actions: clearing + demotion))
            if !stopped.contains(.replicasInSync) { free.append(.latestCopiesStay) }
        }
        if isReplicated { free.append(.demotedOnNewSide) }
        var promotion = state.settingPrimary(true, on: state.oldNodes)
        // An older LVM activates the volumes of lvmlockd at boot, but read-only.
        if isReleased || hasStarted(.shareVolumes) {
            promotion += state.removingMappings(of: index, on: state.oldNodes)
        }
        // A handover that Pacemaker has not started may have been refused for a copy, and its return must not be.
        let same = isReleased && !hasStarted(.restoreStorage) ? sameDisks(givenUpBy: .new) : []
        free += same
        let comparison: [Action] = same.isEmpty ? [] : [.wait(gate(.release, same))]
        let renaming = state.changingLockTables(of: index, for: .old, between: comparison)
        if !renaming.isEmpty, isReleased || hasStarted(.changeLockTables) {
            steps.append(step(.restoreLockTables, gates: [gate(.release, free)], actions: promotion + renaming))
        }
        // The new side is asked again once the disks keep it out.
        let exclusion = state.settingClustered(true, in: index) + clearing
        let excluded = Action.wait(gate(.release, devicesReleased(by: .new, .everything)))
        let resumption =
            (same.isEmpty ? [] : reporting) + promotion + exclusion + [excluded]
            + state.resumingLocks(on: state.oldNodes)
        let proved =
            free.filter { $0 != .sameDisk } + (same.isEmpty ? [] : sameDisks(givenUpBy: .new, needsProof: true))
        return steps + [step(.restoreStorage, gates: [gate(.release, proved)], actions: resumption)]
    }

    // MARK: Helpers

    private var services: [CmanPlan.Service] { state.services(of: [index]) }
    private var storage: CmanPlan.Storage { state.storage(of: index) }
    private var hasStorage: Bool { state.hasStorage(index) }
    private var hasMySQL: Bool { state.resources(of: [index]).contains(where: \.hasMySQL) }
    private var current: CmanProgress.Handover? { state.journal.handover }

    private func gates(to side: ClusterSide) -> MoveGates {
        MoveGates(plan: state.plan, progress: state.progress, hooks: hooks, side: side)
    }

    private func isDone(_ step: UpgradeStep) -> Bool { current?.done.contains(step) == true }
    private func hasStarted(_ step: UpgradeStep) -> Bool { current?.started.contains(step) == true }

    private func devicesReleased(by side: ClusterSide, _ extent: DeviceChecks.Extent) -> [Check] {
        hasStorage ? [.released(by: side, extent)] : []
    }

    private func sameDisks(givenUpBy side: ClusterSide, needsProof: Bool = false) -> [Check] {
        hasStorage ? [.sameDisks(givenUpBy: side, needsProof: needsProof)] : []
    }

    private func marking(on side: ClusterSide) -> [Action] { hasStorage ? [.markDisks(on: side)] : [] }
    private func files(_ kind: FileAction.Kind, to side: ClusterSide) -> [Action] {
        state.movingFiles(kind, of: index, to: side)
    }
    private var reporting: [Action] { hasStorage ? [.reportDisks] : [] }

    /// rgmanager may start a service as soon as cluster.conf has it, and enables a failed one only after a disable.
    private func enabling(_ service: CmanPlan.Service) -> [Action] {
        guard state.hasOldNode(service) else { return [] }
        guard state.enabledServices.contains(service.name) else { return disable(service) }
        let enable = inRgmanager(.enable(service: state.cman.toolName(of: service)), for: service)
        return disable(service).when(.hasFailed(service.name)) + enable.when(.isStopped(service.name))
    }

    private func disable(_ service: CmanPlan.Service) -> [Action] {
        inRgmanager(.disable(service: state.cman.toolName(of: service)), for: service)
    }

    private func inRgmanager(_ change: ShellChange, for service: CmanPlan.Service) -> [Action] {
        let node = state.oldNodes.last { service.nodes.contains($0.name) } ?? state.oldNodes.last
        return node.map { Action.shell(change, on: [$0]) } ?? []
    }

    private func setRole(of resource: String, to role: String?) -> [Action] {
        inPacemaker(.set(CIBChange(.meta(resource: resource, name: "target-role"), role)))
    }

    /// A member of a group that is stopped keeps the later ones stopped too.
    private func holdApplications(as role: String?) -> [Action] {
        services.compactMap(\.firstUser).flatMap { setRole(of: $0, to: role) }
    }

    private func inPacemaker(_ change: NodeChange) -> [Action] {
        Action.each(change, on: Array(state.newNodes.prefix(1)))
    }

    private func gate(_ name: Gate, _ checks: [Check]) -> GateDefinition {
        GateDefinition(name, checks, subject: .stage(index))
    }

    private func step(_ id: UpgradeStep, gates: [GateDefinition] = [], actions: [Action] = []) -> Step {
        let title = "\(state.cman.handovers[index].names): \(id.title)"
        var step = Step(id, title, gates: gates, actions: actions, completedBy: [])
        step.stage = index
        return step
    }
}
