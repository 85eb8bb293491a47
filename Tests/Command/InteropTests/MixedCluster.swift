import Foundation
import LaboratorySupport
import Testing

/// A cluster in the middle of its upgrade: some hosts run a legacy member, some a real corosync, and one the bridge.
///
/// Node N has the legacy address 10.77.1.N and the Totem address 10.77.2.N; its host holds the one that its protocol
/// uses.
final class MixedCluster {
    /// Name of the cluster on both sides.
    static let name = "interop"

    /// Timers of the legacy protocol.
    enum Pace {
        /// Shortens only the time to form a cluster; all timers of members have the kernel's values.
        case kernel
        /// Members send HELLO every second, so that many nodes can join in quick succession.
        case quick

        /// `timers` of a configuration.
        var timers: String {
            switch self {
            case .kernel: "{ joinWait: 6 s, newCluster: 3 s }"
            case .quick:
                "{ joinWait: 3 s, newCluster: 1 s, hello: 1 s, deadNode: 10 s, duplicateJoin: 2 s, generationGrace: 2 s }"
            }
        }
    }

    let testbed: Testbed
    let nodes: [UInt32]
    /// Nodes that only corosync.conf has.
    private var furtherNodes: [UInt32] = []
    private let transport: String
    /// `rrp_mode`, or knet's `link_mode`, of a ring that has 10.78.2.N, too.
    private let redundancy: String?
    private let pace: Pace
    private var hosts: [UInt32: Testbed.Host] = [:]
    private let bridgeHost: Testbed.Host
    private let clientCommand: [String]
    /// The daemons of the ring: corosync 2 if RINGBRIDGE_DAEMON names one, otherwise the system's.
    private let installation: DaemonInstallation
    private(set) var legacy: [UInt32: LegacyMember] = [:]
    private(set) var corosync: [UInt32: CorosyncDaemon] = [:]
    private(set) var bridge: BridgeProcess?
    private var retired: [CorosyncDaemon] = []
    /// Where the bridge keeps its state and its recording.
    private var bridgeFolder: String

    /// The hosts of `nodes`, with nothing running on them.
    init(nodes: [UInt32], transport: String, redundancy: String? = nil, pace: Pace = .quick) throws {
        self.redundancy = redundancy
        self.nodes = nodes
        self.transport = transport
        self.pace = pace
        testbed = try Testbed()
        bridgeFolder = testbed.folder
        installation = Self.installation
        clientCommand = try CPGClient.compile(into: testbed.folder, for: installation)
        for node in nodes {
            hosts[node] = try testbed.addHost(Int(node), addresses: [], system: installation.hostSystem)
        }
        bridgeHost = try testbed.addHost(99, addresses: ["10.77.3.1", "10.78.3.1"])
    }

    /// The daemons that the bridge is tested with.
    static var installation: DaemonInstallation {
        DaemonInstallation.ofRings.flatMap { $0.dialect == .corosync2 ? $0 : nil } ?? .system
    }

    /// The transports that they have.
    static var transports: [String] { installation.dialect == .corosync2 ? ["udpu", "udp"] : ["udpu", "udp", "knet"] }

    func legacyAddress(_ node: UInt32) -> String { "10.77.1.\(node)" }
    func totemAddresses(_ node: UInt32) -> [String] {
        (redundancy == nil ? [77] : [77, 78]).map { "10.\($0).2.\(node)" }
    }

