import Reporting
import UpgradeModel

/// `apply`, `rollback` and `finish` for the methods `bridge` and `cutover`.
extension Driver {
    var migration: MigrationState? { MigrationState(plan, progress) }

    func applyMigration() throws -> DriverOutcome {
        guard !options.fences, !options.cancelsRollback else {
            let remedy = "Fence a lost node yourself, and pass --confirm-fenced. Complete a rollback that has begun."
            return DriverOutcome(.unusable, "--fence and --cancel-rollback do not work with cman.", remedy: remedy)
        }
        let upgradedBefore = progress.upgraded.count
        return try driveMigration {
            if let name = progress.migration.fencedNodes.intersection(progress.upgraded).min() {
                let remedy =
                    "Run `ringbridge upgrade rollback` to return the services to rgmanager, or start \(name) again."
                return .held(.alone, "The upgraded node \(name) is fenced.", node: name, remedy: remedy)
            }
            try refuseDuringRollback()
            while let state = migration, let phase = state.phase {
                if let hold = try hold(before: phase, in: state, after: progress.upgraded.count - upgradedBefore) {
                    return hold
                }
                switch phase {
                case .conclusion(.upgrade):
                    let remedy = "Run `ringbridge upgrade finish` to remove what the upgrade has installed."
                    return DriverOutcome(.upgraded, "All \(plan.nodes.count) nodes are upgraded.", remedy: remedy)
                case .handover(let index): try handOver(index)
                case .handBack(let index):
                    return try handBack(index, after: DriverOutcome(.failed, "An earlier handover was being undone."))
                case .preparation, .visit, .conclusion: try run(phase)
                }
            }
            return finalOutcome(.rollback)
        }
    }

    func finishMigration() throws -> DriverOutcome {
        try driveMigration {
            guard case .conclusion(let purpose) = migration?.phase else {
                let remedy = "Run `ringbridge upgrade apply`, or `ringbridge upgrade rollback`."
                return DriverOutcome(.unusable, "The upgrade is not complete.", remedy: remedy)
            }
            try run(.conclusion(purpose))
            return finalOutcome(purpose)
        }
    }

    func rollBackMigration(_ name: String?, from start: MigrationState) throws -> DriverOutcome {
        guard !start.isPastPointOfNoReturn else {
            var outcome = DriverOutcome(.failed, "The point of no return has passed: no node runs cman any more.")
            outcome.gate = .pointOfNoReturn
            return outcome
        }
        if let name, let latest = start.visited ?? start.upgradedNodes.last, latest.name != name,
            progress.upgraded.contains(name)
        {
            return DriverOutcome(.unusable, "\(latest.name) was upgraded after \(name).", remedy: "Roll it back first.")
        }
        return try driveMigration {
            if let visit = progress.visit, visit.purpose == .upgrade, let node = plan[visit.node] {
                try waitForHooks(of: visit, on: node)
            }
            while let state = migration, !progress.hasEnded {
                if let name, state.visited?.name != name, !progress.upgraded.contains(name) {
                    let remedy = "Continue with `ringbridge upgrade apply`, or end with `ringbridge upgrade rollback`."
                    return DriverOutcome(.rolledBack, "\(name) runs cman again.", node: name, remedy: remedy)
                }
                let lost = state.journal.fencedNodes.subtracting(progress.changedSystems)
                guard lost.isEmpty else {
                    let summary = "A rollback needs \(Phrase.list(lost.sorted()))."
                    return DriverOutcome(.failed, summary, remedy: Self.returnOfFencedNode)
                }
                try run(state.rollbackPhase)
            }
            return finalOutcome(.rollback)
        }
    }

    private static let returnOfFencedNode =
        "Boot a fenced node without cman and rgmanager, and repeat the command, which updates its cluster.conf."

    private func run(_ phase: MigrationPhase) throws {
        func steps() -> [Step] { migration?.steps(of: phase, hooks: site.hooks) ?? [] }
        for id in steps().map(\.id) { try run(steps().filter { $0.id == id }) }
    }

    private func driveMigration(_ body: () throws -> DriverOutcome) throws -> DriverOutcome {
        var outcome = try drive {
            if let name = options.fencedNode { try confirmFencing(of: name) }
            try updateFencedNodes()
            return try body()
        }
        if outcome.outcome == .failed, let state = migration {
            let lines =
                [outcome.remedy].compactMap(\.self) + state.waysOut(of: outcome.seen).map(options.completingCommands)
            outcome.remedy = lines.joined(separator: "\n")
        }
        return outcome
    }

