import CmanTools
import Reporting
import UpgradeModel

/// The ways out of a handover that has failed with its services down.
extension CmanMethod {
    /// What these find would close the gates of the return too.
    private static let guards: [Check?] = [.stoppedByRgmanager, .stopKnown, .devicesReleased, .oneOwner]

    func handover(_ index: Int) -> HandoverProcedure {
        HandoverProcedure(state: state, index: index, hooks: site.hooks)
    }

    /// Gives the services back to rgmanager if that can work.
    func returnServices(of index: Int, after failure: DriverOutcome) throws -> DriverOutcome {
        guard state.journal.handover?.started.contains(.disableService) == true, !state.oldNodes.isEmpty else {
            return failure
        }
        // These follow a conversion that has succeeded, and the old server could damage its result.
        if failure.gate == .trial,
            failure.seen.contains(where: { $0.check == .testStart || $0.check == .data && $0.isOf(problem: .unknown) })
        {
            var outcome = failure
            let warning = "The data is converted, so the services stay down instead of returning to rgmanager."
            outcome.remedy = [warning, failure.remedy].compactMap(\.self).joined(separator: "\n")
            return outcome
        }
        let isBlocked = failure.seen.contains {
            Self.guards.contains($0.check) || [.unreachable, .hookRunning, .busy, .nodeLost].contains(where: $0.isOf)
        }
        guard failure.gate == .trial || !isBlocked else { return failure }
        return try restartServices(after: failure) ?? handBack(index, after: failure)
    }

    /// After a publication that has failed, and may keep failing; nil unless rgmanager has the services, stopped.
    func restartServices(after failure: DriverOutcome) throws -> DriverOutcome? {
        let restored = state.journal.handover.flatMap { $0.started.contains(.restoreService) ? $0.index : nil }
        guard let index = restored ?? state.journal.unfinishedRemoval, state.journal.isPublishing else { return nil }
        let sides = sides(of: driver.surveyCluster())
        let names = state.services(of: [index]).filter(state.hasOldNode).map(\.name)
        let isListed = names.allSatisfy { sides.rgmanager[$0] != nil }
        guard isListed, names.contains(where: { sides.holds(.isStopped($0)) }) else { return nil }
        return try undoing(failure, of: index) {
            try driver.run([handover(index).restart])
            // It writes the services to the disks again before it fails as the first did.
            do { try republish() } catch is DriverOutcome {}
        }
    }

    func handBack(_ index: Int, after failure: DriverOutcome) throws -> DriverOutcome {
        try undoing(failure, of: index) { try runReturn(index) }
    }

    func runReturn(_ index: Int) throws {
        do { try runSteps(of: .handBack(index)) } catch let failure as DriverOutcome {
            throw try restartServices(after: failure) ?? keepServices(of: index, after: failure) ?? failure
        }
    }

    /// Lets Pacemaker run the services again if their rollback has not found their disks on the old side, or cannot
    /// copy their local files.
    func keepServices(of index: Int, after failure: DriverOutcome) throws -> DriverOutcome? {
        let lacksDisks = failure.seen.contains { [.sameDisk, .devicesKnown].contains($0.check) && !$0.isMissingAnswer }
        guard lacksDisks || failure.hasFailedCopy,
            let current = state.journal.handover, current.hasOnlyRelabelled, current.started.contains(.stopService)
        else { return nil }
        let failedStep = driver.currentStep
        do {
            if !current.hasOnlyStopped { try driver.run([handover(index).keepingStorage]) }
            let trial = handover(index).trial(on: .new)
            let steps = handover(index).cancellation
            try runSteps(of: .handBack(index)) { steps }
            if let last = steps.last { try driver.waitForGate(trial, of: last) }
        } catch var second as DriverOutcome {
            second.seen = (failure.seen + second.seen).distinct
            return second
        }
        driver.currentStep = failedStep
        var outcome = failure
        let names = cman.handovers[index].names
        outcome.remedy = "Pacemaker has \(names) again. Fix the cause, then run `ringbridge upgrade rollback`."
        return outcome
    }

    /// Whether the services of a return go to Pacemaker again, without having run in rgmanager.
    func cancelsReturn(_ index: Int) -> Bool {
        options.cancelsRollback || state.journal.handover?.started.contains(.cancelRollback) == true
            || state.services(of: [index]).contains(where: state.isOrphaned)
    }

    /// Puts first what brings the services back, or why nothing safely can.
    func completing(_ outcome: DriverOutcome, on present: ClusterSnapshot?) -> DriverOutcome {
        guard let present, !driver.outageRecord.outages.isEmpty,
            adviceForLostNode(among: outcome.seen, on: present) == nil
        else { return outcome }
        let silent = Array(present.survey.failures.values)
        let advice =
            adviceForLostNode(among: silent, on: present) ?? barredReturn(in: outcome)
            ?? wayOut(of: sides(of: present))
        var outcome = outcome
        outcome.remedy = [advice, outcome.remedy].compactMap(\.self).joined(separator: "\n")
        return outcome
    }

