import Applications
import ClusterTransport
import Configuration
import DaemonQueries
import EngineKit
import Glibc
import LinuxRuntime
import Masking
import PacemakerPreflight
import Reporting
import StatusQueries
import UpgradeDriver

/// `ringbridge upgrade step`: carries out the driver's requests on a node. A step that has begun is completed even if
/// the connection breaks.
package final class Agent {
    /// The operations that need the relay's module.
    package struct RelayCommands {
        var reopen: () throws -> Void
        var moveCIBAside: () throws -> Void

        package init(reopen: @escaping () throws -> Void, moveCIBAside: @escaping () throws -> Void) {
            self.reopen = reopen
            self.moveCIBAside = moveCIBAside
        }
    }

    /// The tools of SAP HANA can take most of a minute.
    private static let applicationTimeout = Interval.seconds(90)

    private let program: String
    /// The unlinked copy from which this process runs, until that is installed as `program`.
    private var source: String?
    private let relay: RelayCommands
    private let lock = NodeLock()
    private let observer = NodeObserver()

    /// `program` is the path by which the relay's units start this executable.
    package init(program: String, source: String?, relay: RelayCommands) {
        self.program = program
        self.source = source
        self.relay = relay
    }

    /// Answers requests until standard input ends.
    package func serve() throws {
        for number in [SIGHUP, SIGPIPE] { signal(number) { _ in } }
        umask(0o022)
        // The tools' output is parsed, and a CIB file in the environment would hide the live one.
        setenv("LC_ALL", "C", 1)
        for name in ["CIB_file", "CIB_shadow", "RUNTIME_DIRECTORY", "STATE_DIRECTORY"] { unsetenv(name) }
        let keepalive = try Keepalive()
        while let line = readLine() {
            keepalive.begin()
            var reply: AgentReply
            var log: CommandLog?
            do {
                guard geteuid() == 0 else {
                    throw DriverFinding(
                        .stepFailed,
                        "this needs root: log in as root, or allow sudo without a password"
                    )
                }
                let envelope = try JSON.read(AgentProtocol.Envelope.self, from: line.utf8)
                QueryDeadline.follow(envelope)
                Secrets.learn(envelope.secrets ?? [])
                switch envelope.request {
                case .query(let query): reply = try answer(query, envelope)
                case .change(let change):
                    let commands = CommandLog(node: envelope.node, path: NodePaths.commandLog)
                    log = commands
                    try make(change, envelope, log: commands)
                    reply = .done
                }
            } catch {
                reply = .failure(error as? DriverFinding ?? DriverFinding(.stepFailed, "\(error)"))
            }
            let response = try JSON.line(AgentProtocol.Response(reply, log: log?.records ?? []))
            keepalive.end()
            guard SmallFile.write("\n\(AgentProtocol.marker)\(response)".utf8, to: STDOUT_FILENO) else { return }
        }
    }

    private func answer(_ query: NodeQuery, _ envelope: AgentProtocol.Envelope) throws -> AgentReply {
        switch query {
        case .observe(let paths, let links):
            // Asked first: a step that ends meanwhile must not leave half of its effect in a report that looks settled.
            let wasBusy = lock.isBusy
            var report = try observer.report(paths: paths, withLinks: links, lifetime: envelope.answerLifetime)
            report.isBusy = wasBusy || lock.isBusy
            report.lockedBy = try lock.holder()?.driver
            return .report(report)
        case .readFile(let path): return access(path, F_OK) == 0 ? .file(try SmallFile.read(path)) : .noSuchFile
        case .observeCman, .probeByShell, .readFacts, .readDevices, .readMySQLServers, .readListeners, .probePorts,
            .readSample, .readProcesses, .readCollations:
            throw DriverFinding(.stepFailed, "the shell answers this: report this bug")
        case .probeGroups(let request):
            return .probes(try ResourceProbes.run(request, on: envelope.node, contents: envelope.contents))
        case .testStart(let request):
            let cib = try request.source.cib(among: envelope.contents)
            return .testStart(try Sandbox.run(request, cib: cib, on: envelope.node))
        case .checkRingNames(let file, let former):
            let text = String(decoding: envelope.contents[file.name] ?? [], as: UTF8.self)
            let ring = try CorosyncConf(text: text, file: file.name)
            let local = try NetworkInterface.localAddresses()
            return .faults(RingNames(ring: ring, node: envelope.node, former: former, local: Array(local)).faults)
        case .probeFencing(let running, let cib):
            let text = try cib ?? CIBTools.query()
            let probes = try FenceProbes(cib: text, on: envelope.node, running: running, isJoining: cib != nil)
            return .probes(probes.results())
        case .readMonitors: return .instances(try CIBTools.passedMonitors())
        case .readBridge: return .bridge(BridgeReport(try StatusClient.ask(NodePaths.bridgeSocket)))
        case .readCIB: return .text(try CIBTools.query())
        case .readCatalog: return .catalog(try ResourceCatalog(cib: CIBTools.query(scope: "configuration")))
        case .readStorage(let withCIB): return .storage(try NodeChecks.storage(withCIB: withCIB))
        case .readSetting(let setting): return .setting(CIBChange(setting, try CIBTools.value(of: setting)))
        case .readDefinition(let node): return .text(try CIBTools.definition(of: node))
        case .readMembers:
            return .text(try Tool.run("corosync-cmapctl") + Tool.run("corosync-quorumtool", ["-l"], accepting: 0...2))
        case .check(let old, let new, let key, let target, let order):
            let contents = envelope.contents
            let findings = try NodeChecks.check(
                old: old,
                new: new,
                key: key,
                contents: contents,
                target: target,
                order: order
            )
            return .findings(findings.map(CodableFinding.init))
        case .examine(let cib, let uninstalled):
            return .verdicts(try NodeChecks.examine(cib, as: envelope.node, uninstalled: uninstalled))
        case .probeResources(let cib): return .probes(try ResourceProbes.run(cib: cib, on: envelope.node))
        case .simulate(let script): return .simulation(try SchedulerSimulation.run(script))
        case .simulateStart(let node, let others):
            return .simulation([try SchedulerSimulation.start(on: node, without: others)])
        case .awaitIdle(let dc): return .flag(NodeObserver.awaitIdle(dc))
        case .readUnits(let names): return .units(try SystemService.read(names))
        case .readServices:
            return .services(try PacemakerCIB(text: CIBTools.query(), file: "live CIB").replicatedServices)
        case .askApplication(let service):
            return .answer(try service.application.ask(about: service, on: Self.host(named: envelope.node)))
        case .readRisks(let service, let absence):
            let host = Self.host(named: envelope.node)
            let risks = try service.application.risks(to: service, ofAbsence: absence, on: host)
            return .findings(risks.map(CodableFinding.init))
        case .readDRBD(let isExpected):
            // drbdsetup may load the module.
            let isAsked = access("/proc/drbd", F_OK) == 0 || isExpected && ClusterTool.path(of: "drbdsetup") != nil
            return .drbd(isAsked ? try DRBDResource.all(on: Self.host(named: envelope.node)) : [:])
        case .readManualStep(let service):
            return .manualStep(try service.application.manualStep(for: service, on: Self.host(named: envelope.node)))
        case .readPackages: return .packages(try PackageInventory(of: Self.packageManager()))
        case .readNeededPackages(let cib):
            return .lists(
                try PackageFiles.users(in: CIBElement(cib), on: envelope.node, manager: Self.packageManager())
            )
        case .readFilesSetAside(let seconds): return .paths(try PackageFiles.setAside(within: seconds))
        case .readStaleDatabases(let resources):
            return .lists(try Self.staleDatabases(of: resources, on: envelope.node))
        case .readHostSetup: return .hostSetup(try HostInspection.setup(ring: envelope.ring))
        case .probePort(let address, let port): return .flag(try HostInspection.isReachable(address, port: port))
        case .listen(let sources, let addresses):
            return .heard(try WireListener.listen(sources: sources, addresses: addresses))
        }
    }

    private static func packageManager() throws -> PackageManager {
        guard let manager = NodeObserver.packageManager else {
            throw DriverFinding(.stepFailed, "/etc/os-release names no known distribution")
        }
        return manager
    }

    private static func staleDatabases(of resources: [String], on node: String) throws -> [String: [String]] {
        let running = Set(resources)
        var databases: [String: [String]] = [:]
        for resource in ConfiguredResource.all(in: try CIBElement(CIBTools.query()), on: node)
        where running.contains(resource.id) {
            let kind = ApplicationKind(promotableAgent: resource.type)
            var service = ReplicatedService(kind, resource: resource.id, topLevel: resource.id)
            service.parameters = resource.parameters
            databases[resource.id] = try kind.application.staleDatabases(of: service, on: host(named: node))
        }
        return databases
    }

    private static func host(named name: String) -> ApplicationHost {
        let deadline = QueryDeadline.after(applicationTimeout)
        var host = ApplicationHost(node: name) { command in
            let answer = try ClusterTool.run(command[0], Array(command.dropFirst()), withErrors: true, until: deadline)
            return (answer.status, answer.output)
        }
        host.sleep = { usleep(UInt32($0 * 1e6)) }
        return host
    }

    private func make(_ change: NodeChange, _ envelope: AgentProtocol.Envelope, log: CommandLog) throws {
        let runner = OperationRunner(
            program: program,
            contents: envelope.contents,
            ring: envelope.ring,
            relay: relay
        )
        if case .release = change {
            return try lock.unlessForeign(to: envelope.owner) { try runner.run(change.operations, log: log) }
        }
        if let host = envelope.host, host != NodeObserver.hostName {
            let remedy = "check its address and its host name"
            throw DriverFinding(.wrongSystem, "ssh reaches \(NodeObserver.hostName), not \(host): \(remedy)")
        }
        let takesOver = if case .claim(let flag) = change { flag } else { false }
        try lock.holding(for: envelope.owner, takesOver: takesOver, log: log) {
            if let source { try log.run("write \(program)") { try ProgramFile.install(source, at: program) } }
            source = nil
            try runner.run(change.operations, log: log)
        }
    }
}
