import CmanTools
import UpgradeDriver
import UpgradeModel

/// A model of rgmanager beside Pacemaker. After every change, it checks that no service could run twice.
final class TwoSidedCluster: UpgradeSite {
    struct Killed: Error {}

    final class Node {
        let id: UInt32
        var isOn = true
        var isNew = false
        var canFence = true
        var boots = 0
        var hasCman = true
        var hasRgmanager = true
        var startsAtBoot = true
        var file = ClusterConfRevision(version: 1)
        var ccsd = OldSide.CCSDState.stopped
        /// When ccsd restarts automatically.
        var timer: Double?
        var units: Set<ServiceUnit> = []
        var active: Set<String> = []
        var configuredVotes = 1
        /// Those in effect, in either stack.
        var votes = 1
        /// The digest of its corosync.conf, which in this model is the number of its votes, or empty.
        var ringFile: String?
        var storedVotes: Int? { ringFile.map { Int($0) ?? configuredVotes } }
        var name: String { "n\(id)" }

        init(_ id: UInt32) { self.id = id }
    }

    static let services = ["db", "app", "web"]

    var plan: UpgradePlan
    let nodes: [Node]
    var hooks: Set<Hook> = [.upgradeSystem, .restoreSystem]
    /// Of those that change nothing.
    var failingHooks: Set<Hook> = []
    /// The hook `serving`, which gets the services that it is to test.
    var serves: ([String]) -> Bool = { _ in true }
    let isPauseRequested = false
    var now = 1000.0 { didSet { oldSide.advance(to: now) } }
    private(set) lazy var oldSide = OldSide(of: self, plan.cman?.generation ?? .corosync)
    /// May replace a node's answer, and let time pass before the node acts.
    var interceptor: (Node, AgentRequest) -> AgentReply? = { _, _ in nil }
    var hostSetup = HostSetup()
    var slowest: NodeActivity?
    var silenceListener: SilenceListener?
    var events: [DriverEvent] = []
    private(set) var exposure: Exposure?
    /// How many more journal entries and changes the driver lives for.
    var life = Int.max
    var failsToStart: Set<String> = []
    var isValid = true
    var placement = ModelPlacement()
    /// The services whose start under Pacemaker does not end, and those that run there without serving.
    var hangs: Set<String> = []
    var refusesClients: Set<String> = []
    /// Changes a new node's answer about a resource.
    var editProbe: (Node, String, inout ProbeResult) -> Void = { _, _, _ in }
    var facts = ServiceFacts()
    var savedSystems: (any SystemRecords)?
    var archives: (any NodeArchives)?
    /// The result of the hook `convert-data`.
    var conversion: (Node, HookRun) -> HookResult = { _, _ in .succeeded(HookOutput()) }
    /// The resources that a target-role of their own keeps stopped.
    private(set) var held: Set<String> = []
    /// Runs after each entry of the journal.
    var onEntry: (JournalEntry) -> Void = { _ in }
    /// Runs after each change.
    var onChange: () -> Void = {}
    var areAllBridgesActive = false
    /// The first is the active one.
    var bridges: [String] = []
    var journal: [JournalEntry] = []
    /// Each step that has begun, each gate that has opened, and each command.
    var trace: [String] = []
    private(set) var started: Set<String> = []
    /// The most votes that the ring has counted since its last reload (exec/votequorum.c, `recalculate_quorum`).
    private var mostRingVotes = 0
    private var starting: Set<String> = []
    private var records: [String: any PlanRecord] = [:]
    private let onHarm: (String) -> Void

