import Captures
import ClusterLogs
import Foundation
import Reporting
import TestSupport
import Testing
import TotemSecurity
import WireFormat

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

/// Second faults, planned work and partial inputs, each of which can change what other evidence seems to mean.
@Suite struct MisleadingEvidenceTests {
    enum Source: CaseIterable {
        case packets, logs, both
    }

    static func analysis(_ name: String, from source: Source) throws -> CaptureAnalysis {
        let path = "\(TestSupport.folder)/../Tests/Captures/outages/\(name)"
        var analysis = CaptureAnalysis(inputs: [])
        if source != .logs {
            let hasKey = FileManager.default.fileExists(atPath: "\(path).key")
            let keys = hasKey ? [try SecurityKeyFile.load(path: "\(path).key").key] : []
            analysis = try RebuiltOutageTests.analysis(of: PacketReader(path: "\(path).pcap.gz"), keys: keys)
        }
        if source != .packets {
            var reader = LogReader()
            reader.year = 2026
            analysis.log = try reader.read([LogInput(path: "\(path).tar.xz")])
            analysis.alignLog()
        }
        return analysis
    }

    private func alarms(_ name: String, from source: Source) throws -> [AnalysisReport.Entry] {
        RebuiltOutageTests.alarms(try Self.analysis(name, from: source).report())
    }

