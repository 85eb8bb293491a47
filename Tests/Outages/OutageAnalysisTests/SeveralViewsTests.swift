import Captures
import ClusterLogs
import Dissection
import Reporting
import TestSupport
import Testing
import TotemSecurity

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

/// One outage, as several hosts recorded it or as only a part of the evidence shows it. `lab.degraded.laws` draws many
/// more such views.
@Suite struct SeveralViewsTests {
    private static let folder = "\(TestSupport.folder)/../Tests/Captures"

    private static func paths(_ name: String, _ nodes: [Int]) -> [String] {
        nodes.map { "\(folder)/outages/links/\(name)/node\($0).pcap.gz" }
    }

    private static func analysis(_ paths: [String], keyOf name: String? = nil) throws -> CaptureAnalysis {
        let keys = try name.map { [try SecurityKeyFile.load(path: "\(folder)/outages/links/\($0)/authkey").key] }
        let source = MergedPackets(try paths.map { try PacketReader(path: $0) })
        return try RebuiltOutageTests.analysis(of: source, keys: keys ?? [])
    }

    private static func statistics(_ kind: ClusterStatistics.Kind, of paths: [String]) throws -> String {
        let source = MergedPackets(try paths.map { try PacketReader(path: $0) })
        var statistics = ClusterStatistics(kind, inputs: paths)
        var dissector = PacketDissector(source: source)
        dissector.interest = statistics.interest
        let dissection = Dissection()
        while let packet = try source.next() {
            dissector.dissect(packet, into: dissection)
            statistics.count(dissection)
        }
        var text = TextBuffer()
        statistics.append(to: &text)
        return String(decoding: text.bytes, as: UTF8.self)
    }

    @Test(arguments: [[1], [2], [3], [1, 2], [3, 2], [1, 3], [2, 3, 1]])
    func twoCapturesNameTheSlowNode(_ nodes: [Int]) throws {
        let report = try Self.analysis(Self.paths("slow-link", nodes)).report()
        let alarms = RebuiltOutageTests.alarms(report)
        // One capture does not show that the third path is fast, or that the node's other path is slow too.
        #expect(alarms.map { "\($0.cause) \($0.nodes) \($0.links)" } == ["slow-link \(nodes.count > 1 ? [2] : []) [0]"])
        for link in report.links {
            let isSlow = link.from == 2 || link.to == "2"
            let expected: ClosedRange<Double> = isSlow ? 0.08...0.09 : 0...0.002
            #expect(link.roundTripMean.map(expected.contains) == (nodes.contains(Int(link.from)) ? true : nil))
        }
        #expect(report.nodes.allSatisfy { $0.tokenHeldLongest ?? 0 < 0.005 })
        #expect(report.nodes.allSatisfy { ($0.tokenHeldMean != nil) == nodes.contains(Int($0.node)) })
    }

    @Test func theTableAndTheFindingNameTheLossyLinkAndItsDirection() throws {
        let report = try Self.analysis(Self.paths("lossy-link", [1, 2, 3])).report()
        #expect(RebuiltOutageTests.alarms(report).map(\.summary) == ["the network loses packets from node 2 on link 1"])
        #expect(report.places.count == 12 && report.places.allSatisfy { $0.roundTrip != nil })
        #expect(report.places.allSatisfy { ($0.lost > 0) == ($0.link == 1 && $0.fromNode == 2) })
        #expect(!report.end.isRingSound)
    }

    @Test(.slow) func capturesAtBothEndsShowALossWithoutTheKey() throws {
        let report = try Self.analysis(Self.paths("loss-40-from-link-0", [1, 2, 3])).report()
        let first = try #require(report.findings.first)
        #expect(first.cause == "packet-loss" && first.addresses.first == "10.30.0.2" && first.links == [0])
    }

