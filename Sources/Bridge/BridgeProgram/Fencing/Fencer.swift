import BridgeConfiguration
import BridgeDecisions
import BridgeStandby
import BridgeStatusAPI
import Bridging
import Configuration
import EngineKit
import LinuxRuntime
import Logging
import Reporting

/// Connects `FencingMachine` to the fence programs and the disk.
struct Fencer {
    /// The failed nodes as of the last `changes`.
    private var reported: [FencingStatus.Node] = []
    private var plan: FencePlan
    private let names: [UInt32: String]
    private var settings: FencingSettings
    private let logger: Logger
    private let file: FencingFile
    private var saved: FencingMachine.Memory?
    private var run: FenceRun?

    init(_ settings: BridgeSettings, beside state: StateFile, logger: Logger) throws(ConfigurationError) {
        plan = try Self.plan(settings, logger)
        self.logger = logger
        self.settings = settings.fencing
        names = Dictionary(uniqueKeysWithValues: settings.nodes.map { ($0.id, $0.name) })
        file = FencingFile(besideState: settings.stateFile, logger: logger)
        // On a read-only disk, the records may be those of a node that has since returned and left cleanly.
        let trustsRecords = state.writeFailure == nil
        saved = trustsRecords ? file.read(mustExist: !state.all(.ringSequence).isEmpty) : nil
        guard !trustsRecords else { return }
        logger.error("the state's disk cannot be written: fence by hand any node that is down now")
        file.save(restoredMachine(settings).memory)
    }

    /// A machine with the records of the previous process.
    func restoredMachine(_ settings: BridgeSettings) -> FencingMachine {
        FencingMachine(FencingMachine.Rules(settings, plan: plan), memory: saved)
    }

    /// Throws if fencing is enabled, but some node cannot be fenced.
    private static func plan(_ settings: BridgeSettings, _ logger: Logger) throws(ConfigurationError) -> FencePlan {
        let plan = FencePlan(settings)
        for finding in plan.findings where finding.severity == .warning { logger.warning("\(finding.sentence)") }
        let errors = plan.findings.filter { $0.severity == .critical }.map {
            ConfigurationError($0.place ?? settings.place, $0.summary, remedy: $0.remedy ?? "")
        }
        if let error = ConfigurationError(errors) { throw error }
        return plan
    }

    var status: FencingStatus {
        switch settings.method {
        case .manual: FencingStatus(method: .manual, nodes: reported)
        case .agents: FencingStatus(method: .agents, nodes: reported)
        case .hook: FencingStatus(method: .hook, nodes: reported)
        }
    }

    var writeFailure: String? { file.failure }

    func shutDown() { file.flush() }

    /// Applies reloaded settings, so that a wrong device can be corrected without the partition of a restart.
    mutating func reconfigure(_ machine: inout FencingMachine, _ new: BridgeSettings) {
        do {
            plan = try Self.plan(new, logger)
            settings = new.fencing
        } catch {
            logger.error("keeping the current fence methods: \(error)")
        }
        machine.reconfigure(FencingMachine.Rules(new, plan: plan))
    }

    /// Tells `machine` the result of a method that has ended.
    mutating func collect(for machine: inout FencingMachine, at now: Instant) {
        guard let outcome = run?.outcome, let attempt = machine.running else { return }
        log(outcome, of: attempt)
        machine.finish(succeeded: outcome == .succeeded, at: now)
        run = nil
    }

    mutating func start(_ attempt: FencingMachine.Attempt) {
        guard let calls = plan.methods[attempt.node]?[attempt.method] else { return }
        run = FenceRun(calls, node: name(attempt.node), side: attempt.side, timeout: settings.timeout)
    }

    /// The nodes whose state has changed since the last call.
    mutating func changes(in machine: FencingMachine) -> [FencingStatus.Node] {
        let previous = reported
        reported = failedNodes(of: machine)
        return reported.filter { !previous.contains($0) }
    }

    private func failedNodes(of machine: FencingMachine) -> [FencingStatus.Node] {
        machine.records.sorted { $0.key < $1.key }.compactMap { id, record in
            guard let state = machine.state(of: id) else { return nil }
            let failures = machine.failures(of: id)
            return FencingStatus.Node(id: id, name: name(id), side: record.side.name, state: state, failures: failures)
        }
    }

    mutating func save(_ memory: FencingMachine.Memory) {
        guard memory != saved || file.failure != nil else { return }
        saved = memory
        file.save(memory)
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
