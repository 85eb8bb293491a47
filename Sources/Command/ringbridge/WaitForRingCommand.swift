import ArgumentParser
import RelayProgram
import Reporting

/// `ringbridge wait-for-ring`: runs before the DLM or Pacemaker starts on an upgraded node.
struct WaitForRingCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "wait-for-ring",
        abstract: "Before the DLM or Pacemaker starts on an upgraded node: wait until corosync has joined the others.",
        discussion: """
            A DLM lockspace that is joined while the node is still alone never merges with the cluster's. Exit status: \
            0 the node is in a ring with others, no other node sends packets for 10 s, or no relay carries the ring; 1 \
            other nodes are active, but this one has not joined them. See \
            \(Documentation.path("docs/upgrade/relay.md")).
            """
    )

    @Option(help: ArgumentHelp("The relay's socket.", valueName: "path"), completion: .file())
    var socket: String?

    @Option(help: ArgumentHelp("How long to wait at most.", valueName: "seconds"))
    var wait = 45

    func run() throws {
        switch RingWait.wait(socket: socket, timeout: max(0, wait)) {
        case .go: break
        case .first: print("no packets from other nodes, so this node starts alone")
        case .alone(let reason):
            print("this node has not joined the ring: \(reason.visible)")
            throw ExitCode(1)
        }
    }
}
