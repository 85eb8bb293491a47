import Applications
import Reporting

extension PacemakerMethod: MethodAdvice {
    var nextTask: String { procedure.nextVisit?.node.name ?? "the reload" }

    func services(ofStage stage: Int?) -> String? { nil }

    var warningOfNextRun: String? { nil }

    func trial(of first: String, before next: UpgradePlan.Node) -> FirstTrial? {
        let snapshot = driver.surveyCluster()
        guard !snapshot.isLockedOut(next) else { return nil }
        let isNew = progress.mayHaveChanged(\.release) || progress.mayHaveChanged(\.featureSet)
        let test = isNew ? "Move your services to \(first) and test them" : "Check \(first)"
        let isEasy = !snapshot.isPastPointOfNoReturn && (plan.system == nil || site.hooks.contains(.restoreSystem))
        return FirstTrial(advice: isEasy ? "\(test), while a rollback is easy. " : "\(test). ")
    }

    // MARK: The point of no return

    func needsConsent(toStop node: UpgradePlan.Node, on snapshot: ClusterSnapshot?) -> Bool {
        procedure.visit(node, .upgrade).mayPassPointOfNoReturn && snapshot?.isLastOldNode(node) == true
            && progress.visit?.hasDone(.stop) != true
    }

    func pointOfNoReturn(at node: UpgradePlan.Node, on snapshot: ClusterSnapshot) -> DriverOutcome {
        let command = DriverOutcome.commandOfConsent
        guard !snapshot.isLockedOut(node) else {
            let summary = "The point of no return has passed: \(node.name) has left, and must be upgraded to rejoin."
            return .held(.pointOfNoReturn, summary, node: node.name, remedy: "Run \(command).")
        }
        let summary =
            "\(node.name) is the last node with the old Pacemaker. "
            + "Once it stops, for any reason, no old Pacemaker can rejoin."
        let remedy = "Test every service on an upgraded node, then run \(command). Do not wait long."
        return .held(.pointOfNoReturn, summary, node: node.name, remedy: remedy)
    }

    func circumstance(in snapshot: ClusterSnapshot?) -> String? {
        if plan.method == .reload { return "\(progress.verifiedStage) of \(plan.stages.count - 1) steps are done." }
        if progress.isRetreating {
            return "The retreat from \(Phrase.commaList(progress.retreatingFrom)) is not complete. \(Self.wayOut)"
        }
        if progress.hasAbandonedRetreat {
            let end = plan.method == .rolling ? " To end the run instead, run `ringbridge upgrade finish`." : ""
            return "The retreat is abandoned, so `apply` goes on with the update.\(end)"
        }
        if !progress.withdrawn.isEmpty, plan.method == .rolling, mayFinish {
            return "To end the run as it is, run `ringbridge upgrade finish`."
        }
        if let visit = progress.visit, visit.hasDone(.takeOver), let lost = snapshot?.lostPeer?.name {
            let rebuild = plan.replicated.isEmpty ? "" : " Rebuild the copies on \(lost) before its Pacemaker starts."
            return "\(visit.node) runs the services alone.\(rebuild)"
        }
        guard progress.visit == nil, let name = snapshot.flatMap(lockedOutNode)?.name else { return nil }
        return "The point of no return has passed, so \(name) cannot rejoin before it is upgraded."
    }

    // MARK: Failures

    func adviceForLostNode(among findings: [DriverFinding], on snapshot: ClusterSnapshot?) -> String? {
        // A step that has failed comes without a survey.
        (snapshot ?? (options.fences ? driver.lastOpening?.snapshot : nil))?.lostPeerAdvice
    }

    /// Without `snapshot`, the journal decides.
    func mayRollBack(_ node: UpgradePlan.Node, on snapshot: ClusterSnapshot?) -> Bool {
        let known = snapshot ?? ClusterSnapshot(plan: plan, progress: progress, survey: ClusterSurvey())
        return !known.isPastPointOfNoReturn && !known.isLastOldNode(node)
    }

    var undoesFailures: Bool { true }

    var oldStack: String { "corosync or Pacemaker" }

    func preparation(of node: UpgradePlan.Node) -> (before: String, after: String)? { nil }

    func addressChange(of node: UpgradePlan.Node) -> String? { nil }

    // MARK: The end of a run

