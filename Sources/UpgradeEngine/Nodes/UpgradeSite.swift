/// An executable that the site provides. Its file has this name.
package enum Hook: String, Sendable, CaseIterable {
    case snapshot, healthy
    case upgradeSystem = "upgrade-system"
    case restoreSystem = "restore-system"
    case afterNode = "after-node"

    /// Nil for the hook that only answers a question.
    var step: UpgradeStep? { UpgradeStep(rawValue: rawValue) }
}

/// What has become of one run of a hook.
package enum HookResult: Sendable {
    case succeeded
    /// With the cause, and where its output is.
    case failed(String)
    /// The time is up. The hook goes on, because nobody may interrupt the upgrade of a system.
    case running(String)
}

/// Everything outside the driver: nodes, hooks, the journal and the clock.
package protocol UpgradeSite {
    /// Seconds since 1970.
    var now: Double { get }
    /// Whether `ringbridge upgrade pause` has been called.
    var isPauseRequested: Bool { get }

    func sleep(_ seconds: Double)
    /// Sends each request to its node, all at once, and waits for every reply.
    func ask(_ requests: [String: AgentRequest]) -> [String: AgentReply]
    func has(_ hook: Hook) -> Bool
    /// Starts the run called `run` unless it has been started, and waits for it. A nil `run` is a new one, which is killed at `timeout`.
    func call(_ hook: Hook, for node: Rollout.Node, run: String?, timeout: Double) -> HookResult
    /// Appends to the journal, durably.
    func record(_ entry: JournalEntry) throws
    /// Keeps a copy of the CIB, and returns its path.
    func save(cib: String, as name: String) throws -> String
    func tell(_ event: DriverEvent)
}

extension UpgradeSite {
    /// Asks every node of `plan` for its report.
    package func survey(_ plan: Rollout) -> ClusterSurvey {
        let request = AgentRequest.observe(paths: Set(plan.files.map(\.path)).sorted(), links: plan.method == .reload)
        var survey = ClusterSurvey()
        func collect(from names: [String]) {
            survey.time = now
            for (name, reply) in ask(Dictionary(names.map { ($0, request) }) { first, _ in first }) {
                (survey.reports[name], survey.failures[name]) = (reply.report, reply.failure)
            }
        }
        collect(from: plan.order)
        // The others' reports have aged while a silent node was waited for.
        if !survey.failures.isEmpty, now - survey.time > 5 { collect(from: Array(survey.reports.keys)) }
        return survey
    }
}
