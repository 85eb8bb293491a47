import ArgumentParser
import DemoCluster
import DemoProgram

/// `ringbridge demo`: small clusters, upgraded on this host.
struct DemoCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "demo",
        abstract: "Demonstrate the bridge, the relay and the upgrade driver with small clusters on this host.",
        discussion: """
            Upgrades a node from cman to corosync across the bridge, and a node from corosync 2 to 3 through the \
            relay. The nodes are emulated by `ringbridge node`, on the loopback interface. Then the driver of \
            `ringbridge upgrade` moves a simulated cman cluster and its services to Pacemaker. Needs no root and no \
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

    @Flag(help: "Also show each node's view, the bridge's status, the driver's steps and a Pacemaker upgrade.")
    var verbose = false

    func run() throws {
        let demonstration = try Demonstration(path: folder, ring: pair ?? .corosync3, isVerbose: verbose)
        let hasPassed = demonstration.run { if pair == nil { try demonstration.showRelayAndDriver() } }
        throw ExitCode(hasPassed ? 0 : 1)
    }
}

extension DemoRing: ExpressibleByArgument {}
