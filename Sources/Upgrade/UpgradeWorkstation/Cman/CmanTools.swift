import Configuration
import EngineKit
import LinuxRuntime
import Reporting
import UpgradeAgent
import UpgradeDriver

/// Stands in for the agent on a node that has only a shell and stock tools. It shares the agent's lock and log.
struct CmanTools: Sendable {
    enum Request: Sendable {
        case observe
        case probe([String: String])
        case change(ShellChange)

        /// Nil for a request to the agent.
        init?(_ request: AgentRequest) {
            switch request {
            case .query(.observeCman): self = .observe
            case .query(.probeByShell(let commands)): self = .probe(commands)
            case .change(.shell(let change)): self = .change(change)
            default: return nil
            }
        }
    }

    /// rgmanager sets no limit on a stop.
    private static let changeTimeout = Interval.seconds(3600)
    private static let bootID = "cat /proc/sys/kernel/random/boot_id"

    let shell: NodeShell
    let node: String
    let host: String?
    let owner: AgentProtocol.Owner
    let clusterConf: PlannedClusterConf?
    var lockDirectory = NodePaths.lockDirectory
    var logPath = NodePaths.commandLog

    func answer(_ request: Request) -> AgentProtocol.Response {
        var log: [CommandRecord] = []
        do {
            switch request {
            case .observe: return .init(.cman(try observe()), log: log)
            case .probe(let commands):
                let results = try shell.run(Array(commands.values)).map {
                    ProbeResult(monitor: $0.status, validation: nil)
                }
                return .init(.probes(Dictionary(uniqueKeysWithValues: zip(commands.keys, results))), log: log)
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
        var answers = try shell.run([
            isBusy, "uname -n", Self.bootID, "command -v cman_tool", "command -v systemctl", "cman_tool status",
            "cman_tool nodes", "clustat -x", "cat \(NodePaths.clusterConf)",
            "grep -E '^[^ ]+ [^ ]+ gfs2? ' /proc/mounts",
            "pidof clvmd",
        ])[...]
        func output() -> String { answers.removeFirst().output }
        func succeeds() -> Bool { answers.removeFirst().status == 0 }
        var report = CmanReport()
        report.isBusy = succeeds()
        report.host = output()
        report.bootID = output()
        report.hasCmanTool = succeeds()
        report.hasSystemd = succeeds()
        report.membership = CmanStatus(output()).membership(nodes: output())
        report.services = CmanOutput.services(clustat: output())
        let file = output()
        report.file = clusterConf?.compare(file)
        report.lockUsers = CmanOutput.rows(output()).compactMap { $0.dropFirst().first }.map { "GFS at \($0)" }
        if succeeds() { report.lockUsers.append("clvmd") }
        return report
    }

    /// RHEL 4 has no flock(1), so a step records its shell and the boot.
    private var isBusy: String {
        #"read pid boot <\#(lockDirectory)/step && [ "$boot" = "$(\#(Self.bootID))" ] && kill -0 "$pid""#
    }

    private func make(_ change: ShellChange, log: inout [CommandRecord]) throws {
        let takesOver = if case .claim(let flag) = change { flag } else { false }
        try lock(takesOver: takesOver)
        for command in change.commands {
            let note = "no reply: \(logPath) on the node shows whether it ran"
            log.append(CommandRecord(node: node, command: command, status: nil, note: note))
            let script = try step(script(for: change) ?? command, loggedAs: command)
            let answer = try shell.run([script], isRepeatable: false, timeout: Self.changeTimeout)[0]
            log[log.count - 1] = CommandRecord(node: node, command: command, status: answer.status)
            guard answer.status != 0 else { continue }
            // The validation of cluster.conf quotes the file.
            let lines = answer.output.split(whereSeparator: \.isNewline).filter { !$0.contains("passw") }
            let reason = lines.isEmpty ? "" : ": \(lines.suffix(3).joined(separator: " ").suffix(400))"
            throw Obstacle(.stepFailed, "`\(command)` failed with exit status \(answer.status)\(reason)")
        }
    }

    /// Nil if the change's commands can run as they are.
    private func script(for change: ShellChange) throws -> String? {
        if case .writeAndAnnounce(let revision) = change {
            return try script(for: .write(revision, path: NodePaths.clusterConf)).map {
                "\($0) && \(revision.announcement)"
            }
        }
        guard case .write(let revision, let path) = change else { return nil }
        guard let text = try clusterConf?.text(of: revision) else {
            throw Obstacle(.stepFailed, "the plan's copy of cluster.conf cannot be read: restore it")
        }
        let target = Shell.word(path)
        let temporary = Shell.word("\(path).ringbridge-new")
        // The copy keeps the owner and the mode. printf is built in, so no process has the passwords as arguments.
        return [
            "mkdir -p \(Shell.word(FilePaths.directory(of: path)))", "umask 077",
            "{ [ ! -e \(target) ] || cp -p \(target) \(temporary); }", "printf %s \(Shell.quoted(text)) >\(temporary)",
            "sync \(temporary)", "mv -f \(temporary) \(target)", "sync \(Shell.word(FilePaths.directory(of: path)))",
        ].joined(separator: " && ")
    }

    /// The output goes to a file, so that the step survives the connection, and a daemon that it starts holds no pipe.
    private func step(_ script: String, loggedAs command: String) throws -> String {
        let fields = try JSON.line(["node": node, "command": command]).dropFirst().dropLast()
        return """
            cd /; d=\(lockDirectory); echo $$ $(\(Self.bootID)) >$d/step || exit
            rm -f $d/output; exec 4>$d/output 5<$d/output
            (\(script)) >&4 2>&4 4>&- 5<&-; s=$?
            rm -f $d/step; umask 077
            printf '{"time":%s,"status":%s,%s\\n' $(date +%s) $s \(Shell.quoted(String(fields))) >>\(logPath)
            tail -n 20 <&5; exit $s
            """
    }

    private func lock(takesOver: Bool) throws {
        let path = "\(lockDirectory)/owner.json"
        let write = "printf %s \(Shell.quoted(try JSON.line(owner))) >\(path)"
        let isHost = host.map { #"[ "$(uname -n)" = \#(Shell.quoted($0)) ]"# } ?? "true"
        let creation = "umask 077; mkdir -p \(lockDirectory); (\(takesOver ? "" : "[ -s \(path) ] || ")\(write))"
        // A step that a killed driver has left comes first.
        let claim = "\(isHost) || exit; \(creation); while \(isBusy); do sleep 1; done; cat \(path)"
        let answers = try shell.run(["uname -n", claim], timeout: Self.changeTimeout)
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
