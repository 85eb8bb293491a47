import Applications
import Reporting
import UpgradeModel

/// Recovery from a failure that comes before the node has stopped.
extension PacemakerMethod {
    /// For how many seconds the driver watches the services return, for its report.
    private static let recoveryWatch = 30.0

    /// Returns the node to service and removes our constraints if that is possible, and says so in the outcome.
    func undo(after failure: DriverOutcome) throws -> DriverOutcome {
        // The administrator or a hook is still at work.
        guard failure.reason != .application, !failure.seen.contains(where: { $0.isOf(.hookRunning) }) else {
            return failure
        }
        let failedStep = driver.currentStep
        defer { driver.currentStep = failedStep }
        var outcome = failure
        do {
            guard let visit = progress.visit, let node = plan[visit.node] else {
                try driver.run([procedure.constraintRemoval()])
                return failure
            }
            // A node that is half upgraded cannot go back into service, nor can an old Pacemaker that has stopped last.
            let isIntact =
                visit.purpose != .rollback || progress.upgraded.contains(node.name) && !visit.hasStarted(.stop)
            guard isIntact, !driver.surveyCluster().isLockedOut(node) else {
                if !progress.constraints.isEmpty { try driver.run([procedure.constraintRemoval()]) }
                return failure
            }
            try abandonVisit()
            if outcome.outcome == .failed { outcome.remedy = adviceAfterAbandoning(visit, of: node) }
        } catch let second as DriverOutcome {
            outcome.outcome = .failed
            outcome.seen = (outcome.seen + second.seen).distinct
        }
        return outcome
    }

    func abandonVisit(gates: [GateDefinition] = []) throws {
        guard let visit = progress.visit, let current = procedure.currentVisit else { return }
        try driver.run(current.abandonment(of: visit, gates: gates))
        guard driver.availability.gaps.contains(where: { $0.end == nil }) || !progress.returningCopies.isEmpty else {
            return
        }
        let gate = procedure.visit(current.node, .rollback).gate(
            .next,
            [.clusterRecovered] + current.ports + current.replicas
        )
        var wait = GateWait(for: gate, driver: driver, limit: min(Self.recoveryWatch, options.timeout))
        // The report shows what has not recovered by then.
        _ = try? wait.run(while: nil)
    }

    private func adviceAfterAbandoning(_ visit: Visit, of node: UpgradePlan.Node) -> String {
        var lines = ["\(node.name) may run resources again. Fix the cause, then repeat the command."]
        let primaries =
            visit.departure?.instances.filter { $0.isPromoted && $0.node == node.name }.map(\.resource) ?? []
        for service in plan.replicated where service.mayNeedOperator && primaries.contains(service.resource) {
            lines.append(
                """
                If \(service.resource) was demoted there, it needs you before it starts: \
                see \(Documentation.path("docs/upgrade/applications.md")).
                """
            )
        }
        return lines.joined(separator: "\n")
    }
}