    init(_ method: UpgradePlan.Method, size: Int, generation: CmanGeneration?, onHarm: @escaping (String) -> Void) {
        self.onHarm = onHarm
        let generation = generation ?? (method == .bridge ? .kernel : .corosync)
        nodes = (1...UInt32(size)).map(Node.init)
        let file = UpgradePlan.File(name: "file", path: "/file", digest: "")
        var plan = UpgradePlan(id: "test", method: method)
        var cman = CmanPlan(generation, clusterConf: file, version: 1)
        for node in nodes {
            plan.nodes.append(.init(name: node.name, destination: node.name))
            plan.nodes[plan.nodes.count - 1].id = node.id
            var own = CmanPlan.Node()
            own.scripts = generation == .kernel ? InitScript.allCases : [.cman, .rgmanager]
            own.enabledAtBoot = own.scripts
            if method == .bridge {
                own.oldAddress = .init("10.0.0.\(node.id)", prefixLength: 24, interface: "eth0")
                own.newAddress = .init("10.0.1.\(node.id)", prefixLength: 24, interface: "eth0")
            }
            cman.nodes[node.name] = own
            cman.rings.append([file])
        }
        let services = Self.services.map { name in
            var service = CmanPlan.Service(name: "service:\(name)", group: name)
            service.resources = [name]
            service.nodes = plan.order
            service.probes = [name: ShellProbe(rawValue: name)]
            service.wasRunning = true
            return service
        }
        cman.handovers = [services.prefix(2), services.suffix(1)].map {
            .init(Array($0), position: (size + 1) / 2)
        }
        cman.cib = file
        if method == .bridge {
            cman.temporarySettings = [CIBChange(.property(name: "no-quorum-policy"), "freeze")]
        }
        if method == .bridge { cman.finalRing = .init(name: "final", path: "/file", digest: "") }
        if method == .bridge { cman.bridgeHosts = plan.order.prefix(2).map { .init($0, spareAddress: nil) } }
        plan.cman = cman
        plan.hasPacemaker = true
        plan.answers.oldProgramsMayOpenData = true
        // It has no files to keep a record of.
        plan.missingSafeguards = [.records]
        plan.system = .init(release: nil, needsReboot: true)
        self.plan = plan
        if method == .bridge { planVotes(nodes.map(\.configuredVotes)) } else { rebootOldNodes() }
    }

    var configuredVotes: Int { nodes.reduce(0) { $0 + $1.configuredVotes } }
    var ringQuorum: Int { max(configuredVotes, mostRingVotes) / 2 + 1 }

    /// Starts the old cluster with these votes.
    func planVotes(_ votes: [Int]) {
        for (node, count) in zip(nodes, votes) {
            node.configuredVotes = count
            plan.cman?.nodes[node.name]?.votes = count
        }
        var planned = VotePlan(votes: votes, positions: plan.cman?.handovers.map(\.position) ?? [])
        planned?.addRings { .init(name: "votes-\($1)", path: "/file", digest: "\($1)") }
        plan.cman?.votes = planned
        oldSide = OldSide(of: self, oldSide.generation)
        rebootOldNodes()
    }

    func driver(passing: Bool = false, fenced: String? = nil, _ configure: (inout Driver.Options) -> Void = { _ in })
        -> Driver
    {
        var options = Driver.Options()
        options.settle = 0
        options.timeout = 2
        options.passesPointOfNoReturn = passing
        options.fencedNode = fenced
        configure(&options)
        return Driver(plan, progress: UpgradeProgress(journal), site: self, options: options)
    }

    /// Gives each service an address with one port, as `plan` would have measured it.
    func addBaseline() {
        plan.addresses = Self.services.enumerated().map { index, name in
            var address = ServiceAddress(of: "service:\(name)", address: "10.0.2.\(index + 1)")
            address.ports = [.init(5432, program: "postgres")]
            return address
        }
        for node in nodes { plan.cman?.nodes[node.name]?.addresses = ["10.0.0.\(node.id)"] }
        editServices { $0.startLimits = [$0.group: 25] }
    }

    func editServices(_ edit: (inout CmanPlan.Service) -> Void) {
        guard var cman = plan.cman else { return }
        for index in cman.handovers.indices {
            for position in cman.handovers[index].services.indices {
                edit(&cman.handovers[index].services[position])
            }
        }
        plan.cman = cman
    }

    func mayRun(_ group: String, on node: Node) -> Bool {
        plan.cman?.services.first { $0.group == group }?.nodes.contains(node.name) != false
    }

    /// The services that are active on one side.
    func active(onNew isNew: Bool) -> Set<String> {
        Set(nodes.filter { $0.isOn && $0.isNew == isNew }.flatMap(\.active))
    }

    func rebootOldNodes() {
        oldSide.reboot(oldSide.members)
        checkSafety()
    }

    /// Runs `command`. If it fails, the administrator starts cman where that was rejected, and repeats it.
    func insist(_ command: (Driver) throws -> DriverOutcome) throws -> DriverOutcome {
        let outcome = try command(driver())
        let rejected = nodes.filter { $0.isOn && !$0.isNew && $0.startsAtBoot && !$0.hasCman }
        guard outcome.outcome == .failed, !rejected.isEmpty else { return outcome }
        rejected.forEach(oldSide.join)
        return try command(driver())
    }

