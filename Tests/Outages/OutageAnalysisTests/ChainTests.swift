import ClusterLogs
import Dissection
import Testing

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

/// Excerpts of logs, as people post them. A line is `SECONDS HOST TAG: MESSAGE`.
@Suite struct ChainTests {
    static func analysis(_ lines: [String]) throws -> CaptureAnalysis {
        let text = lines.map { line in
            let parts = line.split(separator: " ", maxSplits: 1)
            let seconds = Int(parts[0]) ?? 0
            let clock = [10 + seconds / 3600, seconds / 60 % 60, seconds % 60].map { ($0 < 10 ? "0" : "") + "\($0)" }
            return "Mar 10 \(clock.joined(separator: ":")) \(parts[1])\n"
        }
        var analysis = CaptureAnalysis(inputs: [], keepsPackets: true)
        analysis.log = try LogReader().read(files: [("messages", Array(text.joined().utf8))])
        analysis.explains = true
        return analysis
    }

    private func alarms(_ lines: [String]) throws -> [AnalysisReport.Entry] {
        RebuiltOutageTests.alarms(try Self.analysis(lines).report())
    }

    private func onlyAlarm(_ lines: [String]) throws -> AnalysisReport.Entry {
        let alarms = try alarms(lines)
        try #require(alarms.count == 1, "\(alarms.map(\.summary))")
        return alarms[0]
    }

    /// fir, which is node 2, loses node 1.
    static let loss = [
        "11 fir corosync[9]: [KNET  ] link: host: 1 link: 0 is down",
        "11 fir corosync[9]: [KNET  ] host: host: 1 has no active links",
        "13 fir corosync[9]: [TOTEM ] A processor failed, forming new configuration.",
        "17 fir corosync[9]: [TOTEM ] A new membership (2.2c) was formed. Members left: 1",
        "17 fir corosync[9]: [TOTEM ] Failed to receive the leave message. failed: 1",
        "17 fir corosync[9]: [QUORUM] Members[1]: 2",
    ]

    static let fencing = [
        "17 fir pacemaker-controld[5]: notice: Node elm state is now lost",
        "18 fir pacemaker-schedulerd[4]: warning: Cluster node elm will be fenced: peer is no longer part of the cluster",
        "18 fir pacemaker-schedulerd[4]: notice: Actions: Move       db      ( elm -> fir )",
        "18 fir pacemaker-controld[5]: notice: Requesting fencing (reboot) of node elm",
        "29 fir pacemaker-fenced[3]: notice: Operation 'reboot' targeting elm by fir for pacemaker-controld.5@fir: OK",
        "29 fir pacemaker-controld[5]: notice: Peer elm was terminated (reboot) by fir on behalf of pacemaker-controld.5: OK",
    ]

    private static let start = "31 fir pacemaker-controld[5]: notice: Result of start operation for db on fir: ok"

