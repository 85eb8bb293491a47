import Foundation
import Laboratory
import LaboratorySupport
import Testing

/// Two rings of two real daemons each: `east` is this machine's corosync over knet, `west` is
/// `DaemonInstallation.ofRings` over udpu. In both, the daemons are nodes 1 and 2, and gateways follow.
final class GatewaySites {
    /// The fields of `ringbridge status --json` that the tests use.
    struct Status: Decodable {
        struct Ring: Decodable {
            var members: [UInt32]
        }

        struct Side: Decodable {
            var far: Ring?
            var roundTrip: Double?
            var queued: Int
            var delivered: Int
            var dropped: Int
            var outgoingGaps: [String: Int]
            var incomingGaps: [String: Int]
        }

        var sides: [Side]
        var problems: [String]
    }

    /// A running `ringbridge gateway`.
    struct Gateway {
        var process: TestProcess
        var socket: String

        var status: Status? {
            let text = (try? run([Ringbridge.program, "status", "--json", "--socket", socket], mayFail: true)) ?? ""
            return try? JSONDecoder().decode(Status.self, from: Data(text.utf8))
        }

        func wait(for what: String, _ condition: (Status) -> Bool) throws {
            let holds = waitUntil {
                usleep(200_000)
                return !process.isRunning || status.map(condition) == true
            }
            try #require(holds && process.isRunning, "no \(what): \(process.errorLines.suffix(15))")
        }

        func waitUntilConnected() throws {
            try wait(for: "connection") {
                $0.problems.isEmpty && $0.sides.allSatisfy { $0.incomingGaps.values.contains { $0 > 0 } }
            }
        }
    }

    static let names = ["east", "west"]

    let testbed: Testbed
    /// By ring.
    private(set) var daemons: [[CorosyncDaemon]] = []
    private let installations: [DaemonInstallation]
    private var clientCommands: [[String]] = []
    private var cable: TestProcess?
    private let pinsSites: Bool

