import Reporting

/// `ringbridge upgrade apply` and `finish`.
extension Driver {
    /// Upgrades nodes until the next hold.
    package func apply() throws -> DriverOutcome {
        if let refusalOfFailoverTest { return refusalOfFailoverTest }
        let upgradedBefore = progress.upgraded.count
        return try drive {
            if options.abandonsRetreat {
                let remedy = "See `ringbridge upgrade status`."
                return try method.abandonRetreat()
                    ?? DriverOutcome(.unusable, "No retreat is under way.", remedy: remedy)
            }
            if let lost = options.fencedNode, let outcome = try method.proceed(without: lost) { return outcome }
            if progress.isBeingAbandoned { return try conclude(.rollback) }
            try cancelRollback()
            try refuseDuringRollback()
            try method.resume()
            while let phase = method.nextPhase {
                try awaitRebuild()
                if let hold = try hold(before: phase, after: progress.upgraded.count - upgradedBefore) { return hold }
                try method.run(phase)
            }
            try awaitRebuild()
            try method.verify()
            guard let remedy = method.requestToFinish else { return try conclude(.upgrade) }
            let subject = plan.nodes.count == 1 ? "\(plan.order[0]) is" : "All \(plan.nodes.count) nodes are"
            return DriverOutcome(.upgraded, "\(subject) upgraded.", remedy: remedy)
        }
    }

    /// Removes the relays or the bridge, and restores what the upgrade has changed.
    package func finish(restarts: Bool) throws -> DriverOutcome {
        try drive {
            if progress.isBeingAbandoned { return try conclude(.rollback) }
            guard method.mayFinish else {
                var remedy = "Run `ringbridge upgrade apply` or `ringbridge upgrade rollback`."
                if let circumstance = method.circumstance(in: nil) { remedy += "\n\(circumstance)" }
                return DriverOutcome(.unusable, "The upgrade is not complete.", remedy: remedy)
            }
            try awaitRebuild()
            try method.prepareConclusion(restarts: restarts)
            return try conclude(.upgrade)
        }
    }

    func refuseDuringRollback() throws {
        guard let visit = progress.visit, visit.purpose == .rollback else { return }
        let remedy = "Complete that with `ringbridge upgrade rollback \(Shell.word(visit.node))`.\(cancellationAdvice)"
        throw DriverOutcome(.unusable, "\(visit.node) is being rolled back.", remedy: remedy)
    }

    func conclude(_ purpose: VisitPurpose) throws -> DriverOutcome {
        try method.run(.conclusion(purpose))
        return finalOutcome(purpose)
    }

    /// The hold before the point of no return is not here: it is the check `consent` of the gates on the way.
    private func hold(before phase: Phase, after count: Int) throws -> DriverOutcome? {
        guard let next = method.nodeAfterHold else { return nil }
        if progress.visit == nil, let hold = try plannedHold(before: phase, of: next, after: count) { return hold }
        guard let chosen = options.node, chosen != next.name else { return nil }
        let summary = "\(next.name) is next, not \(chosen)."
        return DriverOutcome(.unusable, summary, remedy: "Follow the order in plan.json.")
    }

    private func plannedHold(before phase: Phase, of node: UpgradePlan.Node, after count: Int) throws -> DriverOutcome?
    {
        func held(_ reason: DriverOutcome.Reason, _ advice: String = "") -> DriverOutcome {
            let summary =
                "\(progress.upgraded.count) of \(plan.nodes.count) nodes are upgraded, and \(method.nextTask) is next."
            let lines = [advice + continuation(with: phase), method.warningOfNextRun]
            return .held(reason, summary, node: node.name, remedy: lines.compactMap(\.self).joined(separator: "\n"))
        }
        if let first = plan.order.first(where: progress.upgraded.contains), !plan.isPatchRun, !progress.hasDone(.hold) {
            try record(JournalEntry(time: site.now, step: .hold, state: .done))
            if let trial = method.trial(of: first, before: node) {
                var outcome = held(.firstNode, trial.advice)
                outcome.notes = trial.notes + trial.findings.map(\.warningOfHandover)
                outcome.laterFindings = trial.findings.isEmpty ? nil : trial.findings
                return outcome
            }
        }
        if let chosen = options.node, progress.isDone(chosen) { return held(.limit) }
        if case .handover = phase, options.isAttended, !untried.isEmpty, outageRecord.outages.isEmpty {
            let undoing = "If that fails, repair the service, or run `ringbridge upgrade rollback`."
            return held(.test, "Test \(Phrase.list(untried)) from a client now. \(undoing)\n")
        }
        if isHalfWay(after: 0) { return nil }
        if site.isPauseRequested { return held(.paused) }
        if count >= options.limit ?? .max { return held(.limit) }
        // A visit has an estimate of its own.
        if case .handover = phase, let deadline = options.deadline, site.now > deadline { return held(.deadline) }
        return nil
    }

    /// Names the command that `status` names.
    private func continuation(with phase: Phase) -> String {
        let usual = "Run `ringbridge upgrade apply` again to continue."
        guard case .visit(let node, .upgrade) = phase else { return usual }
        let snapshot = surveyCluster()
        guard method.needsConsent(toStop: node, on: snapshot) else { return usual }
        let hold = method.pointOfNoReturn(at: node, on: snapshot)
        return [hold.summary, hold.remedy].compactMap(\.self).joined(separator: "\n")
    }
}
