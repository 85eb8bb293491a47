import CmanTools

/// A service that leaves an old node for another one.
struct Relocation: Codable, Sendable {
    /// What the rgmanager of the visited node does while the service is stopped.
    enum Event: String, Codable, Sendable {
        case join, leave
    }

    var service: String
    var giver: String
    var receiver: String
    var event: Event?
}

/// rgmanager's own relocation would start a service without its local data, so the driver stops and starts such a one.
extension CmanMethod {
    private typealias Carried = (service: CmanPlan.Service, move: Relocation)

    func relocate(_ move: Relocation, in step: Step, observed: () -> ClusterSnapshot) throws {
        guard let service = cman.services.first(where: { $0.name == move.service }) else { return }
        // Since the step's survey, its prerequisite may have taken it along, or a dependent may have failed over.
        let isAlone = service.prerequisite == nil && cman.dependents(of: service).isEmpty
        let snapshot = isAlone ? observed() : driver.surveyCluster()
        let sides = sides(of: snapshot)
        guard sides.oldOwner(of: service.name).map({ $0 == move.giver }) != false else { return }
        let group = withDependents([(service, move)], leaving: move.giver, on: sides)
        guard try mayHaveData(group.map(\.service)) else {
            try noteProcesses(of: [service.name], on: .old, observed: snapshot)
            let change = ShellChange.relocate(service: cman.toolName(of: service), to: move.receiver)
            return try driver.send(.shell(change), to: [move.giver])
        }
        try carry(group, in: step, observed: snapshot)
    }

    /// Lets the rgmanager of the step's node join or leave, if that would move a service with local data. No version of
    /// rgmanager can be kept from a failback and still fail over, so the service is stopped in the meantime.
    func forestallFailbacks(at event: Relocation.Event, in step: Step) throws {
        guard let node = step.node?.name, try mayHaveData(state.oldServices) else { return }
        let snapshot = driver.surveyCluster()
        let sides = sides(of: snapshot)
        guard (sides.survey.cman[node]?.services != nil) == (event == .leave) else { return }
        let joining = event == .join ? node : nil
        let nodes = state.oldNodes.map(\.name) + [joining].compactMap(\.self)
        let drawn = state.oldServices.compactMap { service -> Carried? in
            guard let owner = sides.oldOwner(of: service.name) else { return nil }
            let receiver = service.failback?.destination(
                from: owner,
                among: nodes.filter(service.nodes.contains),
                joining: joining
            )
            return receiver.map {
                (service, Relocation(service: service.name, giver: owner, receiver: $0, event: event))
            }
        }
        let atRisk = try drawn.filter { try mayHaveData(withDependents([$0], on: sides).map(\.service)) }
        guard !atRisk.isEmpty else { return }
        let group = withDependents(atRisk, on: sides).map { each in
            drawn.first { $0.service.name == each.service.name } ?? each
        }
        try carry(group, in: step, observed: snapshot)
    }

    /// rgmanager stops a service whose prerequisite moves, and may then restart it on another node
    /// (rgmanager/src/daemons/groups.c:848-870@cluster3). The result is in the order of the starts.
    private func withDependents(_ moves: [Carried], leaving: String? = nil, on sides: CmanSnapshot) -> [Carried] {
        var group: [Carried] = []
        for service in state.oldServices {
            if let own = moves.first(where: { $0.service.name == service.name }) {
                group.append(own)
            } else if let first = group.first(where: { $0.service.name == service.prerequisite }),
                let owner = sides.oldOwner(of: service.name)
            {
                let receiver = (owner == leaving ? state.refuge(of: service) : nil) ?? owner
                let move = Relocation(service: service.name, giver: owner, receiver: receiver, event: first.move.event)
                group.append((service, move))
            }
        }
        return group
    }

    private func mayHaveData(_ services: [CmanPlan.Service]) throws -> Bool {
        let records = try site.systemRecords()
        return services.contains { records?.mayHaveData(of: $0.name) == true }
    }

    private func carry(_ group: [Carried], in step: Step, observed: ClusterSnapshot) throws {
        for each in group { try perform(files(.ahead, each), of: step) { observed } }
        try noteProcesses(of: group.map(\.service.name), on: .old, observed: observed)
        try carry(group)
    }

    /// Completes those in which an earlier run has ended.
    func endRelocations() throws {
        let open = cman.services.compactMap { service in state.journal.relocations[service.name].map { (service, $0) } }
        guard !open.isEmpty else { return }
        let sides = sides(of: driver.surveyCluster())
        var stopped: [Carried] = []
        for each: Carried in open {
            // rgmanager starts a disabled service again after a loss of quorum.
            if sides.oldOwner(of: each.service.name) == nil {
                stopped.append(each)
            } else {
                try driver.run([step(.carryService, of: each, [files(.settle, each)])])
            }
        }
        try carry(stopped)
    }

    /// If anything fails before the starts, each service whose stop is verified goes back to the node with its files.
    private func carry(_ services: [Carried]) throws {
        let outer = driver.currentStep
        var stopped: [Carried] = []
        do {
            for each in services.reversed() {
                try driver.run([step(.restService, of: each, stopping(each))])
                stopped.insert(each, at: 0)
            }
            for each in services { try driver.run([step(.copyFiles, of: each, [files(.last, each)])]) }
            if let event = services.first?.move.event, let node = state.visited {
                try driver.run([step(of: event, on: node)])
            }
        } catch {
            guard var failure = error.asOutcome else { throw error }
            let returning = stopped.filter { !isFenced($0.move.giver) }
            guard !returning.isEmpty else { throw error }
            let failedStep = driver.currentStep
            try start(returning, on: \.giver)
            driver.currentStep = failedStep
            let returns = returning.map { "\($0.service.name) runs on \($0.move.giver) again." }
            failure.remedy = (returns + ["Fix the cause, and repeat the command."]).joined(separator: " ")
            throw failure
        }
        try start(services, on: \.receiver)
        driver.currentStep = outer
    }

