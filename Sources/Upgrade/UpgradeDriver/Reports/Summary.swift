import Applications
import Reporting
import UpgradeModel

/// The figures that every outcome includes.
extension Driver {
    func addSummary(to outcome: inout DriverOutcome) {
        if plan.method.leavesCman { return addMigrationSummary(to: &outcome) }
        let visits = (progress.completed + progress.abandoned).sorted { $0.number < $1.number }
        outcome.report = visits.map { DriverOutcome.Row($0, availability) }
        outcome.interruptions = availability.allInterruptions.sorted {
            ($0.start, $0.resource) < ($1.start, $1.resource)
        }
        outcome.outages = outageRecord.outages
        if plan.hasPacemaker, let since = availability.unobservedSince {
            outcome.notes.append("Interruptions since \(site.clock(since)) are unknown: the DC has not answered.")
        }
        outcome.withoutRedundancy = availability.gaps
        outcome.skipped = plan.order.filter(progress.skipped.contains)
        if !outcome.interruptions.isEmpty {
            let grace = plan.servesNFS == true ? ", and NFS clients also wait for the server's grace period" : ""
            outcome.notes.append("These are Pacemaker's times. Clients need their own time to reconnect\(grace).")
        }
        outcome.notes += progress.history.flatMap { $0.warnings ?? [] }
        let rebooted = progress.completed.filter { visit in
            guard let before = visit.departure?.system, let after = visit.entries.last?.system else { return false }
            return before.bootID != after.bootID
        }
        if !rebooted.isEmpty {
            outcome.notes.append("Rebooted: \(Phrase.commaList(Set(rebooted.map(\.node)).sorted())).")
        }
        let uncompared = progress.completed.filter { visit in
            visit.purpose == .upgrade && (visit.probes == nil || visit.departure?.capabilities == nil)
        }
        if plan.hasPacemaker, plan.system != nil, !uncompared.isEmpty {
            let names = Phrase.commaList(uncompared.map(\.node))
            outcome.notes.append("Not checked: whether \(names) can still run the same resources.")
        }
        let unrestored = progress.completed.filter(\.leftSystemUnrestored).map(\.node)
        if !unrestored.isEmpty {
            outcome.notes.append(
                "The system of \(Phrase.commaList(unrestored)) was not restored, "
                    + "because its upgrade had not taken effect. "
                    + "Check what else that attempt has changed."
            )
        }
        guard outcome.outcome == .finished || outcome.outcome == .upgraded else { return }
        for resource in plan.replicated.filter({ $0.expectedFailure != nil }).compactMap(\.replicaResource)
        where !progress.upgraded.isEmpty {
            let command = Shell.line(["crm_resource", "--cleanup", "--resource", resource])
            outcome.notes.append("With ENSA1, \(resource) has failed by design. Clear that with `\(command)`.")
        }
        if plan.system != nil { comparePackages(in: &outcome) }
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

    /// The applications' obstacles to the first gate of any node.
    package func replicaObstacles() -> [Obstacle] {
        let snapshot = surveyCluster()
        let checks = [Check.replication, .replicas].filter { !options.accepted.contains($0) }
        let holders = plan.nodes.filter { node in plan.replicated.contains { $0.primary == node.name } }
        let gates =
            [GateDefinition(name: .next, checks: checks, subject: .cluster)]
            + holders.map { procedure.visit($0, .upgrade).gate(.leave, checks) }
        return gates.flatMap { GateEvaluation($0, on: snapshot, site: site, options: options).obstacles(to: checks) }
            .distinct
    }
}
