import ArgumentParser
import Glibc
import MonitorProgram

/// `ringbridge status`: ask a running bridge.
struct StatusCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Show what a running bridge or relay sees, and the next safe step of the upgrade.",
        discussion: """
            Exit status: 0 all is well, 1 something needs attention, 2 nobody answers.

            Files:
              /run/ringbridge/*.sock  the sockets of bridges and relays
            """
    )

    @OptionGroup var program: ProgramChoice

    @Flag(help: "One JSON object.")
    var json = false

    @Flag(help: "Show it again every two seconds, until interrupted; on a terminal in place, with what has changed and the last events.")
    var watch = false

    func run() throws {
        let path = try program.socketPath
        if watch, !json, isatty(STDOUT_FILENO) == 1 { try show(path) }
        while true {
            let status = try ProgramStatus.ask(path)
            print(json ? try status.json : status.text(), terminator: "")
            fflush(nil)
            guard watch else { throw ExitCode(status.problems.isEmpty ? 0 : 1) }
            sleep(2)
        }
    }

    /// Shows the program at `path` on the terminal for as long as somebody looks.
    private func show(_ path: String) throws -> Never {
        var status: Result<ProgramStatus, any Error> = .success(try ProgramStatus.ask(path))
        var screen = StatusScreen()
        print("\u{1B}[2J", terminator: "")
        while true {
            let (width, height) = (Terminal.width, Terminal.height)
            switch status {
            case .success(let status): print(screen.frame(of: status, width: width, height: height), terminator: "")
            case .failure(let error): print(screen.frame(without: "\(error)", width: width, height: height), terminator: "")
            }
            fflush(nil)
            sleep(2)
            status = Result { try ProgramStatus.ask(path) }
        }
    }
}