    private func barredReturn(in outcome: DriverOutcome) -> String? {
        let waivers = outcome.seen.filter { $0.check == .convertedData }.compactMap(\.waiver)
        guard !waivers.isEmpty else { return nil }
        let command = (["ringbridge upgrade", isRollingBack ? "rollback" : "apply"] + waivers.map(\.option))
        return "To end the outage under Pacemaker, repair the service and run `crm_resource --cleanup`. "
            + "To end it under rgmanager, once the old programs can use the data, run "
            + "`\(command.joined(separator: " "))`."
    }

    private func wayOut(of sides: CmanSnapshot) -> String? {
        let down = sides.missingServices(expendable: options.expendable).map(\.absence.name)
        // Neither a start there nor a return can work without it.
        if let node = state.newNodes.first(where: { sides.survey[$0.name]?[.pacemaker].isActive == false }),
            state.services(of: state.journal.released).contains(where: { down.contains($0.name) })
        {
            return Self.instruction(
                "Pacemaker has stopped, so run",
                on: node.name,
                [["systemctl", "start", "pacemaker"]]
            )
        }
        guard let current = state.journal.handover,
            state.services(of: [current.index]).contains(where: { down.contains($0.name) })
        else {
            let lines = cman.services.filter { down.contains($0.name) }.compactMap { wayOut(for: $0, on: sides) }
            return lines.isEmpty ? nil : lines.joined(separator: "\n")
        }
        let names = cman.handovers[current.index].names
        let isSound = sides.cluster.nodesWithDC().first?.pacemaker.failures.isEmpty == true
        // A return that follows a failed trial has this step, and Pacemaker is no way out of that.
        let hadServed = !current.started.contains(.validate)
        if isSound, hadServed, current.hasOnlyStopped || current.started.contains(.enableService) {
            return "To let Pacemaker run \(names) again, run `ringbridge upgrade apply --cancel-rollback`."
        }
        guard !state.oldNodes.isEmpty else { return "No old node is left, so only the repair can bring \(names) back." }
        return
            "Starting \(names) by hand is unsafe until this is fixed, because both sides could then use the same data."
    }

    /// For a service that is down, and in no handover.
    private func wayOut(for service: CmanPlan.Service, on sides: CmanSnapshot) -> String? {
        let isNew = state.services(of: state.journal.released).contains { $0.name == service.name }
        let hosts = (isNew ? state.newNodes : state.oldNodes).map(\.name).filter(service.nodes.contains)
        guard let anyHost = hosts.last else {
            return isNew || !state.hasNewNode(service)
                ? "No node that may run \(service.name) is in the cluster, so it stays down until one is."
                : "No old node may run \(service.name), so only its handover can bring it back."
        }
        // The node that ran it has its local files.
        let home = history.lastNode(of: service.name).flatMap { hosts.contains($0) ? $0 : nil }
        let node = home ?? anyHost
        // The stop of a node moves no service that has last run on another one.
        let isBystander = driver.currentStep?.step == .stop && home != nil
        let isMoving = state.journal.relocations[service.name] != nil || mayBeMoving(service.name) && !isBystander
        guard !isNew else {
            guard !isMoving, let report = sides.cluster.nodesWithDC().first?.report, sides.cluster.failedStops.isEmpty
            else { return nil }
            let resource = "--resource=\(service.group)"
            guard report.enabledResources?.isSuperset(of: service.resources) == false else {
                let lead = "To start \(service.name), repair it, and run"
                return Self.instruction(lead, on: node, [["crm_resource", "--cleanup", resource]])
            }
            let role = ["--meta", "--set-parameter=target-role", "--parameter-value=Started"]
            return Self.instruction("To start \(service.name), run", on: node, [["crm_resource", resource] + role])
        }
        let name = cman.toolName(of: service)
        let start = isMoving ? [] : [["clusvcadm", "-e", name, "-m", node]]
        if sides.holds(.hasFailed(service.name)) {
            let lead =
                "Starting \(service.name) is unsafe, because its stop has failed. Stop what is left of it, and then run"
            return Self.instruction(lead, on: node, [["clusvcadm", "-d", name]] + start)
        }
        guard !isMoving else {
            return "Starting \(service.name) by hand is unsafe, because it could run twice, or without its local files."
        }
        return sides.holds(.isStopped(service.name))
            ? Self.instruction("To start \(service.name), run", on: node, start) : nil
    }

    private static func instruction(_ lead: String, on node: String, _ commands: [[String]]) -> String {
        (["\(lead) as root on \(node):"] + commands.map { "    \(Shell.line($0))" }).joined(separator: "\n")
    }

    private func undoing(_ failure: DriverOutcome, of index: Int, by steps: () throws -> Void) throws -> DriverOutcome {
        let failedStep = driver.currentStep
        do { try steps() } catch var second as DriverOutcome {
            second.seen = (failure.seen + second.seen).distinct
            return second
        }
        driver.currentStep = failedStep
        var outcome = failure
        let handover = cman.handovers[index]
        let stranded = handover.services.filter { !state.hasOldNode($0) }.map(\.name)
        let owner =
            stranded.isEmpty
            ? "rgmanager has \(handover.names) again" : "No old node may run \(Phrase.shortList(stranded))"
        outcome.remedy =
            "\(owner). Fix the cause, then run `ringbridge upgrade \(isRollingBack ? "rollback" : "apply")`."
        return outcome
    }
}
