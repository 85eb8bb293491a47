import Applications
import Reporting

/// The figures that every outcome includes.
extension Driver {
    func addSummary(to outcome: inout DriverOutcome) {
        outcome.report = pastVisits.map(method.row)
        outcome.interruptions = interruptions.sorted { ($0.start, $0.resource) < ($1.start, $1.resource) }
        outcome.serviceInterruptions = outcome.interruptions.merged(by: plan.addresses.map(\.names))
        outcome.outages = outageRecord.outages
        outcome.withoutRedundancy = availability.gaps
        outcome.skipped = plan.order.filter(progress.skipped.contains)
        method.addNotes(to: &outcome)
        if outcome.exitStatus == 0, let noteOnPorts { outcome.notes.append(noteOnPorts) }
        outcome.notes += warnings + fencingProofs.notes + testStarts.notes + notesOnWaivers()
        if !progress.waivers.isEmpty { outcome.waivers = progress.waivers }
    }

    /// Without the rows that were complete before this run. JSON and the report for the change ticket keep them.
    package func abridging(_ outcome: DriverOutcome) -> DriverOutcome {
        func isOld(_ end: Double?) -> Bool { end.map { $0 <= startedAt } == true }
        var outcome = outcome
        outcome.report = zip(pastVisits, outcome.report).filter { !isOld($0.0.period.upperBound) }.map(\.1)
        outcome.serviceInterruptions.removeAll { isOld($0.end) && $0.start < endOfKnownInterruptions }
        outcome.withoutRedundancy.removeAll { isOld($0.end) }
        if outcome.serviceInterruptions.isEmpty { outcome.notes.removeAll { $0.contains(Interruption.caveat) } }
        outcome.notes.removeAll(where: Set(notesOnWaivers(before: startedAt)).contains)
        if let first = outcome.notes.firstIndex(where: testStarts.notes.contains) {
            outcome.notes.removeAll(where: testStarts.notes.contains)
            outcome.notes.insert(contentsOf: testStarts.digest, at: first)
        }
        let reboots = progress.completed.noteOnReboots
        let newReboots = progress.completed.filter { !isOld($0.period.upperBound) }.noteOnReboots
        outcome.notes = outcome.notes.compactMap { $0 == reboots ? newReboots : $0 }
        return outcome
    }

    private var pastVisits: [Visit] { (progress.completed + progress.abandoned).sorted { $0.number < $1.number } }

    /// A rollback withdraws the reminder to keep a node's new address, and a node that is back needs no keeping off.
    var warnings: [String] {
        var entries: [JournalEntry] = []
        for entry in progress.history {
            if entry.step == .restoreSystem { entries.removeAll { $0.step == .stage && $0.node == entry.node } }
            if [.upgradeSystem, .restoreSystem, .updateFenced].contains(entry.step) {
                entries.removeAll { $0.step == .confirmFencing && $0.node == entry.node }
            }
            if entry.warnings != nil { entries.append(entry) }
        }
        return entries.flatMap { $0.warnings ?? [] }
    }

    /// The applications' findings to the first gate of any node.
    package func replicaFindings() -> [DriverFinding] {
        let snapshot = surveyCluster()
        let checks = [Check.replication, .replicas]
        let holders = plan.nodes.filter { node in plan.replicated.contains { $0.primary == node.name } }
        let gates =
            [GateDefinition(name: .next, checks: checks, subject: .cluster)]
            + holders.map { procedure.visit($0, .upgrade).gate(.leave, checks) }
        return gates.flatMap { GateEvaluation($0, on: snapshot, site: site, options: options).findings(of: checks) }
            .distinct
    }
}

extension [Visit] {
    var noteOnReboots: String? {
        let rebooted = filter { visit in
            guard let before = visit.departure?.system, let after = visit.entries.last?.system else { return false }
            return before.bootID != after.bootID
        }
        return rebooted.isEmpty ? nil : "Rebooted: \(Phrase.commaList(Set(rebooted.map(\.node)).sorted()))."
    }
}
