import ArgumentParser
import BridgeProgram
import Configuration
import RelayProgram
import StatusAPI

/// Which bridge or relay of this host is asked.
struct ProgramChoice: ParsableArguments {
    @Option(help: ArgumentHelp("The bridge's configuration, which names its socket.", valueName: "file"), completion: .file())
    var config: String?

    @Option(
        help: ArgumentHelp("The socket of a bridge or relay; without it and --config the only one in /run/ringbridge.", valueName: "path"),
        completion: .file()
    )
    var socket: String?

    /// The Unix socket of the program.
    var socketPath: String {
        get throws { try socket ?? config.map { try BridgeSettings(contentsOf: $0).adminSocket } ?? Self.onlySocket() }
    }

    private static func onlySocket() throws -> String {
        do {
            return try StatusClient.onlySocket()
        } catch {
            throw NoAnswer(at: nil, cause: "\(error)") ?? error
        }
    }
}
