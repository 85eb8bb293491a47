import CmanTools
import EngineKit
import Reporting
import UpgradeAgent
import UpgradeDriver
import UpgradeModel

/// Stands in for the agent on a node that has only a shell and stock tools. It shares the agent's lock and log.
struct ShellAgent: Sendable {
    enum Request: Sendable {
        case observe
        case probe([String: ShellProbe])
        case facts(ServiceStorage)
        case devices(DeviceQuery)
        case processes(ProcessQuery)
        case mysqlServers
        case collations(CollationQuery)
        case listeners(mounts: [String])
        case ports([PortTarget])
        case sample(StorageSample)
        case change(ShellChange)

        /// Nil for a request to the agent.
        init?(_ request: AgentRequest) {
            switch request {
            case .query(.observeCman): self = .observe
            case .query(.probeByShell(let commands)): self = .probe(commands)
            case .query(.readFacts(let storage)): self = .facts(storage)
            case .query(.readDevices(let query)): self = .devices(query)
            case .query(.readProcesses(let query)): self = .processes(query)
            case .query(.readMySQLServers): self = .mysqlServers
            case .query(.readCollations(let query)): self = .collations(query)
            case .query(.readListeners(let mounts)): self = .listeners(mounts: mounts)
            case .query(.probePorts(let targets)): self = .ports(targets)
            case .query(.readSample(let query)): self = .sample(query)
            case .change(.shell(let change)): self = .change(change)
            default: return nil
            }
        }
    }

    /// rgmanager sets no limit on a stop.
    private static let changeTimeout = Interval.seconds(3600)

    let shell: NodeShell
    let node: String
    let host: String?
    let owner: AgentProtocol.Owner
    let clusterConf: PlannedClusterConf?
    var generation: CmanGeneration?
    var lockDirectory = NodePaths.lockDirectory
    var logPath = NodePaths.commandLog

    func answer(_ request: Request) -> AgentProtocol.Response {
        var log: [CommandRecord] = []
        do {
            switch request {
            case .observe: return .init(.cman(try observe()), log: log)
            case .probe(let probes):
                let commands = probes.map { $1.completeCommand(text: "the probe of \($0)") }
                let answers = try shell.ask(commands).map(\.verdict)
                return .init(.answers(Dictionary(uniqueKeysWithValues: zip(probes.keys, answers))), log: log)
            case .facts(let storage):
                return .init(.facts(ServiceFacts(of: storage, answers: try shell.ask(storage.queries))), log: log)
            case .devices(let query): return .init(.devices(try devices(query)), log: log)
            case .processes(let query): return .init(.processes(try shell.processes(query)), log: log)
            case .mysqlServers: return .init(.text(try shell.ask([MySQLServers.query])[0].output), log: log)
            case .collations(let query): return .init(.collations(try shell.collations(query)), log: log)
            case .listeners(let mounts): return .init(.listeners(try shell.listeners(mounts: mounts)), log: log)
            case .ports(let targets): return .init(.rounds(try shell.probe(targets, from: node)), log: log)
            case .sample(let query): return .init(.text(try sample(query)), log: log)
            case .change(let change):
                try make(change, log: &log)
                return .init(.done, log: log)
            }
        } catch {
            return .init(.failure(error as? DriverFinding ?? DriverFinding(.stepFailed, "\(error)")), log: log)
        }
    }

    func observe() throws(DriverFinding) -> CmanReport {
        // The first is whether a step runs: one that ends meanwhile must not leave a report that looks settled.
        let isBusy = ShellCommand(.survey, ["step_runs", lockDirectory], text: "kill -0")
        return try shell.read("the state of cman", [isBusy] + CmanReport.queries(for: generation)) { answers in
            var report = try CmanReport(of: generation, answers: answers.dropFirst()) { clusterConf?.compare($0) }
            report.isBusy = try answers[0].holds()
            return report
        }
    }

