import Foundation

/// A node with corosync and Pacemaker, which is upgraded to another system, and from udpu to knet behind a relay.
final class PacemakerNode {
    /// Its number, which is its node id.
    let number: Int
    let name: String
    /// What its clients have received, one log for each time that it ran.
    private(set) var logs: [(name: String, messages: [CPGClient.Delivery])] = []

    private let configuration: PacemakerConfiguration
    private let laboratory: Laboratory
    private let host: Laboratory.Host
    /// What outlasts a system: configurations, logs, Pacemaker's state.
    private let files: String
    private let shared: String
    private var system: DebianHost
    private var daemons: [ChildProcess] = []
    private var client: CPGClient?
    private var sent = 0
    /// The relay, while the node is upgraded.
    private(set) var relay: ChildProcess?
    /// The guard of the relay.
    private(set) var `guard`: ChildProcess?

    /// Boots the node with the old system.
    init(_ number: Int, of configuration: PacemakerConfiguration, in laboratory: Laboratory, shared: String) throws {
        self.number = number
        self.configuration = configuration
        self.laboratory = laboratory
        self.shared = shared
        name = configuration.names[number - 1]
        files = laboratory.folder + "/" + name
        host = try laboratory.addHost(number, addresses: [configuration.address(number)])
        for folder in ["corosync", "pacemaker/cib"] {
            try FileManager.default.createDirectory(atPath: files + "/" + folder, withIntermediateDirectories: true)
        }
        try configuration.old.write(toFile: files + "/corosync/corosync.conf", atomically: true, encoding: .utf8)
        try configuration.firstBase.write(toFile: files + "/pacemaker/cib/cib.xml", atomically: true, encoding: .utf8)
        system = try DebianHost(DebianSystem.way.old, name: name, in: laboratory, on: host, files: files, shared: shared)
    }

    // MARK: The way of an upgrade

    func startCorosync() throws {
        daemons.append(try system.start("corosync of \(name)", ["corosync", "-f"]))
        guard configuration.hasQuorumDevice else { return }
        // It does not wait for corosync.
        guard try waitUntil(within: 10, { try !quorum().votes.isEmpty }) else {
            throw CommandError(description: "corosync of \(name) does not start")
        }
        daemons.append(try system.start("quorum device of \(name)", ["corosync-qdevice", "-f"]))
    }

    func startPacemaker() throws { daemons.append(try system.start("Pacemaker of \(name)", ["pacemakerd"])) }

    /// Asks a daemon to end.
    func stop(_ daemon: String) throws { try system.run(["pkill", "-x", daemon]) }

    func runs(_ program: String) throws -> Bool { try system.runs(program) }

    /// Gives the node, whose daemons have ended, the new system, and starts the relay there.
    func upgrade() throws {
        system.cutPower()
        daemons = []
        let (old, new, key) = (files + "/corosync/corosync-old.conf", files + "/relay.conf", files + "/corosync/authkey")
        try configuration.old.write(toFile: old, atomically: true, encoding: .utf8)
        try configuration.new(keyFile: "/etc/corosync/authkey").write(
            toFile: files + "/corosync/corosync.conf",
            atomically: true,
            encoding: .utf8
        )
        // The relay runs outside the system's folder.
        try configuration.new(keyFile: key).write(toFile: new, atomically: true, encoding: .utf8)
        try Data((0..<128).map { UInt8($0) }).write(to: URL(fileURLWithPath: key))
        try FileManager.default.setAttributes([.posixPermissions: 0o400], ofItemAtPath: key)
        system = try DebianHost(DebianSystem.way.new, name: name, in: laboratory, on: host, files: files, shared: shared)
        let ringbridge = { [laboratory, host, files, name] (command: String) in
            let environment = ["env", "RUNTIME_DIRECTORY=\(files)/run", Ringbridge.program]
            return try laboratory.start("\(command) of \(name)", on: host, environment + [command, "--old", old, "--new", new])
        }
        `guard` = try ringbridge("guard")
        let relay = try ringbridge("relay")
        self.relay = relay
        guard waitUntil(within: 20, { relay.errorLines.contains { $0.contains("ready") } }) else {
            throw CommandError(description: "the relay of \(name) does not start: \(relay.errorLines.suffix(5))")
        }
    }

    /// Ends all that is on the host at once.
    func cutPower() {
        relay?.killAndWait()
        `guard`?.killAndWait()
        system.cutPower()
    }

    // MARK: What it says

    /// What its corosync says of members and quorum.
    func quorum() throws -> CorosyncDaemon.Quorum { CorosyncDaemon.Quorum(try system.run(["corosync-quorumtool", "-s"])) }

    /// What its Pacemaker says of the cluster.
    func picture() throws -> ClusterPicture { ClusterPicture(try system.run(["crm_mon", "--one-shot", "--group-by-node"])) }

    /// Runs a tool that must succeed.
    func administer(_ arguments: [String]) throws { try system.run(arguments, mayFail: false) }

    /// Whether its corosync has lost quorum at any time.
    func hasLostQuorum() throws -> Bool {
        try String(contentsOfFile: files + "/log/corosync/corosync.log", encoding: .utf8).contains("within the non-primary component")
    }

    // MARK: Messages

    /// Has a client join the group.
    func join() throws {
        let client = try CPGClient(system.start("client of \(name)", ["/mnt/cpg-client"]), ofNode: UInt32(number))
        try client.join("log")
        self.client = client
    }

    /// Sends a few messages, if there is a client.
    func send() throws {
        sent += 1
        try client?.burst(5, prefix: Array("\(name) \(sent)".utf8), to: "log")
    }

    /// Ends the client and keeps its log.
    func leave() {
        guard let client else { return }
        logs.append(("log \(logs.count + 1) of \(name)", client.deliveries))
        self.client = nil
    }
}