    func expect(_ invariant: Bool, else harm: @autoclosure () -> String) {
        if !invariant { onHarm(harm()) }
    }

    // MARK: UpgradeSite

    func systemRecords() -> (any SystemRecords)? { savedSystems }
    func nodeArchives() -> (any NodeArchives)? { archives }

    func note(_ exposure: Exposure?) { self.exposure = exposure }
    func watchSilence(_ listener: SilenceListener?) { silenceListener = listener }
    func slowestQuery(since time: Double) -> NodeActivity? { slowest }
    func clock(_ time: Double) -> String { "\(time)" }
    func sleep(_ seconds: Double) { now += seconds }
    func newToken() -> String { "\(now) \(journal.count)" }
    func state(ofRun run: String) -> HookRunState { .notStarted }
    func consult(
        _ hook: Hook,
        about: [UpgradePlan.Node],
        services: [String: [String]],
        standby: String?,
        timeout: Double
    ) -> [HookResult] {
        about.map { node in
            let fails = failingHooks.contains(hook) || hook == .serving && !serves(services[node.name] ?? [])
            return fails ? .failed("\(hook.rawValue) has failed") : .succeeded(HookOutput())
        }
    }
    func load<Record: PlanRecord>() -> Record { records[Record.fileName] as? Record ?? Record() }
    func store<Record: PlanRecord>(_ record: Record) { records[Record.fileName] = record }
    func save(_ step: StepStatus?) throws { if life < 0 { throw Killed() } }
    func save(cib: String, as name: String) -> String { name }

    func report(_ event: DriverEvent) {
        events.append(event)
        if event.event == .step, event.state == .started { trace.append(event.line) }
        guard let gate = event.gate, let checks = event.checks else { return }
        trace.append("    gate \(gate.rawValue): \(checks.map(\.name).joined(separator: ", "))")
    }

    func record(_ entry: JournalEntry) throws {
        life -= 1
        if life < 0 { throw Killed() }
        journal.append(entry)
        onEntry(entry)
    }

    func call(_ hook: Hook, for planned: UpgradePlan.Node, run: HookRun, timeout: Double, watch: () -> Void)
        -> HookResult
    {
        let node = self[planned.name]
        guard hook != .convertData else { return conversion(node, run) }
        let isIdle = !node.hasCman && node.units.isEmpty && node.active.isEmpty
        expect(!node.isOn || isIdle, else: "\(node.name) got another system as a member")
        node.isNew = hook == .upgradeSystem
        node.isOn = true
        node.hasCman = false
        node.active = []
        node.units = []
        node.ringFile = nil
        node.boots += 1
        node.ccsd = .stopped
        node.file = ClusterConfRevision(version: 1)
        return .succeeded(HookOutput())
    }

    func exchange(_ request: AgentRequest, with names: [String]) -> [String: AgentReply] {
        Dictionary(uniqueKeysWithValues: names.map { ($0, reply(to: request, on: self[$0])) })
    }

    // MARK: The daemons

    subscript(name: String) -> Node { nodes.first { $0.name == name } ?? nodes[0] }

    var ring: [Node] { nodes.filter { $0.isOn && $0.units.contains(.corosync) } }
    private var old: [Node] { oldSide.members }
    private var proxied: [Node] { bridges.isEmpty || old.isEmpty ? [] : old + ring }
    private var instances: [ResourceInstance] { ring.flatMap { node in node.active.map { .init($0, on: node.name) } } }

    private func checkSafety() {
        let all = nodes.filter(\.isOn).flatMap(\.active)
        if all.count != Set(all).count { onHarm("a service runs twice") }
        for node in old where !started.isDisjoint(with: node.file.services + oldSide.inEffect.services) {
            onHarm("\(node.name) could start one of \(started)")
        }
        guard plan.method == .bridge else { return }
        oldSide.countVotes()
        mostRingVotes = max(mostRingVotes, (proxied.isEmpty ? ring : proxied).votes)
        // Any node may reboot, and then has the votes of its file.
        let possible = nodes.filter(\.isOn).map { node in
            let isMember = node.hasCman || node.units.contains(.corosync)
            let atBoot = node.isNew ? node.storedVotes ?? 0 : node.startsAtBoot ? node.configuredVotes : 0
            return max(isMember ? node.votes : 0, atBoot)
        }
        expect(possible.reduce(0, +) / 2 <= configuredVotes / 2, else: "the votes \(possible) permit two quorums")
    }

