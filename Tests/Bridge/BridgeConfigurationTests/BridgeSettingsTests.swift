import CmanNode
import EngineKit
import Reporting
import Sides
import TestSupport
import Testing
import TotemSecurity
import TotemWire
import WireFormat

@testable import BridgeConfiguration
@testable import Configuration

@Suite struct BridgeSettingsTests {
    static let yaml = """
        cluster: alpha
        legacy:
          clusterConf: cluster.conf
          interface: eth1
          addresses: { node1: 10.0.0.1, node2: 10.0.0.2 }
          timers: { hello: 2 s, retransmit: 500 }
        totem: { corosyncConf: corosync.conf, interface: eth2 }
        ports:
          11: { group: clvmd, mapping: raw }
          20: {}
        manageAddresses: true
        state: alpha.state
        """
    static let clusterConf = SampleFiles.bridgedClusterConf
    static let corosyncConf = SampleFiles.bridgedCorosyncConf

    static func read(
        yaml: String = yaml,
        clusterConf: String = clusterConf,
        corosyncConf: String = corosyncConf
    ) throws -> BridgeSettings {
        let folder = try TemporaryFolder()
        try folder.write("cluster.conf", clusterConf)
        try folder.write("corosync.conf", corosyncConf)
        return try BridgeSettings(contentsOf: try folder.write("bridge.yaml", yaml))
    }

    @Test func readsTheFirstFileOfAListThatExists() throws {
        func read(_ list: String) throws -> BridgeSettings {
            try Self.read(yaml: Self.yaml.replacing("corosync.conf", with: list))
        }
        #expect(try read("[absent, corosync.conf, cluster.conf]").corosyncConf.place.file.hasSuffix("/corosync.conf"))
        for (list, reason) in [("[a, b]", "there is no file"), ("[]", "not a string"), ("[[a]]", "not a string")] {
            let error = #expect(throws: ConfigurationError.self) { try read(list) }
            #expect(error?.description.contains(reason) == true)
        }
    }

