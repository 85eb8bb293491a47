/// The notes that the administrator has read.
private struct ShownNotes: PlanRecord {
    static let fileName = "shown-notes.json"

    var notes: Set<String> = []
}

/// What a run prints without `--verbose`.
extension Driver {
    /// Of an outcome that `abridging` has returned, what the administrator must act on or has not read yet.
    package func essentials(of outcome: DriverOutcome) -> DriverOutcome {
        var outcome = outcome
        if plan.method.leavesCman || outcome.outcome == .failed {
            outcome.report = []
            outcome.withoutRedundancy = []
        }
        if outcome.reason != .firstNode { outcome.notes.removeAll(where: testStarts.passes.contains) }
        // These limit a good verdict, and are due again before the one that cannot be taken back.
        let doubts = outcome.notes.filter { $0.hasPrefix("Not ") }
        if outcome.outcome == .failed { outcome.notes.removeAll(where: doubts.contains) }
        var shown: ShownNotes = site.load()
        if outcome.reason == .pointOfNoReturn { shown.notes.subtract(doubts) }
        let lasting = Set(doubts + warnings + ["\(Interruption.caveat)."])
        outcome.notes.removeAll(where: shown.notes.contains)
        shown.notes.formUnion(lasting.intersection(outcome.notes))
        // At worst, a note is printed again.
        try? site.store(shown)
        return outcome
    }

    /// Whether a step neither interrupts a service nor changes which nodes can run one.
    func isRoutine(_ step: UpgradeStep) -> Bool {
        guard plan.method.leavesCman else { return false }
        if let hook = step.hook { return !site.hooks.contains(hook) }
        return Self.routineSteps.contains(step)
    }

    private static let routineSteps: Set<UpgradeStep> = [
        .prepare, .installBootCheck, .publish, .lowerQuorum, .removeNode, .addNode, .proveDisks, .confirmDisks,
        .proveNode, .validate, .validateAgain, .stage, .startCorosync, .include, .exclude, .loadCIB, .enable,
        .removeService, .copyFiles, .holdApplication, .monitorService, .restoreService, .verifyService, .clearMoves,
        .restore, .release,
    ]
}
