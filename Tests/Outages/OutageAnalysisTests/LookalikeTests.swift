import ClusterLogs
import Testing

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

/// Recordings in which a consequence resembles a cause, or a ring that is out of service resembles a working one.
@Suite struct LookalikeTests {
    private typealias Source = MisleadingEvidenceTests.Source

    private func alarms(_ name: String, from source: Source, namesCauses: Bool = true) throws -> [AnalysisReport.Entry]
    {
        var analysis = try MisleadingEvidenceTests.analysis(name, from: source)
        analysis.namesCauses = namesCauses
        return RebuiltOutageTests.alarms(analysis.report())
    }

    @Test(
        arguments: [

            ("cipher-in-own-log", "config-mismatch", [2]), ("starts-nowhere-unaligned", "resource-failed", [1]),
        ] as [(String, String, [UInt32])]
    )
    func logsNameOneCause(_ name: String, _ cause: String, _ nodes: [UInt32]) throws {
        let alarms = try alarms(name, from: .logs)
        #expect(alarms.map(\.cause) == [cause] && alarms.first?.nodes == nodes, "\(alarms.map(\.summary))")
    }

    @Test(
        arguments: [("isolation-short-token", "node-isolated", [1]), ("pair-over-knet", "pair-blocked", [2, 3])]
            as [(String, String, [UInt32])]
    )
    func logsDoNotShowTheDirectionOfABreak(_ name: String, _ cause: String, _ nodes: [UInt32]) throws {
        let alarms = try alarms(name, from: .logs)
        #expect(alarms.leaveOpen(cause, of: nodes), "\(alarms.map(\.summary))")
    }

    @Test func aMessageThatBeginsWithAFunctionOfNSSIsRead() throws {
        #expect(try alarms("cipher-in-own-log", from: .logs).map(\.setting) == ["cipher"])
    }

    @Test func aNodeThatTheRingDropsLateWasStillHeard() throws {
        let first = try #require(try alarms("pair-drops-late", from: .logs).first)
        #expect(first.candidates.contains("pair-blocked") && first.nodes.isEmpty, "\(first.summary)")
    }

    @Test(arguments: ["crash-after-fence", "split-then-crash"]) func aLaterCrashIsAFaultOfItsOwn(_ name: String) throws
    {
        let alarms = try alarms(name, from: .logs)
        #expect(alarms.count == 2 && alarms.count { $0.cause == "daemon-died" } == 1, "\(alarms.map(\.summary))")
    }

    @Test func whatAResetLeftBehindBelongsToItsFence() throws {
        let alarms = try alarms("database-after-fence", from: .logs)
        #expect(alarms.map { $0.candidates.contains("one-way") } == [true], "\(alarms.map(\.summary))")
    }

    @Test func aNodeWhoseJoinsEndedTheOthersWaitIsNotIsolated() throws {
        #expect(try alarms("firewall-short-token", from: .logs).first?.candidates.contains("firewall-reject") == true)
    }

    @Test func aRecorderThatHasLeftVouchesOnlyForAPeerThatStillSends() throws {
        let end = try MisleadingEvidenceTests.analysis("recorder-stops-first", from: .packets).report().end
        #expect(end.nodes.map(\.state) == ["stopped", "running", "unknown"] && end.verdict == .unknown)
    }

    @Test func aResultThatIsLearntLateIsNoSecondFence() throws {
        #expect(try alarms("fence-learnt-late", from: .logs).count { $0.cause == "fence-requested" } == 1)
    }

    @Test func aFreshStartAfterTheRequestShowsAFence() throws {
        let fences = try Diagnosis(MisleadingEvidenceTests.analysis("restart-after-request", from: .packets)).ledger
            .fences
        #expect(fences.map { $0.reset != nil } == [true])
    }

    @Test func noFenceIsPresumed() throws {
        #expect(
            try Diagnosis(MisleadingEvidenceTests.analysis("dropped-then-reset", from: .packets)).ledger.fences.isEmpty
        )
    }

    @Test(arguments: ["two-rings-at-the-end", "fence-pending", "only-pings"])
    func packetsAloneDoNotShowAWorkingCluster(_ name: String) throws {
        #expect(try Set(alarms(name, from: .packets, namesCauses: false).map(\.cause)) == ["unknown"])
    }

    @Test(arguments: [
        [
            "9 elm pacemakerd[2]: notice: Shutdown complete",
            "9 elm pacemakerd[2]: notice: Attempting to inhibit respawning after fatal error",
        ],
        [
            "9 elm corosync[9]: [QUORUM] Members[1]: 1",
            "9 elm pacemaker-controld[5]: notice: Node fir state is now lost",
        ],
        [
            "1 elm corosync[9]: [QUORUM] Members[2]: 1 2",
            "9 elm corosync[9]: [TOTEM ] A processor failed, forming new configuration.",
        ],
    ])
    func anExcerptThatEndsInTroubleIsNotCalm(_ lines: [String]) throws {
        #expect(try !OutcomeTests.alarms(lines).isEmpty)
    }

    @Test func aStartWithoutQuorumLosesNone() throws {
        let lines = [
            "1 elm pacemakerd[2]: notice: Starting Pacemaker 2.1.5",
            "1 elm pacemaker-controld[5]: warning: Quorum lost",
            "8 elm pacemaker-controld[5]: notice: Quorum acquired",
        ]
        #expect(try OutcomeTests.alarms(["0 elm pacemakerd[1]: notice: Quorum acquired"] + lines).isEmpty)
        #expect(try !OutcomeTests.alarms(Array(lines.dropFirst())).isEmpty)
    }

    @Test func theTerminateAttributeExplainsAFence() throws {
        let lines = [
            "9 fir pacemaker-attrd[4]: notice: Setting terminate[elm]: (unset) -> true",
            "12 fir pacemaker-fenced[3]: notice: Operation 'reboot' targeting elm by oak for pacemaker-controld.7@oak: OK",
        ]
        #expect(try OutcomeTests.alarms(lines).map(\.cause) == ["fence-requested"])
    }

    @Test func aCipherThatKnetLacksIsARejectedConfiguration() throws {
        let lines = [
            "[MAIN  ] Corosync Cluster Engine 3.1.7 starting up", "[TOTEM ] knet_handle_crypto failed: -2",
            "[MAIN  ] Can't initialize TOTEM layer",
            "[MAIN  ] Corosync Cluster Engine exiting with status 15 at main.c:1608.",
        ]
        let alarms = try OutcomeTests.alarms(lines.map { "9 elm corosync[9]: \($0)" })
        #expect(alarms.map(\.cause) == ["config-rejected"])
        #expect(alarms.first?.summary.contains("knet_handle_crypto") == true)
    }
}
