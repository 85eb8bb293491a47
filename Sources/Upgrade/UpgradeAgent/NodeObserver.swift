import ClusterTransport
import DaemonQueries
import EngineKit
import Glibc
import LinuxRuntime
import Masking
import RelayStatusAPI
import StatusQueries
import Synchronization
import UpgradeDriver
import UpgradeModel
import WireFormat

/// Asks a node's system and daemons for its report.
final class NodeObserver {
    /// Keeps the tools' full output, of which `DaemonQuery` reads only a part.
    private final class Outputs: Sendable {
        let byTool = Mutex<[String: String]>([:])
    }

    /// For how many resources a report searches the log.
    private static let explainedResources = 8

    /// The version output of each program, with the identity of its file.
    private var versions: [String: (file: [Int], text: String)] = [:]

    /// The daemons' tools get two thirds of `lifetime`, the seconds for which the driver accepts the report.
    func report(paths: [String], withLinks: Bool, lifetime: Double) throws -> NodeReport {
        var report = NodeReport()
        report.system = system()
        report.clock = Double(WallClock.now()) / 1e9
        report.units = try Systemd.states()
        report.addresses = try NetworkInterface.localAddresses().map(\.description).sorted()
        for path in paths { report.digests[path] = (try? SmallFile.read(path)).map(AgentProtocol.digest) }
        guard report.system.corosync != nil else {
            if report[.corosync].isActive {
                let cause = "`corosync -v` gives no version"
                report.observed.corosync = .unknown(cause)
                report.observed.pacemaker = .unknown(cause)
            }
            return report
        }
        let outputs = Outputs()
        let deadline = MonotonicClock.now() + .milliseconds(Int64(lifetime * 1000) * 2 / 3)
        let query = DaemonQuery { (name, arguments, withErrors) throws(ClusterTool.Failure) in
            let answer = try Keepalive.running(name) { () throws(ClusterTool.Failure) in
                guard name == "crmadmin" else {
                    return try ClusterTool.run(name, arguments, withErrors: withErrors, until: deadline)
                }
                return try Self.askDC(arguments, timeout: .milliseconds(Int64(lifetime * 100)), until: deadline)
            }
            outputs.byTool.withLock { $0[name] = answer.output }
            return answer
        }
        note(try StatusClient(nil, needsNoRelay: true).ask(observe: query.observe), in: &report)
        let printed = outputs.byTool.withLock { $0 }
        // The journal would keep a version against which no DC counts as newer.
        if report.observed.pacemaker.value != nil, report.system.featureSet == nil {
            report.observed.pacemaker = .unknown("`pacemakerd --features` gives no feature set")
        }
        if report.observed.pacemaker.value != nil {
            report.instances = try ToolOutput.instances(crmMon: printed["crm_mon"] ?? "")
            let status = try CIBElement(printed["crm_mon"] ?? "")
            report.pendingActions = PendingAction.list(in: status)
            report.enabledResources = Self.enabledResources(in: status)
            report.dcVersion = Self.dcVersion(in: status)
            report.fencings = FencingHistory.latest(in: status)
            noteCauses(from: status, in: &report)
            let isDC =
                status.first { $0.name == "current_dc" }?["id"] == report.observed.corosync.value?.node.map(String.init)
            // Most gates need no history, so a report without it is still of use.
            if isDC { report.operations = try? ResourceOperation.history().map(TransitionLog(.read()).dating) }
            if isDC, report.observed.pacemaker.value?.failures.isEmpty == false {
                report.failCounts = try? CIBTools.failCounts()
            }
        }
        report.ringID = ToolOutput.ringID(quorumtool: printed["corosync-quorumtool"] ?? "")
        let runsCorosync2 = printed["corosync-cmapctl"]?.contains("runtime.totem.pg.") == true
        if withLinks, !runsCorosync2, let own = report.observed.corosync.value?.node {
            let statistics = try Tool.run("corosync-cmapctl", ["-m", "stats", "stats."], isParsed: true, seconds: 10)
            // A ring without knet has these keys too.
            guard statistics.contains("stats.srp.") else { throw Tool.unreadable("corosync-cmapctl -m stats") }
            report.links = ToolOutput.links(statistics: statistics, besides: own)
        }
        return report
    }

    /// crmadmin goes on waiting for a DC that has left the ring, and the driver would learn of that loss too late.
    /// A DC that is still a member may only be slow, so each attempt gets twice as long.
    private static func askDC(_ arguments: [String], timeout: Interval, until deadline: Instant)
        throws(ClusterTool.Failure) -> ClusterTool.Answer
    {
        var timeout = timeout
        while true {
            let end = min(deadline, MonotonicClock.now() + timeout)
            timeout = timeout + timeout
            do { return try ClusterTool.run("crmadmin", arguments, withErrors: true, until: end) } catch {
                guard (end..<deadline).contains(MonotonicClock.now()) else { throw error }
                let partition = try ClusterTool.run("crm_node", ["--partition"], withErrors: false, until: deadline)
                let members = partition.output.split(whereSeparator: \.isWhitespace)
                guard members.contains(where: { arguments.contains("--status=\($0)") }) else { throw error }
            }
        }
    }

