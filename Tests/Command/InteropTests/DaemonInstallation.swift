import Foundation
import Laboratory
import LaboratorySupport

/// Where the real daemons of a ring are: this machine's corosync 3, a corosync or openais under a prefix, or the
/// corosync of a Debian root.
struct DaemonInstallation: Sendable {
    /// Generations of daemons, by the first number of their versions.
    enum Dialect: Int, Sendable, Comparable {
        case openais080, corosync1, corosync2, corosync3

        /// What `ringbridge node --dialect` calls it.
        var name: String { self == .openais080 ? "openais-0.80" : "corosync-\(rawValue)" }

        static func < (one: Dialect, other: Dialect) -> Bool { one.rawValue < other.rawValue }
    }

    /// The corosync 3 of this machine.
    static let system = DaemonInstallation(hostSystem: .init(), dialect: .corosync3)

    /// The daemons that rings are tested with: this machine's, or those in the directory that RINGBRIDGE_DAEMON names.
    /// That is the `--prefix` or `PREFIX` that they were configured with, or the root of a system. Nil if the directory
    /// has no daemon.
    static let ofRings: DaemonInstallation? = {
        guard let name = ProcessInfo.processInfo.environment["RINGBRIDGE_DAEMON"] else { return system }
        let folder = URL(fileURLWithPath: name).path
        if FileManager.default.isExecutableFile(atPath: folder + "/sbin/aisexec") {
            return DaemonInstallation(hostSystem: .init(prefix: folder), dialect: .openais080)
        }
        let isRoot = FileManager.default.fileExists(atPath: folder + "/usr/bin/env")
        let corosync =
            isRoot
            ? ["chroot", folder, "/usr/sbin/corosync"]
            : ["env", "LD_LIBRARY_PATH=\(folder)/lib", folder + "/sbin/corosync"]
        // Corosync Cluster Engine, version '2.4.6'
        guard
            let version = (try? run(corosync + ["-v"]))?.split(separator: "'").dropFirst().first?.first?
                .wholeNumberValue
        else {
            return nil
        }
        return Dialect(rawValue: version).map {
            DaemonInstallation(hostSystem: isRoot ? .init(root: folder) : .init(prefix: folder), dialect: $0)
        }
    }()

    /// The system that a host boots to run these daemons.
    let hostSystem: Laboratory.System
    let dialect: Dialect
    /// Whether cman runs above the daemon and configures it.
    var runsCman = false

    /// Whether cman is installed too, as a service of the daemon.
    var hasCman: Bool {
        hostSystem.prefix.map { FileManager.default.fileExists(atPath: $0 + "/libexec/lcrso/service_cman.lcrso") }
            ?? false
    }

    /// The name of its configuration file.
    var configurationFile: String { runsCman ? "cluster.conf" : "corosync.conf" }

    /// The daemon in the foreground.
    var daemon: [String] { command(dialect == .openais080 ? "aisexec" : "corosync") + ["-f"] }

    /// The log line that shows that clients can connect.
    var readySign: String {
        switch dialect {
        case .openais080: "Publishing socket for client connections"
        case .corosync1: "closed process group service"
        case .corosync2, .corosync3: "server name: cpg"
        }
    }

    /// How to call one of its programs on a host.
    func command(_ program: String) -> [String] {
        // Use the full path, so that a program missing from the prefix is not silently replaced by this machine's.
        hostSystem.prefix.map { ["env", "LD_LIBRARY_PATH=\(libraries($0))", "\($0)/sbin/\(program)"] } ?? [program]
    }

    /// The C compiler flags for its libcpg.
    var compilerFlags: [String] {
        guard let folder = hostSystem.prefix else { return [] }
        let libraries = libraries(folder)
        // corosync 1's libraries depend on each other, which works with RPATH but not with RUNPATH.
        let flags = ["-I\(folder)/include", "-L\(libraries)", "-Wl,--disable-new-dtags,-rpath,\(libraries)"]
        return dialect == .openais080 ? flags + ["-DOPENAIS"] : flags
    }

    private func libraries(_ folder: String) -> String { folder + (dialect == .openais080 ? "/lib/openais" : "/lib") }
}
