import ArgumentParser
import CmanConversion
import Configuration
import Glibc
import PacemakerPreflight
import Preflight
import PreflightKit
import Reporting
import UpgradeWorkstation

/// `ringbridge convert`: writes the configuration of upgraded nodes.
struct ConvertCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "convert",
        abstract: "Convert a corosync.conf to corosync 3 and knet, or a cluster.conf to Pacemaker.",
        discussion: """
            Prepares a rolling upgrade with the relay, from corosync 2 or from corosync 3 over udpu. Writes the new \
            file to standard output, and the changes, their reasons and the remaining tasks to standard error. It \
            never overwrites its input. Run it once, and copy the result to every node. A cluster that uses \
            knet needs no conversion: its file stays as it is, and its CIB is checked. See \
            \(Documentation.path("docs/reference/preflight.md")).

            For the cluster.conf of RHEL 4 to 6, it writes corosync.conf, cib.xml and the equivalent pcs commands \
            into the --output directory. The services stay stopped until you hand them over. For Pacemaker on \
            cman, it writes only corosync.conf, and checks the cluster's own CIB. See \
            \(Documentation.path("docs/upgrade/convert-cluster-conf.md")).

            Examples:
              ringbridge convert /etc/corosync/corosync.conf --output corosync3.conf
              ringbridge convert /etc/cluster/cluster.conf --release rhel-9 --output new/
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

    @Option(
        help: ArgumentHelp(
            "Check the CIB against this ID-VERSION_ID of the new /etc/os-release, such as rhel-9.",
            valueName: "release"
        )
    )
    var release: String?

    @OptionGroup var pacemaker: PacemakerOptions

    @OptionGroup var corosync: OldCorosyncOption

    @OptionGroup var bridge: BridgeRequestOptions

    @OptionGroup var conversion: ConversionOptions

    @OptionGroup var site: SiteOptions

    func run() throws {
        try MisplacedFile.refuseReport(at: old)
        // Read only once, because the input may be a pipe.
        let text = try ConfigurationFile.text(of: old)
        if ClusterConversion.applies(to: text) {
            try convertClusterConf(text)
        } else {
            try convertCorosyncConf(text)
        }
    }

    private func convertClusterConf(_ text: String) throws {
        guard !udpu, members == nil, corosync.major == nil else {
            throw ValidationError("--corosync, --udpu, --members and --old-copy apply only to a corosync.conf")
        }
        let resolved = realpath(old, nil)
        defer { free(resolved) }
        let path = resolved.map { String(cString: $0) }
        let conversion: ClusterConversion
        do {
            var request = try self.conversion.read()
            request.target = ConversionTarget(release: release)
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
        let findings = try checkTarget(of: conversion)
        let obstacles = findings.filter { $0.severity == .critical }
        // The cluster's own CIB can still be corrected, and corosync.conf does not depend on it.
        guard obstacles.isEmpty || conversion.files[.cib] == nil else {
            for obstacle in obstacles {
                StandardError.report("ringbridge: \(obstacle.sentence)")
                for detail in obstacle.details { StandardError.write("  \(detail.visible)\n") }
            }
            throw ExitCode(2)
        }
        try conversion.write(to: output, replaces: force, madeFrom: old)
        let names = conversion.files.keys.map(\.rawValue).sorted()
        let target = Self.text(of: findings)
        StandardError.write("\(conversion.report)\(target)Wrote \(Phrase.list(names)) to \(output.visible)\n")
        try Self.requireFitness(findings)
    }

    private static func text(of findings: [Finding]) -> String {
        let lines = findings.sorted { $0.severity < $1.severity }.flatMap {
            [$0.sentence] + $0.details.map { "  \($0)" }
        }
        return lines.isEmpty ? "" : "The new systems:\n" + lines.map { "  \($0.visible)\n" }.joined()
    }

    private static func requireFitness(_ findings: [Finding]) throws {
        guard findings.contains(where: { $0.severity == .critical }) else { return }
        StandardError.report("ringbridge: the CIB does not work on the new systems as it is")
        throw ExitCode(1)
    }

    private func check(_ cib: PacemakerCIB?, route: TargetChecks.Route) -> [Finding] {
        guard route != .rolling || release != nil else {
            return cib == nil ? [] : [.note(nil, "not checked: their agents", remedy: "pass --release")]
        }
        guard let cib else { return [TargetChecks.missingCIB] }
        return TargetChecks(cib, route: route).findings(for: release)
    }

    private func checkTarget(of conversion: ClusterConversion) throws -> [Finding] {
        guard let text = conversion.files[.cib] else { return check(try pacemaker.read(), route: .downtime) }
        guard pacemaker.cib == nil else {
            throw ValidationError("--cib applies only to a corosync.conf, and to a cluster.conf with fence_pcmk")
        }
        guard release != nil else { return [.note(nil, "not checked", remedy: "name them with --release")] }
        let cib = try PacemakerCIB(text: text, file: ClusterConversion.File.cib.rawValue)
        return check(cib, route: .converted)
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
        let cib = try pacemaker.read()
        let ring: OldRing
        let conversion: CorosyncConversion?
        do throws(ConfigurationError) {
            ring = try OldRing((text, old), cib: cib, stated: corosync.major)
            conversion =
                ring.usesKnet ? nil : try files.convert(ring, to: udpu ? .udpu : .knet, cib: cib, replaces: force)
        } catch {
            // The answer about the CIB does not depend on the new file.
            let route: TargetChecks.Route = Corosync1.isCause(of: error) ? .newCluster : .rolling
            if route == .newCluster || release != nil { StandardError.write(Self.text(of: check(cib, route: route))) }
            throw error
        }
        guard let conversion else { return try keep(text, of: ring, cib: cib, files: files) }
        if output == nil { try Self.print(conversion.text) }
        let findings = check(cib, route: .rolling)
        StandardError.write(conversion.report + Self.text(of: findings))
        try Self.requireFitness(findings)
    }

    /// A knet cluster keeps its file, and gets the report of `check`.
    private func keep(_ text: String, of ring: OldRing, cib: PacemakerCIB?, files: ConversionFiles) throws {
        guard !udpu, members == nil else {
            throw ValidationError("--udpu and --members do not apply, because the cluster already uses knet")
        }
        var check = try RollingCheck(ring, cib: cib)
        if let cib { check.target = try PacemakerTarget(release: release, for: cib) }
        check.release = release
        try files.keep(ring, replaces: force)
        if output == nil { try Self.print(text) }
        let report = check.check()
        StandardError.write("No conversion is needed: the cluster uses knet, so the output is the old file.\n\n")
        StandardError.write(report.text)
        if report.hasFailed { throw ExitCode(1) }
    }

    func validate() throws {
        if let release, let error = ReleaseName.error(in: release) {
            throw ValidationError("--release \(release): \(error)".visible)
        }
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
