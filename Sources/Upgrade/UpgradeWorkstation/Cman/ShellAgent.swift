import CmanConversion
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
        case probe([String: String])
        case facts(ServiceStorage)
        case devices(DeviceQuery)
        case mysqlServers
        case listeners(mounts: [String])
        case ports([PortTarget])
        case change(ShellChange)

        /// Nil for a request to the agent.
        init?(_ request: AgentRequest) {
            switch request {
            case .query(.observeCman): self = .observe
            case .query(.probeByShell(let commands)): self = .probe(commands)
            case .query(.readFacts(let storage)): self = .facts(storage)
            case .query(.readDevices(let query)): self = .devices(query)
            case .query(.readMySQLServers): self = .mysqlServers
            case .query(.readListeners(let mounts)): self = .listeners(mounts: mounts)
            case .query(.probePorts(let targets)): self = .ports(targets)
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
            case .probe(let commands):
                let results = try shell.ask(
                    commands.map { ShellCommand(LegacyService.script(ofProbe: $1), text: "the probe of \($0)") }
                ).map {
                    ProbeResult(monitor: $0.status, validation: nil)
                }
                return .init(.probes(Dictionary(uniqueKeysWithValues: zip(commands.keys, results))), log: log)
            case .facts(let storage):
                return .init(.facts(ServiceFacts(of: storage, answers: try shell.ask(storage.queries))), log: log)
            case .devices(let query): return .init(.devices(try devices(query)), log: log)
            case .mysqlServers: return .init(.text(try shell.ask([MySQLServers.query])[0].output), log: log)
            case .listeners(let mounts): return .init(.listeners(try shell.listeners(mounts: mounts)), log: log)
            case .ports(let targets): return .init(.rounds(try shell.probe(targets, from: node)), log: log)
            case .change(let change):
                try make(change, log: &log)
                return .init(.done, log: log)
            }
        } catch {
            return .init(.failure(error as? Obstacle ?? Obstacle(.stepFailed, "\(error)")), log: log)
        }
    }

    func observe() throws(Obstacle) -> CmanReport {
        // The first is whether a step runs: one that ends meanwhile must not leave a report that looks settled.
        let answers = try shell.ask([ShellCommand(isBusy, text: "kill -0")] + CmanReport.queries(for: generation))
        var report = CmanReport(answers: answers.dropFirst()) { clusterConf?.compare($0) }
        report.isBusy = answers[0].status == 0
        return report
    }

    func inspect() throws(Obstacle) -> CmanHost { CmanHost(try observe(), answers: try shell.ask(CmanHost.queries)) }

    private func devices(_ query: DeviceQuery) throws(Obstacle) -> DeviceReport {
        let answer = try shell.ask([query.command])[0]
        guard answer.status == 0, let report = DeviceReport(answer.output) else {
            throw Obstacle(Problem(.unknown, "not checked: which devices it uses (\(answer.lastLines)): fix that"))
        }
        return report
    }

    /// RHEL 4 has no flock(1), so a step records its shell and the boot.
    private var isBusy: String {
        #"read pid boot <\#(lockDirectory)/step && [ "$boot" = "$(\#(CmanReport.bootIDScript))" ] && kill -0 "$pid""#
    }

    private func make(_ change: ShellChange, log: inout [CommandRecord]) throws {
        let takesOver = if case .claim(let flag) = change { flag } else { false }
        try lock(takesOver: takesOver)
        for command in change.commands(content: try change.revision.map(content) ?? []) {
            let note = "no reply: \(logPath) on the node shows whether it ran"
            log.append(CommandRecord(node: node, command: command.text, status: nil, note: note))
            let answer = try shell.run([step(command)], isRepeatable: false, timeout: Self.changeTimeout)[0]
            log[log.count - 1] = CommandRecord(node: node, command: command.text, status: answer.status)
            guard answer.status != 0 else { continue }
            let reason = answer.lastLines.isEmpty ? "" : ": \(answer.lastLines)"
            throw Obstacle(.stepFailed, "`\(command.text)` failed with exit status \(answer.status)\(reason)")
        }
    }

    private func content(of revision: ClusterConfRevision) throws -> [UInt8] {
        guard let clusterConf else {
            throw Obstacle(.stepFailed, "the plan's copy of cluster.conf cannot be read: restore it")
        }
        return try clusterConf.bytes(of: revision)
    }

    /// The output goes to a file, so that the step survives the connection, and a daemon that it starts holds no pipe.
    private func step(_ command: ShellCommand) throws -> ShellCommand {
        let fields = try JSON.line(["node": node, "command": command.text]).dropFirst().dropLast()
        let script = """
            cd /; d=\(lockDirectory); echo $$ $(\(CmanReport.bootIDScript)) >$d/step || exit
            rm -f $d/output; exec 4>$d/output 5<$d/output
            (\(command.script)) >&4 2>&4 4>&- 5<&-; s=$?
            rm -f $d/step; umask 077
            printf '{"time":%s,"status":%s,%s\\n' $(date +%s) $s \(Shell.quoted(String(fields))) >>\(logPath)
            tail -n 20 <&5; exit $s
            """
        return ShellCommand(script, text: command.text)
    }

    private func lock(takesOver: Bool) throws {
        let path = "\(lockDirectory)/owner.json"
        let write = "printf %s \(Shell.quoted(try JSON.line(owner))) >\(path)"
        let isHost = host.map { #"[ "$(uname -n)" = \#(Shell.quoted($0)) ]"# } ?? "true"
        let creation = "umask 077; mkdir -p \(lockDirectory); (\(takesOver ? "" : "[ -s \(path) ] || ")\(write))"
        // A step that a killed driver has left comes first.
        let claim = "\(isHost) || exit; \(creation); while \(isBusy); do sleep 1; done; cat \(path)"
        let commands = [ShellCommand("uname -n"), ShellCommand(claim, text: "wait # for an earlier step")]
        let answers = try shell.run(commands, isRepeatable: true, timeout: Self.changeTimeout)
        if let host, answers[0].output != host {
            throw Obstacle(
                .wrongSystem,
                "ssh reaches \(answers[0].output), not \(host): check its address and its host name"
            )
        }
        guard let holder = try? JSON.read(AgentProtocol.Owner.self, from: answers[1].output.utf8) else {
            throw Obstacle(.stepFailed, "\(path) cannot be written: check its file system, or pass --take-over")
        }
        guard holder.driver == owner.driver else {
            throw Obstacle(.locked, "is being upgraded by another plan, at \(holder.driver)")
        }
    }
}
