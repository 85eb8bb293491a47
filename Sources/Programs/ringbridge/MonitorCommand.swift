import ArgumentParser
import LinuxRuntime
import MonitorProgram
import Reporting

/// `ringbridge monitor`: a bridge or relay for browsers and monitoring systems.
struct MonitorCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "monitor",
        abstract: "Serve an admin page, metrics and events of a running bridge or relay.",
        discussion: """
            Serves read-only HTTP on this host: / is a status page, /metrics is for Prometheus, /events reports events, and /healthz shows \
            whether the bridge or relay is running. Logs to standard error. See \(Documentation.path("docs/monitoring.md")).
            """
    )

    @OptionGroup var program: ProgramChoice

    @Option(
        help: ArgumentHelp(
            "Where to listen: 127.0.0.1:PORT, or the path of a Unix socket.",
            valueName: "address"
        )
    )
    var listen = MonitorProcess.defaultPath

    func run() throws {
        // Pacemaker's tools need to open the shared memory of the user hacluster.
        if let warning = Privileges.files.keep() { StandardError.report("ringbridge: \(warning)") }
        throw ExitCode(try MonitorProcess.run(asking: program.client, at: ListenAddress(listen)))
    }
}
