import ArgumentParser
import Glibc
import RelayProgram
import RelayStatusAPI
import Reporting

/// `ringbridge set-cib-aside`: runs before Pacemaker starts on an upgraded node.
struct SetCIBAsideCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set-cib-aside",
        abstract: "Before Pacemaker starts on an upgraded node: move its CIB aside if an old node has a copy.",
        discussion: """
            Older Pacemakers reject a CIB that an upgraded Pacemaker has written alone, and resources would be left \
            unmanaged. The files are moved only while corosync has an old node's Pacemaker in its process groups, and \
            symbolic links are followed only if root owns them. See \(Documentation.path("docs/upgrade/relay.md")).
            """
    )

    @Option(
        help: ArgumentHelp("The directory in which Pacemaker keeps the CIB.", valueName: "path"),
        completion: .directory
    )
    var folder = CIBDirectory.standardPath

    @Option(help: ArgumentHelp("The relay's socket.", valueName: "path"), completion: .file())
    var socket: String?

    @Option(help: ArgumentHelp("How long to wait for Pacemaker on an old node.", valueName: "seconds"))
    var wait = 10

    func run() throws {
        // Pacemaker's unit discards standard error, which would hide why it fails to start.
        if getenv("INVOCATION_ID") != nil { dup2(STDOUT_FILENO, STDERR_FILENO) }
        switch try CIBDirectory(path: folder).setAside(socket: socket, timeout: max(0, wait)) {
        case .moved(let target):
            print("moved the CIB of this node to \(target); Pacemaker gets it from the other nodes")
        case .kept: break
        case .keptAsOnlyCopy(let reason):
            if let action = GuardAction.recorded(beside: socket), action.needsFencing {
                return print("\(reason), so the CIB stays; \(action.notice)")
            }
            print("\(reason), so the CIB stays; if a newer Pacemaker becomes the DC, older ones cannot join")
        }
    }
}
