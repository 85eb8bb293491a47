import ArgumentParser
import BridgeConfiguration
import BridgeProgram
import Configuration
import Reporting

/// `ringbridge run`: the bridge.
struct RunCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run",
        abstract: "Run the bridge, which joins a cman cluster and a corosync ring into one cluster.",
        discussion: """
            Runs on a host that reaches both the legacy cman cluster and the Totem ring. Each node gets a proxy on the \
            other side, so that both sides see the same members and votes, and exchange messages. It does not carry \
            services, the DLM or GFS. If bridge.yaml enables fencing, it fences a failed node whose side has no \
            member left. Logs to standard error. SIGTERM withdraws all proxies cleanly and \
            releases their addresses; SIGHUP reloads the configuration. Exit status: 0 it was stopped, 1 it exited \
            before all proxies were withdrawn, 2 a file or an address cannot be used. See \
            \(Documentation.path("docs/upgrade/cman-to-corosync.md")).

            Files:
              /etc/ringbridge/NAME.yaml          the configuration of the service ringbridge-bridge@NAME
              /var/lib/ringbridge/CLUSTER.state  the state that survives a crash of the bridge
              /run/ringbridge/CLUSTER.sock       the socket for `ringbridge status`

            Examples:
              ringbridge bridge --config bridge.yaml
              ringbridge bridge --config bridge.yaml --confirm-fenced node1
              systemctl enable --now ringbridge-bridge@alpha
            """,
        aliases: ["bridge"]
    )

    @Option(
        help: ArgumentHelp(
            "bridge.yaml; see \(Documentation.path("docs/reference/configuration.md")).",
            valueName: "file"
        ),
        completion: .file()
    )
    var config: String

    @Option(
        help: ArgumentHelp(
            "Tell the running bridge that you have powered this failed node off, and exit.",
            discussion: "Confirming a node that still runs can corrupt shared data.",
            valueName: "node"
        )
    )
    var confirmFenced: String?

    @Flag(help: ArgumentHelp("Shut down cleanly when standard input ends.", visibility: .hidden))
    var untilInputEnds = false

    func run() throws {
        let settings = try BridgeSettings(contentsOf: config)
        if let confirmFenced {
            return print(try FenceConfirmation.send(confirmFenced, adminSocket: settings.adminSocket))
        }
        var options = BridgeProcess.Options()
        options.stopsWithInput = untilInputEnds
        throw ExitCode(try BridgeProcess.run(settings, options: options))
    }
}
