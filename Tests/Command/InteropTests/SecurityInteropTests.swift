import Foundation
import LaboratorySupport
import TestSupport
import Testing

/// The claims of docs/security.md about non-members, other users, and the privileges that programs started by root
/// retain.
@Suite(.slow, Lanes(3), .enabled(if: Requirements.missing == nil, Comment(rawValue: Requirements.missing ?? "")))
struct SecurityInteropTests {
    private let testbed: Testbed
    private let host: Testbed.Host

    init() throws {
        testbed = try Testbed()
        host = try testbed.addHost(1, addresses: ["10.77.1.1"])
        try write("cluster.conf", Self.clusterConf)
        try write("corosync.conf", Self.corosyncConf(port: 5405))
        try write("new.conf", Self.corosyncConf(port: 5407))
        try write(
            "bridge.yaml",
            """
            cluster: alpha
            legacy: { clusterConf: cluster.conf, addresses: { node1: 127.0.1.1, node2: 127.0.1.2 } }
            totem: { corosyncConf: corosync.conf }
            fencing: { method: manual }
            state: bridge.state
            admin: bridge.sock

            """
        )
    }

    private func write(_ name: String, _ text: String) throws {
        try text.write(toFile: "\(testbed.folder)/\(name)", atomically: true, encoding: .utf8)
    }

    private static let clusterConf = """
        <?xml version="1.0"?>
        <cluster name="alpha" config_version="1">
          <clusternodes>
            <clusternode name="node1" votes="1" nodeid="1"/>
            <clusternode name="node2" votes="1" nodeid="2"/>
          </clusternodes>
        </cluster>
        """

    private static let noSecurity = "crypto_cipher: none\n    crypto_hash: none"

    private static func corosyncConf(port: Int, network: String = "127.0.2", security: String = noSecurity) -> String {
        """
        totem {
            version: 2
            cluster_name: alpha
            transport: udpu
            token: 1000
            token_coefficient: 0
            \(security)
            interface {
                ringnumber: 0
                mcastport: \(port)
            }
        }
        nodelist {
            node {
                nodeid: 1
                name: node1
                ring0_addr: \(network).1
            }
            node {
                nodeid: 2
                name: node2
                ring0_addr: \(network).2
            }
        }
        quorum {
            provider: corosync_votequorum
        }
        system {
            sched_rr: no
        }

        """
    }

    /// Starts a command with root's full privileges, and waits until it prints `sign`.
    private func start(_ arguments: [String], sign: String) throws -> TestProcess {
        let folder = "RUNTIME_DIRECTORY=\(testbed.folder)"
        let child = try host.start(arguments[0], ["env", folder, Ringbridge.program] + arguments)
        guard waitUntil({ child.errorLines.contains { $0.contains(sign) } }) else {
            throw CommandError(description: "\(arguments[0]) does not say \(sign): \(child.errorLines)")
        }
        return child
    }

    /// The capability sets of all threads, and whether they can gain privileges.
    private func privileges(of child: TestProcess) throws -> Set<String> {
        var found: Set<String> = []
        guard let pid = child.identifier else {
            throw CommandError(description: "\(child.name) has ended: \(child.errorLines)")
        }
        for thread in try FileManager.default.contentsOfDirectory(atPath: "/proc/\(pid)/task") {
            let text = try String(contentsOfFile: "/proc/\(pid)/task/\(thread)/status", encoding: .utf8)
            for line in text.split(separator: "\n")
            where ["CapInh", "CapPrm", "CapEff", "CapBnd", "NoNewPrivs"].contains(line.prefix { $0 != ":" }) {
                found.insert(String(line.replacing("\t", with: " ")))
            }
        }
        return found
    }

    private func expected(_ capabilities: [Int]) -> Set<String> {
        let digits = String(capabilities.reduce(1 << 40) { $0 | 1 << $1 }, radix: 16).suffix(10)
        return [
            "CapInh: 0000000000000000", "CapPrm: 000000\(digits)", "CapEff: 000000\(digits)", "CapBnd: 000000\(digits)",
            "NoNewPrivs: 1",
        ]
    }

    private var relayFiles: [String] {
        ["--old", "\(testbed.folder)/corosync.conf", "--new", "\(testbed.folder)/new.conf"]
    }

    @Test func theRelayKeepsWhatItNeeds() throws {
        let relay = try start(["relay"] + relayFiles + ["--node", "node1"], sign: "waiting for a guard")
        #expect(try privileges(of: relay) == expected([1, 10, 12, 13, 14, 23]))
        let socket = "\(testbed.folder)/relay.sock"
        #expect(try run([Ringbridge.program, "status", "--socket", socket], mayFail: true).contains("relay of node1"))
        try expectClosedToOthers(socket)
    }

