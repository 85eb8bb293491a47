import ArgumentParser
import Configuration
import Glibc
import PacemakerPreflight
import Preflight
import Reporting

/// `ringbridge convert`: writes the corosync.conf of upgraded nodes.
struct ConvertCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "convert",
        abstract: "Convert a corosync.conf from corosync 2 to 3, or from udpu to knet.",
        discussion: """
            Prepares a rolling upgrade with the relay, from corosync 2 or from corosync 3 over udpu. Writes the new \
            file to standard output, and the changes, their reasons and the remaining tasks to standard error. It \
            never overwrites its input. Run it once, and copy the result to every node. It assumes corosync 2's \
            defaults, so a corosync 3 file must set token and secauth. See \
            \(Documentation.path("docs/reference/preflight.md")).

            Example:
              ringbridge convert /etc/corosync/corosync.conf --output corosync3.conf
            """
    )

    @Argument(help: ArgumentHelp("The current corosync.conf of the nodes.", valueName: "file"), completion: .file())
    var old: String

    @Option(
        help: ArgumentHelp("Write the new file here instead of to standard output.", valueName: "file"),
        completion: .file()
    )
    var output: String?

    @Flag(help: "Overwrite existing --output and --old-copy files.")
    var force = false

    @Flag(help: "Keep transport udpu instead of changing to knet.")
    var udpu = false

    @Option(
        help: ArgumentHelp(
            "For an old file without a nodelist: the output of `corosync-cmapctl` from a running node.",
            valueName: "file"
        ),
        completion: .file()
    )
    var members: String?

    @Option(
        help: ArgumentHelp(
            "With --members: write the old file here with a nodelist, for `check` and the relay.",
            valueName: "file"
        ),
        completion: .file()
    )
    var oldCopy: String?

    @OptionGroup var pacemaker: PacemakerOptions

    func run() throws {
        let files = ConversionFiles(
            old: old,
            members: members,
            cib: pacemaker.cib ?? PacemakerCIB.standardPath,
            oldCopy: oldCopy,
            output: output
        )
        let conversion = try files.convert(to: udpu ? .udpu : .knet, cib: try pacemaker.read(), replaces: force)
        if output == nil { try Self.print(conversion.text) }
        StandardError.write(conversion.report)
    }

    func validate() throws {
        guard !force || output != nil || oldCopy != nil else {
            throw ValidationError("--force needs --output or --old-copy")
        }
        guard (members == nil) == (oldCopy == nil) else {
            throw ValidationError(
                """
                --members and --old-copy must be given together: the relay needs a copy of the old file with a nodelist
                """
            )
        }
    }

    private static func print(_ text: String) throws {
        // Comments may contain control characters, which are escaped only for a terminal.
        let isTerminal = isatty(STDOUT_FILENO) == 1
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).map {
            isTerminal ? String($0).visible : String($0)
        }
        Swift.print(lines.joined(separator: "\n"), terminator: "")
        guard fflush(nil) == 0 else {
            throw ConfigurationError(
                ConfigurationPlace(file: "standard output"),
                "cannot be written: \(String(cString: strerror(errno)))",
                remedy: "check the free space"
            )
        }
    }
}

/// The source of Pacemaker's CIB for `convert`, `check` and `rehearse`.
struct PacemakerOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Pacemaker's CIB as a file; by default the live CIB, or else \(PacemakerCIB.standardPath).",
            valueName: "file"
        ),
        completion: .file()
    )
    var cib: String?

    /// Returns nil if --cib is not given and this host has no readable CIB.
    func read() throws -> PacemakerCIB? { try PacemakerCIB.named(cib) }
}
