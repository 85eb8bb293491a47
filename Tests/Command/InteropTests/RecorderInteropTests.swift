import Foundation
import LaboratorySupport
import TestSupport
import Testing

/// `ringbridge record` with its unit's capabilities, beside real corosync.
@Suite(.slow, .enabled(if: Requirements.missing == nil, Comment(rawValue: Requirements.missing ?? "")))
struct RecorderInteropTests {
    /// Two nodes over encrypted knet, on a port that is known only from the file. The survivor sends no Totem packet
    /// once it is alone.
    @Test func savesTheLossOfAPeerWithoutTheKey() throws {
        let testbed = try Testbed()
        let hosts = try (1...2).map { try testbed.addHost($0, addresses: ["10.77.2.\($0)"]) }
        let (key, directory) = ("\(testbed.folder)/authkey", "\(testbed.folder)/recordings")
        try FileManager.default.copyItem(atPath: TestSupport.path(of: "corosync/keys/authkey-256.bin"), toPath: key)
        let nodes = (1...2).map { "node {\nnodeid: \($0)\nname: node\($0)\nring0_addr: 10.77.2.\($0)\n}\n" }.joined()
        let configuration = """
            totem {
                version: 2
                cluster_name: alpha
                secauth: on
                keyfile: \(key)
                token: 3000
                seqno_unchanged_const: 3
                interface {
                    linknumber: 0
                    mcastport: 7405
                }
            }
            system {
                sched_rr: no
            }
            nodelist {
            \(nodes)}
            quorum {
                provider: corosync_votequorum
            }

            """
        let daemons = try hosts.enumerated().map {
            try CorosyncDaemon(node: UInt32($0 + 1), on: $1, configuration: configuration)
        }
        try #require(try waitUntil { try daemons[0].quorum().isQuorate }, "\(daemons[0].log)")
        let command = [Ringbridge.program, "record", "--directory", directory, "--after", "600"]
        let recorder = try hosts[0].start("recorder", ServiceUnit.recorder.command(writing: testbed.folder) + command)
        func hasLogged(_ text: String) -> Bool { waitUntil { recorder.errorLines.contains { $0.contains(text) } } }
        func messages(_ filter: String) throws -> [Substring] {
            let files = try FileManager.default.contentsOfDirectory(atPath: directory).map { "\(directory)/\($0)" }
            return try Ringbridge.run(["decode", "--key", key, "-Y", filter, "-T", "fields", "-e", "message"] + files)
                .split(
                    separator: "\n"
                )
        }
        try #require(hasLogged(", quorate"), "\(recorder.errorLines)")
        // Traffic from before the outage, which the file must contain.
        try hosts[1].run(["bash", "-c", "echo before > /dev/udp/10.77.2.1/7404; echo other > /dev/udp/10.77.2.1/9"])
        daemons[1].kill()
        try #require(
            hasLogged("not quorate") && hasLogged("saved the recent packets to \(directory)/node1-ring-"),
            "\(recorder.errorLines)"
        )
        #expect(waitUntil { (try? messages("udp.dstport == 7404")) == ["unknown"] })

        // The file is still open, so it also records the peer's return.
        let returned = try CorosyncDaemon(node: 2, on: hosts[1], configuration: configuration)
        #expect(
            waitUntil { (try? messages("totem.commit-token && ip.src == 10.77.2.2"))?.isEmpty == false },
            "\(returned.log)"
        )
        #expect(recorder.stop(within: 60))
        let files = try FileManager.default.contentsOfDirectory(atPath: directory)
        try #require(files.count == 1)
        #expect(
            try FileManager.default.attributesOfItem(atPath: "\(directory)/\(files[0])")[.posixPermissions] as? Int
                == 0o600
        )
        #expect(try messages("udp.dstport == 9").isEmpty)
        withExtendedLifetime(daemons) {}
    }
}
