import Foundation
import LaboratorySupport
import TestSupport
import Testing

/// `ringbridge check --network` on hosts that answer, and behind firewalls.
@Suite(.slow, Lanes(2), .enabled(if: Requirements.missing == nil, Comment(rawValue: Requirements.missing ?? "")))
struct NetworkSurveyTests {
    private struct Report: Decodable {
        struct Check: Decodable {
            var subject: String
            var verdict: String
            var finding: String
        }

        var checks: [Check]
    }

    /// Three nodes, of which the first runs the check.
    private final class Cluster {
        let testbed: Testbed
        let hosts: [Testbed.Host]

        init() throws {
            let testbed = try Testbed()
            self.testbed = testbed
            hosts = try (1...3).map { try testbed.addHost($0, addresses: ["10.77.0.\($0)"]) }
            for (name, port, transport) in [("old", 5405, "udpu"), ("new", 5406, "knet")] {
                let nodes = (1...3).map { "node {\n nodeid: \($0)\n name: node\($0)\n ring0_addr: 10.77.0.\($0)\n }" }
                let text = """
                    totem {
                      version: 2
                      cluster_name: lab
                      transport: \(transport)
                      token: 1000
                      token_coefficient: 0
                      \(name == "new" ? "netmtu: 8000" : "")
                      crypto_cipher: none
                      crypto_hash: none
                      interface {
                        \(name == "old" ? "ringnumber: 0\nbindnetaddr: 10.77.0.0" : "linknumber: 0")
                        mcastport: \(port)
                      }
                    }
                    nodelist {
                    \(nodes.joined(separator: "\n"))
                    }
                    quorum {
                      provider: corosync_votequorum
                    }

                    """
                try text.write(toFile: "\(testbed.folder)/\(name).conf", atomically: true, encoding: .utf8)
            }
        }

        /// The network checks, by subject.
        func check(and more: [String] = []) throws -> [String: Report.Check] {
            let files = ["old", "new"].map { "\(testbed.folder)/\($0).conf" }
            let command = ["check", "--old", files[0], "--new", files[1], "--network", "--json"]
            // The exit status is 1 if a check fails.
            let text = try hosts[0].run([Ringbridge.program] + command, mayFail: true)
            let report = try JSONDecoder().decode(Report.self, from: Data(text.utf8))
            let subjects = ["addresses", "firewall", "large packets", "clocks", "network"] + more
            return Dictionary(report.checks.filter { subjects.contains($0.subject) }.map { ($0.subject, $0) }) {
                first,
                _ in first
            }
        }

        /// Adds the nftables `rule` on `host`.
        func filter(_ rule: String, on host: Testbed.Host) throws {
            try host.nft(
                "table inet lab { chain arriving { type filter hook prerouting priority -450; policy accept;\n\(rule)\n}\n}"
            )
        }
    }

    @Test func hostsThatAnswer() throws {
        let cluster = try Cluster()
        let checks = try cluster.check()
        #expect(
            checks.mapValues(\.verdict) == [
                "addresses": "ok", "firewall": "ok", "large packets": "ok", "clocks": "ok",
            ],
            "\(checks)"
        )
    }

    @Test func firewalls() throws {
        let cluster = try Cluster()
        try cluster.filter("udp dport 5407 reject with icmpx admin-prohibited", on: cluster.hosts[1])
        // Drop fragments before the kernel reassembles them.
        try cluster.filter("ip frag-off & 0x3fff != 0 drop", on: cluster.hosts[2])
        let checks = try cluster.check()
        #expect(checks["firewall"]?.finding == "node2 (10.77.0.2) refuses port 5407")
        #expect(checks["large packets"]?.verdict == "fail")
        #expect(checks["large packets"]?.finding.contains("do not reach node3 (10.77.0.3)") == true)
    }

    @Test func aHostThatTookAnAddress() throws {
        let cluster = try Cluster()
        _ = try cluster.testbed.addHost(9, addresses: ["10.77.0.1"])
        let checks = try cluster.check()
        #expect(checks["addresses"]?.verdict == "fail")
        #expect(checks["addresses"]?.finding.contains("02:77:00:00:00:09") == true)
    }

    @Test func aRingOfAnotherGeneration() throws {
        let cluster = try Cluster()
        // The header of a token of corosync 1, ten times a second.
        let script =
            #"for _ in $(seq 600); do printf '\x00\x00\x22\xff%066d' 0 > /dev/udp/10.77.0.1/5405; sleep 0.1; done"#
        let sender = try cluster.hosts[1].start("sender", ["bash", "-c", script])
        defer { sender.killAndWait() }
        var found: Report.Check?
        _ = waitUntil {
            found = try? cluster.check(and: ["generation"])["generation"]
            return found?.verdict == "fail"
        }
        #expect(
            found?.finding.hasPrefix("openais or corosync 1 detected on node2") == true,
            "\(String(describing: found))"
        )
    }

    @Test func beforeABridge() throws {
        let cluster = try MixedCluster(nodes: [1, 2, 3], transport: "udpu")
        defer { cluster.end() }
        try cluster.form(legacy: [1, 2, 3], corosync: [])
        let bridge = try #require(cluster.bridge)
        func expect(_ words: String, on host: Testbed.Host? = nil) {
            var text = ""
            _ = waitUntil {
                text = (try? bridge.check(on: host)) ?? ""
                return text.contains(words)
            }
            #expect(text.contains(words))
        }
        expect("a process of this host uses 10.77.2.1")
        expect(
            "another host (02:77:00:00:00:63) has 10.77.2.1",
            on: try cluster.testbed.addHost(98, addresses: ["10.77.3.2"])
        )
        bridge.stop()
        expect("Nothing stops the upgrade")
        try cluster.endLegacy(3) { try $0.leave() }
        expect("no legacy cman traffic from node3")
    }
}
