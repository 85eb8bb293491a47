import CmanTools

/// A service that leaves an old node for another one.
struct Relocation: Codable, Sendable {
    var service: String
    var giver: String
    var receiver: String
}

/// rgmanager's own relocation would start a service without its local data, so the driver stops and starts such a one.
extension CmanMethod {
    func relocate(_ move: Relocation, in step: Step, observed: () -> ClusterSnapshot) throws {
        guard let service = cman.services.first(where: { $0.name == move.service }) else { return }
        guard try site.systemRecords()?.mayHaveData(of: service.name) == true else {
            let change = ShellChange.relocate(service: cman.toolName(of: service), to: move.receiver)
            return try driver.send(.shell(change), to: [move.giver])
        }
        try perform(files(.ahead, of: service, in: move), of: step, observed: observed)
        try run(carrying(service, in: move), for: service, in: move)
    }

    /// Completes the one in which an earlier run has ended.
    func endRelocation() throws {
        guard let move = state.journal.relocation, let service = cman.services.first(where: { $0.name == move.service })
        else { return }
        let sides = sides(of: driver.surveyCluster())
        // rgmanager starts a disabled service again after a loss of quorum.
        guard sides.oldOwner(of: service.name) == nil else {
            return try driver.run([step(of: move, actions: [files(.settle, of: service, in: move)])])
        }
        try run(carrying(service, in: move), for: service, in: move)
    }

    /// If the files do not arrive, the service goes back to the node that has them.
    private func run(_ step: Step, for service: CmanPlan.Service, in move: Relocation) throws {
        let outer = driver.currentStep
        do { try driver.run([step]) } catch var failure as DriverOutcome {
            guard failure.hasFailedCopy, !state.journal.fencedNodes.contains(move.giver) else { throw failure }
            let failedStep = driver.currentStep
            try driver.run([self.step(of: move, actions: starting(service, on: move.giver, in: move))])
            driver.currentStep = failedStep
            failure.remedy = "\(service.name) runs on \(move.giver) again. Fix the cause, and repeat the command."
            throw failure
        }
        driver.currentStep = outer
    }

    private func carrying(_ service: CmanPlan.Service, in move: Relocation) -> Step {
        let stop = ShellChange.disable(service: cman.toolName(of: service))
        let stopped = Check.stoppedByRgmanager.variant { evaluation in
            let now = evaluation.snapshot
            let cluster = ClusterSnapshot(plan: now.plan, progress: now.progress.beforeVisit, survey: now.survey)
            let sides = try CmanSnapshot(cluster, evaluation.sides.state.cman)
            return HandoverChecks(snapshot: sides, site: evaluation.site, services: [service]).activeOnOldNodes()
        }
        // After a failed stop, a second `clusvcadm -d` would only hide the failure.
        let stopping = [Action.send(.shell(stop), to: .nodes([move.receiver]))].when(
            .runs(service.name, on: move.giver)
        )
        let copying = [.wait(GateDefinition(.release, [stopped])), files(.last, of: service, in: move)]
        return step(of: move, actions: stopping + copying + starting(service, on: move.receiver, in: move))
    }

    /// rgmanager first tries the node on which the command runs, and then the others.
    private func starting(_ service: CmanPlan.Service, on node: String, in move: Relocation) -> [Action] {
        let start = ShellChange.enable(service: cman.toolName(of: service))
        let started = Check.startedByRgmanager.variant {
            let obstacle = Obstacle(.outage, "rgmanager has not started \(service.name): read its log")
            return try $0.sides.oldOwner(of: service.name) == nil ? [obstacle] : []
        }
        return [
            .send(.shell(start), to: .nodes([node])), .wait(GateDefinition(.recover, [started])),
            files(.settle, of: service, in: move),
        ]
    }

    private func files(_ kind: FileAction.Kind, of service: CmanPlan.Service, in move: Relocation) -> Action {
        .files(FileAction(kind: kind, services: [service], side: .old, giver: move.giver))
    }

    private func step(of move: Relocation, actions: [Action]) -> Step {
        var step = Step(.carryService, "\(move.service): \(UpgradeStep.carryService.title)", completedBy: [])
        step.actions = actions
        step.relocation = move
        return step
    }
}
