/// A step and how far it has come. The plan's current-step.json holds the one at which the last driver was.
package struct StepStatus: Codable, Sendable {
    package enum State: String, Codable, Sendable {
        case done, running, interrupted, failed, pending
        /// For the administrator.
        case waiting
    }

    package var step: UpgradeStep
    package var node: String?
    package var state: State
    /// Since when it has had this state, in seconds since 1970.
    var time: Double?
    /// Why it has failed, when a pending step applies, or which services it hands over.
    package var reason: String?
    /// Set if the command was `rollback` in a move from cman.
    var isRollback: Bool?

    /// Nil if the run has ended between two steps.
    func stopped(by outcome: DriverOutcome, at time: Double) -> StepStatus? {
        guard outcome.outcome == .failed || outcome.outcome == .waiting || outcome.reason == .application else {
            return nil
        }
        let reason = outcome.seen.isEmpty ? outcome.summary : outcome.seen.map(\.sentence).joined(separator: "; ")
        let state: State = outcome.outcome == .failed ? .failed : .waiting
        return StepStatus(step: step, node: node, state: state, time: time, reason: reason, isRollback: isRollback)
    }
}

extension Driver {
    /// The steps of the journal, the current one, and those that remain.
    func stepStatuses(on snapshot: ClusterSnapshot?, stored: StepStatus?, isRunning: Bool) throws -> [StepStatus] {
        let done = progress.history.map {
            StepStatus(
                step: $0.step,
                node: $0.node,
                state: .done,
                time: $0.time,
                reason: method.services(ofStage: $0.stage) ?? $0.move?.service
            )
        }
        guard let snapshot else { return done }
        var remaining = try method.remainingSteps(on: snapshot, isExact: false).map { step in
            let reason = step.condition.map { "if \($0.text)" } ?? method.services(ofStage: step.stage)
            return StepStatus(step: step.id, node: step.node?.name, state: .pending, reason: reason)
        }
        guard var current = stored ?? journalledStep else { return done + remaining }
        if current.state == .running, !isRunning { current.state = .interrupted }
        if let hook = current.step.hook, let node = current.node.flatMap({ plan[$0] }), !isRunning,
            site.state(ofRun: progress.run(of: hook, for: node)) == .running
        {
            current.reason = "the hook is still running"
        }
        // After an abandoned visit, the failed step and those before it are all still to come.
        let searched =
            progress.visit == nil && current.node != nil
            ? remaining.prefix(1) : remaining.prefix { $0.node == current.node }
        if let index = searched.firstIndex(where: { $0.step == current.step && $0.node == current.node }) {
            remaining.removeSubrange(...index)
        }
        return done + [current] + remaining
    }

    /// The current step of a plan without current-step.json.
    private var journalledStep: StepStatus? {
        guard let entry = progress.visit?.entries.last(where: { $0.step != .remember }), entry.state != .done
        else { return nil }
        let state: StepStatus.State = entry.state == .failed ? .failed : .running
        return StepStatus(step: entry.step, node: entry.node, state: state, time: entry.time)
    }
}
