import ArgumentParser
import BridgeProgram
import Configuration

/// `ringbridge run`: the bridge.
struct RunCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run",
        abstract: "Run the bridge.",
        discussion: """
            Gives every native member of one side a proxy on the other. Logs to its standard error. SIGTERM withdraws all \
            proxies in order and gives the addresses back; SIGHUP has it read its files again. Exit status: 0 it was stopped, 1 it ended \
            before all was withdrawn, 2 a file or an address cannot be used. See docs/operating.md.

            Files:
              /etc/ringbridge/NAME.yaml          the file of the service ringbridge-bridge@NAME
              /var/lib/ringbridge/CLUSTER.state  what survives a crash of the bridge
              /run/ringbridge/CLUSTER.sock       where `ringbridge status` asks
            """,
        aliases: ["bridge"]
    )

    @Option(help: ArgumentHelp("bridge.yaml; see docs/configuration.md.", valueName: "file"), completion: .file())
    var config: String

    @Flag(help: ArgumentHelp("Stop in order when the standard input ends.", visibility: .hidden))
    var untilInputEnds = false

    func run() throws {
        var options = BridgeProcess.Options()
        options.stopsWithInput = untilInputEnds
        throw ExitCode(try BridgeProcess.run(try BridgeSettings(contentsOf: config), options: options))
    }
}
