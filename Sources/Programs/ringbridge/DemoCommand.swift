import ArgumentParser
import DemoProgram
import FoundationEssentials

/// `ringbridge demo`: a small cluster, upgraded on the loopback interface.
struct DemoCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "demo",
        abstract: "Show an upgrade: a legacy cluster, a Totem ring and the bridge, as processes on this host.",
        discussion: "Needs no root and no configuration, and takes less than a minute. Exit status: 0 every check passed, 1 a check failed."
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
            "Show only the bridge from a legacy cluster to this ring: \(DemoRing.allCases.map(\.rawValue).joined(separator: ", ")).",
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
