import ArgumentParser
import Configuration
import RelayProgram

/// `ringbridge guard`: no corosync without its relay.
struct GuardCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "guard",
        abstract: "End this host's corosync and Pacemaker when its relay is gone for too long.",
        discussion: """
            A node that is cut off could stay quorate and have healthy ones fenced. The guard sees to it that the others find it dead instead. \
            With SBD or the DLM, once the guard has acted, start nothing and stop nothing on the node: fence it or power-cycle it. \
            It takes the files of the relay. Exit status: 0 it was stopped, 2 a file cannot be used. See docs/relay.md.

            Files:
              /etc/corosync/corosync-old.conf  what the services have for --old
              /etc/corosync/corosync.conf      what they have for --new
              /run/ringbridge                  the relay's heartbeat, and the record that the guard has acted
            """
    )

    @Option(help: ArgumentHelp("corosync.conf of the old nodes.", valueName: "file"), completion: .file())
    var old: String

    @Option(help: ArgumentHelp("corosync.conf of the upgraded nodes.", valueName: "file"), completion: .file())
    var new: String

    func run() throws {
        throw ExitCode(try GuardProcess.run(try RelaySettings(old: old, new: new)))
    }
}
