import Captures
import ClusterLogs
import TestSupport
import Testing

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

/// The end states, failed upgrades, and the logs of cman clusters.
@Suite struct OutcomeTests {
    private static let folder = "\(TestSupport.folder)/../Tests/Captures"

    static func logs(_ names: String...) throws -> CaptureAnalysis {
        var analysis = CaptureAnalysis(inputs: [])
        analysis.log = try LogReader().read(names.map { LogInput(path: "\(folder)/outages/\($0)") })
        return analysis
    }

    static func alarms(_ lines: [String]) throws -> [AnalysisReport.Entry] {
        RebuiltOutageTests.alarms(try ChainTests.analysis(lines).report())
    }

    @Test(
        .slow,
        arguments: [
            ("written/corosync-will-not-start.log", "config-rejected", "authkey: No such file"),
            ("written/older-node-refused.log", "version-lockout", "birch"),
            ("written/agent-missing.log", "agent-missing", "mail is down, because birch"),
            ("written/rhel4-node-lost.log", "undecided", "birch was fenced; web started on alder"),
            ("written/rhel6-fencing-fails.log", "undecided", "qdiskd evicted node 2 (birch)"),
            ("written/rhel6-service-failed.log", "stop-failed", "webdata"),
            ("written/new-node-id.log", "fence-requested", "node 2 (birch) was fenced"),
            ("old-schema.tar.xz", "version-lockout", "validate-with"),
            ("forgotten-ban.tar.xz", "unknown", "writer is down"),
        ]
    )
    func whatStaysDownIsReportedWithAndWithoutRules(_ name: String, _ cause: String, _ text: String) throws {
        var analysis = try Self.logs(name)
        let alarms = RebuiltOutageTests.alarms(analysis.report())
        try #require(alarms.map(\.cause) == [cause], "\(alarms.map(\.summary))")
        #expect(alarms[0].severity == "critical" && "\(alarms[0].summary) \(alarms[0].outcome ?? "")".contains(text))
        analysis.namesCauses = false
        let bare = analysis.report()
        #expect(bare.end.verdict == .bad && Set(RebuiltOutageTests.alarms(bare).map(\.cause)) == ["unknown"])
    }

    @Test(
        .slow,
        arguments: [
            ("written/uplink-lost.log", ["attribute-changed"]),
            ("written/repaired-failure-blamed.log", ["undecided", "resource-failed"]),
            ("newer-cib.tar.xz", ["election-loop"]), ("started-at-boot.tar.xz", ["active-twice"]),
            ("upgrade.tar.xz", []),
            ("disabled.tar.xz", []),
        ]
    )
    func logsNameTheCause(_ name: String, _ causes: [String]) throws {
        let report = try Self.logs(name).report()
        #expect(RebuiltOutageTests.alarms(report).map(\.cause) == causes)
        #expect(report.end.verdict == (causes.isEmpty ? .good : .bad))
    }

    @Test(
        .slow,
        arguments: [
            ("locked-out", ["version-lockout"]), ("election-loop", ["election-loop"]),
            ("resource-down", ["resource-failed"]), ("mixed-join", []),
        ]
    )
    func packetsNameTheCause(_ name: String, _ causes: [String]) throws {
        let source = try PacketReader(path: "\(Self.folder)/pacemaker-\(name).pcap.gz")
        let alarms = RebuiltOutageTests.alarms(try RebuiltOutageTests.analysis(of: source, keys: []).report())
        #expect(alarms.map(\.cause) == causes && alarms.allSatisfy { $0.severity == "critical" && !$0.frames.isEmpty })
    }

    @Test func aStopWhoseSequelIsInAMissingLogIsNotGood() throws {
        let report = try ChainTests.analysis(["5 elm crmd[5]: notice: Result of stop operation for db on elm: ok"])
            .report()
        #expect(report.end.verdict == .unknown && report.calm.contains("does not show the state of db"))
    }

