import Foundation
import Laboratory
import LaboratorySupport

/// A node with corosync and Pacemaker, which is upgraded to another system, and from udpu to knet behind a relay.
final class PacemakerNode {
    /// Its number, which is its node id.
    let number: Int
    let name: String
    /// What its clients have received, one log for each time that it ran.
    private(set) var logs: [(name: String, messages: [CPGClient.Delivery])] = []

    private let configuration: PacemakerConfiguration
    private let host: Testbed.Host
    private let clientCommand: [String]
    private var daemons: [TestProcess] = []
    private var client: CPGClient?
    private var sent = 0
    /// The relay, while the node is upgraded.
    private(set) var relay: TestProcess?
    /// The guard of the relay.
    private(set) var `guard`: TestProcess?

    /// Boots the node with the old system.
    init(_ number: Int, of configuration: PacemakerConfiguration, in testbed: Testbed, client: [String]) throws {
        self.number = number
        self.configuration = configuration
        clientCommand = client
        name = configuration.names[number - 1]
        host = try testbed.addHost(number, addresses: [configuration.address(number)], system: PacemakerSystems.old)
        try write(configuration.old, to: "/etc/corosync/corosync.conf")
        try write(configuration.firstBase, to: "/var/lib/pacemaker/cib/cib.xml")
        try host.run(["chown", "hacluster:haclient", "/var/lib/pacemaker/cib/cib.xml"])
    }

    /// Writes a file in one of the host's directories that survive a boot.
    private func write(_ text: String, to path: String) throws {
        try text.write(toFile: host.disk + path, atomically: true, encoding: .utf8)
    }

    // MARK: The way of an upgrade

    func startCorosync() throws {
        daemons.append(try host.start("corosync of \(name)", ["corosync", "-f"]))
        guard configuration.hasQuorumDevice else { return }
        // It does not wait for corosync.
        guard try waitUntil(within: 10, { try !quorum().votes.isEmpty }) else {
            throw CommandError(description: "corosync of \(name) does not start")
        }
        daemons.append(try host.start("quorum device of \(name)", ["corosync-qdevice", "-f"]))
    }

    func startPacemaker() throws { daemons.append(try host.start("Pacemaker of \(name)", ["pacemakerd"])) }

    /// Asks a daemon to end.
    func stop(_ daemon: String) { for process in host.processes where process.name == daemon { kill(process.pid, SIGTERM) } }

    func runs(_ program: String) -> Bool { host.processes.contains { $0.name == program } }

    /// Reboots the node, whose daemons have ended, into the new system, and starts the guard and the relay there.
    func upgrade() throws {
        try host.reboot(into: PacemakerSystems.new)
        daemons = []
        let (old, new, key) = ("/etc/corosync/corosync-old.conf", "/etc/corosync/corosync.conf", "/etc/corosync/authkey")
        try write(configuration.old, to: old)
        try write(configuration.new(keyFile: key), to: new)
        try Data((0..<128).map { UInt8($0) }).write(to: URL(fileURLWithPath: host.disk + key))
        try FileManager.default.setAttributes([.posixPermissions: 0o400], ofItemAtPath: host.disk + key)
        `guard` = try host.start("guard of \(name)", [Ringbridge.program, "guard", "--old", old, "--new", new])
        let relay = try host.start("relay of \(name)", [Ringbridge.program, "relay", "--old", old, "--new", new])
        self.relay = relay
        guard waitUntil(within: 20, { relay.errorLines.contains { $0.contains("ready") } }) else {
            throw CommandError(description: "the relay of \(name) does not start: \(relay.errorLines.suffix(5))")
        }
    }

    /// Ends all that is on the host at once.
    func cutPower() { host.powerOff() }

    // MARK: What it says

    /// What its corosync says of members and quorum.
    func quorum() throws -> CorosyncDaemon.Quorum { CorosyncDaemon.Quorum(try host.run(["corosync-quorumtool", "-s"], mayFail: true)) }

    /// What its Pacemaker says of the cluster.
    func picture() throws -> ClusterPicture { ClusterPicture(try host.run(["crm_mon", "--one-shot", "--group-by-node"], mayFail: true)) }

    /// Runs a tool that must succeed.
    func administer(_ arguments: [String]) throws { try host.run(arguments) }

    /// Whether its corosync has lost quorum at any time.
    func hasLostQuorum() throws -> Bool {
        try String(contentsOfFile: host.disk + "/var/log/corosync/corosync.log", encoding: .utf8).contains(
            "within the non-primary component"
        )
    }

    // MARK: Messages

    /// Has a client join the group.
    func join() throws {
        let client = try CPGClient(host.start("client of \(name)", clientCommand), ofNode: UInt32(number))
        try client.join("log")
        self.client = client
    }

    /// Sends messages, if there is a client: enough that five nodes exceed 1000 in an upgrade even if no wait needs a second look.
    func send() throws {
        sent += 1
        try client?.burst(12, prefix: Array("\(name) \(sent)".utf8), to: "log")
    }

    /// Ends the client and keeps its log.
    func leave() {
        guard let client else { return }
        logs.append(("log \(logs.count + 1) of \(name)", client.deliveries))
        self.client = nil
    }
}
