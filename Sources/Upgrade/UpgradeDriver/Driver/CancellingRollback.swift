/// `ringbridge upgrade apply --cancel-rollback`.
extension Driver {
    var cancellationAdvice: String {
        canCancelRollback ? "\nTo keep the new system instead, run `ringbridge upgrade apply --cancel-rollback`." : ""
    }

    /// Returns the node to service, or to its unfinished upgrade. Without the option, it only completes a cancellation
    /// that was interrupted.
    func cancelRollback() throws {
        guard let visit = progress.visit, visit.purpose == .rollback else { return }
        if options.cancelsRollback, !visit.hasDone(.cancelRollback) {
            guard canCancelRollback else { return }
            try requireNewSystem(after: visit)
            let entry = JournalEntry(time: site.now, step: .cancelRollback, state: .done, node: visit.node)
            try record(entry, UpgradeStep.cancelRollback.title)
        }
        if progress.visit?.hasDone(.cancelRollback) == true { try abandonVisit(gates: procedure.formerPrimaryGates) }
    }

    /// Whether the driver has yet to change anything but the node's membership.
    private var canCancelRollback: Bool {
        guard let visit = progress.visit, visit.purpose == .rollback, visit.departure != nil else { return false }
        let hasRunHook = site.hooks.contains(.restoreSystem) && visit.hasStarted(.restoreSystem)
        guard !plan.method.leavesCman, !hasRunHook, ![.reopen, .stage].contains(where: visit.hasStarted) else {
            return false
        }
        // An upgrade that resumes after its stop would leave the bans of a switchover in place.
        return progress.upgraded.contains(visit.node) || visit.hasDone(.stop) || !visit.hasStarted(.switchover)
    }

    /// The administrator may have begun to restore the system by hand.
    private func requireNewSystem(after visit: Visit) throws {
        let history: PackageHistory = site.load()
        let report = try require { try site.ask(.observe(paths: [], links: false), on: visit.node, for: \.asReport) }
        var isUnchanged = report.system.release == visit.departure?.system.release
        if isUnchanged, let packages = history.latest[visit.node] {
            isUnchanged = try require { try site.ask(.readPackages, on: visit.node, for: \.asPackages) } == packages
        }
        guard !isUnchanged else { return }
        let summary = "The packages of \(visit.node) have changed since its rollback began."
        throw DriverOutcome(.unusable, summary, remedy: "Complete the rollback with `ringbridge upgrade rollback`.")
    }
}