    /// Locked memory is taken from the host's services: stacks and tables that are never used must not be in it.
    @Test func theRelayLocksNoMoreThanItUses() throws {
        try write("new.conf", Self.corosyncConf(port: 5407).replacing("sched_rr: no", with: "sched_rr: yes"))
        let relay = try start(["relay"] + relayFiles + ["--node", "node1"], sign: "waiting for a guard")
        let pid = try #require(relay.identifier)
        let status = try String(contentsOfFile: "/proc/\(pid)/status", encoding: .utf8).split(separator: "\n")
        func kilobytes(_ name: String) throws -> Int {
            try #require(status.first { $0.hasPrefix(name) }.flatMap { Int($0.filter(\.isNumber)) })
        }
        #expect(try kilobytes("VmLck") > kilobytes("RssAnon"))
        #expect(try kilobytes("RssAnon") < 20_000)
    }

    @Test func theBridgeKeepsWhatItNeeds() throws {
        let bridge = try start(["run", "--config", "\(testbed.folder)/bridge.yaml"], sign: "bridge of cluster alpha")
        #expect(try privileges(of: bridge) == expected([1, 10, 12, 13, 14, 23]))
        let socket = "\(testbed.folder)/bridge.sock"
        #expect(
            waitUntil {
                (try? run([Ringbridge.program, "status", "--socket", socket], mayFail: true))?.contains("node2") == true
            }
        )
        try expectClosedToOthers(socket)
    }

    @Test func whoReadsPacketsKeepsNothingOfTheNetwork() throws {
        let decoder = try host.start("decode", [Ringbridge.program, "decode", "-i", "lo"])
        var last: Set<String> = []
        #expect(
            waitUntil {
                last = (try? privileges(of: decoder)) ?? []
                return last == expected([1])
            },
            "\(last)"
        )
    }

    /// The old nodes use a key. A sender without the key is refused, and so is one with an unlisted address.
    @Test func strangersAreRefused() throws {
        let key = "\(testbed.folder)/authkey"
        _ = FileManager.default.createFile(
            atPath: key,
            contents: Data(repeating: 7, count: 128),
            attributes: [.posixPermissions: 0o400]
        )
        try write(
            "old.conf",
            Self.corosyncConf(port: 5405, network: "10.77.1", security: "crypto_cipher: aes256\n    keyfile: \(key)")
        )
        try write("new.conf", Self.corosyncConf(port: 5407, network: "10.77.1"))
        let (old, new) = ("\(testbed.folder)/old.conf", "\(testbed.folder)/new.conf")
        let relay = try start(["relay", "--old", old, "--new", new], sign: "waiting for a guard")
        let member = try testbed.addHost(2, addresses: ["10.77.1.2"])
        let stranger = try testbed.addHost(9, addresses: ["10.77.1.9"])
        func send(to port: Int, from host: Testbed.Host) throws {
            try host.run(["bash", "-c", "printf '%0200d' 0 > /dev/udp/10.77.1.1/\(port)"])
        }
        try send(to: 5405, from: member)
        #expect(waitUntil { relay.errorLines.contains { $0.contains("authentication with the key of the old nodes") } })
        try send(to: 5408, from: stranger)
        #expect(
            waitUntil {
                relay.errorLines.contains { $0.contains("refused: a packet: it contains the address 10.77.1.9") }
            }
        )
        let status = try run([Ringbridge.program, "status", "--socket", "\(testbed.folder)/relay.sock"], mayFail: true)
        #expect(status.contains("relay of node1"))

        // Refused packets can be inspected in the file that `status` names.
        for event in ["refused-packet", "request"] {
            if event == "request" { relay.kill(SIGUSR1) }
            var file: Substring?
            _ = waitUntil {
                let text = try? run(
                    [Ringbridge.program, "status", "--socket", "\(testbed.folder)/relay.sock"],
                    mayFail: true
                )
                file = text?.split(whereSeparator: \.isWhitespace).first { $0.contains("/relay-old-\(event)-") }
                usleep(200_000)
                return file != nil
            }
            #expect(
                try run(["tcpdump", "-Z", "root", "-nr", String(try #require(file))]).contains(
                    "10.77.1.1.5405: UDP, length 200"
                )
            )
        }
    }

    /// Another user of the host gets no answer.
    private func expectClosedToOthers(_ socket: String, at location: SourceLocation = #_sourceLocation) throws {
        let answer = try run(
            [
                "setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups", Ringbridge.program, "status",
                "--socket", socket,
            ],
            mayFail: true
        )
        #expect(answer.contains("Permission denied"), "\(answer)", sourceLocation: location)
    }
}
