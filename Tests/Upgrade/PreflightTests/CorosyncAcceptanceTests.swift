import Foundation
import TestSupport
import Testing

@testable import Preflight

/// If corosync 3 is installed, it must accept the converted files.
@Suite struct CorosyncAcceptanceTests {
    static let corosync = "/usr/sbin/corosync"

    /// Kinds of udpu files that there are: with a nodelist, with members, with names for addresses, with a quorum
    /// device.
    static let files: [(name: String, text: String, isForKnet: Bool)] = [
        ("two nodes", OldConfiguration.text(), true),
        ("encrypted", OldConfiguration.text(totem: "transport: udpu\ncrypto_cipher: 3des\ncrypto_hash: md5"), true),
        (
            "interface",
            OldConfiguration.text(
                totem:
                    "transport: udpu\ninterface {\nringnumber: 0\nbindnetaddr: 127.0.0.0\nmcastaddr: 239.1.1.1\nmcastport: 5405\nttl: 1\n}"
            ),
            true
        ),
        ("two nodelists", OldConfiguration.text() + "nodelist {\nnode {\nring0_addr: 127.0.0.1\n}\n}\n", true),
        (
            "multicast", OldConfiguration.text(totem: "interface {\nbindnetaddr: 127.0.0.0\nmcastaddr: 239.1.1.1\n}"),
            true
        ),
        (
            "two rings",
            OldConfiguration.text(
                totem:
                    "rrp_mode: passive\ntransport: udpu\ninterface {\nmcastport: 5405\n}\ninterface {\nringnumber: 1\nmcastport: 5407\n}",
                nodes: (1...2).map {
                    "nodeid: \($0)\nname: n\($0)\nring0_addr: 127.0.0.\($0)\nring1_addr: 127.1.0.\($0)"
                }
            ),
            true
        ),
        ("rrp_mode active", OldConfiguration.text(totem: "transport: udpu\nrrp_mode: active"), true),
        ("rrp_mode none", OldConfiguration.text(totem: "transport: udpu\nrrp_mode: none"), true),
        (
            "IPv6",
            OldConfiguration.text(totem: "transport: udpu\nip_version: ipv6", nodes: ["nodeid: 1\nring0_addr: ::1"]),
            true
        ),
        ("host names", OldConfiguration.text(nodes: ["ring0_addr: localhost\nnodeid: 1"]), true),
        (
            "quorum device",
            OldConfiguration.text(quorum: "device {\nmodel: net\nvotes: 1\nnet {\nhost: q\nalgorithm: ffsplit\n}\n}"),
            true
        ),
        (
            "stray lines",
            OldConfiguration.text(totem: "transport: udpu\nsome words\nan odd key: 1").replacing(
                "}\n\nquorum",
                with: "} # end\n\nquorum"
            ),
            true
        ),
        (
            "many nodes",
            OldConfiguration.text(totem: "transport: udpu\nthreads: 2", nodes: OldConfiguration.nodes(16), quorum: ""),
            true
        ),
        (
            "ids from addresses", OldConfiguration.text(nodes: ["ring0_addr: 127.0.0.1", "ring0_addr: 127.0.0.2"]),
            false
        ),
        (
            "members",
            "totem {\nversion: 2\ntransport: udpu\ninterface {\nbindnetaddr: 127.0.0.0\nmember {\nmemberaddr: 127.0.0.1\n}\n}\n}\n",
            false
        ),
    ]

    @Test(.enabled(if: access(corosync, X_OK) == 0), arguments: files)
    func takesIt(_ file: (name: String, text: String, isForKnet: Bool)) throws {
        let folder = try TemporaryFolder()
        try folder.write("authkey", String(repeating: "k", count: 128))
        let text = file.text.replacing("version: 2\n", with: "version: 2\nkeyfile: \(folder.path)/authkey\n")
        for transport in [CorosyncConversion.Transport.udpu, .knet] where transport == .udpu || file.isForKnet {
            let new = try folder.write(
                "\(transport).conf",
                try CorosyncConversion(text, file: "old.conf", to: transport).text
            )
            let process = Process()
            process.executableURL = URL(fileURLWithPath: Self.corosync)
            process.arguments = ["-t", "-c", new]
            let output = Pipe()
            process.standardOutput = output
            process.standardError = output
            try process.run()
            let said = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
            process.waitUntilExit()
            #expect(process.terminationStatus == 0, "\(file.name), \(transport): \(said)")
        }
    }
}
