import Foundation
import TestSupport
import Testing

/// `ringbridge decode -z crossing`, as a script uses it.
@Suite(.slow) struct CrossingCommandTests {
    private static let encrypted = TestSupport.path(of: "bridge/kernel-changes-sides.pcap")

    private func crossing(_ arguments: String...) throws -> (status: Int32, output: String, errors: String) {
        try DecodeArgumentTests.run(["decode", "-z"] + arguments)
    }

    /// The files of the cluster in `encrypted`, under the name `cluster`. Returns the path of bridge.yaml.
    private func configuration(of cluster: String, in folder: TemporaryFolder) throws -> String {
        let legacyNodes = (1...3).map { #"<clusternode name="10.84.0.\#($0)" nodeid="\#($0)"/>"# }.joined()
        let clusterConf = try folder.write(
            "cluster.conf",
            #"<cluster name="\#(cluster)" config_version="1"><clusternodes>\#(legacyNodes)</clusternodes></cluster>"#
        )
        let ringNodes = (1...3).map { "node {\nring0_addr: 10.83.0.\($0)\nname: node\($0)\nnodeid: \($0)\n}\n" }
        let corosyncConf = try folder.write(
            "corosync.conf",
            """
            totem {
                version: 2
                cluster_name: \(cluster)
                crypto_cipher: aes256
                crypto_hash: sha256
                keyfile: \(TestSupport.path(of: "bridge/kernel-changes-sides.key"))
            }
            nodelist {
            \(ringNodes.joined())}
            quorum {
                provider: corosync_votequorum
            }

            """
        )
        return try folder.write(
            "bridge.yaml",
            """
            cluster: \(cluster)
            legacy: { clusterConf: \(clusterConf), interface: eth0 }
            totem: { corosyncConf: \(corosyncConf), interface: eth0 }

            """
        )
    }

    @Test(arguments: [
        ("bridge/refused.pcap.gz", 0, "good"), ("bridge/drops.pcap.gz", 1, "bad"), ("token.pcap", 2, "not-checked"),
        ("bridge/own-first.pcapng.gz", 2, "not-checked"),
    ])
    func theExitStatusFollowsTheVerdict(_ file: String, _ status: Int32, _ verdict: String) throws {
        let result = try crossing("crossing,json", file)
        #expect(result.status == status, "\(result.errors)")
        let objects = try result.output.split(separator: "\n").map {
            try #require(try JSONSerialization.jsonObject(with: Data($0.utf8)) as? [String: Any])
        }
        #expect(objects.last?["verdict"] as? String == verdict)
    }

    @Test func theClocksOfTwoFilesAreAligned() throws {
        let result = try crossing("crossing", "bridge/clock-node1.pcap.gz", "bridge/clock-node3.pcap.gz")
        #expect(result.status == 0 && result.output.contains(" 126 crossed\n"), "\(result.output)")
    }

    @Test func theRecordingsOfBothBridgesShowEverything() throws {
        let result = try crossing("crossing", "bridge/own-first.pcapng.gz", "bridge/own-second.pcapng.gz")
        #expect(result.status == 0, "\(result.output)")
    }

    @Test func theConfigurationSuppliesTheKey() throws {
        let folder = try TemporaryFolder()
        #expect(try crossing("crossing", Self.encrypted).status == 2)
        let result = try crossing("crossing", "--config", try configuration(of: "lab", in: folder), Self.encrypted)
        #expect(result.status == 0, "\(result.errors)")
        #expect(result.output.contains("OK: since the ring came into sight, all changes of membership and votes"))
        withExtendedLifetime(folder) {}
    }

    @Test func aFileWithOnlyPortsNamesAnotherGroup() throws {
        let folder = try TemporaryFolder()
        let capture = "bridge/other-group.pcap.gz"
        #expect(try crossing("crossing", capture).status == 2)
        let ports = try folder.write("ports.yaml", "ports: {42: {group: apps.42}}\n")
        let result = try crossing("crossing", "--config", ports, capture)
        #expect(result.status == 0, "\(result.output) \(result.errors)")
        let wrong = try folder.write("wrong.yaml", "ports: {2: {group: apps.42}}\n")
        #expect(try crossing("crossing", "--config", wrong, capture).errors.contains("not a port from 3 to 255"))
        withExtendedLifetime(folder) {}
    }

    @Test func theConfigurationOfAnotherClusterChecksNothing() throws {
        let folder = try TemporaryFolder()
        let result = try crossing("crossing", "--config", try configuration(of: "other", in: folder), Self.encrypted)
        #expect(result.status == 2, "\(result.errors)")
        #expect(result.output.contains("packets of other clusters were left out"))
        withExtendedLifetime(folder) {}
    }
}