    /// With one gateway in the nodelists, `east` has `two_node`. With `pinsSites`, each site has one CPU to itself.
    init(gateways: Int, pinsSites: Bool = false) throws {
        self.pinsSites = pinsSites
        testbed = try Testbed()
        installations = [.system, try #require(DaemonInstallation.ofRings)]
        _ = FileManager.default.createFile(
            atPath: testbed.folder + "/key",
            contents: Data(UUID().uuidString.utf8),
            attributes: [.posixPermissions: 0o600]
        )
        for (ring, installation) in installations.enumerated() {
            let nodes = (1...2 + gateways).map {
                "node {\nname: n\($0)\nnodeid: \($0)\nring0_addr: \(Self.address(ring, $0))\nquorum_votes: \($0 > 2 ? 0 : 1)\n}\n"
            }
            let text = """
                totem {
                version: 2
                cluster_name: \(Self.names[ring])
                transport: \(ring == 0 ? "knet" : "udpu")
                token: 5000
                crypto_cipher: none
                crypto_hash: none
                }
                nodelist {
                \(nodes.joined())}
                quorum {
                provider: corosync_votequorum
                two_node: \(ring == 0 && gateways == 1 ? 1 : 0)
                }
                logging {
                to_stderr: yes
                to_syslog: no
                }
                \(installation.dialect == .corosync3 ? "system {\nsched_rr: no\n}" : "")

                """
            try text.write(toFile: "\(testbed.folder)/\(Self.names[ring]).conf", atomically: true, encoding: .utf8)
            clientCommands.append(try CPGClient.compile(into: testbed.folder, for: installation))
            daemons.append(
                try (1...2).map { node in
                    let host = try testbed.addHost(
                        10 * ring + node,
                        addresses: [Self.address(ring, node)],
                        system: installation.hostSystem
                    )
                    return try atSite(ring) {
                        try CorosyncDaemon(node: UInt32(node), on: host, configuration: text, of: installation)
                    }
                }
            )
        }
        for daemon in daemons.joined() { try wait(for: daemon) { $0.totalVotes == 2 && $0.isQuorate } }
    }

    /// Kills a daemon, and starts it again at once.
    func restart(_ node: Int, in ring: Int) throws {
        let old = daemons[ring][node - 1]
        let text = try String(contentsOfFile: "\(testbed.folder)/\(Self.names[ring]).conf", encoding: .utf8)
        old.kill()
        let installation = installations[ring]
        let new = try CorosyncDaemon(node: old.node, on: old.host, configuration: text, of: installation)
        daemons[ring][node - 1] = new
    }

    private static func address(_ ring: Int, _ node: Int) -> String { "10.77.\(ring + 1).\(node)" }

    /// Processes that `start` starts inherit this thread's affinity.
    private func atSite<Result>(_ ring: Int, _ start: () throws -> Result) throws -> Result {
        guard pinsSites else { return try start() }
        let thread = URL(filePath: try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/thread-self"))
            .lastPathComponent
        try run(["taskset", "--pid", "--cpu-list", "\(ring)", thread])
        defer {
            _ = try? run(["taskset", "--pid", "--cpu-list", "0-\(ProcessInfo.processInfo.processorCount - 1)", thread])
        }
        return try start()
    }

    func wait(for daemon: CorosyncDaemon, _ condition: (CorosyncDaemon.Quorum) -> Bool) throws {
        let holds = try waitUntil {
            usleep(200_000)
            return condition(try daemon.quorum())
        }
        try #require(holds, "\(daemon.log.suffix(15))")
    }

    /// A client in `group` on each daemon, by ring. It does not report lines that match `ignoring`.
    func clients(in group: String, ignoring: String? = nil) throws -> [[(client: CPGClient, process: TestProcess)]] {
        try daemons.indices.map { ring in
            try daemons[ring].map { daemon in
                let filter = ignoring.map { ["sh", "-c", "\"$@\" | grep --line-buffered -v \"$0\"", $0] } ?? []
                let process = try atSite(ring) { try daemon.client(filter + clientCommands[ring]) }
                let client = try CPGClient(process, ofNode: daemon.node)
                try client.join(group)
                return (client, process)
            }
        }
    }

    func addGatewayHost(node: Int, in rings: [Int]) throws -> Testbed.Host {
        try testbed.addHost(10 * rings[0] + node, addresses: rings.map { Self.address($0, node) })
    }

    /// Connects two hosts, as 10.99.0.1 and 10.99.0.2, over a link with a round trip of 100 ms.
    func layCable(between hosts: [Testbed.Host]) throws {
        let middle = try testbed.addHost(30, addresses: ["10.77.3.1"])
        let holder = try middle.start("holder", ["sleep", "infinity"])
        let namespace = try #require(holder.identifier)
        for (index, host) in hosts.enumerated() {
            try host.ip("link", "add", "wan", "type", "veth", "peer", "name", "end\(index)", "netns", "\(namespace)")
            try host.ip("address", "add", "10.99.0.\(index + 1)/24", "dev", "wan")
            try host.ip("link", "set", "wan", "up")
            try middle.ip("link", "set", "end\(index)", "up")
        }
        holder.killAndWait()
        let script = URL(filePath: #filePath).appending(path: "../../../../../lab/delay_line.py").standardized.path
        cable = try TestProcess("cable", middle.enterNetwork + ["python3", script, "end0", "end1", "50"])
    }

    func setCut(_ isCut: Bool) throws {
        let (cable, command) = (try #require(cable), isCut ? "cut" : "heal")
        try cable.write(command)
        try #require(waitUntil { cable.lines.last == command }, "\(cable.errorLines)")
    }

    /// Starts a gateway with the restrictions of its unit. With one ring it uses the cable, at which `east` listens.
    func startGateway(on host: Testbed.Host, node: Int, in rings: [Int], _ settings: String) throws -> Gateway {
        let base = "\(testbed.folder)/gateway-\(node)-\(rings[0])"
        let entries = rings.map {
            "{name: \(Self.names[$0]), config: \(Self.names[$0]).conf, node: n\(node), dialect: \(installations[$0].dialect.name)}"
        }
        let peer = "peer: {\(rings[0] == 0 ? "listen" : "connect"): \"10.99.0.1:5420\", keyFile: key, timeout: 3 s}"
        let text = """
            groups: [orders, bulk]
            rings: [\(entries.joined(separator: ", "))]
            socket: \(base).sock
            state: \(base)
            realTime: false
            \(rings.count == 1 ? peer : "")
            \(settings)
            """
        try text.write(toFile: base + ".yaml", atomically: true, encoding: .utf8)
        let command =
            ServiceUnit.gateway.command(writing: testbed.folder) + [
                Ringbridge.program, "gateway", "--config", base + ".yaml",
            ]
        return Gateway(process: try atSite(rings[0]) { try host.start("gateway", command) }, socket: base + ".sock")
    }
}
