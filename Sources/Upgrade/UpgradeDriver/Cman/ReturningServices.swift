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
        guard let current = state.journal.handover,
            state.services(of: [current.index]).contains(where: { down.contains($0.name) })
        else {
            if let failed = cman.services.first(where: { down.contains($0.name) && sides.holds(.hasFailed($0.name)) }) {
                let name = Shell.word(cman.toolName(of: failed))
                let start = state.journal.relocations[failed.name] == nil ? " and `clusvcadm -e \(name)`" : ""
                return "Starting \(failed.name) is unsafe, because its stop has failed. Stop what is left of it, "
                    + "then run `clusvcadm -d \(name)`\(start) on an old node."
            }
            if let moving = down.first(where: { state.journal.relocations[$0] != nil }) {
                return "Starting \(moving) by hand is unsafe, because it could run twice, or without its local files."
            }
            let stopped = cman.services.filter { down.contains($0.name) && sides.holds(.isStopped($0.name)) }
            let commands = stopped.map { Shell.line(["clusvcadm", "-e", cman.toolName(of: $0)]) }
            guard !commands.isEmpty else { return nil }
            return (["To start the services, run as root on an old node:"] + commands.map { "    \($0)" }).joined(
                separator: "\n"
            )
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
