import Reporting

/// `ringbridge upgrade apply` and `finish`.
extension Driver {
    /// Upgrades nodes until the next hold.
    package func apply() throws -> DriverOutcome {
        if plan.method.leavesCman { return try applyMigration() }
        if let name = options.fencedNode { return try startAlone(without: name) }
        let upgradedBefore = progress.upgraded.count
        return try drive {
            if progress.isBeingAbandoned { return try conclude(.rollback) }
            if plan.method == .reload { return try reload(to: plan.stages.count - 1) }
            try cancelRollback()
            try refuseDuringRollback()
            if let outcome = try resumeRetreat() { return outcome }
            try run(procedure.readmission)
            try skipIdleNodes()
            while let visit = procedure.nextVisit {
                if visit.purpose == .upgrade {
                    let count = progress.upgraded.count - upgradedBefore
                    if progress.visit == nil, let hold = try hold(before: visit.node, after: count) { return hold }
                    if let chosen = options.node, chosen != visit.node.name {
                        let summary = "\(visit.node.name) is next, not \(chosen)."
                        return DriverOutcome(.unusable, summary, remedy: "Follow the order in plan.json.")
                    }
                }
                try run(visit)
            }
            try verify()
            if plan.method == .relay, !progress.hasStarted(.detach) {
                let remedy =
                    "Run `ringbridge upgrade finish` to remove the relays. "
                    + "Until then the nodes do not start the cluster stack at boot."
                return DriverOutcome(.upgraded, "All \(plan.nodes.count) nodes are upgraded.", remedy: remedy)
            }
            try run(procedure.relayRemoval)
            return try conclude(.upgrade)
        }
    }

    /// Removes the relays and restores what the upgrade has changed. With `restarts`, each node then restarts without
    /// the relay's `netmtu`.
    package func finish(restarts: Bool) throws -> DriverOutcome {
        if plan.method.leavesCman { return try finishMigration() }
        return try drive {
            guard mayFinish else {
                let remedy = "Run `ringbridge upgrade apply` or `ringbridge upgrade rollback`."
                return DriverOutcome(.unusable, "The upgrade is not complete.", remedy: remedy)
            }
            if progress.visit == nil { try verify() }
            try run(procedure.relayRemoval)
            if let visit = procedure.currentVisit, !hasGivenUpVisit { try run(visit) }
            if restarts, progress.hasDone(.retire) {
                for node in plan.clusterNodes where !progress.restarted.contains(node.name) {
                    try run(procedure.visit(node, .restart))
                }
            }
            return try conclude(.upgrade)
        }
    }

    private func verify() throws {
        guard !progress.hasStarted(.detach) else { return }
        try run(procedure.verification)
        try recordPackages(of: plan.order)
    }

    private var mayFinish: Bool {
        if plan.method == .reload { return procedure.nextStage(towards: plan.stages.count - 1) == nil }
        if procedure.nextVisit == nil || progress.hasStarted(.detach) { return true }
        // Nodes can be left out as long as none depends on a relay.
        return hasGivenUpVisit || progress.visit == nil && (plan.method == .rolling || progress.upgraded.isEmpty)
    }

    /// Whether the visited node had returned, and a retreat has followed.
    private var hasGivenUpVisit: Bool {
        guard plan.method == .rolling, let visit = progress.visit, visit.purpose == .upgrade else { return false }
        return visit.hasDone(.online) && !progress.withdrawn.isEmpty && !progress.isRetreating
    }

    func refuseDuringRollback() throws {
        guard let visit = progress.visit, visit.purpose == .rollback else { return }
        let remedy = "Complete that with `ringbridge upgrade rollback \(Shell.word(visit.node))`.\(cancellationAdvice)"
        throw DriverOutcome(.unusable, "\(visit.node) is being rolled back.", remedy: remedy)
    }

    func conclude(_ purpose: VisitPurpose) throws -> DriverOutcome {
        try run(procedure.conclusion(purpose))
        return finalOutcome(purpose)
    }

    /// Goes from the present stage of a reload to the one at `target`, forward or back.
    func reload(to target: Int) throws -> DriverOutcome {
        while let index = procedure.nextStage(towards: target) {
            let wasSettled = progress.isStageSettled
            if wasSettled, progress.hasDone(.verify), site.isPauseRequested {
                return .held(.paused, "The reload is paused.", remedy: "Repeat the command to continue.")
            }
            try prepare(gate: procedure.reloadGate(stage: index))
            var rings: [String?] = []
            for step in procedure.reloading(stage: index) {
                try run([step])
                rings.append(lastOpening?.snapshot.survey[plan.nodes[0].name]?.ringID)
            }
            if wasSettled, let old = rings.first, let new = rings.last, old != new {
                let change = "the ring \(old ?? "?") was replaced by \(new ?? "?") during the reload"
                let obstacle = Obstacle(.ringChanged, "\(change): read corosync's log before you continue")
                return failure(at: .wire, nil, [obstacle])
            }
        }
        return try conclude(target == 0 ? .rollback : .upgrade)
    }

    /// The hold before the point of no return is not here: it is the check `consent`, which every gate on the way has.
    private func hold(before node: UpgradePlan.Node, after count: Int) throws -> DriverOutcome? {
        func held(_ reason: DriverOutcome.Reason, _ advice: String = "") -> DriverOutcome {
            let summary =
                "\(progress.upgraded.count) of \(plan.nodes.count) nodes are upgraded, and \(node.name) is next."
            return .held(
                reason,
                summary,
                node: node.name,
                remedy: "\(advice)Run `ringbridge upgrade apply` again to continue."
            )
        }
        if let first = progress.upgraded.first, !plan.isPatchRun, !progress.hasDone(.hold) {
            try record(JournalEntry(time: site.now, step: .hold, state: .done))
            let isNew = progress.mayHaveChanged(\.release) || progress.mayHaveChanged(\.featureSet)
            let test = isNew ? "Move your services to \(first) and test them" : "Check \(first)"
            let snapshot = surveyCluster()
            let isEasy = !snapshot.isPastPointOfNoReturn && (plan.system == nil || site.hooks.contains(.restoreSystem))
            let advice = isEasy ? "\(test), while a rollback is easy. " : "\(test). "
            if !snapshot.isLockedOut(node) { return held(.firstNode, advice) }
        }
        if let chosen = options.node, progress.isDone(chosen) { return held(.limit) }
        if isHalfWay(after: 0) { return nil }
        if site.isPauseRequested { return held(.paused) }
        return count >= options.limit ?? .max ? held(.limit) : nil
    }
}
