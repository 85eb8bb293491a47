import Captures
import Dissection
import Reporting
import TestSupport
import Testing

@testable import Analysis

/// Outages that people meet, rebuilt with real daemons (captures/outages): the first finding names what was done to the cluster.
@Suite struct RebuiltOutageTests {
    static func findings(_ name: String) throws -> [Incident] {
        let source = try PacketReader(path: TestSupport.path(of: "outages/\(name).pcap"))
        var dissector = PacketDissector(source: source)
        dissector.interest = CaptureAnalysis.interest
        let dissection = Dissection()
        var analysis = CaptureAnalysis(inputs: source.inputs)
        while let packet = try source.next() {
            dissector.dissect(packet, into: dissection)
            analysis.take(dissection, ICMPMessage(dissection.content, in: packet))
        }
        return analysis.findings()
    }

    @Test(arguments: [
        ("frozen-node", "node-paused", "node 2 stood still for 4"),
        ("closed-firewall", "firewall-closed", "a firewall refuses cluster packets from 10.77.9.1 to 10.77.9.3:5405"),
        ("mtu-hole", "large-packets-lost", "bytes and more do not arrive"),
        ("lost-multicast", "multicast-lost", "multicast does not arrive"),
        ("one-way-link", "one-way-link", "node 3 hears nobody"),
        ("one-way-link-udpu", "one-way-link", "node 3 hears nobody"),
        ("overloaded-node", "token-held", "node 2 is overloaded"),
        ("duplicate-id", "duplicate-node-id", "both say that they are node 3"),
        ("slow-disk", "disk-slow", "node 2 waited 3.7 s for its disk"),
    ])
    func theFirstFindingNamesTheCause(_ name: String, _ kind: String, _ words: String) throws {
        let first = try #require(try Self.findings(name).first)
        #expect(first.finding.subject == kind && first.finding.summary.contains(words), "\(first.finding.summary)")
        #expect(!first.frames.isEmpty && first.frames.allSatisfy { $0 > 0 })
    }
}
