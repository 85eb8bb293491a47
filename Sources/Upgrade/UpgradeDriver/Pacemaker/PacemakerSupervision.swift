import Reporting
import UpgradeModel

extension PacemakerMethod: MethodSupervision {
    /// A failure from before this run, with every node in service, may have nothing to do with the update.
    var hasSeenHealth: Bool { driver.lastOpening != nil || progress.visit != nil }

    func willRun(_ step: Step) throws {
        if let outcome = deferredOutcome, step.id == .settle || progress.visit?.hasStarted(.stop) != true {
            deferredOutcome = nil
            throw outcome
        }
    }

    func tend(_ snapshot: ClusterSnapshot) throws -> Bool {
        try recordPromotions(in: snapshot)
        return try tendReturningCopies(on: snapshot)
    }

    func harm(in snapshot: ClusterSnapshot) -> [DriverFinding] { hasSeenHealth ? snapshot.harm : snapshot.lostNodes }

    func respond(to failure: DriverOutcome, in step: Step, undoing: Bool) throws -> DriverOutcome {
        if step.retreats, failure.seen.contains(where: \.callsForRetreat) { return try retreat(after: failure) }
        if let maintenance = progress.lastingMaintenance {
            var outcome = failure
            outcome.seen.append(maintenance)
            return outcome
        }
        guard undoing else { return failure }
        var outcome = try undo(after: failure)
        guard step.retreats, outcome.outcome == .failed, progress.visit == nil else { return outcome }
        // A gate sees a daemon crash before Pacemaker has noticed the loss of its node.
        let losses = driver.surveyCluster().lostNodes
        guard !losses.isEmpty else { return outcome }
        outcome.seen = losses + outcome.seen
        return try retreat(after: outcome)
    }

    func commandAfterHarm(in snapshot: ClusterSnapshot) -> String? {
        guard !snapshot.survey.losses.isEmpty, !progress.isRetreating, progress.visit?.purpose != .rollback else {
            return nil
        }
        let forward = Self.command(afterLossOf: snapshot.survey.losses.keys)
        guard nextPhase != nil, progress.absentNode == nil else { return forward }
        let back =
            if !snapshot.lostNodes.isEmpty {
                "`ringbridge upgrade apply`, which retreats from the update"
            } else if plan.method == .rolling {
                "`ringbridge upgrade finish`, which leaves the other nodes unchanged"
            } else { "`ringbridge upgrade rollback`" }
        return "\(back). To go on with the update instead, run \(forward)"
    }

    /// A cleanup or a `failure-timeout` can erase every trace of a promotion from the CIB.
    private func recordPromotions(in snapshot: ClusterSnapshot) throws {
        let promoted = snapshot.unrecordedPromotions
        guard !promoted.isEmpty else { return }
        var entry = JournalEntry(time: site.now, step: .remember, state: .done, node: progress.visit?.node)
        entry.promoted = promoted
        try driver.remember(entry)
    }
}
