import ArgumentParser
import Configuration
import RelayProgram
import Reporting

/// `ringbridge reopen`: the first step of a rollback after the bypass.
struct ReopenCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reopen",
        abstract: "Reopen a completed upgrade, so that a node can be rolled back.",
        discussion: """
            Run it on any one node while all relays are running. They stay bypassed, but listen on the old port \
            again, and carry the ring again when an old node returns. Exit status: 0 a node can be rolled back, 1 not \
            every relay has confirmed, 2 the record cannot be used. See \
            \(Documentation.path("docs/upgrade/rollback.md")).

            Files:
              /var/lib/ringbridge/completion.json  the completion record
            """
    )

    @Option(help: ArgumentHelp("How long to wait for the other relays.", valueName: "seconds"))
    var wait = 10

    func run() throws {
        switch try Reopening.run(timeout: max(0, wait)) {
        case .notCommitted:
            return print("this node has not recorded a completed upgrade, so there is nothing to reopen")
        case .reopened: return print("the upgrade is reopened on every node: a node can be rolled back")
        case .withoutRelay:
            print(
                """
                the upgrade is reopened on this node, but no relay answers here: restart ringbridge-relay, \
                then repeat this command
                """
            )
        case .unconfirmed(let names):
            let list = names.joined(separator: ", ").visible
            print(
                """
                not confirmed by \(list): start ringbridge-relay there, \
                then repeat this command before you roll back a node
                """
            )
        }
        throw ExitCode(1)
    }
}
