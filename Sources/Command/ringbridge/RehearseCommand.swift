import ArgumentParser
import BridgeConfiguration
import Configuration
import Glibc
import PacemakerPreflight
import Preflight
import Rehearsal
import Reporting

/// `ringbridge rehearse`: the whole upgrade in the simulator, with the operator's own files.
struct RehearseCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rehearse",
        abstract: "Simulate the upgrade and the rollback with your own files.",
        discussion: """
            Plans the order of the nodes, then simulates every step and the rollback, also with injected faults. Needs \
            no root, sends no packets and changes nothing. Exit status: 0 no critical finding, 1 at least one, 2 a \
            file or an argument cannot be used. See \(Documentation.path("docs/reference/preflight.md")).

            Examples:
              ringbridge rehearse --old /etc/corosync/corosync.conf --new corosync3.conf
              ringbridge rehearse --config bridge.yaml --html rehearsal.html
            """
    )

    @Option(help: ArgumentHelp("corosync.conf of the old nodes, as for `ringbridge relay`.", valueName: "file"))
    var old: String?

    @Option(help: ArgumentHelp("corosync.conf of the upgraded nodes, from `ringbridge convert`.", valueName: "file"))
    var new: String?

    @Option(help: ArgumentHelp("The bridge's bridge.yaml, instead of --old and --new.", valueName: "file"))
    var config: String?

    @OptionGroup var pacemaker: PacemakerOptions

    @OptionGroup var corosync: OldCorosyncOption

    @Option(
        help: ArgumentHelp(
            "In a two-node cluster, the node to upgrade first; by default the higher id.",
            valueName: "node"
        )
    )
    var first: String?

    @Option(
        help: ArgumentHelp(
            "The number of simulation runs, each with different faults; by default 4, or a sample above 8 nodes.",
            valueName: "count"
        )
    )
    var seeds: Int?

    @Option(help: ArgumentHelp("Repeat only the run with this seed.", valueName: "number"))
    var seed: UInt64?

    @Flag(help: "Print one JSON object.")
    var json = false

    @Option(
        name: .customLong("html"),
        help: ArgumentHelp("Also write the report, with a timeline, to this HTML file.", valueName: "file")
    )
    var page: String?

    func validate() throws {
        try UpgradeFiles.validate(old: old, new: new, config: config, forRelay: [pacemaker.cib, first, corosync.given])
        if let page { try PageFile.check(page) }
        if let seeds, !(0...10_000).contains(seeds) {
            throw ValidationError("--seeds \(seeds): give a number from 0 to 10000")
        }
    }

    func run() throws {
        let rehearsal =
            if let old, let new {
                try UpgradeRehearsal(
                    old: old,
                    new: new,
                    pacemaker: try pacemaker.read(),
                    first: first,
                    order: [],
                    corosync: corosync.major
                )
            } else {
                try UpgradeRehearsal(bridge: try BridgeSettings(contentsOf: config ?? ""))
            }
        let chosen: [UInt64]? = seed.map { [$0] } ?? seeds.map { (0..<$0).map { UInt64($0 + 1) } }
        let report =
            if let chosen {
                rehearsal.run(seeds: chosen, command: command) { Self.showProgress($0, of: $1) }
            } else {
                rehearsal.run(command: command) { Self.showProgress($0, of: $1) }
            }
        if let page { try PageFile.write(report.page, to: page, isPrivate: false) }
        print(json ? try report.json() : report.text, terminator: "")
        throw ExitCode(report.hasPassed ? 0 : 1)
    }

    /// Shows the progress only on a terminal.
    private static func showProgress(_ done: Int, of count: Int) {
        guard isatty(STDERR_FILENO) == 1 else { return }
        StandardError.write(done < count ? "\r\(done) of \(count) runs" : "\r\u{1B}[K")
    }

    /// The command line without its seeds, for the report.
    private var command: String {
        let options = [
            ("--old", old), ("--new", new), ("--config", config), ("--cib", pacemaker.cib), ("--first", first),
            ("--corosync", corosync.given),
        ]
        let words = ["ringbridge", "rehearse"] + options.flatMap { option, value in value.map { [option, $0] } ?? [] }
        return Shell.line(words)
    }
}
