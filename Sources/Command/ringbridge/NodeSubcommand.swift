import ArgumentParser
import ClusterServices
import Configuration
import NodeProgram
import Reporting

/// `ringbridge node`: a standalone member, with a line interface.
struct NodeSubcommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "node",
        abstract: "Run one cman or Totem member that is controlled through standard input.",
        discussion: """
            Reads commands from standard input, one per line: send PORT|GROUP NODE|all TEXT, burst COUNT PORT|GROUP \
            NODE|all PREFIX, listen PORT, join GROUP, close PORT|GROUP, probe NODE PORT, barrier NAME NODES, members, \
            quorum, expected VOTES, votes VOTES, track [off], status, kill NODE, leave [removed], start, reenable, \
            reread, quit. Writes one line per event. At the end of its input, and at SIGTERM, it leaves its cluster \
            cleanly. See \(Documentation.path("docs/reference/configuration.md")).
            """
    )

    @Option(
        help: ArgumentHelp(
            "A YAML file for one member, or an existing cluster.conf or corosync.conf.",
            valueName: "file"
        ),
        completion: .file()
    )
    var config: String

    @Option(help: ArgumentHelp("Which node of an existing cluster.conf or corosync.conf this is.", valueName: "node"))
    var name: String?

    @Option(
        help: ArgumentHelp(
            """
            The dialect of a corosync.conf (default: corosync-3), or the Totem dialect under a cluster.conf's cman \
            (default: none).
            """,
            valueName: "dialect"
        )
    )
    var dialect: String?

    @Option(
        help: ArgumentHelp(
            "Where a Totem member saves the ring id for its next start; by default $STATE_DIRECTORY, if set.",
            valueName: "directory"
        ),
        completion: .directory
    )
    var state: String?

    @Option(
        help: ArgumentHelp(
            "Report a ring's messages only in memberships that are quorate by this rule.",
            valueName: "rule"
        )
    )
    var filter: QuorumFilter.Rule?

    @Flag(
        help: ArgumentHelp(
            "State that nothing in this ring of openais or corosync 1 uses checkpoints (CKPT).",
            discussion: "Otherwise this member needs the highest id, or the others could lose their checkpoints."
        )
    )
    var withoutCheckpoints = false

    @Flag(help: "Write events as JSON lines.")
    var json = false

    @Flag(help: "Keep running when standard input ends.")
    var stay = false

    func run() throws {
        var options = NodeProcess.Options()
        options.asJSON = json
        options.stays = stay
        options.filter = filter
        let ring = try dialect.map { name in
            guard let ring = RingDialect(name: name) else {
                throw ValidationError(
                    "--dialect \(name) is unknown; use one of \(RingDialect.names.joined(separator: ", "))"
                )
            }
            return ring
        }
        var configuration = try NodeConfiguration(contentsOf: config, name: name, dialect: ring)
        if !withoutCheckpoints, let refusal = configuration.threatToCheckpoints { throw refusal }
        if let state {
            guard case .totem = configuration.side else {
                throw ValidationError("--state: a legacy member has no state to save; remove the option")
            }
            configuration.stateDirectory = state
        }
        throw ExitCode(try NodeProcess.run(configuration, options: options))
    }
}

extension QuorumFilter.Rule: ExpressibleByArgument {}
