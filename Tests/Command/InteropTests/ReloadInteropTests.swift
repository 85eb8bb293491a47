import Foundation
import LaboratorySupport
import TestSupport
import Testing

/// corosync.conf changes while a ring of real daemons and one of ours runs.
@Suite(.slow, Lanes(2), .enabled(if: Requirements.missing == nil, Comment(rawValue: Requirements.missing ?? "")))
struct ReloadInteropTests {
    /// A ring to which an administrator adds a node, and then removes it. Nodes 1, 2 and 4 are daemons, and 3 is ours.
    private final class GrowingRing {
        let testbed: Testbed
        private let transport: String
        private var daemons: [UInt32: CorosyncDaemon] = [:]
        private let ours: TestProcess
        private(set) var failures: [String] = []

        init(transport: String) throws {
            self.transport = transport
            testbed = try Testbed()
            let text = Self.configuration([1, 2, 3], transport)
            for node in [1, 2] as [UInt32] { daemons[node] = try Self.start(node, text, in: testbed) }
            let file = testbed.folder + "/ringbridge.conf"
            try text.write(toFile: file, atomically: true, encoding: .utf8)
            let host = try testbed.addHost(3, addresses: [Self.address(3)])
            ours = try host.start(
                "node 3",
                ["chrt", "--rr", "1", Ringbridge.program, "node", "--config", file, "--name", "node3"]
            )
        }

        private static func address(_ node: UInt32) -> String { "10.77.2.\(node)" }

        private static func start(_ node: UInt32, _ text: String, in testbed: Testbed) throws -> CorosyncDaemon {
            let host = try testbed.addHost(Int(node), addresses: [address(node)])
            return try CorosyncDaemon(node: node, on: host, configuration: text)
        }

        private static func configuration(_ nodes: [UInt32], _ transport: String) -> String {
            let list = nodes.map {
                "    node {\n        nodeid: \($0)\n        name: node\($0)\n        ring0_addr: \(address($0))\n    }"
            }
            return """
                totem {
                    version: 2
                    cluster_name: interop
                    transport: \(transport)
                    token: 1000
                }
                nodelist {
                \(list.joined(separator: "\n"))
                }
                quorum {
                    provider: corosync_votequorum
                }
                logging {
                    to_stderr: yes
                    to_syslog: no
                    timestamp: hires
                }

                """
        }

        func run() throws {
            expect([1, 2, 3], expectedVotes: 3, "formed")
            try setNodes([1, 2, 3, 4])
            try ours.write("reread")
            expect([1, 2, 3], expectedVotes: 4, "ours has told all to read a file with node 4")
            daemons[4] = try Self.start(4, Self.configuration([1, 2, 3, 4], transport), in: testbed)
            expect([1, 2, 3, 4], expectedVotes: 4, "node 4 has joined")
            daemons.removeValue(forKey: 4)?.stop()
            expect([1, 2, 3], expectedVotes: 4, "node 4 has stopped")
            try setNodes([1, 2, 3])
            try daemons[1]?.reload()
            expect([1, 2, 3], expectedVotes: 3, "a daemon has told all to read a file without node 4")
            for daemon in daemons.values where !daemon.complaints.isEmpty {
                failures.append("\(daemon.node) complains: \(daemon.complaints)")
            }
        }

        func end() {
            ours.stop()
            for daemon in daemons.values { daemon.stop() }
        }

        private func setNodes(_ nodes: [UInt32]) throws {
            let text = Self.configuration(nodes, transport)
            for daemon in daemons.values { try daemon.setConfiguration(text) }
            try text.write(toFile: testbed.folder + "/ringbridge.conf", atomically: true, encoding: .utf8)
        }

        /// Waits until every node counts one vote for each of `members`, and expects `expectedVotes`.
        private func expect(_ members: [UInt32], expectedVotes: Int, _ what: String) {
            let votes = Dictionary(uniqueKeysWithValues: members.map { ($0, 1) })
            let line = "votes=\(members.count) expected=\(expectedVotes)"
            let agreed = waitUntil {
                usleep(100_000)
                return ours.lines.last { $0.hasPrefix("quorum ") }?.hasSuffix(line) == true
                    && daemons.values.allSatisfy { daemon in
                        guard let quorum = try? daemon.quorum() else { return false }
                        return quorum.votes == votes && quorum.expectedVotes == expectedVotes
                    }
            }
            guard !agreed else { return }
            let seen = daemons.values.map { "\($0.node): \((try? $0.quorum())?.description ?? "no answer")" }
            failures.append("\(what): \(seen); ours: \((ours.lines + ours.errorLines).suffix(12))")
        }
    }

    @Test(arguments: ["udpu", "udp"]) func nodesAreAddedAndTakenAway(_ transport: String) throws {
        let ring = try GrowingRing(transport: transport)
        defer { ring.end() }
        try ring.run()
        #expect(ring.failures == [])
    }
}
