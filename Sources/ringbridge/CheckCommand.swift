import ArgumentParser
import BridgeProgram
import Configuration
import PacemakerPreflight
import UpgradePreparation
import UpgradeSurvey

/// `ringbridge check`: whether an upgrade can begin.
struct CheckCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check",
        abstract: "Look for what would stop an upgrade half way.",
        discussion: """
            Run it as root before the first node is upgraded: on a node, or with --config on the bridge's host. It changes nothing, and \
            talks to nobody without --network. Exit status: 0 the upgrade can begin, 1 a check failed, 2 a file or an argument cannot be \
            used. See docs/preparing.md.
            """
    )

    @Option(help: ArgumentHelp("The corosync.conf of the nodes as they are.", valueName: "file"), completion: .file())
    var old: String?

    @Option(help: ArgumentHelp("The corosync.conf of upgraded nodes, from `ringbridge convert`.", valueName: "file"), completion: .file())
    var new: String?

    @Option(help: ArgumentHelp("In place of both: bridge.yaml, as `ringbridge run` takes it.", valueName: "file"), completion: .file())
    var config: String?

    @OptionGroup var pacemaker: PacemakerOptions

    @OptionGroup var target: PacemakerTargetOptions

    @Option(help: ArgumentHelp("Of two nodes the one that is upgraded first; by default the one with the higher id.", valueName: "node"))
    var first: String?

    @Flag(
        help: ArgumentHelp(
            "Ask the other nodes too: who has which address, what firewalls let through, clocks.",
            discussion: "Takes a few seconds, and says nothing to any program there."
        )
    )
    var network = false

    @Flag(help: "One JSON object.")
    var json = false

    func validate() throws {
        try UpgradeFiles.validate(old: old, new: new, config: config, forRelay: [pacemaker.cib, first] + target.given)
    }

    func run() throws {
        let report = if let old, let new { try checkRelay(old, new) } else { try checkBridge(config ?? "") }
        print(json ? try report.json() : report.text, terminator: "")
        throw ExitCode(report.hasFailed ? 1 : 0)
    }

    private func checkRelay(_ old: String, _ new: String) throws -> UpgradeReport {
        let cib = try pacemaker.read()
        var plan = try UpgradePlan(old: old, new: new, pacemaker: cib, first: first)
        plan.pacemakerTarget = try target.read(for: cib)
        var report = plan.check()
        // What the relay does not take is told by the checks already.
        guard let settings = plan.relay else { return report }
        if network { report.results += NetworkSurvey.run(settings) }
        return report
    }

    private func checkBridge(_ config: String) throws -> UpgradeReport {
        let settings = try BridgeSettings(contentsOf: config)
        var report = UpgradeReport(bridge: settings)
        if network { report.results += BridgeSurvey.run(settings) }
        return report
    }
}