    /// The generation decides what the report needs.
    func inspect() throws(DriverFinding) -> CmanHost {
        var host = try shell.read("its setup of cman", CmanHost.queries) { try CmanHost(answers: $0) }
        var agent = self
        agent.generation = host.generation
        host.report = try agent.observe()
        return host
    }

    private func devices(_ query: DeviceQuery) throws(DriverFinding) -> DeviceReport {
        let answer = try shell.ask([query.command])[0]
        guard answer.status == 0, let report = DeviceReport(answer.output) else {
            throw DriverFinding(Problem(.unknown, "not checked: which devices it uses (\(answer.reason)): fix that"))
        }
        return report
    }

    private func sample(_ query: StorageSample) throws(DriverFinding) -> String {
        let answer = try shell.ask([query.command])[0]
        if let archive = StorageSample.archive(in: answer) { return archive }
        // The output of a success is the service's data, which no message may quote.
        let cause = answer.status == 0 ? "the sample is incomplete" : answer.reason
        throw DriverFinding(.stepFailed, "its storage cannot be sampled (\(cause))")
    }

    private func make(_ change: ShellChange, log: inout [CommandRecord]) throws {
        let takesOver = if case .claim(let flag) = change { flag } else { false }
        try lock(takesOver: takesOver)
        for command in change.commands(content: try change.revision.map(content) ?? []) {
            let note = "no reply: \(logPath) on the node shows whether it ran"
            log.append(CommandRecord(node: node, command: command.text, status: nil, note: note))
            let answer = try runToEnd([step(command)], isRepeatable: false)[0]
            log[log.count - 1] = CommandRecord(node: node, command: command.text, status: answer.status)
            guard answer.status != 0 else { continue }
            let reason = answer.reason.isEmpty ? "" : ": \(answer.reason)"
            throw DriverFinding(.stepFailed, "`\(command.text)` failed with exit status \(answer.status)\(reason)")
        }
    }

    private func runToEnd(_ commands: [ShellCommand], isRepeatable: Bool) throws -> [ShellAnswer] {
        do { return try shell.run(commands, isRepeatable: isRepeatable, timeout: Self.changeTimeout) } catch {
            // The connection advises --query-timeout, which does not apply to a change.
            guard error.isOf(problem: .unknown), let command = commands.last else { throw error }
            let remedy = "find out on that node what it waits for, and repeat the command once it has ended"
            throw DriverFinding(Problem(.unknown, "`\(command.text)` still runs after an hour: \(remedy)"))
        }
    }

    private func content(of revision: ClusterConfRevision) throws -> [UInt8] {
        guard let clusterConf else {
            throw DriverFinding(.stepFailed, "the plan's copy of cluster.conf cannot be read: restore it")
        }
        return try clusterConf.bytes(of: revision)
    }

    private func step(_ command: ShellCommand) throws -> ShellCommand {
        let fields = try JSON.line(["node": node, "command": command.text]).dropFirst().dropLast()
        let call = ["run_step", lockDirectory, logPath, String(fields), command.script]
        var step = ShellCommand(.steps, call, text: command.text)
        step.libraries += command.libraries
        return step
    }

    private func lock(takesOver: Bool) throws {
        let path = "\(lockDirectory)/owner.json"
        let call = ["claim", lockDirectory, try JSON.line(owner), "\(takesOver)", host ?? ""]
        let commands = [CmanReport.hostQuery, ShellCommand(.steps, call, text: "wait # for an earlier step")]
        let answers = try runToEnd(commands, isRepeatable: true)
        let name = try answers[0].listing()
        if let host, name != host {
            throw DriverFinding(.wrongSystem, "ssh reaches \(name), not \(host): check its address and its host name")
        }
        let record = try answers[1].listing()
        guard let holder = try? JSON.read(AgentProtocol.Owner.self, from: record.utf8) else {
            throw DriverFinding(.stepFailed, "\(path) cannot be written: check its file system, or pass --take-over")
        }
        guard holder.driver == owner.driver else {
            throw DriverFinding(.locked, "is being upgraded by another plan, at \(holder.driver)")
        }
    }
}
