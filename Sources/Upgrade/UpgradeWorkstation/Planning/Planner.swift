import Configuration
import Glibc
import LinuxRuntime
import PacemakerPreflight
import Preflight
import PreflightKit
import Reporting
import TotemWire
import UpgradeAgent
import UpgradeDriver
import UpgradeModel

/// `ringbridge upgrade plan`: finds the cluster from one node, chooses the method, and checks it. It leaves nothing on
/// the nodes.
package final class Planner {
    /// The administrator's options.
    package struct Request: Sendable {
        package var ssh = ""
        package var output = ""
        /// By node name, for nodes that ssh does not reach under their names.
        package var destinations: [String: String] = [:]
        package var hooks: String?
        package var sshConfiguration: String?
        package var program: String?
        package var method: UpgradePlan.Method?
        /// Nil if the systems stay.
        package var system: UpgradePlan.SystemChange?
        package var pacemaker: String?
        package var encrypts = false
        package var replacesKey = false
        /// The new address of each node on `link`.
        package var addresses: [String: String] = [:]
        package var link = 0
        /// How many rehearsals with faults. By default it depends on the size of the cluster.
        package var seeds: Int?
        /// Empty to let the planner choose.
        package var order: [String] = []
        package var failsBack = false
        package var expendable: [String] = []
        package var accepted: Waivers = []
        package var answers = PlanAnswers()
        /// Puts questions to the administrator; nil without a terminal.
        package var dialogue: (@Sendable ([OpenQuestion]) -> [Bool?])?
        package var queryTimeout: UInt16?
        package var startTimeout: UInt16?
        package var ports = PortCorrections()
        package var cman = CmanRequest()

        package init() {}

        package var changesConfiguration: Bool { encrypts || replacesKey || !addresses.isEmpty }
    }

    package struct Result: Encodable {
        private enum CodingKeys: CodingKey {
            case method, order, pointOfNoReturn, hooks, forecast, updates, outlook
        }

        package var plan: UpgradePlan
        package var report: UpgradeReport
        /// The order of the nodes; empty if a check has failed.
        package var schedule: String
        var details: PlanReport
        /// The sentences of the outlook that only `--verbose` prints.
        var finePrint: Set<String> = []

        package var outlook: [String] { details.outlook ?? [] }

        package func encode(to encoder: any Encoder) throws {
            try report.document.encode(to: encoder)
            var container = encoder.container(keyedBy: CodingKeys.self)
            try container.encode(plan.method, forKey: .method)
            try container.encode(plan.order, forKey: .order)
            try container.encodeIfPresent(details.pointOfNoReturn, forKey: .pointOfNoReturn)
            try container.encode(plan.hookNames, forKey: .hooks)
            try container.encodeIfPresent(details.forecast, forKey: .forecast)
            try container.encode(details.updates, forKey: .updates)
            try container.encode(outlook, forKey: .outlook)
        }
    }

    let request: Request
    let directory: PlanDirectory
    let site: Workstation
    var plan: UpgradePlan
    var survey = ClusterSurvey()
    var findings: [Finding] = []
    var cib: PacemakerCIB?
    /// Whether the CIB names a DRBD device.
    var mentionsDRBD = false
    /// The output of the hook `check`, by node.
    var checks: [String: HookOutput] = [:]
    var forecast: Forecast?
    /// corosync.conf of each cluster node, in the order in which they were found.
    var texts: [String] = []
    let progress: (String) -> Void

    package init(_ request: Request, version: String, progress: @escaping (String) -> Void) throws {
        func absolute(_ path: String?) throws -> String? {
            guard let path else { return nil }
            guard let resolved = realpath(path, nil) else { throw SystemCallError("find \(path)", code: errno) }
            defer { free(resolved) }
            return String(cString: resolved)
        }
        self.request = request
        self.progress = progress
        plan = UpgradePlan(id: AgentProtocol.digest(of: Self.randomBytes(16)), method: .rolling)
        plan.accepted = request.accepted
        plan.answers = request.answers
        plan.queryTimeout = request.queryTimeout
        plan.startTimeout = request.startTimeout
        plan.hooks = try absolute(request.hooks)
        plan.program = try absolute(request.program)
        plan.sshConfiguration = try absolute(request.sshConfiguration)
        try plan.checkInputs()
        directory = try PlanDirectory.create(request.output)
        site = Workstation(for: plan, in: directory, version: version) { progress($0.line) }
    }

    /// Writes plan.json unless a check fails. Throws if the first node cannot be asked.
    package func run() throws -> Result {
        let result = try makePlan()
        try directory.write(Array(result.text(width: .max, next: "", isVerbose: true).utf8), as: PlanDirectory.planText)
        return result
    }

    private func makePlan() throws -> Result {
        progress("asking \(request.ssh)")
        if request.method?.leavesCman == true { return try planCman() }
        let answer = site.ask(.observe(paths: [], links: false), on: [request.ssh], for: \.asReport)[0].result
        if case .failure(let finding) = answer, finding.isOf(.cman) { return try planCman() }
        let first = try answer.mapError(PlanningFailure.init).get().observed
        if request.cman != CmanRequest() {
            fail("options", "\(request.ssh) does not run cman", remedy: "omit the options for a cman cluster")
        }
        guard first.corosync.value != nil else {
            let reason = first.corosync.reason ?? "corosync does not run there"
            throw ConfigurationError(
                ConfigurationPlace(file: request.ssh),
                reason,
                remedy: "name a node of the running cluster with --ssh"
            )
        }
        do {
            try discover(from: first)
            if !hasFailed { try chooseMethod() }
        } catch let error as ConfigurationError {
            findings += error.all.map { $0.finding.about("files") }
        }
        let steps = hasFailed ? [] : try listSteps()
        var details = PlanReport(of: plan, findings: findings, steps: steps, at: site.now)
        details.pointOfNoReturn = plan.pointOfNoReturn(in: survey)
        details.updates = updates
        details.outlook = hasFailed ? [] : plan.outlook(checks: checks, forecast: forecast) + portOutlook
        details.forecast = forecast?.phases
        try directory.save(details)
        if !hasFailed { try directory.save(plan) }
        let schedule =
            hasFailed
            ? "" : plan.text(in: survey, announcesVersion: announcesVersion, forecast: forecast, updates: updateLines)
        return Result(plan: plan, report: UpgradeReport(of: findings), schedule: schedule, details: details)
    }

    func listSteps() throws -> [StepListing] {
        site.learn(plan)
        do { return try driver.dryRun().steps } catch let outcome as DriverOutcome {
            findings += outcome.seen.map { Finding(.critical, about: "cluster", $0.sentence) }
            if !hasFailed { findings.append(Finding(.critical, about: "cluster", outcome.summary)) }
            return []
        }
    }

    /// Whether a release or a Pacemaker is to come that some node does not have.
    private var announcesVersion: Bool {
        let versions = plan.clusterNodes.compactMap { survey[$0.name]?.system.pacemaker }
        return changesRelease || newPacemaker.map { new in versions.contains { $0 != new } } == true
    }

    /// The updates that each node would install, as far as the hook `check` has listed them.
    var updates: [String: [PackageChange]] { checks.compactMapValues(\.updates) }

    var hasFailed: Bool { findings.contains { $0.severity == .critical } }

    /// The node's corosync.conf as its daemon reads it. No resolver is asked: the workstation's may differ.
    func parse(_ text: String, file: String = UpgradePlan.configurationPath) throws(ConfigurationError) -> CorosyncConf
    {
        let generation: TotemGeneration =
            survey[plan.nodes[0].name]?.system.corosyncMajor == 2 ? .corosync2 : .corosync3
        return try CorosyncConf(tolerating: text, file: file, generation: generation, knownIDs: knownIDs)
    }

    /// The ids of the running nodes, by every name and address that corosync.conf may have for them.
    var knownIDs: [String: UInt32] {
        let listed = survey[plan.nodes[0].name]?.observed.corosync.value?.nodes ?? []
        let pairs =
            listed.flatMap { [($0.name, $0.id), ($0.address, $0.id)] } + plan.clusterNodes.map { ($0.name, $0.id) }
        return Dictionary(pairs) { first, _ in first }
    }

    func ask<Value>(_ query: NodeQuery, on name: String, for value: (AgentReply) -> Value?) throws -> Value {
        try site.ask(query, on: [name], for: value)[0].result.mapError(PlanningFailure.init).get()
    }

    /// The answers of all cluster nodes, in the order of the plan.
    func askAll<Value>(_ query: NodeQuery, for value: (AgentReply) -> Value?) throws -> [Value] {
        let answers = site.ask(query, on: plan.clusterNodes.map(\.name), for: value)
        return try answers.map { try $0.result.mapError(PlanningFailure.init).get() }
    }

    func fail(_ subject: String, _ summary: String, remedy: String) {
        findings.append(.fail(summary, remedy: remedy, about: subject))
    }

    func note(_ subject: String, _ summary: String, remedy: String? = nil) {
        findings.append(Finding(.notice, about: subject, summary, remedy: remedy))
    }

    /// From the kernel's generator.
    static func randomBytes(_ count: Int) -> [UInt8] { (0..<count).map { _ in UInt8.random(in: .min ... .max) } }
}

/// A node cannot be asked.
struct PlanningFailure: Error, CustomStringConvertible {
    var description: String

    init(_ finding: DriverFinding) { description = finding.sentence.visible }
}
