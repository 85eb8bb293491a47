import ClusterTransport
import Configuration
import Foundation
import PreflightKit
import Reporting
import Testing
import TotemSecurity
import WireFormat

/// The findings derived from other hosts' replies.
struct NetworkFindingsTests {
    private static func node(_ id: UInt32) -> AddressedNode {
        let address = IPAddress(ipv4: 0x0A00_0000 + id)
        return AddressedNode(id: id, name: "node\(id)", addresses: [address], links: [address], votes: 1)
    }

    /// Three healthy nodes, probed from the first.
    private let sound: NetworkFindings = {
        let nodes = [1, 2, 3].map(node)
        var findings = NetworkFindings(own: nodes[0], others: Array(nodes.dropFirst()))
        findings.holders = [
            nodes[0].address: [], nodes[1].address: [HardwareAddress(number: 2)],
            nodes[2].address: [HardwareAddress(number: 3)],
        ]
        for node in nodes.dropFirst() {
            for port in [5406, 5407] as [UInt16] { findings.ports[Endpoint(node.address, port)] = .closed }
            findings.largest[Endpoint(node.address, 5407)] = .closed
            findings.clocks[node.address] = 3
        }
        findings.largestSize = 7952
        return findings
    }()

    private func verdicts(_ findings: NetworkFindings) -> [String: Finding.Severity] {
        Dictionary(findings.results.map { ($0.subject, $0.severity) }) { first, second in
            first == .passed ? second : first
        }
    }

    @Test func soundNetwork() {
        #expect(
            verdicts(sound) == ["addresses": .passed, "firewall": .passed, "large packets": .passed, "clocks": .passed]
        )
    }

    @Test func anotherHostHasTheOwnAddress() throws {
        var findings = sound
        findings.holders?[findings.own.address] = [HardwareAddress(number: 0xAB)]
        let result = try #require(findings.results.first)
        #expect(result.severity == .critical)
        #expect(result.summary == "another host (00:00:00:00:00:ab) answers for this host's address 10.0.0.1")
    }

    @Test func twoHostsHaveOneAddress() {
        var findings = sound
        findings.holders?[findings.others[0].address]?.insert(HardwareAddress(number: 9))
        #expect(verdicts(findings)["addresses"] == .warning)
    }

    @Test func oneHostAnswersForSeveralNodes() throws {
        var findings = sound
        for node in findings.others { findings.holders?[node.address] = [HardwareAddress(number: 9)] }
        let result = try #require(findings.results.first)
        #expect(result.severity == .critical)
        #expect(result.summary.contains("answers for node2 (10.0.0.2) and node3 (10.0.0.3)"))
    }

    @Test func aNodeThatIsDown() {
        var findings = sound
        findings.holders?[findings.others[1].address] = []
        for port in [5406, 5407] as [UInt16] { findings.ports[Endpoint(findings.others[1].address, port)] = .noHost }
        findings.largest[Endpoint(findings.others[1].address, 5407)] = .noHost
        #expect(
            verdicts(findings) == [
                "addresses": .warning, "firewall": .passed, "large packets": .passed, "clocks": .passed,
            ]
        )
    }

    @Test func aFirewallThatRefuses() throws {
        var findings = sound
        findings.ports[Endpoint(findings.others[0].address, 5407)] = .forbidden
        let result = try #require(findings.results.first { $0.subject == "firewall" })
        #expect(result.severity == .critical)
        #expect(result.summary == "node2 (10.0.0.2) refuses port 5407")
    }

    @Test func aFirewallThatSaysNothing() throws {
        var findings = sound
        for node in findings.others { findings.ports[Endpoint(node.address, 5407)] = .nothing }
        let result = try #require(findings.results.first { $0.subject == "firewall" })
        #expect(result.severity == .warning)
        #expect(result.summary.hasPrefix("no reply from node2 (10.0.0.2) and node3 (10.0.0.3) on port 5407"))
    }

    @Test func fragmentsAreDropped() throws {
        var findings = sound
        findings.largest[Endpoint(findings.others[1].address, 5407)] = .nothing
        let result = try #require(findings.results.first { $0.subject == "large packets" })
        #expect(result.severity == .critical)
        #expect(result.summary.hasPrefix("packets of 7952 bytes do not reach node3 (10.0.0.3)"))
        // If even small packets get no reply, packet size is not the problem.
        findings.ports[Endpoint(findings.others[1].address, 5407)] = .nothing
        #expect(verdicts(findings)["large packets"] == .passed)
    }

    @Test func aClockThatIsBehind() throws {
        var findings = sound
        findings.clocks[findings.others[0].address] = -90_040
        let result = try #require(findings.results.first { $0.subject == "clocks" })
        #expect(result.severity == .warning)
        #expect(result.summary == "the clock of node2 (10.0.0.2) is 90.0 s behind")
    }

    @Test(arguments: [(5, 2, 3), (2, 5, -3), (10, 86_399_990, 20), (86_399_990, 10, -20)])
    func differencesAcrossMidnight(_ time: Int, _ own: Int, _ difference: Int) {
        #expect(ClockSurvey.difference(time, from: own) == difference)
    }

    @Test(
        arguments: [(nil, .warning), (.corosync2, .passed), (.knet, .critical)]
            as [(DetectedProtocol?, Finding.Severity)]
    )
    func whatOldNodesSpeak(_ speech: DetectedProtocol?, _ verdict: Finding.Severity) {
        var findings = sound
        findings.understood = [.corosync2]
        findings.speech[Self.node(2).address] = speech
        #expect(findings.results.filter { $0.subject == "generation" }.map(\.severity) == [verdict])
    }
}
