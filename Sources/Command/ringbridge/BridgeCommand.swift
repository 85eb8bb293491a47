import ArgumentParser
import BridgeConfiguration
import BridgeProgram
import Configuration
import Reporting

/// `ringbridge bridge`. Released units call it `run`.
struct BridgeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "bridge",
        abstract: "Run the bridge, which joins a kernel cman cluster and a corosync ring into one cluster.",
        discussion: """
            Runs on an upgraded node, or on another host that reaches both sides. Each node gets a proxy on the \
            other side, so that both sides see the same members and votes, and exchange messages. It does not carry \
            services, the DLM or GFS. If bridge.yaml enables fencing, it fences a failed node whose side has no \
            member left. Logs to standard error. SIGTERM hands over to a standby that is ready, or else \
            withdraws all proxies cleanly and \
            releases their addresses; SIGHUP reloads the configuration. Exit status: 0 it was stopped, 1 it exited \
            before all proxies were withdrawn, or its disk is full or faulty, 2 a file or an address cannot be used. See \
            \(Documentation.path("docs/upgrade/bridge.md")).

            Files:
              /etc/ringbridge/NAME.yaml          the configuration of the service ringbridge-bridge@NAME
              /var/lib/ringbridge/CLUSTER.state  the state that survives a crash of the bridge
              /run/ringbridge/CLUSTER.sock       the socket for `ringbridge status`

            Examples:
              ringbridge bridge --config bridge.yaml
              ringbridge bridge --config bridge.yaml --confirm-fenced node1
              ringbridge bridge --config bridge.yaml --hand-over
              ringbridge bridge --config bridge.yaml --restart
              systemctl enable --now ringbridge-bridge@alpha
            """,
        aliases: ["run"]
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

    @Flag(help: "Tell the running bridge to swap roles with its standby, and exit.")
    var handOver = false

    @Flag(help: "Tell the running bridge to restart without losing votes or messages, and exit.")
    var restart = false

    @Flag(help: "With --restart: go on although the ring's groups are too large for a restart without a gap.")
    var allowGap = false

    @Flag(help: ArgumentHelp("Shut down cleanly when standard input ends.", visibility: .hidden))
    var untilInputEnds = false

    @Flag(help: ArgumentHelp("Leave the next step to `ringbridge upgrade`.", visibility: .hidden))
    var driven = false

    func validate() throws {
        if handOver, confirmFenced != nil { throw ValidationError("give either --hand-over or --confirm-fenced") }
        if allowGap, !restart { throw ValidationError("give --allow-gap only with --restart") }
        if restart, handOver || confirmFenced != nil {
            throw ValidationError("give --restart without --hand-over and --confirm-fenced")
        }
    }

    func run() throws {
        let settings = try BridgeSettings(contentsOf: config)
        let control = BridgeControl(adminSocket: settings.adminSocket)
        if let confirmFenced { return print(try control.confirmFenced(confirmFenced)) }
        if handOver { return print(try control.handOver()) }
        if restart { return print(try control.restart(allowingGap: allowGap)) }
        var options = BridgeProcess.Options()
        options.stopsWithInput = untilInputEnds
        options.isDriven = driven
        throw ExitCode(try BridgeProcess.run(settings, options: options))
    }
}