    private func host(_ node: UInt32) throws -> Testbed.Host { try #require(hosts[node]) }

    /// Forms a cluster in mid-upgrade: first the legacy members, then the bridge, then the nodes that run corosync.
    func form(legacy legacyNodes: [UInt32], corosync corosyncNodes: [UInt32]) throws {
        for node in legacyNodes { try startLegacy(node) }
        // The nodes are admitted one at a time.
        let formed = waitUntil(within: testTimeout + 10 * Double(legacyNodes.count)) {
            legacy.values.allSatisfy { (try? $0.members()) == Set(legacyNodes) }
        }
        #expect(formed, "the legacy members do not form a cluster")
        try startBridge()
        for node in corosyncNodes { try startCorosync(node) }
    }

    /// Starts the legacy member of a node, which listens on ports 11 and 13.
    func startLegacy(_ node: UInt32) throws {
        try testbed.add(legacyAddress(node), to: host(node))
        legacy[node] = try LegacyMember(
            node: node,
            in: testbed,
            on: host(node),
            address: legacyAddress(node),
            expectedVotes: nodes.count,
            timers: pace.timers,
            ports: [11, 13]
        )
    }

    /// Stops a node's legacy member and removes its address from the host.
    func endLegacy(_ node: UInt32, _ how: (LegacyMember) throws -> Void) throws {
        guard let member = legacy.removeValue(forKey: node) else { return }
        try how(member)
        try testbed.remove(legacyAddress(node), from: host(node))
    }

    /// Starts the real corosync of a node.
    func startCorosync(_ node: UInt32) throws {
        for address in totemAddresses(node) { try testbed.add(address, to: host(node)) }
        corosync[node] = try CorosyncDaemon(node: node, on: host(node), configuration: corosyncConf, of: installation)
    }

    /// Stops a node's corosync and removes its address from the host.
    func endCorosync(_ node: UInt32, _ how: (CorosyncDaemon) -> Void) throws {
        guard let daemon = corosync.removeValue(forKey: node) else { return }
        how(daemon)
        retired.append(daemon)
        for address in totemAddresses(node) { try testbed.remove(address, from: host(node)) }
    }

    /// Adds a node that the legacy cluster lacks to the running ring, as an administrator would: first to every node's
    /// corosync.conf.
    func addToRing(_ node: UInt32) throws {
        hosts[node] = try testbed.addHost(Int(node), addresses: [], system: installation.hostSystem)
        furtherNodes.append(node)
        for daemon in corosync.values { try daemon.setConfiguration(corosyncConf) }
        try bridge?.setCorosyncConf(corosyncConf)
        try corosync.values.first?.reload()
        try startCorosync(node)
    }

    /// Puts the bridge's state and capture on `disk`. Call this before the bridge starts.
    func keepBridgeFiles(on disk: FreezableDisk) throws {
        bridgeFolder = disk.path
        // A host sees only the file systems that were mounted when it booted.
        try bridgeHost.reboot(into: bridgeHost.system)
    }

    /// Starts the bridge.
    func startBridge() throws {
        bridge = try BridgeProcess(
            in: testbed,
            on: bridgeHost,
            clusterConf: clusterConf,
            corosyncConf: corosyncConf,
            dialect: installation.dialect.name,
            timers: pace.timers,
            files: bridgeFolder,
            legacyAddresses: Dictionary(uniqueKeysWithValues: nodes.map { ($0, legacyAddress($0)) })
        )
    }

    /// Starts a libcpg client beside the corosync of a node, joined to `group`. A client of libcpg is in one group at
    /// most.
    func client(_ node: UInt32, group: String) throws -> CPGClient {
        let client = try CPGClient(of: try #require(corosync[node]), command: clientCommand)
        try client.join(group)
        return client
    }

    private var clusterConf: String {
        """
        <?xml version="1.0"?>
        <cluster name="\(Self.name)" config_version="1">
          <cman expected_votes="\(nodes.count)"/>
          <clusternodes>
        \(nodes.map { "    <clusternode name=\"node\($0)\" votes=\"1\" nodeid=\"\($0)\"/>" }.joined(separator: "\n"))
          </clusternodes>
        </cluster>
        """
    }

    private var corosyncConf: String {
        let isOld = installation.dialect == .corosync2
        let interfaces = (0...1).map {
            "interface {\nringnumber: \($0)\nbindnetaddr: 10.\(77 + $0).0.0\nmcastaddr: 239.1.1.\(1 + $0)\n}\n"
        }
        func addresses(_ node: UInt32) -> String {
            totemAddresses(node).enumerated().map { "        ring\($0)_addr: \($1)\n" }.joined()
        }
        return """
            totem {
                version: 2
                cluster_name: \(Self.name)
                transport: \(transport)
                token_coefficient: 0
                \(redundancy.map { isOld ? "rrp_mode: \($0)\n\(interfaces.joined())" : "link_mode: \($0)" } ?? "")
                \(isOld ? "crypto_cipher: none\n    crypto_hash: none" : "")
            }
            nodelist {
            \((nodes + furtherNodes).map { "    node {\n        nodeid: \($0)\n        name: node\($0)\n\(addresses($0))    }" }.joined(separator: "\n"))
            }
            quorum {
                provider: corosync_votequorum
            }
            \(isOld ? "" : "system {\n    sched_rr: no\n}")
            logging {
                to_stderr: yes
                to_syslog: no
                timestamp: \(isOld ? "on" : "hires")
            }
            """
    }

    /// Waits until every member of both sides, legacy members and real corosync daemons, sees exactly `members` and is
    /// quorate.
    func expectEverybodySees(
        _ members: Set<UInt32>,
        _ what: String,
        at location: SourceLocation = #_sourceLocation
    ) {
        var last = ""
        let agreed = waitUntil {
            let differences = differences(from: members)
            last = differences.joined(separator: "; ")
            if !differences.isEmpty { usleep(200_000) }
            return differences.isEmpty
        }
        #expect(agreed, "\(what): not everybody sees \(members.sorted()): \(last)", sourceLocation: location)
        if !agreed { print(report()) }
    }

    /// The nodes that do not list exactly `members`, or lack quorum.
    private func differences(from members: Set<UInt32>) -> [String] {
        var differences: [String] = []
        for (node, member) in legacy {
            let seen = (try? member.members()) ?? []
            if seen != members || !member.isQuorate {
                differences.append("legacy \(node) sees \(seen.sorted()) quorate \(member.isQuorate)")
            }
        }
        for (node, daemon) in corosync {
            let quorum = try? daemon.quorum()
            let votes = Dictionary(uniqueKeysWithValues: members.map { ($0, 1) })
            if quorum?.votes != votes || quorum?.isQuorate != true {
                differences.append("corosync \(node): \(quorum.map(\.description) ?? "no answer")")
            }
        }
        return differences
    }

    /// Waits until the bridge reports `healthy`, as an operator does before each step. That verdict must be true: the
    /// members, queried just before and just after it, must not contradict it both times.
    func expectHealth(
        of members: Set<UInt32>,
        _ what: String,
        at location: SourceLocation = #_sourceLocation
    ) {
        var last: [String] = []
        let isHealthy = waitUntil {
            let before = differences(from: members)
            let status = (try? bridge?.status()) ?? ""
            guard status.hasPrefix("cluster \(Self.name): healthy") else {
                last = before
                usleep(200_000)
                return false
            }
            last = before.isEmpty ? [] : differences(from: members)
            #expect(last.isEmpty, "\(what): the bridge says healthy, and \(last)", sourceLocation: location)
            return true
        }
        #expect(isHealthy, "\(what): the bridge does not say healthy; \(last)", sourceLocation: location)
        if !isHealthy { print(report()) }
    }

    /// Kills the bridge with SIGKILL, and restarts it a second later.
    func restartBridge(after what: () throws -> Void = {}) throws {
        bridge?.kill()
        try what()
        sleep(1)
        try startBridge()
    }

    /// Cuts the bridge off from all other hosts for `seconds`.
    func cutBridge(for seconds: UInt32) throws {
        try testbed.partition([bridgeHost], from: Array(hosts.values))
        sleep(seconds)
        try testbed.heal()
    }

    /// Checks that every corosync daemon synchronised and that none logged a bad packet. A log that lacks even the
    /// synchronisation proves nothing.
    func expectNoComplaints() {
        for daemon in retired + corosync.values {
            #expect(
                daemon.log.contains { $0.contains("Completed service synchronization") },
                "corosync \(daemon.node) did not synchronise"
            )
            #expect(daemon.complaints.isEmpty, "corosync \(daemon.node) complains")
        }
    }

    /// Stops all processes.
    func end() {
        for member in legacy.values { member.kill() }
        for daemon in corosync.values { daemon.kill() }
        bridge?.kill()
    }

    /// The last output of every process.
    func report() -> String {
        var text = (try? bridge?.status()) ?? "no bridge"
        text += "\nbridge log:\n" + (bridge?.log.suffix(60).joined(separator: "\n") ?? "")
        for (node, member) in legacy { text += "\nlegacy \(node):\n\(member.tail)" }
        for (node, daemon) in corosync {
            text += "\ncorosync \(node):\n\(daemon.log.suffix(15).joined(separator: "\n"))"
        }
        return text
    }
}