    /// `status` is the XML of crm_mon.
    private func noteCauses(from status: CIBElement, in report: inout NodeReport) {
        let reasons = AgentMessages.exitReasons(in: status).mapValues(Secrets.masked)
        if !reasons.isEmpty { report.exitReasons = reasons }
        let id = report.observed.corosync.value?.node.map(String.init)
        guard let own = status.descendants("node").first(where: { $0["id"] == id })?["name"] else { return }
        let keys = status.descendants("failure").filter { $0["node"] == own }.compactMap { $0["op_key"] }
        // RESOURCE_ACTION_INTERVAL
        let failed = keys.map {
            $0.split(separator: "_", omittingEmptySubsequences: false).dropLast(2).joined(separator: "_")
        }
        let starting = report.pendingActions.filter { $0.kind == .starting && $0.node == own }.map(\.resource)
        guard !failed.isEmpty || !starting.isEmpty else { return }
        let log = DetailLog.read()
        let errors = Set(failed + starting).sorted().prefix(Self.explainedResources).compactMap { resource in
            AgentMessages.lastError(of: resource, in: log.lines(with: resource)).map { (resource, Secrets.masked($0)) }
        }
        report.agentErrors = Dictionary(uniqueKeysWithValues: errors)
    }

    private func note(_ status: ProgramStatus, in report: inout NodeReport) {
        var problems: [Problem] = []
        switch status {
        case .bridge: report.observed = ClusterObservation(corosync: .unknown("a bridge answers at the relay's socket"))
        case .gateway:
            report.observed = ClusterObservation(corosync: .unknown("a gateway answers at the relay's socket"))
        case .node(let node):
            report.observed = node.observed
            problems = zip(node.problemKinds, node.problems).map(Problem.init)
        case .relay(let relay):
            report.observed = relay.observed ?? report.observed
            problems = zip(relay.problemKinds ?? [], relay.problems).map(Problem.init)
            let isBypassed = relay.progress == .aside && relay.unrecorded.isEmpty
            report.relay = NodeReport.Relay(isBypassed: isBypassed, isCommitted: relay.completion == .committed)
        }
        report.relayProblems = problems.filter { $0.kind == .relay || $0.kind == .guard }.map { DriverFinding($0) }
    }

    /// Whether the DC has become idle within eight seconds. That takes one small process at a time. A failure or a
    /// lost node ends the wait, because it may call for a retreat, and so does a DC that does not answer.
    static func awaitIdle(_ dc: String) -> Bool {
        let period: UInt32 = 700_000
        let end = MonotonicClock.now() + .seconds(8)
        repeat {
            usleep(period)
            let deadline = MonotonicClock.now() + .seconds(2)
            let answer = try? ClusterTool.run("crmadmin", ["--status=\(dc)"], withErrors: true, until: deadline)
            guard let answer, answer.status == 0 else { return false }
            if answer.output.contains("S_IDLE") { return true }
        } while MonotonicClock.now() < end && (try? CIBTools.showsTrouble()) == false
        return false
    }

    /// From the XML of crm_mon, without the build that follows the numbers.
    static func dcVersion(in status: CIBElement) -> String? {
        let version = status.first { $0.name == "current_dc" }?["version"]
        return version.map { String($0.prefix { $0.isNumber || $0 == "." }) }
    }

    /// From the XML of crm_mon.
    static func enabledResources(in status: CIBElement) -> Set<String> {
        let enabled = status.descendants("resource").filter { $0["target_role"]?.lowercased() != "stopped" }
        return Set(enabled.compactMap { $0["id"].map { String($0.prefix { $0 != ":" }) } })
    }

    static var hostName: String {
        var names = utsname()
        uname(&names)
        return withUnsafeBytes(of: names.nodename) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
    }

    private static var osRelease: String {
        NodeFiles.text(of: "/etc/os-release") ?? NodeFiles.text(of: "/usr/lib/os-release") ?? ""
    }

    static var sbdConfiguration: String {
        NodeFiles.text(of: "/etc/sysconfig/sbd") ?? NodeFiles.text(of: "/etc/default/sbd") ?? ""
    }

    static var packageManager: PackageManager? {
        let release = osRelease
        return PackageManager(distributions: ["ID", "ID_LIKE"].flatMap { NodeFiles.words(of: $0, in: release) })
    }

    private func system() -> NodeReport.System {
        var system = NodeReport.System()
        system.host = Self.hostName
        system.bootID = NodeFiles.text(of: "/proc/sys/kernel/random/boot_id")?.filter { !$0.isWhitespace } ?? ""
        let release = Self.osRelease
        system.packageManager = Self.packageManager
        system.release = ["ID", "VERSION_ID"].compactMap { NodeFiles.variable($0, in: release) }.joined(separator: "-")
        (system.corosync, system.corosyncFeatures) = ToolOutput.corosyncVersion(version(of: "corosync", "-v"))
        (system.pacemaker, system.featureSet) = ToolOutput.pacemakerVersion(version(of: "pacemakerd", "--features"))
        system.sbdDevice = NodeFiles.variable("SBD_DEVICE", in: Self.sbdConfiguration).flatMap { $0.isEmpty ? nil : $0 }
        return system
    }

    /// The program is run again only if its file has been replaced.
    private func version(of program: String, _ option: String) -> String {
        var status = stat()
        guard let path = ClusterTool.path(of: program), stat(path, &status) == 0 else { return "" }
        let file = [Int(truncatingIfNeeded: status.st_ino), Int(status.st_ctim.tv_sec), Int(status.st_ctim.tv_nsec)]
        if let known = versions[program], known.file == file { return known.text }
        guard let text = try? Tool.run(program, [option], isParsed: true, seconds: 10) else { return "" }
        if !text.isEmpty { versions[program] = (file, text) }
        return text
    }
}
