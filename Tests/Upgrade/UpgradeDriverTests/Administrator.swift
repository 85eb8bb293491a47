import Applications
import ModelClusters
import Testing
import UpgradeDriver

/// Types the commands. Each is a new driver, which has only the journal.
struct Administrator {
    struct Killed: Error {}

    let cluster: ModelCluster
    var plan: UpgradePlan
    /// That of a gate. Every three seconds of it cost a survey.
    var timeout = 90.0
    var driverListener: (Driver) -> Void = { _ in }

    /// The service starts on the node with the highest id.
    init(_ method: UpgradePlan.Method = .relay, size: UInt32 = 3, replicating kind: ApplicationKind? = nil) {
        cluster = ModelCluster(size: size)
        cluster.replication = kind.map(ModelReplication.init)
        if kind == .other { cluster.hooks.insert(.healthy) }
        plan = cluster.plan(method)
        if kind != nil { _ = plan.reorder(in: cluster.survey(plan), chosen: []) }
    }

    /// A patch run that keeps Pacemaker and reboots nothing. The node with the service comes last.
    static func patching(size: UInt32 = 2, replicating kind: ApplicationKind? = nil) -> Administrator {
        var admin = Administrator(.rolling, size: size, replicating: kind)
        _ = admin.plan.reorder(in: admin.cluster.survey(admin.plan), chosen: [])
        admin.plan.system = UpgradePlan.SystemChange(release: nil, needsReboot: false)
        admin.plan.system?.patchReboot = .never
        admin.cluster.hookOutput = { _, _ in "ringbridge-reboot no" }
        return admin
    }

    mutating func planFailback() throws {
        plan.recordHomes(
            in: cluster.survey(plan),
            catalog: try cluster.ask(.readCatalog, on: "node1", for: \.asCatalog)
        )
    }

    func unlock() { cluster.replication?.locked = [] }

    /// Like `complete` without the restarts. It prepares a former primary when the driver asks for that.
    func completeWithOperator() throws -> DriverOutcome {
        var outcome = try insist { try apply(noWayBack: true) }
        while outcome.outcome == .held {
            if outcome.reason == .application { unlock() }
            outcome = try insist { try apply(noWayBack: true) }
        }
        return outcome.outcome == .upgraded ? try insist { try driver().finish(restarts: false) } : outcome
    }

    func driver(_ configure: (inout Driver.Options) -> Void = { _ in }) throws -> Driver {
        var options = Driver.Options()
        options.timeout = timeout
        options.settle = 0
        configure(&options)
        let driver = Driver(plan, progress: UpgradeProgress(cluster.journal), site: cluster, options: options)
        driverListener(driver)
        return driver
    }

    @discardableResult
    func apply(noWayBack: Bool = false) throws -> DriverOutcome {
        try driver { $0.passesPointOfNoReturn = noWayBack }.apply()
    }

    /// Repeats `command` until it is not killed.
    func insist(_ command: () throws -> DriverOutcome) throws -> DriverOutcome {
        while true {
            do { return try command() } catch is Killed {}
        }
    }

    /// Applies and finishes the whole plan; returns the first outcome that asks for anything else.
    func complete() throws -> DriverOutcome {
        var outcome = try insist { try apply(noWayBack: true) }
        while outcome.outcome == .held { outcome = try insist { try apply(noWayBack: true) } }
        return outcome.outcome == .upgraded ? try insist { try driver().finish(restarts: true) } : outcome
    }

    /// Calls `fault` at the `moment`th chance from now: just before or just after an entry of the journal.
    func at(_ moment: Int, _ fault: @escaping () throws -> Void) {
        var count = 0
        cluster.interruption = {
            count += 1
            if count == moment { try fault() }
        }
    }

    /// Kills the driver once, when `step` is next done.
    func kill(after step: UpgradeStep) {
        cluster.interruption = {
            guard let last = cluster.journal.last, last.step == step, last.state == .done else { return }
            cluster.interruption = {}
            throw Killed()
        }
    }

    func editReports(_ edit: @escaping (inout NodeReport) -> Void) {
        cluster.interceptor = { _, _, reply in
            guard var report = reply.asReport else { return reply }
            edit(&report)
            return .report(report)
        }
    }

    /// Nil unless a node is in standby, and has yet to stop.
    var secondsInStandby: Double? {
        cluster.journal.last { $0.step != .unban }.flatMap { $0.step == .standby ? cluster.now - $0.time : nil }
    }

    func statusText() throws -> String {
        try driver().status(isRunning: false, current: cluster.currentStep).text { "\($0)" }
    }

    /// Whether the nodes run as they did at first, with the new systems or the old ones, and have nothing of ours.
    func expectRestored(isUpgraded: Bool, sourceLocation: SourceLocation = #_sourceLocation) {
        #expect(cluster.harm.isEmpty && cluster.serviceNode != nil, "\(cluster.harm)", sourceLocation: sourceLocation)
        for node in cluster.nodes {
            let isClean = !node.isLocked && !node.isMasked && !node.hasRelay && node.hasNewSystem == isUpgraded
            let files = [UpgradePlan.configurationPath: isUpgraded && plan.method == .relay ? "final" : "old"]
            let stack: Set<ServiceUnit> = [.corosync, .pacemaker]
            #expect(
                isClean && node.digests == files && node.active == stack && node.enabled == stack,
                "\(node)",
                sourceLocation: sourceLocation
            )
        }
    }
}