    @Test func bringsTheFilesTogether() throws {
        let settings = try Self.read()
        #expect(settings.nodes.map(\.id) == [1, 2])
        #expect(settings.nodes.map(\.legacyAddress) == ["10.0.0.1", "10.0.0.2"].map { IPAddress($0) })
        #expect(settings.nodes.map(\.totemAddress) == ["10.0.1.1", "10.0.1.2"].map { IPAddress($0) })
        #expect(
            settings.ports == [
                BridgeSettings.Port(number: 11, group: "clvmd", mapping: .raw),
                BridgeSettings.Port(number: 20, group: "cman.20", mapping: .cman),
            ]
        )
        #expect(settings.legacyTimers.hello == .seconds(2))
        #expect(settings.legacyTimers.retransmit == .milliseconds(500))
        #expect(settings.manageAddresses)
        #expect(settings.legacyInterface == "eth1")
        #expect(settings.totemInterface == "eth2")
        #expect(settings.stateFile.hasSuffix("/alpha.state"))
        #expect(settings.adminSocket == "/run/ringbridge/alpha.sock")
        // Votes differ: 2 in cluster.conf, 1 in corosync.conf. node1 has no id in cluster.conf.
        #expect(settings.warnings.count == 2)
    }

    static let faults: [(old: String, new: String, file: String, line: Int, part: String)] = [
        ("cluster: alpha", "cluster: beta", "bridge.yaml", 1, "names it alpha"),
        ("interface: eth1", "interfaces: eth1", "bridge.yaml", 4, "unknown key legacy.interfaces"),
        ("node2: 10.0.0.2", "node9: 10.0.0.2", "bridge.yaml", 5, "unknown key legacy.addresses.node9"),
        ("node2: 10.0.0.2", "node2: ten", "bridge.yaml", 5, "not an IP address"),
        ("node2: 10.0.0.2", "node2: 10.0.1.2", "bridge.yaml", 3, "on both sides"),
        ("hello: 2 s", "hello: 2 h", "bridge.yaml", 6, "not a duration"),
        ("11: {", "2: {", "bridge.yaml", 9, "ports.2"),
        ("11: {", "011: {", "bridge.yaml", 9, "ports.011"),
        ("20: {}", "20: { group: clvmd }", "bridge.yaml", 10, "is already mapped to port 11"),
        ("mapping: raw", "mapping: cooked", "bridge.yaml", 9, "cooked"),
        ("manageAddresses: true", "manageAddresses: perhaps", "bridge.yaml", 11, "neither true nor false"),
        ("manageAddresses: true", "manageAddresses: [", "bridge.yaml", 11, "is not YAML"),
        ("nodeid=\"2\"", "nodeid=\"4\"", "cluster.conf", 4, "no counterpart"),
        ("name: node1", "name: other", "cluster.conf", 3, "no counterpart"),
    ]

    @Test(arguments: faults) func namesFileLineAndRemedy(
        _ fault: (old: String, new: String, file: String, line: Int, part: String)
    ) throws {
        let error = #expect(throws: ConfigurationError.self) {
            try Self.read(
                yaml: Self.yaml.replacing(fault.old, with: fault.new),
                clusterConf: Self.clusterConf.replacing(fault.old, with: fault.new),
                corosyncConf: Self.corosyncConf.replacing(fault.old, with: fault.new)
            )
        }
        #expect(error?.place.file.hasSuffix(fault.file) == true, "\(error.map(String.init(describing:)) ?? "")")
        #expect(error?.place.line == fault.line, "\(error.map(String.init(describing:)) ?? "")")
        #expect(error?.problem.contains(fault.part) == true, "\(error.map(String.init(describing:)) ?? "")")
    }

    @Test func knetsSecondLinkIsUsedOnRequest() throws {
        let conf = """
            totem {
              version: 2
              cluster_name: alpha
            }
            nodelist {
            \((1...2).map { "node {\nnodeid: \($0)\nname: node\($0)\n\(Self.links(of: $0))\n}\n" }.joined())}
            quorum {
              provider: corosync_votequorum
            }
            """
        #expect(try Self.read(corosyncConf: conf).secondAddresses.isEmpty)
        let yaml = Self.yaml.replacing("interface: eth2", with: "interface: eth2, secondInterface: eth3")
        let addresses = try Self.read(yaml: yaml, corosyncConf: conf).secondAddresses
        #expect(addresses.mapValues { "\($0)" } == [1: "10.2.0.1", 2: "10.2.0.2"])
    }

    private static func links(of node: Int) -> String { "ring0_addr: 10.1.0.\(node)\nring1_addr: 10.2.0.\(node)" }

    @Test func corosyncConfIsThatOfTheDialect() throws {
        let yaml = Self.yaml.replacing("interface: eth2", with: "interface: eth2, dialect: corosync-2")
        let conf = Self.corosyncConf.replacing("transport: udpu", with: "transport: udpu\n  secauth: off")
        let settings = try Self.read(yaml: yaml, corosyncConf: conf)
        #expect(settings.corosyncConf.generation == .corosync2)
        // Even unencrypted packets of corosync 2 have an envelope.
        #expect(settings.totemSecurity?.scheme.needsKey == false)
    }

    @Test func oneClusterConfServesBothSides() throws {
        let ring =
            "{ clusterConf: cluster.conf, dialect: openais-0.80, addresses: { node1: 10.0.1.1, node2: 10.0.1.2 } }"
        let yaml = Self.yaml.replacing("{ corosyncConf: corosync.conf, interface: eth2 }", with: ring)
        let conf = Self.clusterConf.replacing("votes=\"1\"/>", with: "votes=\"1\" nodeid=\"1\"/>")
        let settings = try Self.read(yaml: yaml, clusterConf: conf)
        #expect(settings.nodes.map(\.totemAddress) == ["10.0.1.1", "10.0.1.2"].map { IPAddress($0) })
        #expect(settings.nodes.map(\.totemVotes) == [1, 2])
        #expect(settings.totemClusterConf?.version == 3)
        #expect(settings.corosyncConf.generation == .openais080)
        // cman encrypts with the cluster's name.
        #expect(settings.totemSecurity?.scheme.needsKey == true)
        #expect(settings.warnings.allSatisfy { !"\($0)".contains("cannot join such a cluster") })
        #expect(throws: ConfigurationError.self) { try settings.refuseThreatToCheckpoints() }
        let stated = yaml.replacing("dialect:", with: "withoutCheckpoints: true, dialect:")
        try Self.read(yaml: stated, clusterConf: conf).refuseThreatToCheckpoints()
        try Self.read().refuseThreatToCheckpoints()
    }

    @Test(arguments: [
        ("{ clusterConf: cluster.conf }", "does not specify which Totem"),
        ("{ clusterConf: cluster.conf, dialect: corosync-2 }", "cannot be used with clusterConf"),
        ("{ corosyncConf: corosync.conf, dialect: corosync-1 }", "cannot be used with corosyncConf"),
        ("{ corosyncConf: corosync.conf, clusterConf: cluster.conf }", "has both"),
    ]) func theFileMustBeThatOfTheRing(_ totem: String, part: String) throws {
        let yaml = Self.yaml.replacing("{ corosyncConf: corosync.conf, interface: eth2 }", with: totem)
        let error = #expect(throws: ConfigurationError.self) { try Self.read(yaml: yaml) }
        #expect(error?.problem.contains(part) == true, "\(error.map(String.init(describing:)) ?? "")")
        #expect(error?.place.line == 7)
    }

    @Test(arguments: SampleFiles.corosyncMistakes)
    func aCorosyncConfIsNeverReportedAsYAML(_ old: String, _ new: String, _: String) throws {
        let directory = try TemporaryFolder()
        defer { withExtendedLifetime(directory) {} }
        let path = try directory.write("file", SampleFiles.corosyncConf.replacing(old, with: new))
        let error = #expect(throws: ConfigurationError.self) { try BridgeSettings(contentsOf: path) }
        #expect(error?.description.contains("is a corosync.conf, but the bridge needs its own bridge.yaml") == true)
    }
}
