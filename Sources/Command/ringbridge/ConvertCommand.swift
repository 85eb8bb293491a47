import ArgumentParser
import CmanConversion
import Configuration
import Glibc
import PacemakerPreflight
import Preflight
import Reporting

/// `ringbridge convert`: writes the configuration of upgraded nodes.
struct ConvertCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "convert",
        abstract: "Convert a corosync.conf to corosync 3 and knet, or a cluster.conf to Pacemaker.",
        discussion: """
            Prepares a rolling upgrade with the relay, from corosync 2 or from corosync 3 over udpu. Writes the new \
            file to standard output, and the changes, their reasons and the remaining tasks to standard error. It \
            never overwrites its input. Run it once, and copy the result to every node. It assumes corosync 2's \
            defaults, so a corosync 3 file must set token and secauth. See \
            \(Documentation.path("docs/reference/preflight.md")).

            For the cluster.conf of RHEL 4 to 6, it writes corosync.conf, cib.xml and the equivalent pcs commands \
            into the --output directory. The services stay stopped until you hand them over. See \
            \(Documentation.path("docs/upgrade/convert-cluster-conf.md")).

            Examples:
              ringbridge convert /etc/corosync/corosync.conf --output corosync3.conf
              ringbridge convert /etc/cluster/cluster.conf --output new/
            """
    )

    @Argument(
        help: ArgumentHelp("The current corosync.conf or cluster.conf of the nodes.", valueName: "file"),
        completion: .file()
    )
    var old: String

    @Option(
        help: ArgumentHelp(
            "Write the new file here instead of to standard output. For a cluster.conf, name a directory.",
            valueName: "path"
        ),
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

    @OptionGroup var bridge: BridgeRequestOptions

    @OptionGroup var conversion: ConversionOptions

    @OptionGroup var site: SiteOptions

    func run() throws {
        // Read only once, because the input may be a pipe.
        let text = try ConfigurationFile.text(of: old)
        if ClusterConversion.applies(to: text) {
            try convertClusterConf(text)
        } else {
            try convertCorosyncConf(text)
        }
    }

    private func convertClusterConf(_ text: String) throws {
        guard !udpu, members == nil, pacemaker.cib == nil else {
            throw ValidationError("--udpu, --members, --old-copy and --cib apply only to a corosync.conf")
        }
        let resolved = realpath(old, nil)
        defer { free(resolved) }
        let path = resolved.map { String(cString: $0) }
        let conversion: ClusterConversion
        do {
            var request = try self.conversion.read()
            try site.add(to: &request)
            conversion = try ClusterConversion(
                text: text,
                file: old,
                absolutePath: path,
                bridge: bridge.read(),
                request: request
            )
        } catch let error as ConfigurationError {
            // Its description would list only the first few.
            for obstacle in error.all { StandardError.report("ringbridge: \(obstacle)") }
            throw ExitCode(2)
        }
        guard let output else {
            throw ValidationError("a cluster.conf becomes several files; name a directory with --output")
        }
        try conversion.write(to: output, replaces: force, madeFrom: old)
        let names = conversion.files.keys.map(\.rawValue).sorted()
        StandardError.write("\(conversion.report)Wrote \(Phrase.list(names)) to \(output.visible)\n")
    }

    private func convertCorosyncConf(_ text: String) throws {
        guard bridge.isEmpty else {
            throw ValidationError("--new-address, --old-address and --first apply only to a cluster.conf")
        }
        guard self.conversion.isEmpty, site.isEmpty else {
            throw ValidationError(
                "--wrap, --fencing, --fstab, --shared-vg, --dual-primary, --cluster-name and --qdevice "
                    + "apply only to a cluster.conf"
            )
        }
        let files = ConversionFiles(
            old: old,
            members: members,
            cib: pacemaker.cib ?? PacemakerCIB.standardPath,
            oldCopy: oldCopy,
            output: output
        )
        let conversion = try files.convert(text, to: udpu ? .udpu : .knet, cib: try pacemaker.read(), replaces: force)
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