    private func reply(to request: AgentRequest, on node: Node) -> AgentReply {
        guard node.isOn else { return .failure(DriverFinding(.unreachable, "is off")) }
        if let reply = interceptor(node, request) { return reply }
        switch request {
        case .query(let query): return answer(query, on: node)
        case .change(let change):
            life -= 1
            guard life >= 0 else { return .failure(DriverFinding(.stepFailed, "killed")) }
            now += 0.1
            trace += change.operations.map { "    \(node.name)# \($0.text)" }
            defer {
                checkSafety()
                onChange()
            }
            guard case .shell(let change) = change else {
                make(change, on: node)
                return .done
            }
            return oldSide.make(change, on: node) ? .done : .failure(DriverFinding(.stepFailed, "it has failed"))
        }
    }

    private func make(_ change: NodeChange, on node: Node) {
        expect(node.isNew, else: "the old system of \(node.name) got a change for a new one")
        switch change {
        case .install(let files, _, _), .write(let files): node.ringFile = files.first?.digest
        case .reload:
            for member in ring { member.votes = member.storedVotes ?? member.votes }
            mostRingVotes = 0
        case .start(let units):
            if !node.units.contains(.corosync) { node.votes = node.storedVotes ?? node.configuredVotes }
            node.units.formUnion(units)
            schedule()
        case .stop:
            node.units = []
            node.active = []
            schedule()
        case .fence(let name): self[name].isOn = false
        case .set(let change) where change.setting.elementID != nil:
            placement.set(change)
            schedule()
        case .cman(.forgetFailures(let group)) where !placement.failures.isEmpty:
            placement.forgetFailures(of: group)
            schedule()
        case .cman(.endStarts(let group)) where !placement.hanging.isEmpty:
            placement.endStart(ResourceInstance(group, on: node.name))
            schedule()
        case .set(let change):
            guard case .meta(let group, _) = change.setting else { return }
            guard Self.services.contains(group) else {
                if change.value == nil { held.remove(group) } else { held.insert(group) }
                return
            }
            if change.value == "Started" { started.insert(group) } else { started.remove(group) }
            if !started.contains(group) { placement.forgetPlace(of: group) }
            schedule()
            starting.formUnion(started.intersection(hangs))
        case .cman(.endStarts(let group)): starting.remove(group)
        case .cman(.startBridge): if !bridges.contains(node.name) { bridges.append(node.name) }
        case .cman(.handBridgeOver): bridges.reverse()
        case .cman(.removeBridge):
            let isSpare = bridges.first != node.name || old.isEmpty || ring.allSatisfy { $0 === node }
            expect(isSpare, else: "the bridge on \(node.name) was removed while it joined the sides")
            bridges.removeAll { $0 == node.name }
        default: break
        }
    }

    /// Without a constraint, each service runs on the first node that Pacemaker may use for it.
    private func schedule() {
        let present = instances
        for node in online { node.active = [] }
        for group in started.subtracting(failsToStart).subtracting(hangs) {
            let node = present.first { $0.resource == group }?.node
            guard let name = placement.place(group, among: candidates(for: group), runningOn: node) else { continue }
            self[name].active.insert(group)
        }
    }

    private var online: [Node] { ring.filter { $0.units.contains(.pacemaker) } }
    private func candidates(for group: String) -> [String] { online.filter { mayRun(group, on: $0) }.map(\.name) }