    @Test(.slow, arguments: [("old-feature-set", "version-lockout"), ("pair", "pair-blocked")])
    func aCaptureAddsNoMismatchThatTheLogsRuleOut(_ name: String, _ cause: String) throws {
        let alarms = try alarms(name, from: .both)
        #expect(
            alarms.map { $0.candidates.contains(cause) && $0.cause != "config-mismatch" } == [true],
            "\(alarms.map(\.summary))"
        )
    }

    @Test func aLaterCrashDoesNotTurnACleanStopIntoALoss() throws {
        #expect(try alarms("rejected-config-then-crash", from: .packets).map(\.cause) == ["daemon-died"])
    }

    @Test func aRestartBetweenTwoPingsIsNoFault() throws {
        #expect(try alarms("rolling-restart", from: .packets).map(\.summary) == [])
    }

    @Test(arguments: Source.allCases) func aLossDuringASplitIsASecondFault(_ source: Source) throws {
        let alarms = try alarms("partition-then-power-loss", from: source)
        try #require(alarms.count == 2, "\(alarms.map(\.summary))")
        #expect(alarms[0].candidates.contains("partition") && !alarms[0].candidates.contains("pair-blocked"))
        #expect(alarms[1].candidates.contains("host-down") && alarms[1].addresses.count <= 1)
    }

    @Test func packetsThatBothEndsIgnoreHaveOtherKeysOrAlgorithms() throws {
        #expect(try alarms("key-after-restart", from: .packets).map(\.settings) == [["key", "cipher", "hash"]])
    }

    @Test func aNodeThatItsOwnSideDropsDoesNotRun() throws {
        let nodes = try OutcomeTests.logs("partition-then-power-loss.tar.xz").report().end.nodes
        #expect(nodes.first { $0.node == 2 }?.state != "running", "\(nodes)")
    }

    @Test func theWinnerOfASplitRunsWhenTheLoserStartsAlone() throws {
        let nodes = try OutcomeTests.logs("isolation.tar.xz").report().end.nodes
        #expect(nodes.filter { $0.state == "running" }.map(\.node) == [1])
    }

    @Test(arguments: [true, false]) func aNodeThatIsNeverAdmittedIsFoundInRotatedLogs(_ namesCauses: Bool) throws {
        var analysis = try OutcomeTests.logs("version.tar.xz")
        analysis.namesCauses = namesCauses
        let alarms = RebuiltOutageTests.alarms(analysis.report())
        #expect(alarms.map { $0.setting ?? $0.cause } == [namesCauses ? "version" : "unknown"])
        #expect(alarms.map(\.nodes) == [[2]])
    }

    @Test func aHostThatAnswersNoARPHasLostMoreThanCorosync() throws {
        let causes = try alarms("power-loss", from: .packets).flatMap(\.candidates)
        #expect(causes.contains("host-down") && !causes.contains("daemon-died"))
    }

    @Test(arguments: [("pacemaker-fenced", "node-killed"), ("stonith_admin", "fence-requested")])
    func aForwardedFenceHasNoKnownClient(_ client: String, _ cause: String) throws {
        let line = "9 fir pacemaker-fenced[3]: notice: Operation 'reboot' targeting elm by fir for \(client).7@fir: OK"
        #expect(try OutcomeTests.alarms([line]).map(\.cause) == [cause])
    }

    @Test func aNodeThatOnlyPingsIsNotFencedAsAMember() throws {
        #expect(try Diagnosis(Self.analysis("firewall-drop", from: .packets)).ledger.fences.map(\.wasMember) == [false])
    }

    @Test func aFlappingLinkDoesNotMakeACrashAFence() throws {
        #expect(try Diagnosis(Self.analysis("flapping-link-then-crash", from: .packets)).ledger.fences.isEmpty)
    }

    @Test func theCrashOfTheLastPeerIsNoCleanStop() throws {
        let nodes = try Self.analysis("short-nodelist-then-crash", from: .packets).report().end.nodes
        #expect(nodes.first { $0.name == "10.83.0.3" }?.state == "unknown")
    }

    @Test func theRingThatDroppedTheRecorderRuns() throws {
        let nodes = try Self.analysis("isolated-recorder", from: .both).report().end.nodes
        #expect(nodes.filter { $0.state == "running" }.map(\.node) == [2, 3])
    }

    @Test func theAddressOfANodeWithARotatedLogIsNoFurtherMember() throws {
        let report = try Self.analysis("fencing-fails", from: .both).report()
        #expect(report.end.nodes.map(\.node) == [1, 2, 3])
        #expect(report.findings[0].nodes == [3] && report.findings[0].candidates.contains("host-down"))
    }

    @Test func rejectionsInARotatedLogMayBeOfAnotherCluster() throws {
        #expect(try alarms("second-cluster", from: .logs).map(\.cause) == ["foreign-cluster"])
    }

    @Test func theShortestPacketNeedNotBeAPing() throws {
        var analysis = try Self.analysis("isolation-long-token", from: .packets)
        analysis.cluster = ClusterDescription(
            nodes: (1...3).map { .init(id: $0, name: nil, addresses: [IPAddress("10.83.0.\(36 + $0)")]) }
        )
        analysis.cluster?.token = 30 * Span.second
        let causes = analysis.report().findings.flatMap(\.candidates)
        #expect(causes.contains("node-isolated") && !causes.contains("config-mismatch"))
    }

    @Test func aHostThatIgnoredTheTokenMayHaveBooted() throws {
        #expect(try alarms("stop-fails", from: .packets).leaveOpen("host-down", of: []))
    }

    @Test func aRingWithoutTrafficHasNotGoneOn() throws {
        #expect(try alarms("cipher-then-power-loss", from: .both).first?.nodes == [2])
    }

    @Test func ofTwoNodesTheOneWithoutACarrierIsCutOff() throws {
        #expect(
            try alarms("isolation-unplugged", from: .logs).map { "\($0.cause) \($0.nodes)" } == ["node-isolated [1]"]
        )
    }

    @Test func pacemakerEndsWithACorosyncThatAnotherFaultAborted() throws {
        #expect(try alarms("duplicate-id", from: .logs).map(\.cause) == ["duplicate-node-id"])
    }

    @Test(arguments: ["qdevice", "config-version", "cipher"])
    func theLastRingNeedNotBeInService(_ name: String) throws {
        var analysis = try Self.analysis(name, from: .packets)
        analysis.namesCauses = false
        #expect(Set(RebuiltOutageTests.alarms(analysis.report()).map(\.cause)) == ["unknown"])
    }

    @Test(
        .slow,
        arguments: [
            ("mtu-unknown-id", "mtu"), ("pause-then-fenced", "node-paused"),
            ("short-token-corosync2", "config-mismatch"), ("dead-ring", "link-down"), ("unlisted-node", "unknown"),
        ]
    )
    func everyAlarmLeavesTheTrueCauseOpen(_ name: String, _ cause: String) throws {
        let alarms = try alarms(name, from: .logs)
        #expect(!alarms.isEmpty && alarms.allSatisfy { $0.candidates.contains(cause) }, "\(alarms.map(\.summary))")
    }

    @Test func theCrashOfOneNodeIsNotBlamedOnAnother() throws {
        let crashes = try alarms("multicast-then-crash", from: .packets).filter {
            !$0.candidates.contains("multicast-blocked")
        }
        #expect(crashes.map(\.nodes) == [[1]])
    }

    @Test func aLogThatEndsSoonAfterAStartShowsNoJoin() throws {
        var analysis = try Self.analysis("unlisted-node-beside-a-ring", from: .logs)
        analysis.namesCauses = false
        #expect(RebuiltOutageTests.alarms(analysis.report()).map(\.nodes) == [[2]])
    }

    @Test func aSettingThatARestartKeptDoesNotDiffer() throws {
        #expect(try alarms("key", from: .logs).map(\.setting) == ["key"])
    }

    @Test(
        .slow,
        arguments: [("dead-link-then-crash", "daemon-died"), ("pacemaker-crash-then-power-loss", "pacemaker-died")]
    )
    func anInexactClockDoesNotMakeTheResetItsOwnCause(_ name: String, _ cause: String) throws {
        let fenced = try alarms(name, from: .logs).first { $0.outcome?.contains("was fenced") == true }
        #expect(fenced?.cause == cause)
    }

    /// Its peers' daemons log "state is now lost" while its corosync is still a member.
    @Test func theStallAfterAResetDoesNotHideACrashOfPacemaker() throws {
        #expect(try alarms("pacemaker-crash-then-reset", from: .logs).map(\.cause) == ["pacemaker-died"])
    }

    @Test func aQuickDropDoesNotHideACrashOfPacemaker() throws {
        let alarms = try OutcomeTests.alarms([
            "0 elm corosync[1]: [QUORUM] Members[3]: 1 2 3",
            "59 fir pacemakerd[2]: warning: pacemaker-based[51] terminated with signal 9 (Killed)",
            "59 elm pacemaker-based[3]: notice: Node fir state is now lost | nodeid=2 previous=member",
            "60 elm pengine[4]: warning: Cluster node fir will be fenced: peer process is no longer available",
            "60 elm pacemaker-controld[5]: notice: Requesting fencing (reboot) of node fir",
            "61 elm corosync[1]: [TOTEM ] A processor failed, forming new configuration.",
            "62 elm corosync[1]: [TOTEM ] A new membership (1.d) was formed. Members left: 2",
            "62 elm corosync[1]: [TOTEM ] Failed to receive the leave message. failed: 2",
            "62 elm corosync[1]: [QUORUM] Members[2]: 1 3",
            "62 elm pacemaker-controld[5]: notice: Peer fir was terminated (reboot) by elm on behalf of crmd.5: OK",
        ])
        #expect(alarms.map(\.cause) == ["pacemaker-died"])
    }

    @Test(arguments: [false, true]) func aFenceOfAJoiningNodeCountsOnlyIfItIsRequested(isRequested: Bool) throws {
        let lines = [
            "0 elm corosync[1]: [MAIN  ] Corosync Cluster Engine 3.1.9 starting up",
            "0 elm corosync[1]: [TOTEM ] A new membership (1.5) was formed. Members joined: 1",
            "0 elm corosync[1]: [QUORUM] Members[1]: 1",
            "6 elm corosync[1]: [TOTEM ] A new membership (1.9) was formed. Members joined: 2",
            "6 elm corosync[1]: [QUORUM] Members[2]: 1 2",
            "6 elm crmd[5]: notice: Node fir state is now member | nodeid=2 previous=unknown",
            "6 elm pengine[4]: warning: Cluster node fir will be fenced: peer has not been seen by the cluster",
            "7 elm crmd[5]: notice: " + (isRequested ? "Requesting fencing (reboot) of node fir" : "Quorum acquired"),
        ]
        #expect(try OutcomeTests.alarms(lines).map(\.cause) == (isRequested ? ["startup-fencing"] : []))
    }

    /// With a token timeout of 30 s, node 2 stops before its first ping of the capture.
    @Test func aShortMessageIsNoPingWithAnotherHash() throws {
        #expect(try alarms("stop-before-a-ping", from: .packets).map(\.summary) == [])
    }

    @Test func aLossThatIsLoggedLateIsNoBlockedPair() throws {
        #expect(try alarms("hang-long-token", from: .both).first?.nodes == [2])
    }

    @Test func rejectedPacketsCrashNoMember() throws {
        let causes = try alarms("second-cluster-then-crash", from: .logs).map(\.cause)
        #expect(Set(causes) == ["undecided", "daemon-died"])
    }

    @Test func theStopOfASecondCopyLeavesTheFirstRunning() throws {
        let report = try Self.analysis("started-at-boot-two-nodes", from: .logs).report()
        #expect(report.end.services.map(\.state) == ["running"])
    }

    @Test func theClockOfAMuteNodeIsAlignedByItsRing() throws {
        let alarms = try alarms("mute-then-power-loss", from: .logs)
        #expect(alarms.count == 2 && alarms[0].candidates.contains("one-way"), "\(alarms.map(\.summary))")
    }

    @Test func aLaterFenceDoesNotExplainAnEarlierOutage() throws {
        #expect(try alarms("missing-agent-then-crash", from: .logs).map(\.cause) == ["agent-missing", "daemon-died"])
    }

    @Test func encryptedPacketsShowNeitherHealthNorARecovery() throws {
        var analysis = try Self.analysis("pause-then-fenced", from: .packets)
        analysis.namesCauses = false
        let report = analysis.report()
        #expect(report.end.nodes.map(\.state) == ["unknown", "unknown"])
        #expect(report.end.verdict == .unknown)
    }
}
