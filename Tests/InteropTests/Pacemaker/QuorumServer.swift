import Foundation

/// The server of a quorum device, on a host of its own.
final class QuorumServer {
    private let system: DebianHost
    private let server: ChildProcess

    /// Starts it at the address that `configuration` names.
    init(of configuration: PacemakerConfiguration, in laboratory: Laboratory, shared: String) throws {
        let files = laboratory.folder + "/arbiter"
        let host = try laboratory.addHost(configuration.nodes + 1, addresses: [configuration.quorumServer])
        system = try DebianHost(.bookworm, name: "arbiter", in: laboratory, on: host, files: files, shared: shared)
        server = try system.start("quorum server", ["corosync-qnetd", "-f", "-s", "off"])
    }

    deinit { system.cutPower() }

    /// What it has logged.
    var log: [String] { server.errorLines + server.lines }
}
