import Reporting

/// The findings and the forecast of `plan`, for the change ticket.
package struct PlanReport: PlanRecord {
    package struct Step: Codable, Sendable {
        package var node: String?
        package var text: String
        /// Its gates and commands.
        package var details: [String]
    }

    package static let fileName = "plan-report.json"

    private var version = 1
    package var cluster = ""
    package var method: UpgradePlan.Method?
    package var isPatchRun = false
    package var release: String?
    package var time = 0.0
    package var ready = false
    /// What the run will do, in sentences; nil in a report of release 0.2.0.
    package var outlook: [String]?
    package var checks: [CodableFinding] = []
    package var order: [String] = []
    package var pointOfNoReturn: String?
    /// By node, if its hook `check` has listed them.
    package var updates: [String: [PackageChange]] = [:]
    /// Nil if crm_simulate was not run.
    package var forecast: [Forecast.Phase]?
    package var steps: [Step] = []

    package init() {}

    package init(of plan: UpgradePlan, findings: [Finding], steps: [StepListing], at time: Double) {
        cluster = plan.cluster
        method = plan.method
        isPatchRun = plan.isPatchRun
        release = plan.system?.release
        self.time = time
        ready = !findings.contains { $0.severity == .critical }
        checks = findings.map(CodableFinding.init)
        order = plan.order
        self.steps = steps.map { Step(node: $0.node, text: $0.title, details: $0.details) }
    }
}

/// The record of all runs of a plan so far, for the change ticket.
package struct RunReport: Encodable, Sendable {
    package struct Event: Encodable, Sendable {
        package var time: Double
        package var node: String?
        package var step: UpgradeStep
    }

    package static let fileName = "report.json"

    private let version = 1
    package var time: Double
    package var plan: PlanReport
    package var result: DriverOutcome
    /// The package changes, by node.
    package var packages: [String: [PackageChange]]
    /// The steps, each at its end.
    package var timeline: [Event]
}

extension Driver {
    package func report(of outcome: DriverOutcome) -> RunReport {
        var planned: PlanReport = site.load()
        // Release 0.1.0 wrote none.
        if planned.method == nil { planned = PlanReport(of: plan, findings: [], steps: [], at: 0) }
        planned.release = plan.system?.release
        let history: PackageHistory = site.load()
        var packages: [String: [PackageChange]] = [:]
        for (node, before) in history.before { packages[node] = history.latest[node]?.changes(since: before) }
        let timeline = progress.history.map { RunReport.Event(time: $0.time, node: $0.node, step: $0.step) }
        return RunReport(time: site.now, plan: planned, result: outcome, packages: packages, timeline: timeline)
    }
}