    @Test(.slow) func onlyTheCapturesOfAllNodesShowASoundRing() throws {
        let all = try Self.analysis(Self.paths("sound", [1, 2, 3]), keyOf: "sound").report()
        #expect(all.calm.hasPrefix("The ring was sound") && all.calm.contains("Services were not checked"))
        #expect(all.end.verdict == .unknown)
        #expect(try !Self.analysis(Self.paths("sound", [1, 2]), keyOf: "sound").report().end.isRingSound)
        #expect(try !Self.analysis(Self.paths("sound", [1, 2, 3])).report().end.isRingSound)
    }

    @Test(.slow, arguments: [[1], [3, 4], [1, 3], [1, 2, 3, 4]]) func aSplitAfterLossesIsASplit(_ nodes: [Int]) throws {
        let alarms = RebuiltOutageTests.alarms(try Self.analysis(Self.paths("loss-then-split", nodes)).report())
        #expect(alarms.contains { $0.candidates.contains("partition") }, "\(alarms.map(\.summary))")
        #expect(!alarms.contains { $0.cause == "pair-blocked" })
    }

    @Test(.slow, arguments: [[2, 4], [1, 2], [1, 2, 3, 4]])
    func earlierStallsDoNotTurnASplitIntoAnotherBreak(_ nodes: [Int]) throws {
        let first = try Self.analysis(Self.paths("loss-pause-split-udpu", nodes)).report().findings[0]
        #expect(first.cause == "partition" && [[1, 4], [2, 3]].contains(first.nodes), "\(first.summary)")
    }

    @Test func aClosedPortOnASecondHostIsNoCrash() throws {
        let first = try Self.analysis(["\(Self.folder)/outages/duplicate-address.pcap.gz"]).report().findings[0]
        #expect(first.cause == "duplicate-address" && first.nodes == [2], "\(first.summary)")
    }

    @Test func truncatedTokensAreNotMissing() throws {
        let path = "\(Self.folder)/outages/links/port-7405/healthy-s128.pcap.gz"
        let report = try Self.analysis([path], keyOf: "port-7405").report()
        #expect(report.findings.map(\.kind) == ["cut"] && report.end.verdict == .unknown)
    }

    @Test func statisticsCountAllFragmentsAndNameAMissingKey() throws {
        let large = try Self.analysis([TestSupport.path(of: "corosync/3.1.7-knet-large.pcap")]).report()
        #expect(large.nodes.first?.messageBytes ?? 0 > 100_000)
        let encrypted = [TestSupport.path(of: "corosync/3.1.7-knet-aes256-sha256-form.pcap")]
        for kind in ClusterStatistics.Kind.allCases {
            let text = try Self.statistics(kind, of: encrypted)
            #expect(text.contains("--key") && !text.contains("There is no"), "\(text)")
        }
        #expect(try Self.statistics(.links, of: Self.paths("slow-link", [1, 2])).contains(" 85.675 "))
    }

    // MARK: Logs

    private static func report(ofLogs name: String, without ignored: String? = nil) throws -> AnalysisReport {
        var analysis = try OutcomeTests.logs("written/\(name)")
        if let ignored { analysis.log.events.removeAll { $0.text.contains(ignored) } }
        return analysis.report()
    }

    @Test func aLogThatEndsEarlyLeavesNoServiceDown() throws {
        #expect(try Self.report(ofLogs: "log-ends-early").end.services.map(\.state) == ["running"])
        let service = try #require(try Self.report(ofLogs: "log-ends-early", without: "Initiating").end.services.first)
        #expect(service.state == "unknown" && service.summary.contains("(elm) ends too early"), "\(service.summary)")
    }

    @Test(.slow) func theLogOfANodeThatMayNotRunTheServiceCanEndEarly() throws {
        #expect(try OutcomeTests.logs("starts-nowhere.tar.gz").report().end.services.map(\.state) == ["down"])
    }

