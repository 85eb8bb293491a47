import ArgumentParser
import RelayProgram
import Reporting

/// `ringbridge guard`: the relay's watchdog.
struct GuardCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "guard",
        abstract: "Watchdog for the relay: replace a relay that crashes or hangs, or else fail the node.",
        discussion: """
            A node that is cut off could stay quorate and fence the healthy nodes. If no relay comes back in time, \
            the guard therefore kills corosync. If SBD or a DLM lockspace is active, it also resets the host, so that \
            the node cannot write after it counts as fenced. It reads the same files as the relay. Exit status: 0 it \
            was stopped, 1 the system is temporarily out of resources, 2 a file cannot be used. See \
            \(Documentation.path("docs/upgrade/relay.md")).

            Files:
              /etc/corosync/corosync-old.conf  the --old file of the systemd services
              /etc/corosync/corosync.conf      the --new file of the systemd services
              /run/ringbridge                  the relay's heartbeat, and the record that the guard has acted
            """
    )

    @Option(help: ArgumentHelp("corosync.conf of the old nodes.", valueName: "file"), completion: .file())
    var old: String

    @Option(help: ArgumentHelp("corosync.conf of the upgraded nodes.", valueName: "file"), completion: .file())
    var new: String

    @Flag(
        help: """
            Never reset the host; only keep corosync from starting again. Stopping the cluster stack afterwards can \
            then destroy data.
            """
    )
    var noReset = false

    @Flag(help: ArgumentHelp("Watch in place of a stopped guard, until a regular one runs.", visibility: .hidden))
    var standIn = false

    func run() throws {
        throw ExitCode(try GuardProcess.run(old: old, new: new, mayReset: !noReset, isStandIn: standIn))
    }
}