    private func hold(before phase: MigrationPhase, in state: MigrationState, after count: Int) throws -> DriverOutcome?
    {
        guard state.visited == nil, state.journal.handover == nil, !progress.isBeingAbandoned, let node = state.nextNode
        else { return nil }
        func held(_ reason: DriverOutcome.Reason, _ advice: String = "") -> DriverOutcome {
            let summary = "\(progress.upgraded.count) of \(plan.nodes.count) nodes are upgraded."
            let remedy = "\(advice)Run `ringbridge upgrade apply` again, for \(state.nextTask).\(state.laterHandovers)"
            return .held(reason, summary, node: node.name, remedy: remedy)
        }
        if let first = state.newNodes.first, !progress.hasDone(.hold) {
            try record(JournalEntry(time: site.now, step: .hold, state: .done))
            var outcome = held(.firstNode, "Check \(first.name) and its CIB. Do not start a service there yourself.\n")
            // What the first new system lacks, the others will lack too.
            if let snapshot = surveyCluster().migration, !options.accepted.contains(.validation) {
                let checks = HandoverChecks(snapshot: snapshot, site: site, services: state.migration.services)
                outcome.notes = checks.invalidOnNewNodes().map { "This will stop a handover. \($0.sentence)." }
            }
            return outcome
        }
        if site.isPauseRequested { return held(.paused) }
        if count >= options.limit ?? .max || options.node.map(progress.isDone) == true { return held(.limit) }
        if let chosen = options.node, chosen != node.name {
            return DriverOutcome(.unusable, "\(node.name) is next, not \(chosen).", remedy: "Follow the plan's order.")
        }
        if case .handover = phase, let deadline = options.deadline, site.now > deadline { return held(.deadline) }
        guard case .visit = phase, node == plan.nodes.last, !options.passesPointOfNoReturn else { return nil }
        return .held(
            .pointOfNoReturn,
            "Pacemaker has all services. \(node.name) is the last node with cman, so its stop ends the rollback.",
            node: node.name,
            remedy: "Test every service, then run `ringbridge upgrade apply --past-point-of-no-return`."
        )
    }

    // MARK: Handovers

    private func handOver(_ index: Int) throws {
        do { try run(.handover(index)) } catch let failure as DriverOutcome where failure.gate == .trial {
            guard migration?.oldNodes.isEmpty == false else { throw failure }
            throw try handBack(index, after: failure)
        }
    }

    private func handBack(_ index: Int, after failure: DriverOutcome) throws -> DriverOutcome {
        let failedStep = currentStep
        do { try run(.handBack(index)) } catch var second as DriverOutcome {
            second.seen = (failure.seen + second.seen).distinct
            return second
        }
        currentStep = failedStep
        var outcome = failure
        let names = Phrase.shortList(migration?.services(of: [index]).map(\.name) ?? [])
        outcome.remedy = "rgmanager has \(names) again. Fix the cause, then run `ringbridge upgrade apply`."
        return outcome
    }

    // MARK: Nodes that are lost

    private func confirmFencing(of name: String) throws {
        guard let state = migration, !state.journal.fencedNodes.contains(name) else { return }
        let isUpgraded = progress.upgraded.contains(name)
        guard let node = plan[name], isUpgraded || !progress.changedSystems.contains(name) else {
            throw DriverOutcome(.unusable, "--confirm-fenced needs a node of the old or the new side.")
        }
        let survey = surveyCluster().survey
        let ring = survey.reports.values.flatMap { $0.observed.corosync.value?.members.map(\.id) ?? [] }
        let isMember =
            isUpgraded ? ring.contains(node.id) : survey.cman.values.contains { $0.membership?.members[name] != nil }
        guard survey.failures[name]?.isOf(.unreachable) == true, !isMember else {
            let remedy = "Switch it off, wait until the other nodes have noticed that, and repeat the command."
            throw DriverOutcome(.failed, "\(name) still answers, or is still a member.", node: name, remedy: remedy)
        }
        var entry = JournalEntry(time: site.now, step: .confirmFencing, state: .done, node: name)
        let rule =
            isUpgraded
            ? "must not start Pacemaker once a rollback has begun."
            : "its old system must not start cman. \(Self.returnOfFencedNode)"
        entry.warnings = ["\(name) was fenced, and \(rule)"]
        try record(entry, "is confirmed as fenced")
    }

    /// Takes a fenced node in again if it answers. An old one gets the cluster.conf that it has missed.
    private func updateFencedNodes() throws {
        guard let state = migration else { return }
        let names = state.journal.fencedNodes.filter { $0 != options.fencedNode }
        for answer in site.ask(.observeCman, on: names.sorted(), for: \.asCman) {
            guard let report = try? answer.result.get(), let node = plan[answer.node] else { continue }
            let isOld = !progress.changedSystems.contains(node.name)
            guard report.hasCmanTool || !isOld else { continue }
            let actions = Action.shell(.write(state.revision, path: NodePaths.clusterConf), on: [node])
            var step = Step(.updateFenced, actions: isOld ? actions : [], completedBy: [])
            step.node = node
            try run([step])
        }
    }
}
