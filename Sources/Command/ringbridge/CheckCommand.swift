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
            Checks the two corosync.conf files and Pacemaker's configuration for an upgrade with the relay, or \
            bridge.yaml for one with the bridge. Run it as root on a node before the first one is upgraded, or \
            with --config on the bridge's host before the bridge starts. \
            It changes nothing, and sends no packets without --network. Exit status: 0 \
            the upgrade can begin, 1 a check failed, 2 a file or an argument cannot be used. See \
            \(Documentation.path("docs/reference/preflight.md")).

            Examples:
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
        try UpgradeFiles.validate(old: old, new: new, config: config, forRelay: target.given)
    }

    func run() throws {
        let report = if let old, let new { try checkRelay(old, new) } else { try checkBridge(config ?? "") }
        print(json ? try report.json() : report.text, terminator: "")
        throw ExitCode(report.hasFailed ? 1 : 0)
    }

    private func checkRelay(_ old: String, _ new: String) throws -> UpgradeReport {
        let cib = try pacemaker.read()
        var plan = try PreflightInput(old: old, new: new, pacemaker: cib, first: first)
        plan.pacemakerTarget = try target.read(for: cib)
        plan.release = target.release
        var report = plan.check()
        // If the relay rejects the files, the checks have already reported why.
        guard let settings = plan.relay else { return report }
        if network { report.results += NetworkSurvey.run(settings) }
        return report
    }

    private func checkBridge(_ config: String) throws -> UpgradeReport {
        let settings = try BridgeSettings(contentsOf: config)
        let hosts = HostChecks(settings)
        let first = first ?? hosts.firstNode
        if let first, !settings.nodes.contains(where: { $0.name == first }) {
            throw ValidationError("--first: \(settings.clusterConf.place.file) has no node \(first)".visible)
        }
        var report = UpgradeReport(bridge: settings)
        report.results += hosts.findings
        report.addServices(of: settings, cib: try pacemaker.cib.map(BridgedCIB.init(contentsOf:)), first: first)
        report.results += HandoverSchedule.findings(
            for: settings,
            order: UpgradeReport.order(of: settings, first: first)
        )
        if network { report.results += BridgeSurvey.run(settings) }
        return report
    }
}
