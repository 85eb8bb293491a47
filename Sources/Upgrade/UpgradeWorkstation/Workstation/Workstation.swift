import CmanConversion
import CmanTools
import DaemonQueries
import EngineKit
import Glibc
import LinuxRuntime
import Masking
import Reporting
import Synchronization
import UpgradeAgent
import UpgradeDriver

/// The real surroundings of the driver: nodes over ssh, hooks, and the plan's directory.
package final class Workstation: UpgradeSite {
    /// The seconds between two surveys during a hook.
    private static let watchInterval = 5.0
    /// A node is reported as silent once it has missed three keepalives.
    private static let silenceLimit = Interval.seconds(3)
    /// A shell starts a process for each keepalive, which is slow on a busy node. cman's own default timeouts are at
    /// least this long.
    private static let shellSilenceLimit = Interval.seconds(10)
    private static let lifetimesPerQuery: Int64 = 4

    private let directory: PlanDirectory
    private let settings: SSHSession.Settings
    private let owner: AgentProtocol.Owner
    package private(set) var hooks: Set<Hook> = []
    package private(set) var hookTestsApplication = false
    private var hookRunner: Hooks
    private let listener: (DriverEvent) -> Void
    package var exposureListener: (Exposure?) -> Void = { _ in }
    private var silenceListener: SilenceListener?
    private var nodes: [String: UpgradePlan.Node] = [:]
    private var sessions: [String: SSHSession] = [:]
    private var shells: [String: SSHSession] = [:]
    private let portWatcher = PortWatcher()
    private var cman: CmanPlan?
    private var order: [String] = []
    private var answerLifetime = UpgradePlan.usualAnswerLifetime
    private var clusterConf: PlannedClusterConf?

    /// `version` is what `ringbridge --version` prints.
    package init(
        for plan: UpgradePlan,
        in directory: PlanDirectory,
        version: String,
        listener: @escaping (DriverEvent) -> Void
    ) {
        // A handler, because hooks would inherit an ignored signal.
        signal(SIGPIPE) { _ in }
        self.directory = directory
        self.listener = listener
        settings = SSHSession.Settings(
            version: version,
            configuration: plan.sshConfiguration,
            program: plan.program,
            slowness: max(1, plan.answerLifetime / UpgradePlan.usualAnswerLifetime),
            longestSilence: .seconds(
                Int64(max(plan.answerLifetime, UpgradePlan.usualAnswerLifetime)) * Self.lifetimesPerQuery
            )
        )
        owner = AgentProtocol.Owner(plan: plan.id, driver: "\(ThisHost.name):\(directory.path)")
        hookRunner = Hooks(plan: plan, planDirectory: directory.path)
        learn(plan)
    }

    /// `plan` builds its plan while it uses this.
    func learn(_ plan: UpgradePlan) {
        for node in plan.nodes { nodes[node.name] = node }
        cman = plan.cman
        order = plan.order
        answerLifetime = plan.answerLifetime
        Secrets.learn(directory.configuredSecrets)
        // `PlanDirectory.plan` has verified the file.
        clusterConf = plan.cman.flatMap {
            try? PlannedClusterConf(directory.content(of: $0.clusterConf), nodes: plan.nodes)
        }
        hooks = Set(Hooks.expected(by: plan))
        let healthy = plan.directory(of: .healthy).map { "\($0)/\(Hook.healthy.rawValue)" }
        hookTestsApplication = hooks.contains(.healthy) && healthy.map(HealthHook.testsApplication) == true
        hookRunner = Hooks(plan: plan, planDirectory: directory.path)
    }

    package var now: Double { Double(WallClock.now()) / 1e9 }

    package var isPauseRequested: Bool { directory.isPauseRequested }

    package func clock(_ time: Double) -> String {
        let isToday = DriverDisplay.clock(time, format: "%F") == DriverDisplay.clock(now, format: "%F")
        return DriverDisplay.clock(time, format: isToday ? "%T" : "%F %T")
    }

    package func sleep(_ seconds: Double) { usleep(UInt32(seconds * 1e6)) }

    package func exchange(_ request: AgentRequest, with names: [String]) -> [String: AgentReply] {
        guard case .change(.cman(.installAgents(let files))) = request else { return send(request, to: names) }
        return Dictionary(uniqueKeysWithValues: Set(names).map { ($0, installAgents(files, on: $0)) })
    }

    /// What the administrator has corrected on an upgraded node goes to the others, and to the new one.
    private func installAgents(_ planned: [UpgradePlan.File], on name: String) -> AgentReply {
        func install(_ files: [UpgradePlan.File], on node: String) -> AgentReply {
            send(.change(.cman(.installAgents(files))), to: [node])[node]
                ?? .failure(DriverFinding(.stepFailed, "no reply"))
        }
        let upgraded = Array(order.prefix { $0 != name })
        do {
            let script = try AgentCorrections.installer(
                after: planned,
                from: upgraded,
                site: self,
                directory: directory
            )
            guard let script else { return install(planned, on: name) }
            for node in upgraded {
                if case .failure(let finding) = install([script], on: node) { throw finding }
            }
            return install(planned + [script], on: name)
        } catch {
            let cause = (error as? DriverFinding)?.sentence ?? "\(error)"
            return .failure(
                DriverFinding(.stepFailed, "the agents of \(Phrase.list(upgraded)) cannot be copied: \(cause)")
            )
        }
    }

    private func send(_ request: AgentRequest, to names: [String]) -> [String: AgentReply] {
        let names = Array(Set(names))
        // A lost node must not delay the retreat. In a move from cman, an old sshd may be too slow for this.
        let isUrgent = if case .query = request { silenceListener != nil && cman == nil } else { false }
        let peers = sessions
        for peer in peers.values { peer.isReportedLost.withLock { $0 = false } }
        let jobs = names.map { name -> @Sendable () -> AgentProtocol.Response in
            if let request = ShellAgent.Request(request) {
                let agent = shellAgent(on: name)
                shells[name]?.isUrgent = isUrgent
                return { agent.answer(request) }
            }
            let session = sessions[name] ?? SSHSession(to: nodes[name]?.destination ?? name, named: name, settings)
            sessions[name] = session
            session.isUrgent = isUrgent
            do {
                let line = try line(request, for: name)
                let timeout = max(request.timeout, longestQuery)
                return {
                    let response = session.ask(line, isRepeatable: request.isRepeatable, timeout: timeout)
                    for lost in response.reply.asReport?.lostNodes ?? [] {
                        peers[lost]?.isReportedLost.withLock { $0 = true }
                    }
                    return response
                }
            } catch {
                let failure = DriverFinding(.stepFailed, "\(error)")
                return { .init(.failure(failure), log: []) }
            }
        }
        let results = Parallel.run(jobs) { reportProgress(of: names) }
        reportProgress(of: names)
        var responses = Dictionary(uniqueKeysWithValues: zip(names, results))
        if case .change(let change) = request {
            for name in names {
                do { try log(responses[name]?.log, of: change, on: name) } catch {
                    responses[name]?.reply = .failure(DriverFinding(.stepFailed, "on the workstation: \(error)"))
                }
            }
        }
        return responses.mapValues(\.reply)
    }

    package func watchSilence(_ listener: SilenceListener?) { silenceListener = listener }

    package func watchPorts(_ endpoints: [Endpoint], from names: [String]) -> [PortRound] {
        portWatcher.watch(endpoints, from: names) {
            NodeShell(over: shellSession(to: $0), queryTimeout: answerLifetime)
        }
    }

    package func slowestQuery(since time: Double) -> NodeActivity? {
        let slowest = (Array(sessions.values) + shells.values).compactMap { session in
            session.activities.withLock { $0.slowest(since: time) }
        }
        return slowest.max { $0.seconds < $1.seconds }
    }

    private func reportProgress(of names: [String]) {
        func connections(to name: String) -> [SSHSession] { [sessions[name], shells[name]].compactMap(\.self) }
        let events = names.flatMap(connections).flatMap { session in session.activities.withLock { $0.takeEvents() } }
        events.sorted { $0.time < $1.time }.forEach(listener)
        for name in names {
            for session in connections(to: name) {
                let limit = session === shells[name] ? Self.shellSilenceLimit : Self.silenceLimit
                guard let silence = session.silence, silence >= limit else { continue }
                silenceListener?(name, now - Double(silence.milliseconds) / 1000)
            }
        }
    }

    /// The connection must not give up before the driver would.
    private var longestQuery: Interval { .seconds(Int64(answerLifetime) * Self.lifetimesPerQuery) }

    private func shellSession(to name: String) -> SSHSession {
        SSHSession(to: nodes[name]?.destination ?? name, named: name, settings, launcher: Launcher.shell)
    }

    func shellAgent(on name: String) -> ShellAgent {
        let session = shells[name] ?? shellSession(to: name)
        shells[name] = session
        var agent = ShellAgent(
            shell: NodeShell(over: session, queryTimeout: answerLifetime),
            node: name,
            host: nodes[name]?.host,
            owner: owner,
            clusterConf: clusterConf
        )
        agent.generation = cman?.generation
        return agent
    }

    package func systemRecords() throws -> (any SystemRecords)? {
        guard let cman, hookRunner.plan.hasRecords, let cib = cman.cib else { return nil }
        let plan = hookRunner.plan
        let services = try RecordedService.all(
            in: plan,
            document: ClusterConfDocument(bytes: directory.content(of: cman.clusterConf), file: cman.clusterConf.name),
            cib: CIBElement(String(decoding: directory.content(of: cib), as: UTF8.self))
        )
        return SystemRecorder(
            plan: plan,
            store: RecordStore(in: directory.path),
            services: services,
            access: access(to:)
        )
    }

    package func nodeArchives() throws -> (any NodeArchives)? { try archiver() }

    func archiver() throws -> NodeArchiver {
        // Under Pacemaker, the node has left the cluster, and so has no shared storage mounted.
        var shared = ExcludedStorage()
        if let cman {
            let text = try directory.content(of: cman.clusterConf)
            shared = try ExcludedStorage(
                of: cman,
                document: ClusterConfDocument(bytes: text, file: cman.clusterConf.name)
            )
        }
        let plan = hookRunner.plan
        var archiver = NodeArchiver(plan: plan.id, in: directory.path, shared: shared, access: access(to:))
        archiver.readsOnlySystem =
            cman == nil && ShippedHooks.restoresOnlySystem(in: plan.directory(of: .restoreSystem))
        return archiver
    }

    private func access(to name: String) -> SystemRecorder.Access {
        let session = shellSession(to: name)
        let stream = NodeStream { try session.connect(NodeStream.launcher) }
        return SystemRecorder.Access(shell: shellAgent(on: name).shell, stream: stream)
    }

    private func line(_ request: AgentRequest, for name: String) throws -> [UInt8] {
        let contents = try Dictionary(request.files.map { ($0.name, try directory.content(of: $0)) }) { first, _ in
            first
        }
        var envelope = AgentProtocol.Envelope(
            request,
            owner: owner,
            node: name,
            host: nodes[name]?.host,
            contents: contents
        )
        envelope.ring.own = addresses(of: name)
        envelope.ring.peers = nodes.keys.sorted().filter { $0 != name }.map(addresses)
        envelope.answerLifetime = answerLifetime
        envelope.secrets = Secrets.knownValues
        return Array(try JSON.line(envelope).utf8)
    }

    /// Beside the bridge, a node has its old address until the driver swaps it.
    private func addresses(of name: String) -> [String] {
        let own = cman?.nodes[name]
        return (nodes[name]?.addresses ?? []) + [own?.newAddress?.host, own?.oldAddress?.host].compactMap(\.self)
    }

    /// Without `records` from the node, any of the change's commands may have run.
    private func log(_ records: [CommandRecord]?, of change: NodeChange, on node: String) throws {
        let note = "no reply: \(NodePaths.commandLog) on the node shows whether it ran"
        let unconfirmed = change.operations.map { CommandRecord(node: node, command: $0.text, status: nil, note: note) }
        for var record in records ?? unconfirmed {
            record.node = node
            try record.append(to: "\(directory.path)/\(PlanDirectory.commandLog)")
        }
    }

    package func call(_ hook: Hook, for node: UpgradePlan.Node, run: HookRun, timeout: Double, watch: () -> Void)
        -> HookResult
    {
        // The hook may reboot the node, and a dead connection takes long to notice.
        if hook != .prepare, hook != .convertData {
            sessions[node.name] = nil
            shells[node.name] = nil
        }
        let start = now
        var watched = start
        var runner = hookRunner
        runner.services = run.services
        return runner.run(hook, for: node, named: run.name, timeout: .seconds(Int64(timeout))) { line, log in
            listener(.output(line, of: hook, on: node.name, log: log, since: start, at: now))
        } meanwhile: {
            guard now - watched >= Self.watchInterval else { return }
            watch()
            watched = now
        }
    }

    package func state(ofRun run: String) -> HookRunState { hookRunner.state(ofRun: run) }

    package func consult(
        _ hook: Hook,
        about nodes: [UpgradePlan.Node],
        services: [String: [String]],
        standby: String?,
        timeout: Double
    )
        -> [HookResult]
    {
        Parallel.run(
            nodes.map { node in
                var runner = hookRunner
                runner.services = services[node.name] ?? []
                return { [runner] in runner.ask(hook, about: node, standby: standby, timeout: .seconds(Int64(timeout)))
                }
            }
        )
    }

    package func load<Record: PlanRecord>() -> Record { directory.load() }

    package func text(of file: UpgradePlan.File) -> String? {
        (try? directory.content(of: file)).map { String(decoding: $0, as: UTF8.self) }
    }

    package func store(_ record: some PlanRecord) throws { try directory.store(record: record) }

    package func save(_ step: StepStatus?) throws { try directory.save(step) }

    package func record(_ entry: JournalEntry) throws { try directory.append(entry) }

    package func save(cib: String, as name: String) throws -> String {
        try directory.write(Array(cib.utf8), as: name)
        Secrets.learn(ConfiguredSecrets.values(in: Array(cib.utf8)))
        return "\(directory.path)/\(name)"
    }

    package func report(_ event: DriverEvent) { listener(event) }

    package func note(_ exposure: Exposure?) { exposureListener(exposure) }
}

extension AgentRequest {
    /// Whether it may be sent again without a gate in between.
    fileprivate var isRepeatable: Bool {
        switch self {
        case .query, .change(.claim): true
        case .change: false
        }
    }

    /// ssh detects a dead connection itself. This timeout is for an agent that hangs.
    fileprivate var timeout: Interval {
        switch self {
        case .query(.observe): .seconds(60)
        case .change(.stop), .change(.start), .change(.removeRelay), .change(.claim): .seconds(2000)
        case .query(.testStart(let request)): .seconds(Int64(request.timeLimit) + 60)
        case .query, .change: .seconds(600)
        }
    }
}