    @Test(arguments: [
        "stonith-ng[3]: error: Operation reboot of fir by <no-one> for stonith_admin.cman.7@elm.1a: No such device",
        "qdiskd[3]: Node 2 evicted",
        "rgmanager[3]: Marking service:web as 'disabled', but some resources may still be allocated!",
        "kernel: CMAN: node fir has been removed from the\ncluster : Missed too many heartbeats",
    ])
    func theseLinesOfCmanLeaveSomethingDown(_ line: String) throws {
        let report = try ChainTests.analysis(["5 elm \(line)"]).report()
        #expect((report.end.nodes + report.end.services).count { $0.state == "down" } == 1)
        #expect(report.findings[0].severity == "critical" && report.findings[0].cause != "fence-requested")
    }

    @Test func aFailedFenceIsNotGoodWithoutRules() throws {
        var analysis = try ChainTests.analysis(["5 elm fenced[3]: fence fir failed"])
        analysis.namesCauses = false
        #expect(analysis.report().findings[0].summary == "fir may be down for no known reason: was to be fenced")
    }

    @Test(arguments: [("forgotten-ban", ["writer"]), ("disabled", [])])
    func aCaptureShowsAMissingServiceWithoutRules(_ name: String, _ missing: [String]) throws {
        let source = try PacketReader(path: "\(Self.folder)/outages/\(name).pcap.gz")
        var analysis = try RebuiltOutageTests.analysis(of: source, keys: [])
        analysis.namesCauses = false
        let report = analysis.report()
        #expect(report.end.services.map(\.name) == ["writer"])
        #expect(RebuiltOutageTests.alarms(report).compactMap(\.resource) == missing)
    }

    @Test func aFailureWithoutARecoveryIsAFindingWithoutRules() throws {
        var analysis = try ChainTests.analysis(["5 elm crmd[5]: notice: Result of stop operation for db on elm: error"])
        analysis.namesCauses = false
        #expect(RebuiltOutageTests.alarms(analysis.report()).map(\.resource) == ["db"])
    }

    @Test func aCaptureThatEndsInAStalledRingIsNotGoodWithoutRules() throws {
        let source = try PacketReader(path: "\(Self.folder)/outages/deaf.pcap.gz")
        var analysis = try RebuiltOutageTests.analysis(of: source, keys: [])
        analysis.namesCauses = false
        #expect(analysis.report().end.verdict == .bad)
    }

    @Test(arguments: ["restarted-with-another-key", "restarted-on-another-port"])
    func aCleanLeaveDoesNotExcuseWhatFollows(_ name: String) throws {
        var analysis = try GeneratedOutageTests.analysis(name)
        analysis.namesCauses = false
        #expect(analysis.report().end.verdict == .bad)
    }

    @Test(
        arguments: [
            ("[QUORUM] This node is within the non-primary component", [2]),
            ("[TOTEM ] A processor failed, forming new configuration.", [1]),
        ] as [(String, [UInt32])]
    )
    func aLeaveIsNotGoodAfterALossOfQuorumOrOfTheToken(_ line: String, _ nodes: [UInt32]) throws {
        var analysis = try ChainTests.analysis([
            "5 fir corosync[9]: \(line)",
            "45 fir corosync[9]: [TOTEM ] A new membership (2.2c) was formed. Members left: 1",
            "45 fir corosync[9]: [QUORUM] Members[1]: 2",
        ])
        analysis.namesCauses = false
        #expect(RebuiltOutageTests.alarms(analysis.report()).map(\.nodes) == [nodes])
    }

    @Test func theSchedulerNamesTheNodeThatWasJustDropped() throws {
        #expect(try Self.alarms(ChainTests.loss + [ChainTests.fencing[1]]).map(\.names) == [["elm", "fir"]])
    }

    @Test(arguments: [("no such file", "resource-failed"), ("Setup problem: no pg_ctl", "agent-missing")])
    func notInstalledCanMeanAMissingFile(_ error: String, _ cause: String) throws {
        let alarms = try Self.alarms([
            "4 elm pgsql(db)[7]: ERROR: \(error)",
            "5 elm crmd[5]: notice: Result of start operation for db on elm: not installed",
        ])
        #expect(alarms.map(\.cause) == [cause])
    }

