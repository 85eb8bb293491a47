import Applications
import UpgradeDriver
import UpgradeModel

/// A cluster with Pacemaker and one service, in memory and on a virtual clock. The demo and the tests run the real
/// driver against it. It knows nothing of the gates: it carries out every request, and records the harm.
package final class ModelCluster: UpgradeSite {
    package struct Node {
        package var name: String
        package var id: UInt32
        package var isOn = true
        package var boots = 1
        package var hasNewSystem = false
        package var active: Set<ServiceUnit> = [.corosync, .pacemaker]
        package var enabled: Set<ServiceUnit> = [.corosync, .pacemaker]
        package var isMasked = false
        package var hasRelay = false
        package var isLocked = false
        package var digests = [UpgradePlan.configurationPath: "old"]

        func runs(_ unit: ServiceUnit) -> Bool { isOn && active.contains(unit) }
    }

    package var nodes: [Node]
    package var settings: [CIBSetting: String] = [:]
    package private(set) var expiring: [CIBSetting: Bool] = [:]
    package private(set) var journal: [JournalEntry] = []
    /// The invariants that have been violated.
    package private(set) var harm: [String] = []
    /// How often each hook has been started.
    package private(set) var hookRuns: [Hook: Int] = [:]
    package private(set) var now = 0.0
    package var isPauseRequested = false
    package var hooks: Set<Hook> = [.upgradeSystem, .restoreSystem]
    /// Whether the service can run on a new system, where it is banned, and the new scheduler's verdict.
    package var isServicePortable = true
    package var bans: Set<String> = []
    package var scheduler = Verdict.passed
    /// The node to which the primary would return without a ban.
    package var home: String?
    /// By node, when it was last fenced.
    package var fencings: [String: Double] = [:]
    /// The nodes whose copy has been made promotable.
    package private(set) var forcedCopies: [String] = []
    /// Called before and after each entry of the journal. Throwing kills the driver.
    package var interruption: () throws -> Void = {}
    /// The result of a hook that does nothing; nil if it works.
    package var hookFault: (Hook) -> HookResult? = { _ in nil }
    package var listener: (DriverEvent) -> Void = { _ in }

    /// Called before the gates of each step.
    package var stepListener: (UpgradeStep) -> Void = { _ in }
    /// The reply to a request that the node does not carry out.
    package var refusal: (AgentRequest) -> AgentReply? = { _ in nil }
    /// Sees every exchange with a node, and may replace or drop the reply.
    package var interceptor: (_ node: String, AgentRequest, AgentReply) -> AgentReply? = { $2 }
    package private(set) var silenceListener: SilenceListener?
    package private(set) var exposure: Exposure?
    package var archives: (any NodeArchives)?
    package private(set) var currentStep: StepStatus?
    /// The times of the service's operations.
    package var operations = ResourceCatalog.Primitive(timeout: 20, monitorInterval: 10)

    /// Makes the service a promotable clone with a copy on each node.
    package var replication: ModelReplication?
    package var update = ModelUpdate()
    package var hostSetup = HostSetup()
    /// The output of a hook for a node.
    package var hookOutput: (Hook, _ node: String) -> String = { _, _ in "" }

    private var records: [String: any PlanRecord] = [:]
    /// The nodes on which the service has been, in order.
    package private(set) var hosts: [String] = []
    private var service: String? {
        didSet {
            guard let service, service != oldValue else { return }
            hosts.append(service)
            serviceSince = now
        }
    }
    private var serviceSince = 0.0
    private var results: [String: HookResult] = [:]
    /// A new Pacemaker has been the DC.
    private var isCIBNew = false
    private var isCommitted = false

    package init(size: UInt32) {
        nodes = (1...size).map { Node(name: "node\($0)", id: $0) }
        service = nodes.last?.name
    }

    /// The upgrade of this cluster to a release with a newer Pacemaker.
    package func plan(_ method: UpgradePlan.Method) -> UpgradePlan {
        func file(_ name: String, at path: String = UpgradePlan.configurationPath) -> UpgradePlan.File {
            .init(name: name, path: path, digest: name)
        }
        var plan = UpgradePlan(id: "model", method: method)
        plan.arrange(by: report(of: nodes[0]).observed) { $0 }
        for index in plan.nodes.indices { plan.nodes[index].files = [file("old")] }
        plan.system = UpgradePlan.SystemChange(release: "linux-2", needsReboot: true)
        plan.healthyKnowsStandby = true
        if replication != nil {
            schedule()
            plan.services = services.map(ServiceBaseline.init)
        }
        if method == .relay {
            plan.relay = .init(
                files: [file("new"), file("copy", at: UpgradePlan.oldConfigurationPath)],
                final: file("final")
            )
        }
        if method == .reload {
            plan.system = nil
            plan.stages = ["old", "between", "new"].map { UpgradePlan.Stage($0, files: [file($0)]) }
            for index in plan.stages.indices { plan.stages[index].links = [0] }
        }
        return plan
    }

    package func clock(_ time: Double) -> String { "second \(Int(time))" }

    package func sleep(_ seconds: Double) { now += seconds }

    package func consult(
        _ hook: Hook,
        about nodes: [UpgradePlan.Node],
        services: [String: [String]],
        standby: String?,
        timeout: Double
    )
        -> [HookResult]
    {
        hookRuns[hook, default: 0] += nodes.count
        return nodes.map { hookFault(hook) ?? .succeeded(HookOutput(hookOutput(hook, $0.name))) }
    }

    package func load<Record: PlanRecord>() -> Record { records[Record.fileName] as? Record ?? Record() }

    package func store<Record: PlanRecord>(_ record: Record) { records[Record.fileName] = record }

    package func state(ofRun run: String) -> HookRunState {
        switch results[run] {
        case nil: .notStarted
        case .running: .running
        case .succeeded, .failed: .ended
        }
    }

    package func call(_ hook: Hook, for node: UpgradePlan.Node, run: HookRun, timeout: Double, watch: () -> Void)
        -> HookResult
    {
        if let known = results[run.name] { return known }
        hookRuns[hook, default: 0] += 1
        let fault = hookFault(hook)
        let output = HookOutput(hookOutput(hook, node.name))
        if fault == nil, output.reboots != false, hook == .upgradeSystem || hook == .restoreSystem {
            install(on: node.name, isNew: hook == .upgradeSystem)
        }
        if hook == .upgradeSystem { update.nodes.insert(node.name) }
        if hook == .restoreSystem { update.nodes.remove(node.name) }
        watch()
        results[run.name] = fault ?? .succeeded(output)
        return fault ?? .succeeded(output)
    }

    /// Installs the new or the old system, and reboots.
    package func install(on name: String, isNew: Bool) {
        guard let index = nodes.firstIndex(where: { $0.name == name }) else { return }
        if nodes[index].runs(.corosync) { harm.append("\(name) was rebooted as a member") }
        nodes[index].hasNewSystem = isNew
        nodes[index].active = []
        nodes[index].isOn = true
        nodes[index].boots += 1
        now += 300
    }

    package func record(_ entry: JournalEntry) throws {
        try interruption()
        journal.append(entry)
        try interruption()
    }

    package func save(cib: String, as name: String) -> String { name }

    package func save(_ step: StepStatus?) {
        currentStep = step
        if let step, step.state == .running { stepListener(step.step) }
    }

    package func report(_ event: DriverEvent) { listener(event) }

    package func note(_ exposure: Exposure?) { self.exposure = exposure }

    package func nodeArchives() -> (any NodeArchives)? { archives }

    package func watchSilence(_ listener: SilenceListener?) { silenceListener = listener }

    package func exchange(_ request: AgentRequest, with names: [String]) -> [String: AgentReply] {
        var replies: [String: AgentReply] = [:]
        for (index, node) in nodes.enumerated() where names.contains(node.name) {
            schedule()
            var reply = AgentReply.done
            switch request {
            case _ where !node.isOn: reply = .failure(DriverFinding(.unreachable, "is off"))
            case .query(let query): reply = answer(query, on: node)
            case .change(let change):
                if let refused = refusal(request) { reply = refused } else { nodes[index] = applying(change, to: node) }
            }
            replies[node.name] = interceptor(node.name, request, reply)
        }
        now += 0.25
        return replies
    }

    private var ring: [Node] { nodes.filter { $0.runs(.corosync) } }
    private var managed: [Node] { nodes.filter { $0.runs(.pacemaker) } }
    private var isQuorate: Bool { nodes.count == 2 || 2 * ring.count > nodes.count }
    private var dc: Node? { managed.first { !$0.hasNewSystem } ?? managed.first }

    /// Where the service runs; nil if it is down.
    package var serviceNode: String? {
        schedule()
        return service
    }

    /// The nodes that the scheduler would choose from.
    private func able() -> [Node] {
        managed.filter {
            isQuorate && settings[.standby(node: $0.name)] == nil && !bans.contains($0.name)
                && !scores(on: $0.name).contains("-INFINITY") && !update.excludes($0.name)
                && settings[.staleCopy(resource: "database", node: $0.name, role: "Promoted")] == nil
        }
    }

    private func scores(on name: String, roles: [String?] = [nil, "Promoted"]) -> [String] {
        roles.compactMap { settings[.location(resource: "database", node: name, role: $0)] }
            + (settings[.preference(node: name)] == nil || roles == [nil] ? [] : ["INFINITY"])
    }

    private var services: [ReplicatedService] { replication.map { [$0.service(primary: service)] } ?? [] }

    private func schedule() {
        let able = able().filter { isServicePortable || !$0.hasNewSystem }
        if !able.contains(where: { $0.name == service }) { service = able.first?.name }
        let preferred = able.map(\.name).filter { scores(on: $0).contains("INFINITY") }
        if !preferred.isEmpty, !preferred.contains(where: { $0 == service }) { service = preferred.first }
        if preferred.isEmpty, able.contains(where: { $0.name == home }) { service = home }
        if let service {
            update.strike(service, after: now - serviceSince, isPromotion: replication != nil)
            if update.excludes(service) { return schedule() }
        }
        if replication != nil {
            let copies = managed.map(\.name).filter {
                settings[.standby(node: $0)] == nil && scores(on: $0, roles: [nil]) != ["-INFINITY"]
                    && !update.excludes($0)
            }
            harm += replication?.advance(to: now, copies: copies, primary: service) ?? []
        }
        if dc?.hasNewSystem == true { isCIBNew = true }
        if nodes.allSatisfy({ $0.hasRelay && $0.runs(.corosync) }) { isCommitted = true }
    }

    private func answer(_ query: NodeQuery, on node: Node) -> AgentReply {
        switch query {
        case .observe: return .report(report(of: node))
        case .observeCman, .probeByShell, .readFacts, .readDevices, .readMySQLServers, .probeGroups,
            .readMonitors, .readBridge, .readSample, .testStart, .checkRingNames, .readProcesses:
            return .failure(DriverFinding(.stepFailed, "the model has no cman"))
        case .probeFencing:
            return .fencing(works: update.defect != .breaksFenceAgent || !update.nodes.contains(node.name))
        case .readCollations: return .collations(CollationReport())
        case .readListeners: return .listeners([])
        case .probePorts(let targets):
            let isOpen = service.map { !update.closesPort(on: $0) }
            let result = PortRound.Result(isOpen == true ? .open : .refused, isLocal: service == node.name)
            let results = Dictionary(targets.map { ($0.endpoint, result) }) { first, _ in first }
            return .rounds([PortRound(from: node.name, at: now, results)])
        case .readCIB, .readDefinition: return .text("<model/>")
        case .readSetting(let setting):
            let isExpiring = expiring[setting] == true && settings[setting] != nil
            return .setting(CIBChange(setting, isExpiring ? "\(CIBChange.expiryPrefix)later" : settings[setting]))
        case .readStorage: return .storage(NodeStorage(freeMiB: ["/": 1024], hasCurrentCIB: true))
        case .readCatalog:
            var catalog = ResourceCatalog()
            catalog.primitives["database"] = operations
            catalog.members["shop"] = ["database"]
            return .catalog(catalog)
        case .examine:
            return .verdicts([
                .scheduler: scheduler, .agents: .passed, .resources: .passed, .schema: .passed,
                .pacemakerVersion: .passed,
            ])
        case .simulate(let script):
            let changed = script.joined().map(\.change.setting)
            if let name = service, let home, home != name, changed.contains(where: { $0.placement?.node == home }) {
                let moves = [ResourceOperation(.demote, "database", on: name), .init(.promote, "database", on: home)]
                return .simulation([[moves]])
            }
            guard let name = service, changed.contains(.standby(node: name)) else { return .simulation([[]]) }
            let takeover = able().filter { !changed.contains(.standby(node: $0.name)) }.prefix(1).map {
                ResourceOperation(replication == nil ? .start : .promote, "database", on: $0.name)
            }
            return .simulation([[[ResourceOperation(.stop, "database", on: name)] + takeover]])
        case .simulateStart(let name, _):
            return .simulation([[bans.contains(name) ? [] : [ResourceOperation(.start, "database", on: name)]]])
        case .readUnits: return .units([])
        case .probeResources:
            return .probes(["database": ProbeResult(monitor: ProbeResult.notRunning, validation: ProbeResult.success)])
        case .readServices: return .services(services)
        case .askApplication(let question): return .answer(replication?.answer(to: question, at: now) ?? .init([:]))
        case .readNeededPackages, .readStaleDatabases: return .lists([:])
        case .readFilesSetAside: return .paths([])
        case .readRisks: return .findings([])
        case .readDRBD: return .drbd([:])
        case .readManualStep: return .manualStep(replication?.manualStep(on: node.name))
        case .readPackages:
            return .packages(PackageInventory(versions: ["linux": node.hasNewSystem ? "2" : "1"], sources: ""))
        case .readHostSetup: return .hostSetup(hostSetup)
        case .probePort, .awaitIdle: return .flag(true)
        case .listen(let sources, _):
            return .heard(Dictionary(uniqueKeysWithValues: (0..<sources).map { ("\($0)", .plain) }))
        case .readFile(NodePaths.cib): return .file(Array("<primitive/>".utf8))
        case .readFile, .readMembers, .check: return .failure(DriverFinding(.stepFailed, "the model has no files"))
        }
    }

    private func applying(_ change: NodeChange, to node: Node) -> Node {
        var node = node
        node.isLocked = true
        for file in AgentRequest.change(change).files { node.digests[file.path] = file.digest }
        switch change {
        case .set(let change):
            if case .standby(let name) = change.setting, change.value == "on",
                nodes.contains(where: { $0.name != name && !$0.isOn })
            {
                harm.append("\(name) was put into standby while another node was down")
            }
            settings[change.setting] = change.value
            expiring[change.setting] = change.expires
        case .stop:
            if service == node.name { harm.append("\(node.name) was stopped with the service") }
            if node.runs(.corosync), ring.count < nodes.count {
                harm.append("\(node.name) was stopped while another node was down")
            }
            node.active = []
            node.enabled = []
            node.isMasked = true
            update.failures[node.name] = nil
        case .install(_, _, let ports):
            node.isMasked = false
            node.hasRelay = node.hasRelay || ports != nil
        case .start(let units):
            harm += faults(ofStarting: units, on: node)
            node.active.formUnion(units)
        case .enable(let units): node.enabled.formUnion(units)
        case .shell, .cman: break
        case .reopen: isCommitted = false
        case .removeRelay:
            if node.runs(.corosync), !isCommitted {
                harm.append("the relay of \(node.name) was removed while it carried the ring")
            }
            node.hasRelay = false
        case .delete(let paths): for path in paths { node.digests[path] = nil }
        case .confirmFencing(let name), .fence(let name), .hastenFencing(let name):
            if ring.contains(where: { $0.name == name }) { harm.append("\(name) was confirmed as fenced while it ran") }
        case .makePromotable(_, _, let name): forcedCopies.append(name)
        case .startServices, .updateScores, .markStale: break
        case .release: node.isLocked = false
        case .claim, .write, .suspendCopying, .setCIBAside, .reload, .renumber, .removeDropIns, .deleteRecordings: break
        }
        return node
    }

    private func faults(ofStarting units: [ServiceUnit], on node: Node) -> [String] {
        var faults = node.isMasked ? ["is masked"] : []
        if units.contains(.corosync), !node.hasRelay, isCommitted, nodes.contains(where: \.hasRelay) {
            faults.append("is not listened to")
        }
        if units.contains(.pacemaker), !node.hasNewSystem, isCIBNew { faults.append("is too old for the CIB") }
        if units.contains(.pacemaker), node.hasNewSystem, !isCIBNew, dc == nil { faults.append("makes itself the DC") }
        return faults.map { "\(node.name) was started, but \($0)" }
    }

    private func report(of node: Node) -> NodeReport {
        var report = NodeReport()
        report.system.host = node.name
        report.system.bootID = "\(node.boots)"
        report.digests = node.digests
        report.system.release = node.hasNewSystem ? "linux-2" : "linux-1"
        report.system.corosync = node.hasNewSystem ? "3.1.9" : "3.1.7"
        report.system.pacemaker = node.hasNewSystem ? "3.0.0" : "2.1.5"
        report.system.featureSet = node.hasNewSystem ? "3.20.0" : "3.16.1"
        report.links = [0: ring.map(\.id)]
        for unit in [ServiceUnit.corosync, .pacemaker] {
            var state = NodeReport.UnitState()
            state.isInstalled = true
            state.isActive = node.runs(unit)
            state.isEnabled = node.enabled.contains(unit)
            report.units[unit] = state
        }
        guard node.runs(.corosync) else { return report }
        if node.hasRelay { report.relay = NodeReport.Relay(isBypassed: isCommitted, isCommitted: isCommitted) }
        var corosync = CorosyncState()
        corosync.cluster = "shop"
        corosync.node = node.id
        corosync.pacemakerNodes = managed.map(\.id)
        corosync.nodes = nodes.map { .init(id: $0.id, name: $0.name, address: "", votes: 1) }
        corosync.members = ring.map { .init(id: $0.id, votes: 1) }
        corosync.quorumOptions = nodes.count == 2 ? ["two_node": "1"] : [:]
        let total = UInt64(ring.count)
        let expected = UInt64(nodes.count)
        corosync.quorum = QuorumMargin(
            total: total,
            expected: expected,
            needed: expected == 2 ? 1 : expected / 2 + 1,
            isQuorate: isQuorate
        )
        report.observed.corosync = .running(corosync)
        guard node.runs(.pacemaker) else { return report }
        var pacemaker = PacemakerState()
        pacemaker.dc = dc?.name
        pacemaker.isInMaintenance = settings[.maintenanceMode] == "true"
        pacemaker.isIdle = service.flatMap { update.failures[$0] } == nil
        pacemaker.failures = update.failures.map { "database_\($0.value) on \($0.key)" }.sorted()
        pacemaker.nodes = nodes.map {
            .init(
                id: $0.id,
                name: $0.name,
                state: !$0.runs(.pacemaker) ? .offline : settings[.standby(node: $0.name)] == nil ? .online : .standby
            )
        }
        report.observed.pacemaker = .running(pacemaker)
        report.fencings = fencings
        report.operations = update.failedPromotions
        report.failCounts = update.failures.values.map { "fail-count-database#\($0)" }
        report.instances =
            replication?.instances(primary: service) ?? service.map { [ResourceInstance("database", on: $0)] } ?? []
        return report
    }
}
