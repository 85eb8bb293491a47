import ArgumentParser
import DemoProgram
import FoundationEssentials

/// `ringbridge demo`: a small cluster, upgraded on the loopback interface.
struct DemoCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "demo",
        abstract: "Demonstrate the bridge and the relay with small clusters on this host.",
        discussion: """
            Upgrades a node from cman to corosync across the bridge, and a node from corosync 2 to 3 through the \
            relay. The nodes are emulated by `ringbridge node`, on the loopback interface. Needs no root and no \
            configuration, and takes less than a minute. Exit status: 0 every check passed, 1 a check failed.
            """
    )

    @Option(
        help: ArgumentHelp(
            "The directory for configurations, logs and the capture; by default a new temporary directory.",
            valueName: "path"
        ),
        completion: .directory
    )
    var folder: String?

    @Option(
        help: ArgumentHelp(
            "Show only the bridge, from cman to this kind of ring.",
            valueName: "ring"
        )
    )
    var pair: DemoRing?

    func run() throws {
        let executable = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        let demonstration = try Demonstration(path: folder, executable: executable, ring: pair)
        throw ExitCode(demonstration.run() ? 0 : 1)
    }
}

extension DemoRing: ExpressibleByArgument {}