    @Test func theLastLinesOfAFencedNodeDoNotUndoTheRecovery() throws {
        let sequel = [
            "29 fir crmd[5]: notice: Result of start operation for db on fir: ok",
            "30 elm pengine[4]: notice: Actions: Stop db ( elm ) due to no quorum",
            "30 elm crmd[5]: notice: Result of stop operation for db on elm: ok",
        ]
        let report = try ChainTests.analysis(ChainTests.loss + ChainTests.fencing + sequel).report()
        #expect(report.end.services.map(\.state) == ["running"])
    }

    @Test func aCrashFromWhichTheNodeDoesNotReturnIsCritical() throws {
        let crash = "5 elm corosync[9]: corosync: totemsrp.c:1: main: Assertion `range < 9' failed."
        #expect(try Self.alarms([crash]).map(\.outcome) == ["elm did not return"])
    }

    @Test func theAgentsReasonIsInTheHeadline() throws {
        let alarms = try Self.alarms([
            "4 elm pgsql(db)[7]: ERROR: no data directory",
            "5 elm crmd[5]: notice: Result of start operation for db on elm: error",
        ])
        #expect(alarms.map(\.summary) == ["the start of db failed on elm: error (ERROR: no data directory)"])
    }

    @Test func theShutdownOfAFencedNodeIsNotPlanned() throws {
        let shutdown = [
            "90 elm crmd[5]: crit: We were allegedly just fenced by fir for fir!",
            "91 elm corosync[9]: [MAIN  ] Node was shut down by a signal",
        ]
        let causes = try ChainTests.analysis(shutdown).report().findings.map(\.cause)
        #expect(causes.contains("rejoined-early") && !causes.contains("planned-leave"))
    }

    @Test func aLateNoticeOfItsFencingLeavesTheNodeDown() throws {
        let sequel = [
            "29 fir pacemaker-fenced[3]: notice: Operation 'reboot' [7] targeting elm using ipmi returned 0 (OK)",
            "90 elm crmd[5]: crit: We were allegedly just fenced by fir for fir!",
            "91 fir corosync[9]: [TOTEM ] A new membership (1.30) was formed. Members joined: 1",
            "92 fir corosync[9]: [TOTEM ] A new membership (2.34) was formed. Members left: 1",
        ]
        let report = try ChainTests.analysis(ChainTests.loss + ChainTests.fencing.prefix(4) + sequel).report()
        #expect(report.end.nodes.map(\.state) == ["down", "running"])
        #expect(report.findings[0].consequences.first { $0.kind == "node-fenced" }?.source == "messages:11")
    }

    @Test func aNodeThatIsAMemberOnlyOfItsOwnRingIsDown() throws {
        var analysis = try ChainTests.analysis([
            "1 fir corosync[9]: [QUORUM] Members[2]: 2 3",
            "5 elm corosync[9]: [MAIN  ] Corosync Cluster Engine 3.1.7 starting up",
            "5 elm corosync[9]: [QUORUM] Members[1]: 1", "5 elm crmd[5]: notice: Node elm state is now member",
            "60 elm cron[1]: job",
        ])
        analysis.namesCauses = false
        #expect(RebuiltOutageTests.alarms(analysis.report()).map(\.nodes) == [[1]])
    }

    @Test func aPackageLogAddsVersionsAndNoHost() throws {
        let report = try Self.logs("written/package-log").report()
        #expect(report.examined?.hosts == ["alder"] && report.findings[0].candidates.contains("node-isolated"))
        #expect(report.end.versions.count == 1 && report.end.versions.joined().contains("in place of 3.1.7-1 "))
    }

