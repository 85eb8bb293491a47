import ArgumentParser
import MonitorProgram

/// `ringbridge monitor`: a bridge or relay for browsers and monitoring systems.
struct MonitorCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "monitor",
        abstract: "Serve an admin page, metrics and events of a running bridge or relay.",
        discussion: """
            Answers HTTP on this host, and changes nothing: / is a page, /metrics is for Prometheus, /events tells what happens, /healthz \
            whether the program lives. Logs to its standard error. See docs/watching.md.
            """
    )

    @OptionGroup var program: ProgramChoice

    @Option(
        help: ArgumentHelp(
            "Where to answer: 127.0.0.1:PORT, or the path of a Unix socket.",
            valueName: "address"
        )
    )
    var listen = MonitorProcess.defaultPath

    func run() throws {
        throw ExitCode(try MonitorProcess.run(asking: program.client, at: ListenAddress(listen)))
    }
}
