import Captures
import Dissection
import Fixtures
import TestSupport
import Testing

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

/// The analysis of captured clusters, compared with their daemons' logs.
@Suite struct RecordedOutageTests {
    /// The report of a fixture's captures.
    static func report(_ name: String) throws -> (report: AnalysisReport, fixture: Fixture) {
        let (analysis, fixture) = try analysis(name)
        return (analysis.report(), fixture)
    }

    static func analysis(_ name: String) throws -> (analysis: CaptureAnalysis, fixture: Fixture) {
        let fixture = try FixtureCatalogue(directory: "\(TestSupport.folder)/..").fixture(name)
        let source = MergedPackets(try fixture.settings.captures.map { try PacketReader(path: fixture.path(of: $0)) })
        var dissector = PacketDissector(source: source)
        dissector.interest = CaptureAnalysis.interest
        let dissection = Dissection()
        var analysis = CaptureAnalysis(inputs: source.inputs)
        while let packet = try source.next() {
            dissector.dissect(packet, into: dissection)
            analysis.process(dissection, frame: packet)
        }
        return (analysis, fixture)
    }

    /// Every multi-node ring that a daemon installed is found with its members, and no other ring is.
    @Test(
        .slow,
        arguments: [
            "3.1.7-knet-form", "3.1.7-knet-partition", "3.1.7-knet-stop", "3.1.7-udp-form", "3.1.7-udp-kill",
            "3.1.7-udp-partition",
            "3.1.7-udp-pause", "3.1.7-udp-recovery", "3.1.7-udp-stop", "3.1.7-udpu-kill", "3.1.7-udpu-pause",
            "3.1.7-udpu6-kill",
        ]
    )
    func ringsAreThoseOfTheDaemons(_ name: String) throws {
        let (report, fixture) = try Self.report("corosync-3/\(name)")
        let expected = try fixture.expectations()
        let reported = Set(
            expected.formations.filter { $0.members.count > 1 }.map { "\($0.ring ?? "?") \($0.members)" }
        )
        #expect(!reported.isEmpty)
        let found = Set(report.members.map { "\($0.ring) \($0.members)" })
        #expect(reported.subtracting(found) == [])
        // The ring that the recording begins in was formed before it.
        let others = report.members.dropFirst().filter { $0.members.count > 1 }.map { "\($0.ring) \($0.members)" }
        #expect(Set(others).subtracting(reported) == [])
    }

    /// The first finding names what was done to the cluster.
    @Test(
        .slow,
        arguments: [
            ("3.1.7-udp-pause", "node-paused", "node 2"), ("3.1.7-udpu-pause", "node-paused", "node 2"),
            ("3.1.7-udp-kill", "node-restarted", "node 3"), ("3.1.7-udpu6-kill", "daemon-ended", "node 3"),
            ("3.1.7-udp-partition", "node-lost", "node 3"), ("3.1.7-udp-stop", "node-left", "node 3"),

            ("3.1.7-udp-loss", "token-lost", "loses packets"),
        ]
    )
    func theFirstFindingNamesTheCause(_ name: String, _ kind: String, _ subject: String) throws {
        let first = try #require(try Self.report("corosync-3/\(name)").report.findings.first)
        #expect(first.kind == kind && first.summary.contains(subject), "\(first.summary)")
        #expect(!first.frames.isEmpty && first.frames.allSatisfy { $0 > 0 })
    }

    @Test(.slow) func aMomentWithoutLargePacketsDoesNotHideACrash() throws {
        let findings = try Self.report("corosync-3/3.1.7-udp-recovery").report.findings
        #expect(findings.leaveOpen("daemon-died", of: [1]), "\(findings.map(\.summary))")
    }

    /// A healthy ring has nothing to report.
    @Test(arguments: ["3.1.7-udp-idle", "3.1.7-udpu-idle", "3.1.7-knet-idle"]) func nothingIsWrong(_ name: String)
        throws
    {
        let report = try Self.report("corosync-3/\(name)").report
        #expect(report.findings.isEmpty, "\(report.findings.map(\.summary))")
        #expect(report.members.first?.members == [1, 2, 3])
        #expect(report.nodes.allSatisfy { $0.tokens > 10 })
    }
}
