import Captures
import ClusterTransport
import EngineKit
import FoundationEssentials
import LinuxRuntime

/// Upgrades of small clusters: across the bridge and through a relay, as processes on the loopback interface, and by
/// the driver, on models. Everything that is claimed is checked.
public final class Demonstration {
    /// A check has failed.
    struct Failure: Error, CustomStringConvertible {
        var description: String
    }

    let executable: String
    let site: LoopbackSite
    let files: DemoFiles
    package var console: DemoConsole
    var nodes: [DemoNode] = []
    /// The relay or the bridge.
    var joiner: ChildProcess?
    var traffic = DemoTraffic()
    private let start = MonotonicClock.now()

    /// Prepares a demonstration in the directory `path`, or in a new one. This executable must play each `DemoRole`.
    public init(path: String?, ring: DemoRing = .corosync3, isVerbose: Bool = false) throws {
        executable = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        site = try LoopbackSite()
        files = try DemoFiles(path: path, site: site, ring: ring)
        console = DemoConsole(isVerbose: isVerbose)
    }

    /// Shows the bridge, and then the further parts. Returns whether all checks passed.
    public func run(furtherParts: () throws -> Void) -> Bool {
        defer { describeFiles() }
        do {
            introduce()
            try upgradeAcrossBridge()
            try furtherParts()
            console.write("\nPASS  all checks passed, \(elapsed) s")
            return true
        } catch {
            killProcesses()
            console.revealDetails()
            console.write("\nFAIL  \(error.fileErrorReason)")
            return false
        }
    }

    package func check(_ fault: String?) throws {
        if let fault { throw Failure(description: fault) }
    }

    var elapsed: String {
        let tenths = (MonotonicClock.now() - start).milliseconds / 100
        return "\(tenths / 10).\(tenths % 10)"
    }

    private func introduce() {
        console.write(
            """
            Ringbridge upgrades a cluster one node at a time. This demo checks each result, and --verbose shows more.
            No kernel cman, corosync or Pacemaker runs here. No packet leaves this host, and nothing needs root.
            """
        )
        console.write("\nfiles    \(files.path)", .detail)
    }

    private func describeFiles() {
        console.write(
            """
            The configurations, the logs (*.log) and each node's events (*.events) are beside the bridge's capture:
                ringbridge decode \(files.path("demo.pcap"))
            """
        )
    }
}
