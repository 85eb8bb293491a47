import ArgumentParser
import RelayProgram
import Reporting

/// `ringbridge relay`: one ring of old and upgraded nodes.
struct RelayCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "relay",
        abstract: "Run the relay, which keeps an upgraded node in one ring with the old nodes.",
        discussion: """
            Translates between the local corosync 3 and the old nodes, which run corosync 2, or corosync 3 over udpu, \
            so that all form one ring. `ringbridge upgrade` installs it for you, as ringbridge-relay.service. If you \
            upgrade by hand, start it before corosync, with the same two files on every upgraded node. Logs to \
            standard error. SIGTERM stops it once corosync has exited. Exit status: 0 it was stopped, 1 another relay \
            has taken over, 2 a file or a port cannot be used. See \(Documentation.path("docs/upgrade/relay.md")).

            Files:
              /etc/corosync/corosync-old.conf  the --old file of the systemd services
              /etc/corosync/corosync.conf      the --new file of the systemd services
              /run/ringbridge                  the heartbeat, the saved settings, and the socket for `ringbridge status`
              /var/lib/ringbridge              the completion record, and recordings

            Example:
              ringbridge relay --old /etc/corosync/corosync-old.conf \\
                  --new /etc/corosync/corosync.conf
            """
    )

    @Option(help: ArgumentHelp("corosync.conf of the old nodes.", valueName: "file"), completion: .file())
    var old: String

    @Option(help: ArgumentHelp("corosync.conf of the upgraded nodes.", valueName: "file"), completion: .file())
    var new: String

    @Option(
        help: ArgumentHelp(
            "The local node, if this host has the addresses of several nodes (for testing).",
            valueName: "name"
        )
    )
    var node: String?

    @Flag(help: "Wait for a missing address, the resolver or a port that is in use, instead of exiting with status 2.")
    var retry = false

    @Flag(
        help: ArgumentHelp("Carry the ring only until a regular relay runs. The guard uses this.", visibility: .hidden)
    )
    var standIn = false

    func run() throws {
        var launch = RelayLaunch(old: old, new: new)
        launch.node = node
        launch.retries = retry
        launch.isStandIn = standIn
        throw ExitCode(try launch.run())
    }
}
