import Captures
import TestSupport
import Testing

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

/// Outages that were captured on both sides of the fault, without encryption.
@Suite(.slow) struct CaptureComparisonTests {
    @Test(
        arguments: [
            ("two-ends-isolated", "node-isolated", [1]), ("two-ends-split", "partition", [1, 3]),
            ("two-ends-deaf", "one-way", [3]),
            ("two-ends-mute", "one-way", []),
        ] as [(String, String, [UInt32])]
    )
    func whatArrivedWhereDecides(_ name: String, _ cause: String, _ nodes: [UInt32]) throws {
        let source = MergedPackets(
            try ["a", "b"].map { try PacketReader(path: TestSupport.path(of: "outages/generated/\(name)-\($0).pcap")) }
        )
        let analysis = try RebuiltOutageTests.analysis(of: source, keys: [])
        let alarms = RebuiltOutageTests.alarms(analysis.report())
        #expect(alarms.map(\.cause) == [cause] && alarms.first?.nodes == nodes, "\(alarms.map(\.summary))")
    }
}
