import ArgumentParser
import Configuration
import Glibc
import Reporting
import UpgradePreparation

/// `ringbridge convert`: a corosync.conf for corosync 3 from that of corosync 2.
struct ConvertCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "convert",
        abstract: "Make the corosync.conf for corosync 3 from that of a cluster with corosync 2.",
        discussion: """
            For clusters whose nodes are upgraded one by one. Writes the new file to the standard output, and what changed, why, and what is \
            left to do to the standard error. Run it once, and copy the result to every node. See docs/preparing.md.
            """
    )

    @Argument(help: ArgumentHelp("The corosync.conf of the nodes as they are.", valueName: "file"), completion: .file())
    var old: String

    @Option(help: ArgumentHelp("Write the new file here instead of to the standard output.", valueName: "file"), completion: .file())
    var output: String?

    @Flag(help: "Replace the files of --output and --old-copy if they are there already.")
    var force = false

    @Flag(help: "Keep transport udpu instead of changing to knet.")
    var udpu = false

    @Option(
        help: ArgumentHelp(
            "For an old file without a nodelist: what `corosync-cmapctl` prints on a node where corosync runs.",
            valueName: "file"
        ),
        completion: .file()
    )
    var members: String?

    @Option(
        help: ArgumentHelp("With --members: write the old file here with a nodelist, for `check` and the relay.", valueName: "file"),
        completion: .file()
    )
    var oldCopy: String?

    @OptionGroup var pacemaker: PacemakerOptions

    func run() throws {
        let cib = try pacemaker.read()
        var (text, file) = (try ConfigurationFile.text(of: old), old)
        if let members, let oldCopy {
            text = try CompletedConfiguration(text, file: old, running: try RunningMembers(contentsOf: members), cib: cib).text
            // First, because what is said of the conversion names its lines.
            try NewFile.write(text, to: oldCopy, replaces: force, madeFrom: old)
            file = oldCopy
        }
        let conversion = try CorosyncConversion(text, file: file, to: udpu ? .udpu : .knet, cib: cib)
        if let output {
            try NewFile.write(conversion.text, to: output, replaces: force, madeFrom: old)
        } else {
            try Self.print(conversion.text)
        }
        for kind in ConversionNote.Kind.allCases {
            let notes = conversion.notes.filter { $0.kind == kind }
            guard !notes.isEmpty else { continue }
            StandardError.write(([kind.heading] + notes.map { "  \($0)" }).joined(separator: "\n") + "\n")
        }
    }

    func validate() throws {
        guard !force || output != nil || oldCopy != nil else {
            throw ValidationError("--force replaces the file of --output, which is missing")
        }
        guard (members == nil) == (oldCopy == nil) else {
            throw ValidationError("--members and --old-copy go together: the relay reads the old file with the nodelist that it lacks")
        }
    }

    private static func print(_ text: String) throws {
        // Comments may hold anything; a file gets them as they are.
        let isShown = isatty(STDOUT_FILENO) == 1
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).map { isShown ? String($0).visible : String($0) }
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

/// What the commands before an upgrade know of Pacemaker.
struct PacemakerOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Pacemaker's cib.xml, for names and ids of nodes; by default \(PacemakerCIB.standardPath) if it can be read.",
            valueName: "file"
        ),
        completion: .file()
    )
    var cib: String?

    /// What there is; nil when the operator names none and this host has none that may be read.
    func read() throws -> PacemakerCIB? { try PacemakerCIB.named(cib) }
}