    private func answer(_ query: NodeQuery, on node: Node) -> AgentReply {
        func probe(_ name: String) -> ProbeResult {
            ProbeResult(monitor: node.active.contains(name) ? 0 : ProbeResult.notRunning, validation: isValid ? 0 : 6)
        }
        switch query {
        case .observeCman: return .cman(oldSide.report(of: node))
        case .readHostSetup: return .hostSetup(hostSetup)
        case .probeByShell(let probes):
            let holds = { $0 == ShellProbe.runsRgmanager ? node.hasRgmanager : node.active.contains($0.rawValue) }
            return .answers(probes.mapValues { ProbeAnswer(holds($0)) })
        case .probeGroups(let request):
            let results = request.groups.map { group in
                var result = probe(group.id)
                editProbe(node, group.id, &result)
                return (group.id, result)
            }
            return .probes(Dictionary(uniqueKeysWithValues: results))
        case .readCatalog:
            var catalog = ResourceCatalog()
            for name in Self.services { catalog.primitives[name] = .init(timeout: 900, monitorInterval: 60) }
            return .catalog(catalog)
        case .probeFencing: return .fencing(works: node.canFence)
        case .readDevices: return .devices(DeviceReport())
        case .readProcesses(let query):
            let daemons = node.active.filter { $0 == query.service.name.group }
            return .processes(.init(boot: "\(node.id)", processes: daemons.map { .init(100, name: $0, start: 1) }))
        case .readSample: return .text("the sample of \(node.name)")
        case .testStart: return .testStart(.init(.passed, ""))
        case .checkRingNames: return .faults([])
        case .readFacts: return .facts(facts)
        case .probePorts(let targets):
            let results = targets.map { ($0.endpoint, self.probe($0.endpoint, from: node)) }
            return .rounds([PortRound(from: node.name, at: now, Dictionary(uniqueKeysWithValues: results))])
        case .readCIB: return .text("<cib/>")
        case .observe: return .report(report(of: node))
        case .readMonitors: return .instances(instances)
        case .simulate(let script):
            let changes = script.first?.map(\.change) ?? []
            switch changes.first?.setting {
            case .location(let group, let target, _):
                return .simulation([[placement.simulate(group, on: target, from: instances)]])
            case .stickiness, .standby:
                return .simulation([[placement.simulate(changes, from: instances, on: candidates)]])
            default: return .simulation([[Self.services.map { ResourceOperation(.start, $0, on: "n1") }]])
            }
        case .readBridge where bridges.contains(node.name):
            var report = BridgeReport()
            report.isActive = bridges[0] == node.name || areAllBridgesActive
            report.isStandbyReady = bridges.count > 1
            report.bridged = Set(proxied.map(\.id))
            report.proxied = report.bridged
            report.configVersion = oldSide.bridgeVersion
            return .bridge(report)
        default: return .failure(DriverFinding(.stepFailed, "no answer"))
        }
    }

    private func probe(_ endpoint: Endpoint, from node: Node) -> PortRound.Result {
        let name = plan.addresses.first { $0.address == endpoint.address }?.service.group ?? ""
        guard let owner = nodes.first(where: { $0.isOn && $0.active.contains(name) }) else { return .init(.silent) }
        let refuses = refusesClients.contains(name) || placement.faults[.init(name, on: owner.name)] == .refusal
        return .init(owner.isNew && refuses ? .refused : .open, isLocal: owner === node)
    }

    func report(of node: Node) -> NodeReport {
        expect(node.isNew, else: "the old system of \(node.name) was asked about Pacemaker")
        let new = ring
        var report = NodeReport()
        report.system.corosync = "3.1.7"
        report.digests = [UpgradePlan.configurationPath: node.ringFile ?? ""]
        report.addresses = plan.cman?.nodes[node.name]?.addresses ?? []
        report.units[.pacemaker, default: .init()].isInstalled = true
        report.units[.pacemaker]?.isActive = node.units.contains(.pacemaker)
        guard node.units.contains(.corosync) else { return report }
        var ring = CorosyncState()
        ring.members = (proxied.isEmpty ? new : proxied).map { .init(id: $0.id, votes: UInt32($0.votes)) }
        ring.pacemakerNodes = new.filter { $0.units.contains(.pacemaker) }.map(\.id)
        let expected = plan.method == .bridge ? max(configuredVotes, mostRingVotes) : new.count
        ring.quorum = QuorumMargin(total: ring.members.reduce(0) { $0 + UInt64($1.votes) }, expected: UInt64(expected))
        report.observed.corosync = .running(ring)
        guard node.units.contains(.pacemaker) else { return report }
        var pacemaker = PacemakerState()
        pacemaker.dc = "n1"
        pacemaker.isIdle = starting.isEmpty
        pacemaker.nodes = new.map { .init(id: $0.id, name: $0.name, state: $0.units.count > 1 ? .online : .pending) }
        pacemaker.failures = started.intersection(failsToStart).sorted().map { "\($0)_start_0 on n1" }
        pacemaker.failures += placement.failures
        report.exitReasons = Dictionary(uniqueKeysWithValues: pacemaker.failures.map { ($0, "no such user") })
        report.pendingActions = starting.sorted().map { PendingAction(.starting, $0, on: "n1") }
        report.pendingActions += placement.hanging.map { PendingAction(.starting, $0.resource, on: $0.node) }
        report.agentErrors = Dictionary(uniqueKeysWithValues: starting.map { ($0, "INFO: PostgreSQL is down") })
        report.observed.pacemaker = .running(pacemaker)
        report.instances = instances + placement.blocked
        report.enabledResources = started
        return report
    }
}