    @Test func guessedNodeIDsAreMarked() throws {
        let report = try Self.report(ofLogs: "log-ends-early")
        #expect(report.guessedNodes == [1, 2] && report.findings[0].guessedNodes == [2])
        #expect(report.findings[0].summary.contains("node 2? (elm)") && report.end.nodes[0].name == "node 1? (ash)")
        #expect(try Self.report(ofLogs: "returns-before-fence").guessedNodes == nil)
    }

    @Test func tablesAndChartsMarkGuessedNodeIDs() throws {
        let logs = [1, 2].map { LogInput(path: "\(Self.folder)/outages/links/heavy-loss-then-split/n\($0).log") }
        var analysis = try Self.analysis(Self.paths("heavy-loss-then-split", [2]))
        analysis.log = try LogReader().read(logs)
        let report = analysis.report()
        try #require(report.guessedNodes == [3, 4])
        #expect(report.membersTable(withLoggedIDs: false)?.table.rows.contains { $0.contains("1,2,3?,4?") } == true)
        #expect(report.examined?.missingHosts == ["node 3?", "node 4?"])
        var page = TextBuffer()
        analysis.appendPage(to: &page)
        #expect(String(decoding: page.bytes, as: UTF8.self).contains("{1,2,3?,4?}"))
    }

    @Test func aNodeThatReturnsBeforeItsFenceIsConfirmedHasAFinding() throws {
        let report = try Self.report(ofLogs: "returns-before-fence")
        let finding = try #require(report.findings.first { $0.cause == "rejoined-early" })
        #expect(finding.nodes == [2] && !finding.isProbable && finding.advice.contains("delay corosync at boot"))
        #expect(report.end.nodes.last?.summary == "told of its own fencing")
        let excerpt = try OutcomeTests.alarms([
            "1 elm pacemaker-controld[5]: error: crm_abort: Triggered assertion at utils.c:1",
            "2 elm pacemaker-controld[5]: crit: We were allegedly just fenced by fir for fir!",
            "3 elm pacemakerd[4]: notice: Shutting down and staying down after fatal error",
        ])
        #expect(excerpt.contains { $0.cause == "rejoined-early" && $0.isProbable }, "\(excerpt.map(\.summary))")
        #expect(!excerpt.contains { $0.cause == "pacemaker-died" })
    }

    @Test(arguments: [("pacemaker-contr", true), ("crmd", true), ("pacemakerd", true), ("mycrmd", false)])
    func aSegfaultOfPacemakerIsKnown(_ program: String, _ isDaemon: Bool) throws {
        let alarms = try OutcomeTests.alarms([
            "0 elm corosync[3]: [QUORUM] Members[2]: 1 2",
            "9 elm kernel: [ 81.5] \(program)[5]: segfault at 0 ip 00007f01 sp 00007ffc error 4 in libc.so.6",
        ])
        #expect(alarms.map(\.cause) == (isDaemon ? ["pacemaker-died"] : []))
    }

    /// The capture of node 1 ends 4 s into the pause of node 3.
    @Test func aCaptureThatEndsEarlyShowsNoBreak() throws {
        let report = try Self.analysis(Self.paths("pause-udpu", [2, 3, 1])).report()
        #expect(RebuiltOutageTests.alarms(report).map(\.summary) == ["node 3 paused for 17 s, then resumed"])
    }

    @Test func votesFromADroppedNodeCrashTheKernels() throws {
        let report = try Self.analysis(["\(Self.folder)/bridge/votes-after-cut.pcap.gz"]).report()
        let crash = try #require(report.findings.first { $0.cause == "cman-crashed" })
        #expect(crash.severity == "critical" && crash.nodes == [1, 2] && crash.frames == [958, 1293, 1294])
        #expect(report.end.nodes.map(\.state) == ["down", "down", "running"])
        #expect(RebuiltOutageTests.alarms(report).map(\.cause) == [Cause.bridgeLostSide.rawValue, "cman-crashed"])
    }
}
