import Configuration
import Foundation
import RingGateway
import TestSupport
import Testing

@testable import GatewayProgram

@Suite struct GatewaySettingsTests {
    private static let yaml = """
        groups: [stock, "orders\\0"]
        rings: [{name: east, config: east.conf, node: n3}]
        peer: {listen: "127.0.0.1:5420", keyFile: key}
        """

    private func read(_ yaml: String = yaml, votes: [Int] = [1, 1, 0], quorum: String = "", keyMode: Int = 0o600) throws
        -> GatewaySettings
    {
        let folder = try TemporaryFolder()
        let nodes = zip(1..., votes).map {
            "node {\nname: n\($0)\nnodeid: \($0)\nring0_addr: 127.0.0.\($0)\nquorum_votes: \($1)\n}\n"
        }
        let totem = "totem {\nversion: 2\ncluster_name: c\nsecauth: off\ncrypto_cipher: none\ncrypto_hash: none\n}\n"
        try folder.write(
            "east.conf",
            "\(totem)nodelist {\n\(nodes.joined())}\nquorum {\nprovider: corosync_votequorum\n\(quorum)\n}\n"
        )
        try FileManager.default.setAttributes(
            [.posixPermissions: keyMode],
            ofItemAtPath: folder.write("key", String(repeating: "k", count: 32))
        )
        try folder.write("short", "k")
        return try withExtendedLifetime(folder) { try GatewaySettings(contentsOf: folder.write("gateway.yaml", yaml)) }
    }

    private func expectRefusal(_ text: String, _ body: () throws -> GatewaySettings) {
        let error = #expect(throws: ConfigurationError.self) { _ = try body() }
        #expect(error?.description.contains(text) == true, "\(error?.description ?? "")")
    }

    @Test func aTwoNodeRingCanHaveOneGateway() throws {
        #expect(try read(quorum: "two_node: 1").rings[0].gateway.groups == ["orders\0", "stock"])
        expectRefusal("with two_node") { try read(votes: [1, 1, 0, 0], quorum: "two_node: 1") }
    }

    @Test(arguments: [
        "last_man_standing: 1", "allow_downscale: 1", "auto_tie_breaker: 1", "device {\nmodel: net\nvotes: 1\n}",
    ])
    func ringsThatCountMembersAreRefused(_ quorum: String) {
        expectRefusal("counts members instead of votes") { try read(quorum: quorum) }
    }

    @Test func theSummarySaysWhatWasReadAndWhatWasNotChecked() throws {
        let lines = try read().summary(lacksFencers: false).split(separator: "\n")
        #expect(
            lines.prefix(2) == [
                "ring east: joins as node 3 at 127.0.0.3, one of 3 nodes", "peer: listens at 127.0.0.1:5420",
            ]
        )
        #expect(lines.contains { $0.hasPrefix("not checked: that no ring runs Pacemaker") })
        #expect(try !read().summary(lacksFencers: true).contains("not checked"))
    }

    @Test func aGatewayCostsNoMemberItsCheckpoints() throws {
        func ring(_ keys: String, node: Int) throws -> GatewaySettings {
            let yaml = Self.yaml.replacing("node: n3", with: "node: n\(node), \(keys)")
            return try read(yaml, votes: (1...3).map { $0 == node ? 0 : 1 })
        }
        #expect(try ring("dialect: corosync-3", node: 1).rings[0].node.id == 1)
        expectRefusal("withoutCheckpoints") { try ring("dialect: corosync-1", node: 2) }
        #expect(try ring("dialect: corosync-1", node: 3).rings[0].node.id == 3)
        #expect(try ring("dialect: corosync-1, withoutCheckpoints: true", node: 2).rings[0].node.id == 2)
    }

    @Test func aRingWithPacemakersPlugInIsRefused() {
        expectRefusal("section service for Pacemaker") { try read(quorum: "}\nservice {\nname: pacemaker\nver: 1") }
    }

    @Test func aGatewayWithAVoteIsRefused() { expectRefusal("quorum_votes to 0") { try read(votes: [1, 1, 1]) } }

    @Test(arguments: [
        "crmd", "\"cib\\0\"", "stonith-ng", "\"dlm:ls:gfs\"", "\"dlm:controld\"", "pve_dcdb_v1", "pve_kvstore_v1",
    ])
    func groupsThatNeedTotalOrderAreRefused(_ group: String) {
        expectRefusal("needs one total order") { try read(Self.yaml.replacing("stock", with: group)) }
    }

    @Test(arguments: [
        ("stock", "a, a", "each once"), ("stock", "\"\"", "1 to 128"),
        ("stock", "stock: ", "groups[0] is not a string"), ("stock", "[stock]", "groups[0] is not a string"),
        ("name: east", "name: ../x", "not a valid, unique ring name"),
        ("listen", "connect: x, listen", "either listen or connect"), (":5420", "", "with a port"),
        ("peer: ", "#", "list two rings"),
        ("keyFile: key", "keyFile: short", "needs 32 to 256"), ("keyFile: key", "keyFile: none", "cannot read the key"),
        ("groups", "queueMiB: 1\ngroups", "from 2 to 4095"), ("keyFile", "timeout: 5, keyFile", "2 s or more"),
        ("node: n3", "node: gw", "set rings[].node to one of n1, n2, n3"),
    ])
    func mistakesAreExplained(old: String, new: String, text: String) {
        expectRefusal(text) { try read(Self.yaml.replacing(old, with: new)) }
    }

    @Test func aKeyThatOthersCanReadIsRefused() { expectRefusal("chmod 600") { try read(keyMode: 0o644) } }
}
