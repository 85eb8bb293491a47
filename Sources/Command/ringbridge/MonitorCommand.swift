import ArgumentParser
import LinuxRuntime
import MonitorProgram
import Reporting

/// `ringbridge monitor`: serves the status to browsers and monitoring systems.
struct MonitorCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "monitor",
        abstract: "Serve the status page, metrics and events of a bridge, a relay or a cluster node.",
        discussion: """
            Serves read-only HTTP on this host: / is a status page, /status is its JSON, /metrics is for Prometheus, \
            /events streams events, and /healthz shows whether the bridge or relay is running. Logs to standard error. \
            See \(Documentation.path("docs/monitoring.md")).

            Example:
              ringbridge monitor --listen 127.0.0.1:9809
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
