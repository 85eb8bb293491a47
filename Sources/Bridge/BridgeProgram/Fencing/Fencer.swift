import BridgeConfiguration
import BridgeStatusAPI
import Bridging
import Configuration
import EngineKit
import LinuxRuntime
import Logging
import Reporting

/// Connects `FencingMachine` to the fence programs, the administrator's confirmations and the disk.
struct Fencer {
    private(set) var machine: FencingMachine
    private(set) var status: FencingStatus
    private let plan: FencePlan
    private let names: [UInt32: String]
    private let timeout: Interval
    private let logger: Logger
    private let file: FencingFile
    private var saved: FencingFile.Records
    private var confirmations: FenceConfirmation.Listener?
    private var run: FenceRun?

    /// Throws if fencing is enabled, but some node cannot be fenced.
    init(_ settings: BridgeSettings, logger: Logger) throws(ConfigurationError) {
        plan = FencePlan(settings)
        for finding in plan.findings where finding.severity == .warning { logger.warning("\(finding.sentence)") }
        let errors = plan.findings.filter { $0.severity == .critical }.map {
            ConfigurationError($0.place ?? settings.place, $0.summary, remedy: $0.remedy ?? "")
        }
        if let error = ConfigurationError(errors) { throw error }
        self.logger = logger
        names = Dictionary(uniqueKeysWithValues: settings.nodes.map { ($0.id, $0.name) })
        timeout = settings.fencing.timeout
        file = FencingFile(besideState: settings.stateFile, logger: logger)
        saved = file.read()
        machine = FencingMachine(FencingMachine.Rules(settings, plan: plan), records: saved)
        let method: FencingStatus.Method =
            switch settings.fencing.method {
            case .manual: .manual
            case .agents: .agents
            case .hook: .hook
            }
        status = FencingStatus(method: method, nodes: [])
    }

    mutating func listen(beside adminSocket: String) {
        do { confirmations = try FenceConfirmation.Listener(adminSocket: adminSocket) } catch {
            logger.warning("\(error); --confirm-fenced will not work")
        }
    }

    func shutDown() {
        confirmations?.removeSocket()
        file.flush()
    }

    /// Applies the ring's reloaded votes and timers.
    mutating func reconfigure(_ settings: BridgeSettings) { machine.rules = FencingMachine.Rules(settings, plan: plan) }

    mutating func record(_ note: BridgeNote) {
        switch note {
        case .memberUp(let member, let side): machine.memberUp(member.id, on: side)
        case .memberDown(let node, let departure, let side): machine.memberDown(node, departure, on: side)
        default: return
        }
        saveChanges()
    }

    /// Returns the nodes whose state has changed.
    mutating func advance(to now: Instant, _ evidence: FencingMachine.Evidence) -> [FencingStatus.Node] {
        for node in confirmations?.take(at: now) ?? [] { machine.confirm(node) }
        if let outcome = run?.outcome, let attempt = machine.running {
            log(outcome, of: attempt)
            machine.finish(succeeded: outcome == .succeeded, at: now)
            run = nil
        }
        if let attempt = machine.advance(to: now, evidence), let methods = plan.methods[attempt.node] {
            run = FenceRun(methods[attempt.method], node: name(attempt.node), side: attempt.side, timeout: timeout)
        }
        saveChanges()
        let previous = status.nodes
        status.nodes = failedNodes
        return status.nodes.filter { !previous.contains($0) }
    }

    private var failedNodes: [FencingStatus.Node] {
        machine.records.sorted { $0.key < $1.key }.compactMap { id, record in
            guard let state = machine.state(of: id) else { return nil }
            let failures = machine.failures(of: id)
            return FencingStatus.Node(id: id, name: name(id), side: record.side.name, state: state, failures: failures)
        }
    }

    private mutating func saveChanges() {
        guard machine.records != saved else { return }
        saved = machine.records
        file.save(saved)
    }

    private func log(_ outcome: FenceRun.Outcome, of attempt: FencingMachine.Attempt) {
        let method = "fence method \(attempt.method + 1) of \(name(attempt.node))"
        let fields = BridgeLogText.fields(node: attempt.node, side: attempt.side)
        switch outcome {
        case .succeeded: logger.notice("\(method) succeeded", metadata: fields)
        case .failed(let reason): logger.error("\(method) failed: \(reason)", metadata: fields)
        }
    }

    private func name(_ id: UInt32) -> String { names[id] ?? "node \(id)" }
}
