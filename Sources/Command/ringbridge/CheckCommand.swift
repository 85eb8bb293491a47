import ArgumentParser
import BridgeConfiguration
import BridgePreflight
import BridgeProgram
import CmanConversion
import Configuration
import PacemakerPreflight
import Preflight
import PreflightKit
import Reporting

/// `ringbridge check`: the preflight checks.
struct CheckCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check",
        abstract: "Run the preflight checks for a rolling upgrade.",
        discussion: """
            Checks corosync.conf and Pacemaker's configuration against a release. With --old and --new, it \
            also checks the two corosync.conf files of an upgrade with the relay: run that as root on a node before \
            the first one is upgraded. With --config, it checks bridge.yaml before the bridge starts. \
            It changes nothing, and sends no packets without --network. Exit status: 0 \
            the upgrade can begin, 1 a check failed, 2 a file or an argument cannot be used, 3 no check failed, \
            but something was not checked. See \
            \(Documentation.path("docs/reference/preflight.md")).

            Examples:
              ringbridge check --old corosync.conf --cib cib.xml --release rhel-9
              ringbridge check --old corosync.conf --pacemaker none --release debian-13
              ringbridge check --old /etc/corosync/corosync.conf --new corosync3.conf
              ringbridge check --config bridge.yaml --cib cib.xml --network
            """
    )

    @Option(help: ArgumentHelp("The current corosync.conf of the nodes.", valueName: "file"), completion: .file())
    var old: String?

    @Option(
        help: ArgumentHelp("The corosync.conf of upgraded nodes, from `ringbridge convert`.", valueName: "file"),
        completion: .file()
    )
    var new: String?

    @Option(
        help: ArgumentHelp("The bridge's bridge.yaml, instead of --old and --new.", valueName: "file"),
        completion: .file()
    )
    var config: String?

    @OptionGroup var pacemaker: PacemakerOptions

    @OptionGroup var target: PacemakerTargetOptions

    @OptionGroup var corosync: OldCorosyncOption

    @Option(
        help: ArgumentHelp(
            "With two nodes, or with --config and --cib, the node to upgrade first; by default the highest id.",
            valueName: "node"
        )
    )
    var first: String?

    @Flag(
        help: ArgumentHelp(
            "Also probe the other nodes for address conflicts, blocked ports and clock skew.",
            discussion: "Takes a few seconds (13 s with --config), and does not disturb the running cluster."
        )
    )
    var network = false

    @Flag(help: "Print one JSON object.")
    var json = false

    func validate() throws {
        guard target.hasPacemaker || old != nil && pacemaker.cib == nil else {
            throw ValidationError("--pacemaker none needs --old, and excludes --cib")
        }
        guard keepsConfiguration else {
            return try UpgradeFiles.validate(
                old: old,
                new: new,
                config: config,
                forRelay: target.given + [corosync.given],
                alternative: "; if corosync.conf stays as it is, pass --release with --old, --cib or both"
            )
        }
        if let old { try MisplacedFile.refuse(at: old) }
        guard !network else { throw ValidationError("--network needs --old and --new, or --config") }
    }

    /// Whether the options describe an upgrade with neither the relay nor the bridge.
    private var keepsConfiguration: Bool {
        new == nil && config == nil && ([pacemaker.cib] + target.given).contains { $0 != nil }
    }

    func run() throws {
        let report =
            if keepsConfiguration {
                try checkRolling()
            } else if let old, let new {
                try checkRelay(old, new)
            } else {
                try checkBridge(config ?? "")
            }
        print(json ? try report.json() : report.text, terminator: "")
        throw ExitCode(report.exitStatus)
    }

    /// A workstation can have a CIB of its own.
    private func readCIB() throws -> PacemakerCIB? { target.hasPacemaker ? try pacemaker.read() : nil }

    private func checkRolling() throws -> UpgradeReport {
        let cib = try readCIB()
        guard cib != nil || old != nil else {
            throw ValidationError("no CIB can be read on this host: pass one with --cib, or corosync.conf with --old")
        }
        let file = try old.map { (text: try ConfigurationFile.text(of: $0), path: $0) }
        var check = try RollingCheck(OldRing(file, cib: cib, stated: corosync.major), cib: cib, first: first)
        check.target = try target.read(for: cib)
        check.release = target.release
        check.hasPacemaker = target.hasPacemaker
        return check.check()
    }

    private func checkRelay(_ old: String, _ new: String) throws -> UpgradeReport {
        let cib = try readCIB()
        var plan = try PreflightInput(
            old: old,
            new: new,
            pacemaker: cib,
            first: first,
            isRehearsal: false,
            corosync: corosync.major
        )
        plan.pacemakerTarget = try target.read(for: cib)
        plan.release = target.release
        plan.hasPacemaker = target.hasPacemaker
        var report = plan.check()
        guard network else { return report }
        let skipped = Finding(.notice, about: "network", "not checked, because no relay would run with these files")
        report.results += plan.relay.map(NetworkSurvey.run) ?? [skipped.omitting(.unchecked("the network"))]
        return report
    }

    private func checkBridge(_ config: String) throws -> UpgradeReport {
        func read() throws -> BridgeSettings { try BridgeSettings(contentsOf: config) }
        // --network belongs on the bridge's host, which must have the key.
        let (settings, absentKeys) = network ? (try read(), []) : try AbsentKeys.tolerating(read)
        let hosts = HostChecks(settings)
        let first = first ?? hosts.firstNode
        if let first, !settings.nodes.contains(where: { $0.name == first }) {
            throw ValidationError("--first: \(settings.clusterConf.place.file) has no node \(first)".visible)
        }
        var report = UpgradeReport(bridge: settings)
        report.results += absentKeys + hosts.findings
        report.addServices(of: settings, cib: try pacemaker.cib.map(BridgedCIB.init(contentsOf:)), first: first)
        report.results += HandoverSchedule.findings(
            for: settings,
            order: UpgradeReport.order(of: settings, first: first)
        )
        if network { report.results += BridgeSurvey.run(settings) }
        return report
    }
}
