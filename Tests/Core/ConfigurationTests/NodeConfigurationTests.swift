import CmanNode
import EngineKit
import Glibc
import TestSupport
import Testing
import TotemNode
import TotemSecurity
import TotemWire
import WireFormat

@testable import Configuration

@Suite struct NodeConfigurationTests {
    @Test func readsALegacyMember() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write(
            "node.yaml",
            """
            protocol: cman
            cluster: alpha
            name: node1
            id: 1
            expectedVotes: 3
            address: 127.9.1.1
            port: 16809
            obeyStrangers: true
            timers: { joinWait: 500, newCluster: 500 }
            """
        )
        let node = try NodeConfiguration(contentsOf: path, name: nil)
        #expect(node.local == Endpoint("127.9.1.1:16809"))
        #expect(node.expectedVotes == 3)
        guard case .legacy(let legacy) = node.side else { throw UnexpectedSide() }
        #expect(legacy.timers.joinWait == .milliseconds(500))
        #expect(legacy.timers.hello == .seconds(5))
        #expect(legacy.group == nil)
        #expect(legacy.obeysStrangers)
    }

    struct UnexpectedSide: Error {}

    @Test func readsAProcessor() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write(
            "node.yaml",
            """
            protocol: corosync
            cluster: alpha
            id: 2
            transport: udp
            nodes:
              - { id: 1, name: a, address: 127.9.1.1 }
              - { id: 2, name: b, address: 127.9.1.2, votes: 2 }
            timers: { token: 400 }
            """
        )
        let node = try NodeConfiguration(contentsOf: path, name: nil)
        #expect(node.name == "b")
        #expect(node.votes == 2)
        #expect(node.expectedVotes == 3)
        #expect(node.local == Endpoint("127.9.1.2:5405"))
        guard case .totem(let totem) = node.side else { throw UnexpectedSide() }
        #expect(totem.timers.token == .milliseconds(400))
        #expect(totem.timers.consensus == .milliseconds(480))
        #expect(totem.networks.first?.group?.isMulticast == true)
    }

    @Test func takesTheFilesOfTheDaemons() throws {
        let folder = try TemporaryFolder()
        let corosync = try folder.write("corosync.conf", SampleFiles.bridgedCorosyncConf)
        let node = try NodeConfiguration(contentsOf: corosync, name: "node2")
        #expect(node.id == 2)
        #expect(node.local == Endpoint("10.0.1.2:5405"))
        let nameless = #expect(throws: ConfigurationError.self) {
            try NodeConfiguration(contentsOf: corosync, name: nil)
        }
        #expect(nameless?.remedy == "pass --name with one of node2, node1")
        let cluster = try folder.write(
            "cluster.conf",
            SampleFiles.bridgedClusterConf.replacing("node2", with: "127.0.0.7")
        )
        let legacy = try NodeConfiguration(contentsOf: cluster, name: "127.0.0.7")
        #expect(legacy.id == 2)
        #expect(legacy.local == Endpoint("127.0.0.7:6809"))
        #expect(legacy.expectedVotes == 3)
    }

    private func totem(_ text: String, in folder: TemporaryFolder) throws -> NodeConfiguration.Totem {
        let node = try NodeConfiguration(contentsOf: try folder.write("node.yaml", text), name: nil)
        guard case .totem(let totem) = node.side else { throw UnexpectedSide() }
        return totem
    }

    /// The daemon's file does not state its version, which determines the envelope of its packets.
    @Test(
        arguments: [
            ("corosync-2.0", .corosync20), ("corosync-2.2", .corosync22), ("corosync-2", .corosync23),
        ] as [(String, SecurityEnvelope)]
    )
    func theDialectSaysWhatPacketsAreIn(_ name: String, _ envelope: SecurityEnvelope) throws {
        let folder = try TemporaryFolder()
        let text = SampleFiles.bridgedCorosyncConf.replacing("totem {", with: "totem {\n secauth: off")
        let file = try folder.write("corosync.conf", text)
        let node = try NodeConfiguration(contentsOf: file, name: "node2", dialect: RingDialect(name: name))
        guard case .totem(let ring) = node.side else { throw UnexpectedSide() }
        #expect(
            ring.generation == .corosync2
                && ring.security?.scheme == SecurityScheme(envelope, cipher: .none, hash: .none)
        )
    }

    private static let oldRing = """
        protocol: corosync
        dialect: corosync-1
        cluster: alpha
        id: 2
        corosyncConf: corosync.conf
        nodes:
          - { id: 1, name: node1, address: 10.77.2.1, secondAddress: 10.77.3.1 }
          - { id: 2, name: node2, address: 10.77.2.2, secondAddress: 10.77.3.2 }
        """

    @Test func takesTheRingFromTheFileOfAnOldDaemon() throws {
        let folder = try TemporaryFolder()
        _ = try folder.write("corosync.conf", try CorosyncConfTests.recorded("flatiron1.4-udp-rrppassive"))
        let ring = try totem(Self.oldRing, in: folder)
        #expect(ring.generation == .corosync1 && ring.security == nil)
        #expect(ring.redundantRing.mode == .passive && ring.redundantRing.nodeID == 2)
        #expect(ring.networks.map(\.port) == [5405, 5415])
        #expect(ring.peers.map(\.addresses.last) == [IPAddress("10.77.3.1"), IPAddress("10.77.3.2")])
        let oneAddress = Self.oldRing.replacing(", secondAddress: 10.77.3.1", with: "")
        let error = #expect(throws: ConfigurationError.self) { try totem(oneAddress, in: folder) }
        #expect(error?.problem.contains("node 1 has 1 addresses") == true)
        let twice = #expect(throws: ConfigurationError.self) {
            try totem(Self.oldRing + "\nrrpMode: active", in: folder)
        }
        #expect(twice?.problem.contains("rrpMode") == true)
    }

    /// The daemons require 128 bytes. A key that others can write is not trusted.
    @Test(arguments: [
        (128, 0o400, nil), (128, 0o444, nil), (127, 0o400, "127 bytes"), (128, 0o622, "others may change the key"),
    ])
    func readsTheKeyOfARing(size: Int, mode: Int, problem: String?) throws {
        let folder = try TemporaryFolder()
        let path = try folder.write("authkey", String(repeating: "k", count: size))
        #expect(chmod(path, mode_t(mode)) == 0)
        let text = """
            protocol: corosync
            dialect: corosync-2
            cluster: alpha
            id: 1
            security: { keyFile: authkey, cipher: aes256, hash: sha1 }
            nodes: [{ id: 1, name: node1, address: 127.0.0.1 }]
            """
        guard let problem else {
            let ring = try totem(text, in: folder)
            #expect(ring.security?.scheme == SecurityScheme(.corosync23, cipher: .aes256, hash: .sha1))
            return
        }
        let error = #expect(throws: ConfigurationError.self) { try totem(text, in: folder) }
        #expect(error?.problem.contains(problem) == true, "\(error.map(String.init(describing:)) ?? "")")
    }

    @Test(arguments: [
        ("dialect: corosync-4", "corosync-4 is unknown"), ("dialect: openais-0.80\ntransport: udpu", "has no udpu"),
        ("dialect: corosync-2\nrrpMode: passive", "1 networks"), ("rrpMode: active", "not supported"),
        ("dialect: corosync-2\nsecurity: { keyFile: k, cipher: des }", "des is unknown"),
        ("dialect: corosync-2.0\nsecurity: { keyFile: k, cipher: aes128 }", "have no aes128"),
    ])
    func refusesRingsThatNoDaemonHas(_ text: String, _ problem: String) throws {
        let folder = try TemporaryFolder()
        let rest = "\nprotocol: corosync\ncluster: alpha\nid: 1\nnodes: [{ id: 1, name: node1, address: 127.0.0.1 }]\n"
        let error = #expect(throws: ConfigurationError.self) { try totem(text + rest, in: folder) }
        #expect(error?.problem.contains(problem) == true, "\(error.map(String.init(describing:)) ?? "")")
    }

    @Test(arguments: ["openais-0.80", "corosync-1", "corosync-2", "corosync-3"], [1, 5, 9])
    func onlyTheHighestIDIsSafeBesideCheckpoints(dialect: String, id: Int) throws {
        let folder = try TemporaryFolder()
        let nodes = [1, 9, 5].map { "{ id: \($0), address: 127.0.0.\($0) }" }.joined(separator: ", ")
        let text = "protocol: corosync\ndialect: \(dialect)\ncluster: a\nid: \(id)\nnodes: [\(nodes)]\n"
        let node = try NodeConfiguration(contentsOf: try folder.write("node.yaml", text), name: nil)
        #expect((node.threatToCheckpoints != nil) == (id < 9 && ["openais-0.80", "corosync-1"].contains(dialect)))
    }
}
