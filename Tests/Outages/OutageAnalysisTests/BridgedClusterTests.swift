import Captures
import Dissection
import TestSupport
import Testing
import TotemSecurity

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

/// Tests/Captures/README.md and captures/bridge/README.md say what happened in each recording.
@Suite struct BridgedClusterTests {
    /// `copies` is how often each frame is processed.
    private func analysis(_ path: String, copies: (Dissection) -> Int = { _ in 1 }) throws -> CaptureAnalysis {
        try analysis(merging: [path], copies: copies)
    }

    private func analysis(merging paths: [String], copies: (Dissection) -> Int = { _ in 1 }) throws -> CaptureAnalysis {
        let root = "\(TestSupport.folder)/.."
        let reader = MergedPackets(try paths.map { try PacketReader(path: "\(root)/\($0)") })
        let keyFile = try? SecurityKeyFile.load(path: "\(root)/\(paths[0].prefix { $0 != "." }).key")
        var dissector = PacketDissector(keys: keyFile.map { [$0.key] } ?? [])
        dissector.interest = CaptureAnalysis.interest
        var analysis = CaptureAnalysis(inputs: paths, keepsPackets: true)
        let dissection = Dissection()
        while let packet = try reader.next() {
            dissector.dissect(packet, into: dissection)
            for _ in 0..<copies(dissection) { analysis.process(dissection, frame: packet) }
        }
        return analysis
    }

    private func alarms(_ report: AnalysisReport) -> [String] {
        report.findings.filter { $0.severity != "notice" }.map { "\($0.candidates[0]) \($0.nodes)" }
    }

    @Test(
        .slow,
        arguments: [
            ("Tests/Captures/bridge/upgrade.pcap.gz", []),
            ("Tests/Captures/bridge/node-dies.pcap.gz", ["host-down [2]"]),
            ("Tests/Captures/bridge/cut.pcapng.gz", ["bridge-lost-side []"]),
            ("Tests/Captures/bridge/killed.pcap.gz", ["bridge-died []"]),
            ("Tests/Captures/bridge/refused.pcap.gz", ["messages-lost []"]),
            ("Tests/Captures/bridge/drops.pcap.gz", ["bridge-mistranslated []"]),
            ("Tests/Captures/bridge/cold-start.pcap.gz", ["bridge-died []"]),
            ("Tests/Captures/bridge/knet-handover.pcap.gz", []),
            ("Tests/Captures/bridge/rollback.pcap.gz", []),
            ("Tests/Captures/bridge/slow-rollback.pcap.gz", []),
            ("Tests/Captures/bridge/own-first.pcapng.gz", []),
            ("Tests/Captures/bridge/own-second.pcapng.gz", []),
            ("Tests/Captures/bridge/own-takeover.pcapng.gz", ["bridge-died []"]),
            ("Tests/Captures/bridge/standby-takeover.pcap.gz", ["host-down [2]", "bridge-died []"]),
            ("Tests/Captures/bridge/knet-takeover.pcap.gz", ["host-down [4]", "bridge-died []"]),
            ("Tests/Captures/bridge/standby-cold-start.pcap.gz", []),
            ("Tests/Captures/bridge/no-endtrans.pcap.gz", []),
            ("Tests/Captures/bridge/restart.pcap.gz", ["bridge-died []"]),
            ("Tests/Captures/bridge/mute-standby.pcap.gz", ["host-down [2]"]),
            ("Tests/Captures/bridge/mute-standby-fences.pcap.gz", ["host-down [2]"]),
            ("captures/bridge/first-node.pcap.gz", []),
            ("captures/bridge/changes-sides.pcap.gz", []),
            ("captures/bridge/node-dies.pcap.gz", ["host-down [1]"]),
        ]
    )
    func itBlamesOnlyWhatFailed(_ path: String, _ expected: [String]) throws {
        #expect(alarms(try analysis(path).reportWithSymptoms()) == expected)
    }

    @Test func aPlannedRestartCountsNeitherAsADeathNorAsAHandover() throws {
        let findings = try analysis("Tests/Captures/bridge/restarts-and-kill.pcap.gz").report().findings
        #expect(findings.filter { $0.kind == "bridge-resumed" }.map(\.severity) == ["notice"])
        #expect(findings.filter { $0.kind == "bridge-handed-over" }.map(\.frames.count) == [1])
        #expect(findings.filter { $0.severity != "notice" }.map(\.kind) == ["bridge-died"])
    }

