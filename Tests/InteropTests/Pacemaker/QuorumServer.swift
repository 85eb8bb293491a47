import Laboratory
import LaboratorySupport

/// The server of a quorum device, on a host of its own.
final class QuorumServer {
    private let server: TestProcess

    /// Starts it at the address that `configuration` names.
    init(of configuration: PacemakerConfiguration, in testbed: Testbed) throws {
        let system = Laboratory.System(root: DebianRoot.bookworm.path)
        let host = try testbed.addHost(configuration.nodes + 1, addresses: [configuration.quorumServer], system: system)
        server = try host.start("quorum server", ["corosync-qnetd", "-f", "-s", "off"])
    }
}