    func addNotes(to outcome: inout DriverOutcome) {
        if plan.hasPacemaker, let since = driver.availability.unobservedSince {
            outcome.notes.append("Interruptions since \(site.clock(since)) are unknown: the DC has not answered.")
        }
        if !outcome.interruptions.isEmpty {
            let grace = plan.servesNFS ? ", and NFS clients also wait for the server's grace period" : ""
            let origin =
                outcome.serviceInterruptions.contains { $0.source == .ports }
                ? "The times are Pacemaker's, unless measured at the ports" : "These are Pacemaker's times"
            outcome.notes.append("\(origin). \(Interruption.caveat)\(grace).")
        }
        outcome.notes += notesOnSystems + remainingBans.map { "\($0.sentence)." }
        guard outcome.outcome == .finished || outcome.outcome == .upgraded else { return }
        for resource in plan.replicated.filter({ $0.expectedFailure != nil }).compactMap(\.replicaResource)
        where !progress.upgraded.isEmpty {
            let command = Shell.line(["crm_resource", "--cleanup", "--resource", resource])
            outcome.notes.append("With ENSA1, \(resource) has failed by design. Clear that with `\(command)`.")
        }
        if plan.system != nil { comparePackages(in: &outcome) }
    }

    var costOfFailoverTest: [String] { [] }

    var requestToFinish: String? {
        guard plan.method == .relay, !progress.hasStarted(.detach) else { return nil }
        return "Run `ringbridge upgrade finish` to remove the relays. "
            + "Until then the nodes do not start the cluster stack at boot."
    }

    var remainingTasks: [String] {
        var lines = progress.withdrawn.sorted().map { name in
            let command = Shell.line(CIBChange(.standby(node: name), nil).command)
            let cause =
                progress.losses.open[name] == nil ? "a service has failed there" : "it was lost after its update"
            return "\(name) stays in standby, because \(cause). After the repair, run `\(command)`."
        }
        if let visit = progress.visit {
            let commands = procedure.protection.map { "    \(Shell.line(CIBChange($0, nil).command))" }
            let lead =
                "The copies on \(visit.node) stay protected, so they cannot take over, and may be stopped. "
                + "Once they can follow their primaries, run:"
            if !commands.isEmpty { lines.append(([lead] + commands).joined(separator: "\n")) }
            let units = progress.originals[visit.node]?.enabled.map(\.rawValue) ?? []
            if visit.hasDone(.stop), !visit.hasDone(.enable), !units.isEmpty {
                let command = Shell.line(["systemctl", "enable"] + units)
                lines.append("\(visit.node) does not start the cluster stack at boot until you run `\(command)` there.")
            }
        }
        lines += (site.load() as RemainingWork).tasks.map(\.visible)
        if plan.method == .relay, !progress.upgraded.isEmpty, progress.restarted.count < plan.clusterNodes.count {
            lines.append(
                "Each node keeps the relay's smaller netmtu until corosync restarts there, "
                    + "which can wait for the next maintenance."
            )
        }
        if plan.pointOfNoReturn != nil, procedure.nextVisit == nil, progress.mayHaveChanged(\.featureSet) {
            lines.append("Save the CIB, and upgrade its schema with `cibadmin --upgrade --force`.")
        }
        if plan.stages.last?.addresses.isEmpty == false {
            lines.append("corosync no longer uses the old addresses. They stay on the nodes.")
        }
        return lines
    }

    private var notesOnSystems: [String] {
        var notes = [progress.completed.noteOnReboots].compactMap(\.self)
        let uncompared = progress.completed.filter { visit in
            visit.purpose == .upgrade && plan[visit.node]?.onlyVotes != true
                && (visit.probes == nil || visit.departure?.capabilities == nil)
        }
        if plan.hasPacemaker, plan.system != nil, !uncompared.isEmpty {
            let names = Phrase.commaList(uncompared.map(\.node))
            notes.append("Not checked: whether \(names) can still run the same resources.")
        }
        let unrestored = progress.completed.filter(\.leftSystemUnrestored).map(\.node)
        if !unrestored.isEmpty {
            notes.append(
                "The system of \(Phrase.commaList(unrestored)) was not restored, "
                    + "because its upgrade had not taken effect. "
                    + "Check what else that attempt has changed."
            )
        }
        return notes
    }

    private func comparePackages(in outcome: inout DriverOutcome) {
        let history: PackageHistory = site.load()
        let unknown = plan.order.filter { history.latest[$0] == nil }
        outcome.packageDifferences = history.differences
        if !unknown.isEmpty {
            outcome.notes.append(
                "The packages of \(Phrase.commaList(unknown)) could not be listed, and were not compared."
            )
        } else if history.differences.isEmpty {
            outcome.notes.append("The packages that the nodes share have the same versions.")
        }
    }
}
