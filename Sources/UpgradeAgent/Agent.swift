import EngineKit
import Glibc
import LinuxRuntime
import Reporting
import UpgradeEngine

/// `ringbridge upgrade step`: carries out the driver's requests on a node. A step that has begun is completed even if the connection breaks.
package final class Agent {
    /// What only the relay's module can do.
    package struct RelayCommands {
        var reopen: () throws -> Void
        var moveCIBAside: () throws -> Void

        package init(reopen: @escaping () throws -> Void, moveCIBAside: @escaping () throws -> Void) {
            (self.reopen, self.moveCIBAside) = (reopen, moveCIBAside)
        }
    }

    private let relayFiles: RelayInstallation
    private let relay: RelayCommands
    private let lock = NodeLock()
    private let observer = NodeObserver()

    /// `program` is the path by which the relay's units start this executable.
    package init(program: String, relay: RelayCommands) { (relayFiles, self.relay) = (RelayInstallation(program: program), relay) }

    /// Answers requests until standard input ends.
    package func serve() throws {
        for number in [SIGHUP, SIGPIPE] { signal(number) { _ in } }
        umask(0o022)
        // The tools' output is parsed, and a CIB file in the environment would hide the live one.
        setenv("LC_ALL", "C", 1)
        for name in ["CIB_file", "CIB_shadow", "RUNTIME_DIRECTORY", "STATE_DIRECTORY"] { unsetenv(name) }
        while let line = readLine() {
            var reply: AgentReply
            do {
                guard geteuid() == 0 else {
                    throw Obstacle(.stepFailed, "this needs root: log in as root, or allow sudo without a password")
                }
                reply = try answer(try JSON.read(AgentProtocol.Envelope.self, from: line.utf8))
            } catch {
                reply = AgentReply(failure: error as? Obstacle ?? Obstacle(.stepFailed, "\(error)"))
            }
            guard SmallFile.write(Array("\n\(AgentProtocol.marker)\(try JSON.line(reply))".utf8), to: STDOUT_FILENO) else { return }
        }
    }

    private func answer(_ envelope: AgentProtocol.Envelope) throws -> AgentReply {
        guard envelope.request.changesSomething else { return try read(envelope) }
        if case .release = envelope.request {
            try lock.release(for: envelope.owner)
            return AgentReply()
        }
        if let host = envelope.host, host != NodeObserver.hostName {
            throw Obstacle(.wrongSystem, "ssh reaches \(NodeObserver.hostName), not \(host): check its address and its host name")
        }
        var takesOver = false
        if case .claim(let flag) = envelope.request { takesOver = flag }
        try lock.holding(for: envelope.owner, takesOver: takesOver) { try change(envelope) }
        return AgentReply()
    }

    private func read(_ envelope: AgentProtocol.Envelope) throws -> AgentReply {
        var reply = AgentReply()
        switch envelope.request {
        case .observe(let paths, let links):
            // Asked first: a step that ends meanwhile must not leave half of its effect in a report that looks settled.
            let wasBusy = lock.isBusy
            reply.report = try observer.report(paths: paths, withLinks: links)
            reply.report?.isBusy = wasBusy || lock.isBusy
        case .readFile(let path): reply.bytes = access(path, F_OK) == 0 ? try SmallFile.read(path) : nil
        case .readCIB: reply.text = try CIBTools.query()
        case .readSetting(let setting): reply.text = try CIBTools.value(of: setting)
        case .readDefinition(let node): reply.text = try CIBTools.definition(of: node)
        case .readMembers: reply.text = try Tool.run("corosync-cmapctl") + Tool.run("corosync-quorumtool", ["-l"], accepting: 0...2)
        case .check(let old, let new, let key, let pacemaker):
            let findings = try NodeChecks.check(old: old, new: new, key: key, contents: envelope.contents, pacemaker: pacemaker)
            reply.checks = findings.map(AgentReply.Check.init)
        case .examine(let cib): reply.checks = try NodeChecks.examine(cib).map(AgentReply.Check.init)
        case .simulateStandby(let node): reply.instances = try NodeChecks.simulateStandby(of: node)
        case .listen(let sources, let addresses): reply.heard = try WireListener.listen(sources: sources, addresses: addresses)
        default: break
        }
        return reply
    }

    private func change(_ envelope: AgentProtocol.Envelope) throws {
        func write(_ files: [Rollout.File]) throws {
            // Keys first: a corosync that starts in between must find the one that its file names.
            for file in files.filter(\.isSecret) + files.filter({ !$0.isSecret }) {
                guard let bytes = envelope.contents[file.name] else { throw Obstacle(.stepFailed, "\(file.name) was not sent") }
                try NodeFiles.write(bytes, to: file.path, mode: file.isSecret ? 0o400 : 0o644)
            }
        }
        switch envelope.request {
        case .change(let change): try CIBTools.make(change)
        case .stop: try Systemd.stopStack()
        case .write(let files): try write(files)
        case .install(let files, let enabled, let ports):
            try write(files)
            if let ports { try relayFiles.install(ports: ports) }
            try Systemd.unmaskStack()
            try Systemd.control("enable", enabled)
        case .start(let units): for unit in units { try Systemd.control("start", [unit]) }
        case .enable(let units): try Systemd.control("enable", units)
        case .suspendCopying(let isSuspended): try Systemd.suspend(.csync2, isSuspended)
        case .setCIBAside: try relay.moveCIBAside()
        case .reload: try Tool.repeatWhileRingChanges { try Tool.run("corosync-cfgtool", ["-R"]) }
        case .renumber(let node, let id, let definition): try CIBTools.renumber(node, to: id, definition: definition)
        case .reopen: try relay.reopen()
        case .removeDropIns: try relayFiles.removeDropIns()
        case .removeRelay(let ports): try relayFiles.remove(ports: ports)
        case .delete(let paths): for path in paths { try NodeFiles.remove(path) }
        case .deleteRecordings: try relayFiles.deleteRecordings()
        default: break
        }
    }
}

/// Runs a tool of the node, whose failure is that of the step.
enum Tool {
    /// corosync refuses requests while a ring forms, as it does just after a node has left. This waits for about a minute.
    static func repeatWhileRingChanges(pause: UInt32 = 500_000, _ request: () throws -> Void) throws {
        for _ in 0..<120 {
            do {
                return try request()
            } catch let refusal as Obstacle where refusal.text.contains("CS_ERR_TRY_AGAIN") {
                usleep(pause)
            }
        }
        try request()
    }

    /// Returns its output. With `isParsed`, that lacks its errors.
    @discardableResult
    static func run(
        _ name: String,
        _ arguments: [String] = [],
        accepting accepted: some Sequence<Int32> = [0],
        isParsed: Bool = false,
        seconds: Int64 = 120
    ) throws -> String {
        let deadline = MonotonicClock.now() + .seconds(seconds)
        let answer = try ClusterTool.run(name, arguments, withErrors: !isParsed, limit: AgentProtocol.lineLimit / 2, until: deadline)
        guard !accepted.contains(answer.status) else { return answer.output }
        let command = ([name] + arguments.filter { !$0.hasPrefix("--xml-text") }).joined(separator: " ")
        let output = isParsed ? "" : answer.output.split(whereSeparator: \.isNewline).suffix(3).joined(separator: " ").prefix(400)
        throw Obstacle(.stepFailed, "`\(command)` failed with exit status \(answer.status)\(output.isEmpty ? "" : ": \(output)")")
    }
}