    /// One that fails to start keeps no other down.
    private func start(_ services: [Carried], on node: KeyPath<Relocation, String>) throws {
        var failure: DriverOutcome?
        for each in services {
            do { try start(each, on: each.move[keyPath: node]) } catch let outcome as DriverOutcome {
                failure = failure ?? outcome
            }
        }
        if let failure { throw failure }
    }

    /// With central processing, an rgmanager that has just started may not reach the one that decides.
    private func start(_ carried: Carried, on node: String) throws {
        let (service, move) = carried
        let isCentral = move.event == .join && service.failback?.followsEveryEvent == true
        let sender = survivor(among: isCentral ? [move.giver, node] : [node, move.giver])
        let started = Check.startedByRgmanager.variant {
            let finding = DriverFinding(.outage, "rgmanager has not started \(service.name): read its log")
            return try $0.sides.oldOwner(of: service.name) == nil ? [finding] : []
        }
        let enable = ShellChange.enable(service: cman.toolName(of: service), on: isFenced(node) ? nil : node)
        let actions: [Action] = [
            .send(.shell(enable), to: .nodes([sender])),
            .wait(GateDefinition(.recover, [started])), files(.settle, carried),
        ]
        do { try driver.run([step(.carryService, of: carried, actions)]) } catch {
            guard let refusal = error.asOutcome, refusal.gate == nil, sender != move.giver, !isFenced(move.giver) else {
                throw error
            }
            for finding in refusal.seen {
                site.report(DriverEvent(event: .notice, time: site.now, text: finding.sentence))
            }
            try start(carried, on: move.giver)
        }
    }

    private func stopping(_ carried: Carried) -> [Action] {
        let (service, move) = carried
        let stopped = Check.stoppedByRgmanager.variant { evaluation in
            let now = evaluation.snapshot
            // A node that joins has not run the service, and must not keep it down.
            let progress = move.event == .join ? now.progress : now.progress.withVisitedNodeOld
            let cluster = ClusterSnapshot(plan: now.plan, progress: progress, survey: now.survey)
            let sides = try CmanSnapshot(cluster, evaluation.sides.state.cman)
            return HandoverChecks(snapshot: sides, site: evaluation.site, services: [service]).activeOnOldNodes()
        }
        let stop = ShellChange.disable(service: cman.toolName(of: service))
        let sender = survivor(among: move.event == .join ? [move.giver] : [move.receiver, move.giver])
        let stopping = [Action.send(.shell(stop), to: .nodes([sender]))]
        // After a failed stop, a second `clusvcadm -d` would only hide the failure.
        return stopping.when(.runs(service.name, on: move.giver)) + stopping.when(.hasNotStarted(service.name))
            + [.wait(GateDefinition(.release, [stopped]))]
    }

    private func step(of event: Relocation.Event, on node: UpgradePlan.Node) -> Step {
        let joined = Check.startedByRgmanager.variant {
            let finding = DriverFinding(.cman, node: node.name, "rgmanager has not joined the others: read its log")
            return try $0.sides.survey.cman[node.name]?.services == nil ? [finding] : []
        }
        let actions: [Action] =
            switch event {
            case .join: Action.shell(.start([.rgmanager]), on: [node]) + [.wait(GateDefinition(.cman, [joined]))]
            case .leave: Action.shell(.stop([.rgmanager], cman.generation, lowersQuorum: false), on: [node])
            }
        let title = "\(event == .join ? "start" : "stop") rgmanager on \(node.name)"
        return Step(.restService, title, actions: actions, completedBy: [])
    }

    private func isFenced(_ node: String) -> Bool { state.journal.fencedNodes.contains(node) }

    /// The first of `nodes` that is not fenced. A dependent that stays on its node may have lost its only one.
    private func survivor(among nodes: [String]) -> String {
        (nodes + state.oldNodes.map(\.name)).first { !isFenced($0) } ?? nodes[0]
    }

    private func files(_ kind: FileAction.Kind, _ carried: Carried) -> Action {
        .files(FileAction(kind: kind, services: [carried.service], side: .old, giver: carried.move.giver))
    }

    private func step(_ id: UpgradeStep, of carried: Carried, _ actions: [Action]) -> Step {
        var step = Step(id, "\(carried.service.name): \(id.title)", actions: actions, completedBy: [])
        step.relocation = carried.move
        return step
    }
}

extension CmanPlan {
    /// Those that rgmanager stops with `service`, in the order of their starts.
    func dependents(of service: Service) -> [Service] {
        services.reduce(into: []) { found, each in
            if ([service] + found).contains(where: { $0.name == each.prerequisite }) { found.append(each) }
        }
    }
}

extension CmanState {
    /// The old node that gets a service whose own node leaves.
    func refuge(of service: CmanPlan.Service) -> String? {
        let nodes = oldNodes.map(\.name).filter(service.nodes.contains)
        return (service.failback.flatMap { $0.followsEveryEvent ? $0.best(of: nodes) : nil } ?? nodes).last
    }
}

extension Error {
    /// Also for a step that a node has not answered.
    var asOutcome: DriverOutcome? { self as? DriverOutcome ?? (self as? Driver.LostConnection)?.outcome }
}
