import Foundation
import LaboratorySupport

/// A bridge, a process of `ringbridge bridge`, on a host of the laboratory.
final class BridgeProcess: Sendable {
    private let child: TestProcess
    private let host: Testbed.Host
    private let configuration: String
    private let corosyncConfPath: String

    /// Starts a bridge with the cluster's two files. It writes to the directory `files`.
    init(
        in testbed: Testbed,
        on host: Testbed.Host,
        clusterConf: String,
        corosyncConf: String,
        dialect: String,
        timers: String,
        files: String,
        legacyAddresses: [UInt32: String]
    ) throws {
        self.host = host
        let folder = testbed.folder
        try clusterConf.write(toFile: folder + "/cluster.conf", atomically: true, encoding: .utf8)
        corosyncConfPath = folder + "/bridge-corosync.conf"
        try corosyncConf.write(toFile: corosyncConfPath, atomically: true, encoding: .utf8)
        configuration = folder + "/bridge.yaml"
        let addresses = legacyAddresses.sorted { $0.key < $1.key }.map { "node\($0.key): \($0.value)" }.joined(
            separator: ", "
        )
        let settings = """
            cluster: \(MixedCluster.name)
            legacy: { clusterConf: cluster.conf, interface: eth0, addresses: { \(addresses) }, timers: \(timers) }
            totem:
              { corosyncConf: bridge-corosync.conf, dialect: \(dialect), interface: eth0, secondInterface: eth0,
                withoutCheckpoints: true }
            ports: { 11: { group: clvmd, mapping: raw } }
            manageAddresses: true
            fencing: { method: manual }
            state: \(files)/bridge.state
            admin: bridge.sock
            capture: \(files)/bridge.pcap
            """
        try settings.write(toFile: configuration, atomically: true, encoding: .utf8)
        child = try host.start(
            "bridge",
            ServiceUnit.bridge.command(writing: folder) + [Ringbridge.program, "bridge", "--config", configuration]
        )
    }

    /// Replaces corosync.conf, which takes effect only at the next reload.
    func setCorosyncConf(_ text: String) throws {
        try text.write(toFile: corosyncConfPath, atomically: true, encoding: .utf8)
    }

    /// Whether it still runs.
    var isRunning: Bool { child.isRunning }

    /// The output of `ringbridge status`.
    func status() throws -> String {
        try host.run([Ringbridge.program, "status", "--config", configuration], mayFail: true)
    }

    /// The output of `ringbridge check --network` for its files on `other`, by default on its own host.
    func check(on other: Testbed.Host? = nil) throws -> String {
        try (other ?? host).run([Ringbridge.program, "check", "--network", "--config", configuration], mayFail: true)
    }

    /// SIGTERM: withdraws its proxies.
    @discardableResult
    func stop() -> Bool { child.stop(within: 30) }

    /// kill -9.
    func kill() { child.killAndWait() }

    /// What it logged.
    var log: [String] { child.errorLines }
}
