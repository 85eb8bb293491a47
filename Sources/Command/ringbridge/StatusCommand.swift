import ArgumentParser
import BridgePreflight
import BridgeStatusAPI
import Configuration
import Glibc
import MonitorProgram
import Reporting
import StatusAPI
import StatusQueries

/// `ringbridge status`: the state of the cluster, and the next step.
struct StatusCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Show the state of the cluster, and the next safe step of the upgrade.",
        discussion: """
            Queries the local bridge or gateway, or the relay together with corosync, Pacemaker, SBD and the DLM, and \
            answers within 3 s. A value that it cannot get is shown as unknown. With --cluster, it also works on a \
            node without a relay. Exit status: 0 the next step is safe now, 1 something needs attention or is unknown, \
            2 no bridge or relay answers. See \(Documentation.path("docs/monitoring.md")).

            Files:
              /run/ringbridge/*.sock  the sockets of bridges, relays and gateways

            Examples:
              ringbridge status --watch
              ringbridge status --cluster --json
            """
    )

    @OptionGroup var program: ProgramChoice

    @Option(
        help: ArgumentHelp(
            "With a bridge, check the services in this copy of Pacemaker's CIB; by default ask the local Pacemaker.",
            valueName: "file"
        ),
        completion: .file()
    )
    var cib: String?

    @Flag(help: "Print one JSON object.")
    var json = false

    @Flag(help: "Refresh every two seconds. On a terminal, redraw in place and show changes and recent events.")
    var watch = false

    func run() throws {
        let client = try program.client
        if watch, !json, isatty(STDOUT_FILENO) == 1 { try show(client) }
        while true {
            let status = try ask(client)
            print(json ? try status.json : status.text(), terminator: "")
            fflush(nil)
            guard watch else { throw ExitCode(status.problems.isEmpty ? 0 : 1) }
            sleep(2)
        }
    }

    private func ask(_ client: StatusClient) throws -> ProgramStatus {
        let status = try client.ask()
        guard case .bridge(var document) = status else {
            guard cib == nil else { throw ValidationError("--cib applies only to a bridge: drop it") }
            return status
        }
        try document.checkServices(cibFile: cib)
        return .bridge(document)
    }

    /// Redraws the status on the terminal until interrupted.
    private func show(_ client: StatusClient) throws -> Never {
        var status: Result<ProgramStatus, any Error> = .success(try ask(client))
        var screen = StatusScreen()
        print("\u{1B}[2J", terminator: "")
        while true {
            let width = Terminal.width
            let height = Terminal.height
            switch status {
            case .success(let status): print(screen.frame(of: status, width: width, height: height), terminator: "")
            case .failure(let error):
                print(screen.frame(without: "\(error)", width: width, height: height), terminator: "")
            }
            fflush(nil)
            sleep(2)
            status = Result { try ask(client) }
        }
    }
}
