import ClusterTransport
import Foundation
import LaboratorySupport
import LinuxRuntime
import NodeProgram
import TestSupport

/// Processes on the loopback interface: two legacy members, two members of a ring, and the bridge between them.
final class BridgedSite {
    /// What runs on the ring's side.
    struct Pair: Sendable, CustomStringConvertible {
        /// What `ringbridge node --dialect` calls it.
        var dialect: String
        /// What section `totem` of corosync.conf says besides.
        var totem: [String] = []

        var hasTwoNetworks: Bool { totem.contains { $0.hasPrefix("rrp_mode") } }
        var description: String { ([dialect] + totem).joined(separator: ", ") }
    }

    static let timers =
        "{ joinWait: 700, newCluster: 700, join: 5 s, joinConf: 2 s, hello: 500, deadNode: 4 s, transition: 5 s, duplicateJoin: 1 s, generationGrace: 1 s }"

    let folder: TemporaryFolder
    let site: LoopbackSite
    let pair: Pair
    /// By id; 1 and 2 are legacy members.
    private(set) var nodes: [Int: NodeUnderTest] = [:]
    private var bridge: ChildProcess?

    init(_ pair: Pair) throws {
        folder = try TemporaryFolder()
        site = try LoopbackSite()
        self.pair = pair
        _ = try folder.write("key", String(repeating: "0123456789abcdef", count: 8))
        try FileManager.default.setAttributes([.posixPermissions: 0o400], ofItemAtPath: "\(folder.path)/key")
        _ = try folder.write("cluster.conf", clusterConf)
        _ = try folder.write("corosync.conf", corosyncConf)
        _ = try folder.write("bridge.yaml", bridgeYAML)
    }

    deinit { bridge?.send(signal: SIGKILL) }

    func legacyAddress(_ id: Int) -> String { "\(site.address(id))" }
    func totemAddress(_ id: Int) -> String { "\(site.address(100 + id))" }

    private var clusterConf: String {
        let nodes = (1...4).map { "<clusternode name=\"node\($0)\" nodeid=\"\($0)\"/>" }.joined()
        return """
            <cluster name="alpha" config_version="1">
            <cman expected_votes="4" port="\(site.legacyPort)"/><clusternodes>\(nodes)</clusternodes></cluster>
            """
    }

    private var corosyncConf: String {
        func second(_ text: String) -> String { pair.hasTwoNetworks ? text : "" }
        let nodes = (1...4).map {
            "  node {\n    nodeid: \($0)\n    name: node\($0)\n    ring0_addr: \(totemAddress($0))\n\(second("ring1_addr: \(site.address(200 + $0))\n"))  }"
        }
        return """
            totem {
              version: 2
              cluster_name: alpha
              token_coefficient: 0
              \(pair.totem.map { $0.replacing("KEY", with: "\(folder.path)/key") }.joined(separator: "\n  "))
              interface {
                ringnumber: 0
                mcastport: \(site.totemPort)
              }
              \(second("interface {\nringnumber: 1\nmcastport: \(site.totemPort)\n}"))
            }
            nodelist {
            \(nodes.joined(separator: "\n"))
            }
            quorum {
              provider: corosync_votequorum
            }
            """
    }

    private var bridgeYAML: String {
        let addresses = (1...4).map { "node\($0): \(legacyAddress($0))" }.joined(separator: ", ")
        return """
            cluster: alpha
            legacy: { clusterConf: cluster.conf, addresses: { \(addresses) }, timers: \(Self.timers) }
            totem: { corosyncConf: corosync.conf, dialect: \(pair.dialect), withoutCheckpoints: true }
            fencing: { method: manual }
            state: bridge.state
            admin: bridge.sock
            """
    }

    func startLegacy(_ id: Int) throws {
        let configuration = """
            protocol: cman
            cluster: alpha
            name: node\(id)
            id: \(id)
            expectedVotes: 4
            address: \(legacyAddress(id))
            port: \(site.legacyPort)
            timers: \(Self.timers)
            """
        nodes[id] = try NodeUnderTest("node\(id)", configuration: configuration, in: folder)
        nodes[id]?.client.send("listen 11")
    }

    func startTotem(_ id: Int) throws {
        nodes[id] = try NodeUnderTest(
            "node\(id)",
            configuration: corosyncConf,
            options: ["--name", "node\(id)", "--dialect", pair.dialect, "--filter", "quorum"],
            in: folder
        )
        nodes[id]?.client.send("listen 11")
    }

    /// Kills a node without a LEAVE.
    func crash(_ id: Int) { nodes[id]?.client.process.send(signal: SIGKILL) }

    func startBridge() throws {
        bridge = try ChildProcess(
            BuiltProgram.path,
            ["run", "--config", "\(folder.path)/bridge.yaml"],
            output: .null,
            error: .file("\(folder.path)/bridge.log")
        )
    }

    func reloadBridge() { bridge?.send(signal: SIGHUP) }

    /// Ends the bridge in order; its exit status.
    func stopBridge() -> Int32? {
        bridge?.send(signal: SIGTERM)
        let end = Date().addingTimeInterval(testTimeout)
        while bridge?.exitStatus() == nil, Date() < end { usleep(20_000) }
        defer { bridge = nil }
        return bridge?.exitStatus()
    }

    /// What the bridge says of itself, as JSON.
    func status() throws -> [String: Any] {
        let (process, output) = (Process(), Pipe())
        process.executableURL = URL(fileURLWithPath: BuiltProgram.path)
        process.arguments = ["status", "--json", "--socket", "\(folder.path)/bridge.sock"]
        process.standardOutput = output
        try process.run()
        defer { process.waitUntilExit() }
        return try JSONSerialization.jsonObject(with: output.fileHandleForReading.readDataToEndOfFile())
            as? [String: Any] ?? [:]
    }

    var log: String { (try? String(contentsOfFile: "\(folder.path)/bridge.log", encoding: .utf8)) ?? "" }

    /// Waits until every node has `line` among what it has said.
    func wait(_ what: String, _ ids: some Sequence<Int>, until condition: ([String]) -> Bool) throws {
        for id in ids {
            do { try nodes[id]?.wait(what, until: condition) } catch {
                throw Failure(description: "\(error)\n\(log.suffix(6000))")
            }
        }
    }

    struct Failure: Error, CustomStringConvertible {
        var description: String
    }
}
