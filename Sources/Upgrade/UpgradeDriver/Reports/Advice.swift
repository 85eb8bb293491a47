import Reporting

/// The words with which a run ends.
extension Driver {
    /// `snapshot` shows whether a rollback is still possible. Without it, the journal does.
    func failure(
        at gate: Gate?,
        _ node: UpgradePlan.Node?,
        _ seen: [DriverFinding],
        on snapshot: ClusterSnapshot? = nil
    )
        -> DriverOutcome
    {
        let summary = gate.map { "The gate `\($0.rawValue)`, \($0.purpose), has failed" } ?? "A step has failed"
        var outcome = DriverOutcome(.failed, "\(summary)\(node.map { " for \($0.name)" } ?? ""):", node: node?.name)
        outcome.gate = gate
        outcome.seen = seen
        let check = seen.first.flatMap { $0.isMissingAnswer ? nil : $0.check }
        let repair = "\(check?.remedy ?? "Fix the cause"), then repeat the command."
        outcome.remedy = repair
        // While a service is down, what brings it back comes first.
        let isDown = !outageRecord.outages.isEmpty
        if let advice = method.adviceForLostNode(among: seen, on: snapshot) {
            outcome.remedy = isDown ? "\(advice)\nOtherwise: \(repair)" : "\(repair)\n\(advice)"
            return outcome
        }
        guard let node, let visit = progress.visit, visit.purpose == .upgrade, visit.hasStarted(.stop) else {
            return outcome
        }
        // Without the hook, a rollback stops the node and then waits for a system that nobody may have saved.
        let canRestore = site.hooks.contains(.restoreSystem) || !progress.changedSystems.contains(node.name)
        if canRestore, method.mayRollBack(node, on: snapshot) {
            let advice = "To roll the node back, run `ringbridge upgrade rollback \(Shell.word(node.name))`."
            outcome.remedy = isDown ? "\(advice)\nOtherwise: \(repair)" : "\(repair) \(advice)"
        }
        return outcome
    }

    func waitingOutcome(for hook: Hook, node: UpgradePlan.Node?) -> DriverOutcome {
        let release = plan.system?.release.map { " to \($0)" } ?? ""
        let swap = hook == .upgradeSystem ? node.flatMap(method.addressChange) : nil
        let identity = swap.map { "Keep its name, and \($0)." } ?? "Keep its name and its addresses."
        let task =
            hook == .upgradeSystem
            ? "Upgrade or reinstall its operating system\(release)"
            : "Restore its old operating system, but do not start \(method.oldStack)"
        let needsBackup = !site.hooks.contains(.snapshot) && node.map { method.mayRollBack($0, on: nil) } != false
        let precaution =
            hook == .upgradeSystem
            ? (needsBackup ? "Back it up now, if you may want to roll it back.\n" : "")
            : "If it still has its old system, there is nothing to restore.\n"
        let preparation = hook == .upgradeSystem ? node.flatMap(method.preparation) : nil
        let reboot = plan.system?.needsReboot == true ? ", and reboot it" : ""
        return DriverOutcome(
            .waiting,
            "\(node?.name ?? "The node") has left the cluster, and there is no hook \(hook.rawValue).",
            node: node?.name,
            remedy: "\(preparation?.before ?? "")\(precaution)\(task)\(reboot). \(identity)\n"
                + "\(preparation?.after ?? "")Then repeat the command with --system-done."
                + (method.warningOfNextRun.map { "\n\($0)" } ?? "")
                + cancellationAdvice
        )
    }

    /// The outcome of a plan that has ended.
    func finalOutcome(_ purpose: VisitPurpose) -> DriverOutcome {
        let removed = "and Ringbridge is removed from the nodes."
        guard purpose != .rollback else {
            let ids = progress.renumbered.isEmpty ? nil : "The nodes keep their new ids."
            return DriverOutcome(.rolledBack, "The upgrade is rolled back, \(removed)", remedy: ids)
        }
        let rest = plan.method == .reload ? [] : plan.order.filter { !progress.isDone($0) }
        let state =
            rest.isEmpty
            ? "is finished"
            : "has ended with \(rest.count) of \(plan.nodes.count) nodes left out (\(Phrase.shortList(rest)))"
        let tasks = method.remainingTasks
        let remedy = tasks.isEmpty ? nil : (["This work remains:"] + tasks.map { "  - \($0)" }).joined(separator: "\n")
        return DriverOutcome(
            .finished,
            "The \(plan.isPatchRun ? "patch run" : "upgrade") \(state), \(removed)",
            remedy: remedy
        )
    }
}

