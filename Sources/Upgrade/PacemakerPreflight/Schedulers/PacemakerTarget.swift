import Configuration
import Glibc
import LinuxRuntime
import Reporting

/// The Pacemaker that upgraded nodes get, and the old and new tools that are available.
public struct PacemakerTarget: Sendable {
    /// Nil if it is unknown.
    var version: PacemakerVersion?
    /// The release of the new systems, if it is known.
    package var release: SystemRelease?
    var old: PacemakerTools?
    var new: PacemakerTools?
    /// Why this host's tools, which are installed, cannot be used.
    var hostFailure: String?

    /// A target without tools.
    public init(version: PacemakerVersion? = nil) { self.version = version }

    /// Finds the tools in the root directories that the administrator has named, and on this host.
    package init(
        version: PacemakerVersion?,
        release: SystemRelease? = nil,
        oldRoot: String?,
        newRoot: String?,
        for cib: PacemakerCIB
    ) throws(ConfigurationError) {
        var host: PacemakerTools?
        var hostFailure: String?
        if oldRoot == nil || newRoot == nil {
            do { host = try PacemakerTools(root: nil, run: PacemakerTools.runner(root: nil)) } catch {
                hostFailure = error.isMissing ? nil : error.description
            }
        }
        let old = try oldRoot.map(Self.tools)
        let new = try newRoot.map(Self.tools)
        try self.init(version: version, release: release, running: cib.runningVersion, old: old, new: new, host: host)
        self.hostFailure = hostFailure
    }

    /// The host's tools are the old ones if they have the cluster's version, and the new ones if they are later and fit
    /// both `version` and `release`. This host may be any workstation, so its version never replaces a release's.
    init(
        version: PacemakerVersion?,
        release: SystemRelease? = nil,
        running: PacemakerVersion?,
        old: PacemakerTools?,
        new: PacemakerTools?,
        host: PacemakerTools?
    )
        throws(ConfigurationError)
    {
        if let version, let new, !version.includes(new.version) {
            throw ConfigurationError(
                ConfigurationPlace(file: new.root ?? "/"),
                "has Pacemaker \(new.version), but --pacemaker is \(version)",
                remedy: "omit --pacemaker, or pass the root directory of that version"
            )
        }
        if version == nil, let release, let new,
            PacemakerVersion(release.pacemaker)?.includes(new.version) == false || !release.mayShip(new.version)
        {
            throw ConfigurationError(
                ConfigurationPlace(file: new.root ?? "/"),
                "has Pacemaker \(new.version), which the release of --release does not ship",
                remedy: "pass the root directory of that release, or --pacemaker \(new.version) if the nodes get that"
            )
        }
        self.release = release
        self.old = old
        self.new = new
        let announced = version ?? release.flatMap { PacemakerVersion($0.pacemaker) }
        if let host, let running = running ?? old?.version {
            if host.version == running { self.old = old ?? host }
            let fitsRelease = announced?.isSeries == false || release?.mayShip(host.version) != false
            if host.version > running, announced?.includes(host.version) != false, fitsRelease {
                self.new = new ?? host
            }
        }
        self.version = (release == nil ? self.new : new)?.version ?? announced
    }

    private static func tools(in directory: String) throws(ConfigurationError) -> PacemakerTools {
        let place = ConfigurationPlace(file: directory)
        let remedy = "pass the root directory of a system with Pacemaker's command-line tools, and run `check` as root"
        guard let resolved = realpath(directory, nil) else {
            throw ConfigurationError(place, String(cString: strerror(errno)), remedy: remedy)
        }
        defer { free(resolved) }
        let path = String(cString: resolved)
        let root = path == "/" ? nil : path
        do { return try PacemakerTools(root: root, run: PacemakerTools.runner(root: root)) } catch {
            throw ConfigurationError(place, error.description, remedy: remedy)
        }
    }
}
