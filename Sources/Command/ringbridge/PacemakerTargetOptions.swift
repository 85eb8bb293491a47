import ArgumentParser
import PacemakerPreflight
import Reporting

/// The options of `check` that describe the Pacemaker of old and upgraded nodes.
struct PacemakerTargetOptions: ParsableArguments {
    @Option(
        name: .customLong("pacemaker"),
        help: ArgumentHelp(
            "The Pacemaker of upgraded nodes, e.g. 3 or 2.1.7; by default that of --release or of the new tools.",
            discussion: "For a cluster without Pacemaker, pass none.",
            valueName: "version"
        )
    )
    var version: String?

    @Option(help: ArgumentHelp("ID-VERSION_ID of the new /etc/os-release, such as rhel-9.", valueName: "release"))
    var release: String?

    @Option(
        help: ArgumentHelp(
            "The root directory of a system with the new Pacemaker, whose tools are run on the CIB.",
            discussion:
                """
                Not needed on an upgraded node. The tools run with your privileges, \
                so name only a system that you trust.
                """,
            valueName: "directory"
        ),
        completion: .directory
    )
    var newRoot: String?

    @Option(
        help: ArgumentHelp("The same for the old Pacemaker, if this host does not have it.", valueName: "directory"),
        completion: .directory
    )
    var oldRoot: String?

    /// The values of all these options.
    var given: [String?] { [version, release, newRoot, oldRoot] }

    var hasPacemaker: Bool { version != "none" }

    func validate() throws {
        if let release, let error = ReleaseName.error(in: release) {
            throw ValidationError("--release \(release): \(error)".visible)
        }
        if let version, hasPacemaker, PacemakerVersion(version) == nil {
            throw ValidationError("--pacemaker needs a version such as 3, 2.1 or 3.0.1, or none.")
        }
    }

    /// The target, with the tools that are available.
    func read(for cib: PacemakerCIB?) throws -> PacemakerTarget {
        guard let cib else {
            guard newRoot == nil, oldRoot == nil else {
                throw ValidationError("--new-root and --old-root need a CIB, and none was read. Pass one with --cib.")
            }
            return PacemakerTarget()
        }
        return try PacemakerTarget(release: release, version: version, oldRoot: oldRoot, newRoot: newRoot, for: cib)
    }
}

extension PacemakerTarget {
    /// From the values of the options.
    init(
        release: String?,
        version: String? = nil,
        oldRoot: String? = nil,
        newRoot: String? = nil,
        for cib: PacemakerCIB
    ) throws {
        try self.init(
            version: version.flatMap { PacemakerVersion($0) },
            release: release.flatMap(SystemRelease.init(named:)),
            oldRoot: oldRoot,
            newRoot: newRoot,
            for: cib
        )
    }
}