extension Driver.Options {
    /// Adds the plan's directory to the driver's commands in `advice`, so that they work as they are printed.
    package func completingCommands(in advice: String) -> String {
        guard let directory else { return advice }
        return ["apply", "rollback", "finish", "status"].reduce(advice) { text, verb in
            let command = "`ringbridge upgrade \(verb)"
            return text.replacing(command, with: "\(command) \(Shell.word(directory))")
        }
    }
}

extension DriverOutcome {
    static let commandOfConsent = "`ringbridge upgrade apply --past-point-of-no-return`"

    static func held(_ reason: Reason, _ summary: String, node: String? = nil, remedy: String) -> DriverOutcome {
        var outcome = DriverOutcome(.held, summary, node: node, remedy: remedy)
        outcome.reason = reason
        return outcome
    }

    static func needsOperator(_ findings: [DriverFinding]) -> DriverOutcome {
        let commands = findings.map { Command(node: $0.node ?? "", command: $0.command ?? "") }
        let lines = commands.flatMap { ["As root on \($0.node):", "    \($0.command)"] } + ["Then repeat the command."]
        let isAboutIndexes = findings.allSatisfy { $0.check == .collation }
        let summary =
            isAboutIndexes ? "PostgreSQL's indexes are at risk:" : "A replica stays stopped until you have prepared it:"
        var outcome = held(.application, summary, node: findings.first?.node, remedy: lines.joined(separator: "\n"))
        outcome.seen = findings
        outcome.commands = commands
        return outcome
    }

    static func irreversible(_ summary: String) -> DriverOutcome {
        var outcome = DriverOutcome(.failed, summary)
        let cost = "a rollback now needs downtime, and loses all changes to the CIB since it was saved"
        outcome.seen = [DriverFinding(.pointOfNoReturn, cost)]
        outcome.gate = .pointOfNoReturn
        let procedure = Documentation.path("docs/upgrade/rollback.md#roll-back-the-whole-cluster")
        outcome.remedy =
            "Stop the cluster, and restore every node with the plan's \(Driver.lastCIB), or else its cib.xml. "
            + "Follow \(procedure)"
        return outcome
    }
}

extension UpgradeProgress {
    /// The state in which an interrupted driver leaves the cluster, and how to go on.
    package func interruptionNotice(hooks: Set<Hook>) -> String {
        let resume = "Repeat the command to continue"
        guard cman.handover == nil else {
            return "A handover is not complete, and its services may be down. \(resume)."
        }
        if let move = cman.failover.openMove {
            return
                "The \(move.task) is not complete, and a constraint may draw it to \(move.node). "
                + "\(resume), or run `ringbridge upgrade apply` to move it back."
        }
        if let service = cman.relocations.keys.min() {
            return "The move of \(service) is not complete, and it may be down. \(resume)."
        }
        guard !isRetreating else { return "The retreat is not complete, and a service may be down. \(resume)." }
        guard let visit else {
            guard constraints.isEmpty else { return "The constraints of the failback stay in the CIB. \(resume)." }
            guard !isStageSettled else { return "The driver has no node in standby or stopped. \(resume)." }
            return "The nodes may have different configurations, so do not restart any. \(resume)."
        }
        var state = "is in service"
        if constraints.contains(where: { $0.bannedNode != nil }), !visit.hasDone(.unban) {
            state = visit.hasDone(.follow) ? state : "stays banned, and cannot take over"
        }
        let hasSetStandby = original(of: .standby(node: visit.node)) != nil
        if hasSetStandby, !visit.hasDone(.online) { state = "stays in standby, and cannot take over" }
        if visit.absentSince != nil { state = "stays out of the cluster" }
        let hook = hooks.first { $0.step.map(visit.isUnderWay) == true }
        let running = hook.map { " The hook \($0.rawValue) keeps running." } ?? ""
        return "\(visit.node) \(state).\(running) \(resume); `ringbridge upgrade status` shows the steps."
    }
}