    @Test func errorsAreFoldedAndComeBeforeWarnings() throws {
        let warnings = (1...300).map { "\($0) elm pengine: [4]: WARN: unpack_nodes: Odd thing \($0)" }
        let errors = try ChainTests.analysis(warnings + ["301 elm cib: [3]: ERROR: main: No space"]).report().end.errors
        #expect(
            errors == [
                "error on elm: No space (messages:301)", "warning on elm: Odd thing 1 (300 times, first at messages:1)",
            ]
        )
    }

    @Test(arguments: [
        ("kernel: Out of memory: Killed process 812 (corosync) total-vm:9000kB", "daemon-died"),
        ("ringbridge[6]: the relay is gone: killed corosync to prevent a split brain; start it again", "relay-failed"),
        ("corosync[6]: [CMAN  ] Can't get updated config version 9: too old.", "config-mismatch"),
        ("openais[6]: [MAIN ] local node name \"elm\" not found in cluster.conf", "config-rejected"),
        ("openais[6]: [SERV ] AIS Executive exiting (reason: could not fork).", "daemon-died"),
        ("fenced[6]: daemon node 2 kill due to stateful merge", "undecided"),
        ("pacemakerd[6]: crit: Could not connect to Corosync CMAP: CS_ERR_LIBRARY", "pacemaker-died"),
        ("qdiskd[6]: Score insufficient for master operation (0/1; required=1); downgrading", "node-isolated"),
        ("qdiskd[6]: <info> Heuristic: 'ping -c1 gateway' DOWN (3/3)", "node-isolated"),
        ("kernel: CMAN: Join request from fir rejected, config version local 4 remote 3", "join-refused"),
    ])
    func oneLineIsEnough(_ line: String, _ cause: String) throws {
        #expect(try Self.alarms(["5 elm \(line)"]).map(\.cause) == [cause])
    }

    @Test func anOrderlyRestartAndARelocationUnderCmanAreCalm() throws {
        let alarms = try Self.alarms([
            "1 elm clurgmgrd[3]: <notice> Stopping service web", "3 elm clurgmgrd[3]: <notice> Service web is stopped",
            "6 fir clurgmgrd[3]: <notice> Service web started", "20 elm kernel: CMAN: we are leaving the cluster. ",
            "20 fir kernel: CMAN: removing node elm from the cluster : Shutdown",
            "90 elm kernel: CMAN: Waiting to join or form a Linux-cluster", "94 fir kernel: CMAN: node elm rejoining",
            "94 elm kernel: CMAN: got node fir", "95 elm kernel: CMAN: quorum regained, resuming activity",
        ])
        #expect(alarms.map(\.summary) == [])
    }

    @Test(arguments: [true, false]) func theAddressesOfOpenaisGetTheNamesOfFenced(_ isFencedFirst: Bool) throws {
        let fencing = "15 fir fenced[3]: fencing node \"elm\""
        let report = try ChainTests.analysis([
            "10 fir openais[2]: [TOTEM] The token was lost in the OPERATIONAL state.",
            "15 fir openais[2]: [CLM  ] Members Left:",
            isFencedFirst ? fencing : "15 fir cron[1]: job", "15 fir openais[2]: [CLM  ] \tr(0) ip(10.0.0.1)",
            isFencedFirst ? "15 fir cron[1]: job" : fencing,
            "25 fir fenced[3]: fence \"elm\" success",
            "200 fir openais[2]: [CLM  ] Members Joined:", "200 fir openais[2]: [CLM  ] #011r(0) ip(10.0.0.1)",
        ]).report()
        #expect(RebuiltOutageTests.alarms(report).map(\.outcome) == ["elm was fenced"])
        #expect(report.end.nodes.first { $0.name == "elm" }?.state == "running")
    }

    @Test func aStopOfCorosyncUnderPacemakerExplainsTheFence() throws {
        let stop = [
            "15 elm corosync[9]: [MAIN  ] Node was shut down by a signal",
            "16 elm pacemakerd[2]: error: Connection to the CPG API failed: Library error (2)",
        ]
        #expect(try Self.alarms(stop + ChainTests.fencing).map { $0.fired("corosyncStoppedFirst") } == [true])
    }

    @Test func downtimeCountsFromTheLoss() throws {
        let results = [(20, "stop", "elm"), (31, "start", "fir")].map {
            "\($0) \($2) crmd[5]: notice: Result of \($1) operation for db on \($2): ok"
        }
        #expect(
            try Self.alarms(ChainTests.loss + ChainTests.fencing + results).first?.outcome?.hasSuffix("up to 24 s")
                == true
        )
    }
}