    @Test func aMirrorPortDoesNotCondemnTheSurvivor() throws {
        let report = try analysis("Tests/Captures/bridge/mirror.pcap.gz").report()
        let summaries = report.findings.filter { $0.severity != "notice" }.map(\.summary)
        #expect(summaries == ["the other members of the ring dropped node 3 (node3), although it was sending"])
        #expect(report.end.nodes.map(\.state) == ["unknown", "running", "unknown"])
    }

    @Test(
        .slow,
        arguments: [
            ("Tests/Captures/bridge/rollback.pcap.gz", 618...640),
            ("Tests/Captures/bridge/standby-cold-start.pcap.gz", 346...347),
            ("Tests/Captures/bridge/standby-cold-start.pcap.gz", 402...408),
            ("captures/bridge/kernel-changes-sides.pcap.gz", 43...53),
        ]
    )
    func missingHellosAndFarewellsAreNoFailure(_ path: String, _ missing: ClosedRange<Int>) throws {
        let report = try analysis(path) { missing.contains($0.frame) ? 0 : 1 }.report()
        #expect(report.findings.filter { $0.severity == "critical" }.map(\.summary) == [])
    }

    @Test func aMasterThatNamesItselfInARemovalHasNotLeft() throws {
        let report = try analysis("Tests/Captures/bridge/closed-cman-port.pcap.gz").report()
        let summaries = report.findings.filter { $0.kind != "bridged" }.map(\.summary)
        #expect(summaries == ["the bridge lost the legacy side"])
        #expect(report.findings[0].advice.contains("firewall"))
    }

    /// The recording ends while the proxies renew their votes.
    @Test func aBridgeThatIgnoresAMessageIsNeitherStoppedNorCutOff() throws {
        let report = try analysis("Tests/Captures/bridge/busy-sender.pcapng.gz").report()
        #expect(alarms(report) == ["bridge-lost-side []"])
        #expect(report.findings[0].details.contains { $0.contains("a message of node 1 (frame 988)") })
        #expect(!report.findings.contains { $0.advice.contains("start") || $0.advice.contains("network") })
    }

    /// Without the frames in which the proxy and node 1 answer each other, the path between them may have failed.
    @Test func onlyAnExchangeClearsTheNetwork() throws {
        let path = "Tests/Captures/bridge/busy-sender.pcapng.gz"
        let report = try analysis(path) { (1003...1050).contains($0.frame) ? 0 : 1 }.report()
        #expect(report.findings.contains { $0.advice.contains("network") })
    }

    @Test func aNodeThatChangesSidesIsANotice() throws {
        let report = try analysis("Tests/Captures/bridge/upgrade.pcap.gz").report()
        #expect(report.findings.contains { $0.summary == "node 2 moved from the legacy side to the ring" })
        #expect(report.end.nodes.map(\.state) == ["running", "running", "running"])
    }

    @Test(.slow) func nodesThatTheBridgeNoLongerHearsAreNotDown() throws {
        let cut = try analysis("Tests/Captures/bridge/cut.pcapng.gz").report()
        #expect(cut.findings[0].summary == "the bridge lost the legacy side")
        #expect(cut.end.nodes.map(\.state) == ["unknown", "unknown", "running"])
        let killed = try analysis("Tests/Captures/bridge/killed.pcap.gz").report()
        #expect(killed.end.nodes.map(\.state) == ["running", "running", "running"])
        #expect(killed.findings[0].details.contains { $0.contains("the ring has no majority") })
    }

    /// In the first cold start, one node is alone in its ring. In the second, two are, and messages are lost.
    @Test(.slow) func aBridgeThatDiesWithoutProxiesIsMissedWhenTheRingStarts() throws {
        let finding = try analysis("Tests/Captures/bridge/cold-start.pcap.gz").report().findings[0]
        #expect(finding.summary == "both sides were running, but the bridge was silent")
        #expect(finding.severity == "warning")
        #expect(finding.count == 2)
    }

    @Test(.slow) func aBridgeThatStaysAwayIsCritical() throws {
        let report = try analysis("Tests/Captures/bridge/cold-start.pcap.gz") { $0.frame < 1100 ? 1 : 0 }.report()
        #expect(report.findings[0].summary == "both sides were running, but the bridge was silent")
        #expect(report.findings[0].severity == "critical")
    }

