import Reporting
import UpgradeModel

/// Takes a cluster through a plan. It does no I/O of its own, and can be killed anywhere: a new driver reads the
/// journal, asks the nodes, and goes on.
package final class Driver {
    package struct Options: Sendable {
        /// For how many seconds a gate waits.
        package var timeout = 600.0
        package var hookTimeout = 14_400.0
        /// For how many seconds a replica may catch up.
        package var syncTimeout = 3600.0
        /// When the last node must be back, in seconds since 1970, and how many seconds one is expected to need.
        package var deadline: Double?
        package var nodeTime: Double?
        /// For how many seconds the cluster must be healthy before the next node.
        package var settle = 5.0
        /// How many nodes to upgrade at most.
        package var limit: Int?
        /// The only node to work on.
        package var node: String?
        package var passesPointOfNoReturn = false
        /// The administrator has changed the system of the node that waits.
        package var isSystemDone = false
        /// The node that is lost. Unless the driver `fences` it, the administrator has switched it off.
        package var fencedNode: String?
        package var fences = false
        /// In a move from cman, whether the command is `rollback`.
        var isRollback = false
        package var cancelsRollback = false
        package var abandonsRetreat = false
        package var testsFailover = false
        /// The plan's directory, for the commands that the driver advises.
        package var directory: String?
        package var takesOver = false
        /// Whether an administrator is at the terminal, and can test a service before the next one moves.
        package var isAttended = false
        /// With those of the plan, once a driver has them.
        package var accepted: Waivers = []
        /// Resources that may be down while a node is away.
        package var expendable: [String] = []

        package init() {}
    }

    /// A gate that has opened.
    struct Opening {
        var gate: GateDefinition
        var snapshot: ClusterSnapshot
        var probedAt: Double?
    }

    /// The connection broke during a step, so it is unknown how far that came.
    struct LostConnection: Error {
        var outcome: DriverOutcome
    }

    /// The CIB as it was just before the point of no return.
    package static let lastCIB = "cib-last.xml"

    /// How often one run starts over after a lost connection.
    private static let reconnections = 3
    /// For how many seconds after its arrival a survey serves further gates, if nothing has been done since.
    private static let surveyReuse = 1.0

    let plan: UpgradePlan
    let site: any UpgradeSite
    let startedAt: Double
    var options: Options
    var lastOpening: Opening?
    var currentStep: StepStatus?
    /// The DC, while it may be moving services for the driver.
    var movingDC: String?
    /// The output of the current step's hook.
    var hookOutput: HookOutput?
    var availability: Availability
    var clients: ClientHistory
    var portObservers: [String] = []
    var outageRecord: OutageRecord
    var announcedOutages: Set<String> = []
    /// The services whose interruption was announced as a part of their move.
    var announcedMoves: Set<String> = []
    /// Pacemaker's history can reveal later ones that were over before this run, too.
    private(set) var endOfKnownInterruptions = 0.0
    /// The latest survey's view of the services, and the nodes whose silence has been announced since they answered.
    var lastSnapshot: ClusterSnapshot?
    var silentNodes: Set<String> = []
    /// The services that this run has handed over without a request of a client.
    var untried: [String] = []
    var fencingProofs = FencingProofs()
    let testStarts = TestStartResults()
    let diskVerdicts = DiskVerdicts()
    /// False for `plan`, `status` and the dry run, which write nothing.
    private(set) var isDriving = false
    private(set) var progress: UpgradeProgress
    private(set) lazy var method: any UpgradeMethod =
        plan.cman.map { CmanMethod(self, $0) } ?? PacemakerMethod(self)
    private var latest: (survey: ClusterSurvey, arrival: Double)?
    /// Our bans that may be in the CIB.
    private var bans: Set<CIBSetting>

    package init(_ plan: UpgradePlan, progress: UpgradeProgress, site: any UpgradeSite, options: Options = Options()) {
        var plan = plan
        if options.accepted.contains(.servicesHome) { plan.homes = nil }
        plan.accepted = Waivers(options.accepted.all + plan.accepted.all.filter { !$0.speaksOfPast })
        self.plan = plan
        self.progress = progress
        bans = progress.possibleBans
        self.progress.expireDownloads(at: site.now)
        self.site = site
        startedAt = site.now
        self.options = options
        self.options.accepted = plan.accepted
        self.options.expendable += plan.expendable
        availability = site.load()
        clients = site.load()
        outageRecord = site.load()
        if progress.visit == nil, progress.constraints.isEmpty { availability.forgetPlacement() }
    }

    var procedure: Procedure { Procedure(plan: plan, progress: progress, hooks: site.hooks) }

    /// Runs `body` with the nodes' locks, and turns whatever stops it into an outcome. Throws only if the plan's
    /// directory cannot be written.
    func drive(_ body: () throws -> DriverOutcome) throws -> DriverOutcome {
        isDriving = true
        noteExposure()
        endOfKnownInterruptions = interruptions.compactMap(\.end).max() ?? 0
        site.watchSilence(announceSilence)
        defer { site.watchSilence(nil) }
        let wasOpen = !progress.hasEnded
        var outcome = try progress.ending.map(finalOutcome) ?? attempt(body, reconnections: Self.reconnections)
        // An attempt to undo a failure can take minutes, so what the gate saw may be over.
        let present = outcome.outcome == .failed && currentStep != nil ? surveyCluster() : nil
        outcome = method.completing(outcome, on: present)
        stopWatchingPorts()
        if let currentStep { try site.save(currentStep.stopped(by: outcome, at: site.now)) }
        if wasOpen {
            availability.measure(until: site.now)
            try storeObservations()
        }
        addSummary(to: &outcome)
        outcome.remedy = outcome.remedy.map(options.completingCommands)
        return outcome
    }

    private func attempt(_ body: () throws -> DriverOutcome, reconnections: Int) throws -> DriverOutcome {
        do {
            try resolveExpendable()
            try claim()
            try recordWaivers(options.accepted.all)
            try method.recover()
            return try body()
        } catch let outcome as DriverOutcome {
            return outcome
        } catch let lost as LostConnection {
            lastOpening = nil
            latest = nil
            return reconnections == 0 ? lost.outcome : try attempt(body, reconnections: reconnections - 1)
        }
    }

    /// The first node decides between two drivers that start at once. A node that is down is locked by its first step.
    private func claim() throws {
        let claim = method.claim(takesOver: options.takesOver)
        for names in [plan.order.suffix(1), plan.order.dropLast()] {
            let refusals = site.make(claim, on: Array(names))
            if let lock = refusals.first(where: { $0.isOf(.locked) }) {
                var outcome = DriverOutcome(.unusable, "Another driver has locked this cluster.", node: lock.node)
                outcome.seen = [lock]
                outcome.remedy = "Use that plan, or pass --take-over if that driver is no longer running."
                throw outcome
            }
        }
    }

    /// Checks the names of `--allow-stop`, and adds those that they stand for.
    @discardableResult
    package func resolveExpendable() throws -> [String] {
        if !options.expendable.isEmpty { options.expendable = try method.expanding(options.expendable) }
        return options.expendable
    }

    // MARK: Observing

    var hasFreshSurvey: Bool { latest.map { site.now - $0.arrival <= Self.surveyReuse } == true }

    func surveyCluster() -> ClusterSnapshot {
        if hasFreshSurvey, let latest { return ClusterSnapshot(plan: plan, progress: progress, survey: latest.survey) }
        let survey = probingPorts(after: method.survey(isDuringHook: false))
        latest = (survey, site.now)
        return observe(survey)
    }

    /// Looks after the services while a hook runs. A node that is out may be rebooting, and is not asked.
    func watchCluster() -> ClusterSnapshot? {
        plan.hasPacemaker ? observe(probingPorts(after: method.survey(isDuringHook: true))) : nil
    }

    private func observe(_ survey: ClusterSurvey) -> ClusterSnapshot {
        let snapshot = ClusterSnapshot(plan: plan, progress: progress, survey: survey)
        method.follow(snapshot)
        watchPorts(after: snapshot)
        noteOutages(in: snapshot)
        return snapshot
    }

    func readCatalog(on snapshot: ClusterSnapshot) throws(DriverFinding) -> ResourceCatalog {
        try site.ask(.readCatalog, on: snapshot.cibNode(besides: nil), for: \.asCatalog)
    }

    /// A survey runs a dozen tools on every node, which would prolong the clients' pause during a move. `node` waits
    /// for the DC, so that the loss of the DC is noticed no later for it.
    func yieldToMove(from node: UpgradePlan.Node?) {
        defer { movingDC = nil }
        guard let movingDC, let node, node.kind == .cluster else { return }
        latest = nil
        _ = try? site.ask(.awaitIdle(dc: movingDC), on: node.name, for: \.asFlag)
    }

    func sleep(_ seconds: Double) {
        latest = nil
        site.sleep(seconds)
    }

    @discardableResult
    func waitForGate(_ gate: GateDefinition, of step: Step? = nil, while condition: Condition? = nil) throws
        -> ClusterSnapshot
    {
        // A primary moves only on a proof from its own step's gate, however recent an earlier one is.
        if let step, [.switchover, .standby].contains(step.id), let last = lastOpening?.snapshot,
            last.instances?.contains(where: { $0.isPromoted && last.host(of: $0.node) == step.node?.name }) == true
        {
            lastOpening?.probedAt = nil
        }
        var wait = GateWait(for: gate, driver: self)
        return try wait.run(while: condition, retreats: step?.retreats == true)
    }

    // MARK: Changing

    func record(_ entry: JournalEntry, _ text: String = "") throws {
        latest = nil
        var entry = entry
        entry.time = site.now
        if [.switchover, .standby, .stop].contains(entry.step), let node = entry.node {
            availability.beginGap(of: node, at: entry.time)
        }
        if entry.state == .done, entry.step.endsConfirmation { _ = options.accepted.take(.switchover) }
        if entry.step == .stop, let node = entry.node { fencingProofs.forget(node) }
        if entry.step == .withdraw, let node = entry.suspects?.first { availability.beginGap(of: node, at: entry.time) }
        if entry.step == .recover, let node = progress.nodeInStandby { availability.endGaps(of: node, at: entry.time) }
        try site.record(entry)
        try storeObservations()
        progress.add(entry)
        site.report(
            DriverEvent(
                event: .step,
                time: entry.time,
                node: entry.node,
                step: entry.step,
                state: entry.state,
                text: text,
                isDetail: isRoutine(entry.step)
            )
        )
        noteExposure()
    }

    private func noteExposure() { site.note(progress.exposure(with: bans)) }

    private func storeObservations() throws {
        try site.store(availability)
        if plan.hasPorts { try site.store(clients) }
        try site.store(outageRecord)
        try method.storeObservations()
    }

    /// Journals an observation, which is no step to report.
    func remember(_ entry: JournalEntry) throws {
        try site.record(entry)
        progress.add(entry)
        noteExposure()
    }

    /// Throws unless every node has confirmed the change.
    func send(_ change: NodeChange, to names: [String]) throws {
        latest = nil
        if case .set(let edit) = change, edit.setting.bannedNode != nil, edit.value == "-INFINITY" {
            bans.insert(edit.setting)
            noteExposure()
        }
        let findings = site.make(change, on: names)
        guard findings.isEmpty else { throw stepFailure(findings) }
        if case .set(let edit) = change, edit.value == nil, bans.remove(edit.setting) != nil { noteExposure() }
    }

    /// An answer that a step cannot do without.
    func require<Answer>(_ question: () throws -> Answer) throws -> Answer {
        do { return try question() } catch let finding as DriverFinding {
            let silent = latest?.survey.failures.sorted { $0.key < $1.key }.map(\.value) ?? []
            throw stepFailure((silent + [finding]).distinct)
        }
    }

    private func stepFailure(_ findings: [DriverFinding]) -> any Error {
        let snapshot = latest.map { ClusterSnapshot(plan: plan, progress: progress, survey: $0.survey) }
        let outcome = failure(at: nil, progress.visit.flatMap { plan[$0.node] }, findings, on: snapshot)
        return findings.allSatisfy { $0.isOf(.unreachable) } ? LostConnection(outcome: outcome) : outcome
    }
}