    @Test func aLossAndItsFenceAreOneIncident() throws {
        let finding = try onlyAlarm(Self.loss + Self.fencing + [Self.start])
        #expect(finding.nodes == [1, 2] && finding.names == ["elm", "fir"] && finding.severity == "critical")
        #expect(
            finding.outcome
                == "node 1 (elm) was fenced; db started on node 2 (fir), after it had been down for up to 24 s"
        )
        #expect(finding.fired("fenceFollowsTheLoss") && finding.fired("fenceEndsTheEvidence"))
        #expect(finding.details.allSatisfy { $0.contains("(messages:") }, "\(finding.details)")
    }

    @Test func aStartThatFailsAfterAFenceBelongsToIt() throws {
        let failure = "31 fir pacemaker-controld[5]: notice: Result of start operation for db on fir: error (disk full)"
        let finding = try onlyAlarm(Self.loss + Self.fencing + [failure])
        #expect(finding.fired("failureDuringRecovery") && finding.kinds.contains("resource-not-recovered"))
    }

    @Test func aLaterFailureIsAnotherIncident() throws {
        let failure = "900 fir pacemaker-controld[5]: notice: Result of monitor operation for db on fir: not running"
        #expect(
            try alarms(Self.loss + Self.fencing + [Self.start, failure]).map(\.cause) == [
                "undecided", "resource-failed",
            ]
        )
    }

    @Test func pacemakersLinesAloneLeaveTheLossOpen() throws {
        let finding = try onlyAlarm(Self.fencing)
        #expect(finding.cause == "undecided" && finding.names == ["elm"] && finding.fired("schedulerGaveTheReason"))
    }

    @Test func aFenceOnRequestNamesTheClient() throws {
        let request =
            "5 fir pacemaker-fenced[3]: notice: Client stonith_admin.77 wants to fence (reboot) elm using any device"
        let result =
            "19 fir pacemaker-fenced[3]: notice: Operation 'reboot' targeting elm by fir for stonith_admin.77@fir: OK"
        let finding = try onlyAlarm([request] + Self.loss + [Self.fencing[0], result])
        #expect(finding.summary == "node 1 (elm) was fenced at the request of stonith_admin on node 2 (fir)")
        #expect(finding.cause == "fence-requested" && finding.fired("clientAskedForTheFence"))
    }

    @Test func requestsWithoutAResultAreARaceIfBothNodesBoot() throws {
        let finding = try onlyAlarm([
            "18 fir pacemaker-controld[5]: notice: Requesting fencing (reboot) of node elm",
            "19 elm pacemaker-controld[5]: notice: Requesting fencing (reboot) of node fir",
            "90 elm kernel: Linux version 6.1.0", "91 fir kernel: Linux version 6.1.0",
        ])
        #expect(finding.fired("requestsCrossed") && finding.advice.contains("pcmk_delay_base"))
    }

    @Test(arguments: [true, false]) func aRaceCanHaveOneResultIfTheWinnerBootsToo(_ boots: Bool) throws {
        let lines = [
            "18 fir pacemaker-controld[5]: notice: Requesting fencing (reboot) of node elm",
            "19 elm pacemaker-controld[5]: notice: Requesting fencing (reboot) of node fir", Self.fencing[5],
        ]
        let alarms = try alarms(lines + (boots ? ["90 fir kernel: Linux version 6.1.0"] : []))
        #expect(alarms.contains { $0.kinds.contains("fence-race") } == boots)
    }

    @Test(arguments: [true, false]) func aLogThatBreaksOffShowsNoCrashIfSystemdWritesToIt(_ hasSystemd: Bool) throws {
        let before =
            ["1 elm corosync[9]: [QUORUM] Members[2]: 1 2"]
            + (hasSystemd ? ["2 elm systemd[1]: Started Session 4."] : [])
        let finding = try onlyAlarm(before + Self.loss + Self.fencing)
        #expect(
            hasSystemd
                ? finding.candidates == ["host-down", "node-paused"] : finding.candidates.contains("daemon-died")
        )
    }

    @Test func aFencedNodeIsNoWitnessOfALaterLoss() throws {
        func loss(of node: Int, at second: Int, by host: String, leaving members: String) -> [String] {
            [
                "\(second) \(host) corosync[9]: [TOTEM ] A processor failed, forming new configuration.",
                "\(second + 4) \(host) corosync[9]: [TOTEM ] A new membership (2.\(second)) was formed. Members left: \(node)",
                "\(second + 4) \(host) corosync[9]: [QUORUM] Members[\(members.count / 2 + 1)]: \(members)",
            ]
        }
        let first = loss(of: 1, at: 13, by: "fir", leaving: "2 3") + Self.fencing
        let start = ["1 fir corosync[9]: [QUORUM] Members[1]: 2", "2 fir corosync[9]: [QUORUM] Members[3]: 1 2 3"]
        let alone = [
            "60 elm corosync[9]: [MAIN  ] Corosync Cluster Engine 3.1.7 starting up",
            "61 elm corosync[9]: [QUORUM] Members[1]: 1",
        ]
        let alarms = try alarms(start + first + alone + loss(of: 3, at: 300, by: "fir", leaving: "2"))
        #expect(
            alarms.map(\.nodes) == [[1], []] && alarms.allSatisfy { $0.candidates.contains("host-down") },
            "\(alarms.map(\.summary))"
        )
    }

    @Test func aLinkThatIsBackAtOnceIsNotLeftDown() throws {
        let lines =
            Self.loss.prefix(2) + [
                "11 fir corosync[9]: [KNET  ] link: Resetting MTU for link 0 because host 1 joined",
                "900 fir corosync[9]: [QUORUM] Members[2]: 1 2",
            ]
        #expect(try onlyAlarm(Array(lines)).severity == "warning")
    }

    @Test func pacemakerEndsWithTheNewsOfItsOwnFencing() throws {
        let alarm = try onlyAlarm([
            "5 fir pacemaker-controld[5]: crit: We were allegedly just fenced by elm for elm!",
            "5 fir pacemakerd[2]: warning: Shutting cluster down because pacemaker-controld[5] had fatal failure",
        ])
        #expect(alarm.summary.hasPrefix("fir was fenced"))
    }

    @Test func aFailedMonitorPrecedesAFailedStartOfTheSameSecond() throws {
        let alarm = try onlyAlarm([
            "5 elm pacemaker-controld[5]: notice: Result of start operation for db on elm: error",
            "5 fir pacemaker-controld[5]: notice: Result of monitor operation for db on fir: not running",
        ])
        #expect(alarm.summary.hasPrefix("the monitor of db failed on fir"))
    }

    @Test func aLossThatIsLoggedTwiceIsNoCleanLeave() throws {
        let ring = "[TOTEM ] A new membership (2.2c) was formed. Members left: 1"
        let lines = ["notice \(ring)", "notice [TOTEM ] Failed to receive the leave message. failed: 1", ring]
        let report = try Self.analysis(lines.map { "17 fir corosync[9]: \($0)" }).report()
        #expect(report.end.nodes.first { $0.node == 1 }?.state == "down")
    }

    @Test func warningsThatNoRuleKnowsAreNoProofOfHealth() throws {
        let report = try Self.analysis(["32 fir pacemaker-controld[5]: error: Something that no release logs"]).report()
        #expect(report.calm.hasPrefix("Cannot tell: no rule knows these lines") && report.quotes.count == 1)
    }

    @Test(arguments: [true, false]) func aStarvedWatchdogResetsTheHostOnlyIfTheLogEnds(_ ends: Bool) throws {
        let lines = [
            "40 fir sbd[8]: warning: inquisitor_child: Servant cluster is outdated (age: 4)",
            "43 fir sbd[8]: warning: inquisitor_child: Latency: No liveness for 4 s exceeds threshold of 3 s",
        ]
        let alarms = try alarms(lines + (ends ? [] : ["400 fir cron[1]: job"]))
        #expect(alarms.map(\.cause) == ["self-fenced"] && alarms.first?.severity == (ends ? "critical" : "warning"))
        #expect(alarms.first?.fired("hostTroubleCameFirst") == ends)
    }

    @Test func aTimeoutOfPacemaker1IsOneFailure() throws {
        let finding = try onlyAlarm([
            "5 elm lrmd[2]: warning: orders_monitor_15000 process (PID 7001) timed out",
            "5 elm crmd[3]: error: Result of monitor operation for orders on elm: Timed Out",
            "9 elm crmd[3]: notice: Result of stop operation for orders on elm: 0 (ok)",
        ])
        #expect(finding.summary == "the monitor of orders timed out on elm" && finding.count == 1)
        // Another node may have started it.
        #expect(!finding.kinds.contains("resource-down"))
    }

    @Test(arguments: [
        ("error (no such volume)", true), ("Timed Out", true), ("not running", false), ("not installed", false),
    ])
    func aFailedProbeNeedsNoLineOfTheScheduler(_ result: String, _ isFailure: Bool) throws {
        let line = "5 elm pacemaker-controld[3]: notice: Result of probe operation for db on elm: \(result)"
        #expect(try alarms([line]).map(\.cause) == (isFailure ? ["resource-failed"] : []))
    }

    @Test(arguments: [true, false]) func aLoneNodeThatRejectsSeveralHostsIsTheOddOne(_ areSeveral: Bool) throws {
        let start = [
            "2 elm corosync[9]: [MAIN  ] Corosync Cluster Engine 3.1.7 starting up",
            "2 elm corosync[9]: [TOTEM ] A new membership (1.5) was formed. Members joined: 1",
            "2 elm corosync[9]: [QUORUM] Members[1]: 1",
        ]
        let rejections = [2, areSeveral ? 3 : 2].enumerated().map { second, host in
            "\(second + 3) elm corosync[9]: [TOTEM ] Message received from 10.0.0.\(host) has bad magic number "
                + "(probably sent by Corosync 2.3+).. Ignoring"
        }
        let finding = try onlyAlarm(start + rejections)
        #expect(finding.setting == "version" && (finding.nodes == [1]) == areSeveral)
    }

    /// The log of fir begins on a running cluster, so it shows no settings.
    @Test(arguments: ["none", "aes128"]) func aSettingThatChangedWithARestartIsNamed(_ cipher: String) throws {
        func start(at second: Int, _ cipher: String, ring: Int) -> [String] {
            [
                "[MAIN  ] Corosync Cluster Engine ('2.4.6'): started and ready to provide service.",
                "[TOTEM ] Initializing transmit/receive security (NSS) crypto: \(cipher) hash: sha1",
                "[TOTEM ] A new membership (10.0.0.1:\(ring)) was formed. Members joined: 1", "[QUORUM] Members[1]: 1",
            ].map { "\(second) elm corosync[9]: \($0)" }
        }
        let stop = [
            "3 elm corosync[9]: [QUORUM] Members[3]: 1 2 3",
            "60 elm corosync[9]: [MAIN  ] Node was shut down by a signal",
            "60 fir corosync[9]: [TOTEM ] A new membership (10.0.0.2:16) was formed. Members left: 1",
            "60 fir corosync[9]: [QUORUM] Members[2]: 2 3",
        ]
        let alarms = try alarms(
            start(at: 2, "aes128", ring: 4) + stop + start(at: 62, cipher, ring: 20) + ["99 fir cron[1]: job"]
        )
        #expect(
            alarms.contains { $0.setting == "cipher" && $0.nodes == [1] } == (cipher == "none"),
            "\(alarms.map(\.summary))"
        )
    }

    @Test func anOldFailureIsNoAlarm() throws {
        let line =
            "5 elm pacemaker-schedulerd[2]: warning: Unexpected result (error) was recorded for monitor of db on elm at"
        #expect(try alarms([line + " Mar  2 08:00:00 2026"]).isEmpty)
        #expect(try onlyAlarm([line + " Mar 10 10:00:04 2026"]).cause == "resource-failed")
    }

    @Test func theOOMKillerIsTheTriggerOfAFailure() throws {
        let finding = try onlyAlarm([
            "2 elm kernel: Out of memory: Killed process 812 (postgres) total-vm:9000kB",
            "9 elm pacemaker-controld[3]: notice: Result of monitor operation for db on elm: not running",
        ])
        #expect(finding.kinds.prefix(2) == ["host-trouble", "operation-failed"])
    }

    @Test func aHungCardDecidesTheCause() throws {
        let finding = try onlyAlarm(
            [
                "10 fir kernel: e1000e 0000:00:1f.6 eno1: Detected Hardware Unit Hang:",
                "11 fir corosync[9]: [KNET  ] link: host: 3 link: 0 is down",
                "11 fir corosync[9]: [KNET  ] host: host: 3 has no active links",
            ] + Self.loss.map { $0.hasSuffix(": 1") ? $0 + " 3" : $0 }
        )
        #expect(finding.cause == "node-isolated" && finding.nodes == [2])
    }

    @Test func aNodeWithoutQuorumIsInNoSplitBrain() throws {
        let line =
            "17 fir corosync[9]: [QUORUM] This node is within the non-primary component and will NOT provide any services."
        let kinds = try onlyAlarm(Self.loss + [line]).kinds
        #expect(kinds.contains("quorum-lost") && !kinds.contains("quorum-at-risk") && !kinds.contains("split-brain"))
    }

    @Test(arguments: [true, false]) func aRebootIsOrderlyIfPacemakerShutDown(_ isOrderly: Bool) throws {
        var lines = ["2 elm corosync[9]: [MAIN  ] Corosync Cluster Engine 3.1.7 starting up"]
        if isOrderly { lines.append("600 elm pacemakerd[1]: notice: Shutdown complete") }
        lines += [
            "650 elm kernel: Linux version 6.1.0",
            "670 elm corosync[9]: [MAIN  ] Corosync Cluster Engine 3.1.7 starting up",
        ]
        #expect(try alarms(lines).map(\.cause) == (isOrderly ? [] : ["host-down"]))
    }

    @Test func aPlannedMoveIsANotice() throws {
        let report = try Self.analysis([
            "28 elm pacemaker-controld[5]: notice: Result of stop operation for db on elm: ok", Self.start,
            "32 fir pacemaker-controld[5]: warning: Something that no release logs",
        ]).report()
        #expect(report.isCalm && report.findings.first?.cause == "planned-move")
        #expect(report.findings.first?.consequences.last?.downtime == 3)
        #expect(report.end.verdict == .unknown && report.end.services.map(\.summary) == ["on fir"])
        #expect(report.examined?.unknownWarnings == 1 && report.timeline.last?.text == "Something that no release logs")
    }

    @Test func textFromLogsStaysTextOnThePage() throws {
        let line =
            "5 elm crmd[3]: error: Result of start operation for \"><img/src=x> on elm: 1 (</script><b>\u{1B}]0;x)"
        var text = TextBuffer()
        try Self.analysis([line]).appendPage(to: &text)
        let page = String(decoding: text.bytes, as: UTF8.self)
        #expect(
            page.contains("&lt;img/src=x") && !page.contains("<img") && !page.contains("</script><b>")
                && !page.contains("\u{1B}")
        )
    }

}

extension AnalysisReport.Entry {
    func fired(_ rule: String) -> Bool { rules?.contains { $0.rule == rule } ?? false }

    fileprivate var kinds: [String] { consequences.map(\.kind) }
}