    /// Two handovers are followed by a kill, after which the bridge starts again on the same host.
    @Test(.slow) func aHandoverIsANoticeAndAKillIsNot() throws {
        let path = "Tests/Captures/bridge/handovers.pcap.gz"
        let whole = try analysis(path).report()
        #expect(alarms(whole) == ["bridge-died []"])
        #expect(whole.findings[0].count == 1)
        let planned = try analysis(path) { $0.frame < 3100 ? 1 : 0 }.report()
        #expect(alarms(planned) == [])
        #expect(planned.findings.first { $0.candidates == ["bridge-handed-over"] }?.count == 2)
    }

    @Test func theRecordingsOfBothBridgesShowTheirHandovers() throws {
        let paths = ["first", "second"].map { "Tests/Captures/bridge/own-\($0).pcapng.gz" }
        let report = try analysis(merging: paths).report()
        #expect(alarms(report) == [])
        #expect(report.findings.first { $0.candidates == ["bridge-handed-over"] }?.count == 2)
    }

    @Test func aRingWithinTheBridgesHostIsNotChecked() throws {
        let report = try analysis("Tests/Captures/bridge/rollback.pcap.gz").report()
        #expect(report.findings.contains { $0.summary == "node 2 (node2) moved from the ring to the legacy side" })
        #expect(report.findings.contains { $0.details.contains { $0.hasPrefix("the ring is out of sight") } })
        #expect(report.end.nodes.map(\.state) == ["running", "running", "running"])
    }

    /// Here the proxy of node 2 never says LEAVE, and its last HELLO is frame 636. The members miss it 25 s later.
    @Test func aBridgeThatDiesWhileItsRingIsOutOfSightIsReported() throws {
        let report = try analysis("Tests/Captures/bridge/rollback.pcap.gz") {
            (641...705).contains($0.frame) || $0.frame > 730 ? 0 : 1
        }.report()
        #expect(alarms(report) == ["bridge-died []"])
    }

    @Test(.slow, arguments: [["legacy-cut"], ["legacy-cut-host", "legacy-cut"]])
    func proxiesThatLeaveTheRingBlameTheLegacySide(names: [String]) throws {
        let report = try analysis(merging: names.map { "Tests/Captures/bridge/\($0).pcap.gz" }).report()
        let warnings = report.findings.filter { $0.severity != "notice" }
        #expect(warnings.map(\.summary) == ["the bridge lost the legacy side"])
    }

    @Test func aProxyThatPingsOnlyAfterItsRequestIsNoNode() throws {
        let report = try analysis("Tests/Captures/bridge/killed-legacy-only.pcap.gz").report()
        #expect(alarms(report) == ["bridge-died []"])
    }

    @Test func heartbeatsNeedNoKey() throws {
        let report = try analysis("Tests/Captures/bridge/standby-cold-start.pcap.gz").report()
        #expect(!report.findings.contains { $0.summary.contains("no key fits") })
    }

    @Test func thePageShowsWhereMessagesStopped() throws {
        let analysis = try analysis("Tests/Captures/bridge/refused.pcap.gz")
        #expect(
            analysis.report().findings[0].details == [
                "3 messages of 1000 bytes of node 3 for port 100, frames 1191 to 1392: lost in an announced gap"
            ]
        )
        var text = TextBuffer()
        analysis.appendPage(to: &text)
        let page = String(decoding: text.bytes, as: UTF8.self)
        #expect(page.ranges(of: "<rect class=\"native\"").count == 3)
        #expect(page.ranges(of: "<rect class=\"proxy\"").count == 3)
        #expect(page.ranges(of: "<text class=\"stop\"").count == 1)
    }

    @Test func theConnectionsOfRgmanagerAreCounted() throws {
        let report = try analysis("Tests/Captures/rhel4-connections.pcap.gz").report()
        let connections = try #require(report.connections)
        #expect(connections.contains { $0.daemon == "rgmanager" && $0.accepted > 0 && $0.accepted == $0.requested })
    }

    @Test(arguments: [1, 2]) func aRefusedConnectionCountsOnce(copies: Int) throws {
        let report = try analysis("Tests/Captures/rhel4-refusals.pcap.gz") { _ in copies }.report()
        let refused = try #require(report.connections).filter { $0.refused + $0.reset > 0 }
        #expect(refused.map { "\($0.daemon) \($0.server) \($0.refused) \($0.reset)" } == ["rgmanager 10.84.0.2 4 0"])
    }
}
