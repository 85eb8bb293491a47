import ClusterLogs
import Dissection
import Reporting
import Testing

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

/// A part of the logs shows its evidence first, and gets no verdict or finding that it does not support.
@Suite struct ExcerptTests {
    private static let screen = 24
    private static let timeout = "600 elm crmd[5]: error: Result of monitor operation for db on elm: Timed Out"

    private func excerpt(_ name: String) throws -> AnalysisReport {
        try OutcomeTests.logs("excerpts/\(name).log").report()
    }

    private func text(_ report: AnalysisReport) -> String {
        var text = TextBuffer()
        report.append(to: &text)
        return String(decoding: text.bytes, as: UTF8.self)
    }

    private func page(_ analysis: CaptureAnalysis) -> String {
        var text = TextBuffer()
        analysis.appendPage(to: &text)
        return String(decoding: text.bytes, as: UTF8.self)
    }

    private func states(_ report: AnalysisReport) -> [String] { report.end.nodes.map { "\($0.name): \($0.state)" } }

    // MARK: Quotes

    @Test(arguments: [
        ("cause-in-other-programs", ["iscsid", "Failing path", "remaining active paths: 0", "does not answer"]),
        ("fence-agent-complains", ["rejected the certificate"]), ("kernel-only", ["about to withdraw"]),
        ("agent-before-time", ["replica is behind", "directory is locked", "logs of alder in"]),
        ("no-times", ["without times", "the start of mail failed", "the stop of mail failed"]),
        ("start-error-called-crash", ["could not start on alder: [SERV ] Service engine"]),
        ("own-bond-down", ["without any active interface"]),
    ])
    func theDecisiveLinesAreOnTheFirstScreen(_ name: String, _ parts: [String]) throws {
        let lines = text(try excerpt(name)).split(separator: "\n", omittingEmptySubsequences: false)
        for part in parts { #expect(lines.prefix(Self.screen).contains { $0.contains(part) }, "\(part)") }
        #expect(lines.last { !$0.isEmpty && !$0.hasPrefix("- ") } == "Remarks on reading the logs")
    }

    @Test func newLinesAreQuotedAndRoutineIsNot() throws {
        let routine = stride(from: 0, to: 600, by: 20).map {
            "\($0) elm sshd[\($0)]: error: connection \($0) was reset"
        }
        let errors = "abcdefghijkl".map { "601 elm crmd[5]: error: Step \($0) failed" }
        let causes = ["400 elm kernel: too early", "598 elm sudo[2]: root : COMMAND=/bin/umount -l /srv"]
        let lines = (routine + causes + [Self.timeout] + errors).sorted {
            Int($0.prefix(3)) ?? 0 < Int($1.prefix(3)) ?? 0
        }
        let quotes = try ChainTests.analysis(lines).report().quotes.map(\.text)
        #expect(quotes.count == 10 && quotes[0].hasPrefix("sudo") && quotes[1].contains("Timed Out"), "\(quotes)")
    }

    @Test func theDLMsFenceRequestIsQuotedBeforeOtherProgramsErrors() throws {
        let noise = "abcdefghijklmnopqrstuvwxyz".map { "10 elm sshd[7]: error: Failed password for \($0)" }
        let request = "90 elm dlm_controld[8]: 512 fence request 2 pid 99 nodedown time 1 fence_all dlm_stonith"
        #expect(try ChainTests.analysis(noise + [request]).report().quotes.last?.text.hasPrefix("dlm_controld") == true)
    }

    @Test func aWrappedErrorIsQuotedWithItsReason() throws {
        let lines = [
            "599 elm mount[8]: error: mounting /srv has stopped, because\nits journal is in use", Self.timeout,
        ]
        #expect(try ChainTests.analysis(lines).report().quotes.map(\.text).contains("its journal is in use"))
    }

    @Test func aQuotedLineIsNotListedAgain() throws {
        #expect(text(try excerpt("start-only")).ranges(of: "SCHED_RR").count == 1)
        #expect(text(try excerpt("early-corosync-2")).ranges(of: "A processor failed").count <= 2)
    }

    @Test func aStartIsNoJoin() throws {
        #expect(try excerpt("start-only").numberedFindings.map(\.summary) == ["n1 started"])
    }

    @Test func earlyCorosync2FormsARingWithoutNamingWhoLeft() throws {
        #expect(states(try excerpt("early-corosync-2")).contains("n1: running"))
    }

    @Test func quotedLinesChangeNoFinding() throws {
        let forged = ["599 elm logger[2]: corosync[9]: [TOTEM ] FAILED TO RECEIVE", "599 elm app[3]: PANIC: it failed"]
        let reports = try [forged, []].map { try ChainTests.analysis($0 + [Self.timeout]).report() }
        #expect(
            reports[0].quotes.count == 3 && reports[0].findings.map(\.summary) == reports[1].findings.map(\.summary)
        )
    }

    @Test func quotedLinesStayTextAndMaskingLeavesThemOut() throws {
        var analysis = try ChainTests.analysis(["599 elm sudo[2]: <b>secret\u{7}\u{202E}", Self.timeout])
        analysis.timelineFilter.listsSurroundings = true
        let shown = page(analysis) + text(analysis.report())
        #expect(page(analysis).contains("&lt;b&gt;secret") && !page(analysis).contains("<b>secret"))
        #expect(!shown.unicodeScalars.contains("\u{7}") && !shown.unicodeScalars.contains("\u{202E}"))
        analysis.hidesContent = true
        #expect(!page(analysis).contains("secret") && analysis.report().quotes.isEmpty)
        #expect(analysis.report().timeline.count == 1)
    }

    @Test func theTimelineHasEveryLineAroundAFindingOnce() throws {
        var analysis = try ChainTests.analysis(["9 elm cron[1]: a", "590 elm cron[1]: a", Self.timeout, "610 elm b: c"])
        #expect(analysis.report().timeline.count == 1)
        analysis.timelineFilter.listsSurroundings = true
        #expect(analysis.report().timeline.map(\.source) == ["messages:2", "messages:3", "messages:4"])
    }

    @Test func errorsOfOtherProgramsAreShownAndAreNoFinding() throws {
        let report = try ChainTests.analysis(["5 elm postgres[7]: PANIC: could not write to the log"]).report()
        #expect(report.isCalm && report.end.verdict == .unknown && report.quotes.map(\.source) == ["messages:1"])
    }

    @Test func aLogWithoutTimesGetsNoTimeAndNoDuration() throws {
        var analysis = CaptureAnalysis(inputs: [], keepsPackets: true)
        let lines = ["monitor", "stop", "start"].map {
            "elm crmd[5]: notice: Result of \($0) operation for db on elm: \($0 == "monitor" ? "error" : "ok")\n"
        }
        analysis.log = try LogReader().read(files: [("paste", Array(lines.joined().utf8))])
        #expect(analysis.report().findings[0].outcome == "db started on elm, after it had been down")
        #expect(!text(analysis.report()).contains("1970") && !page(analysis).contains("1970"))
    }

    @Test(arguments: ["  - ", "* ", "• ", "> + "]) func theItemsOfAListAreRead(_ bullet: String) throws {
        var analysis = CaptureAnalysis(inputs: [])
        let line = "\(bullet)notice: Peer elm was not terminated (reboot) by fir for fir: No such device\n"
        analysis.log = try LogReader().read(files: [("paste", Array(line.utf8))])
        #expect(analysis.report().quotes.map { $0.text.hasSuffix("No such device") } == [true])
    }

    // MARK: Verdicts

    private static let healthy = ["elm", "fir"].enumerated().flatMap { index, host in
        [
            "1 \(host) corosync[9]: [QUORUM] Members[1]: \(index + 1)",
            "2 \(host) corosync[9]: [QUORUM] Members[2]: 1 2",
            "3 \(host) crmd[5]: notice: Result of start operation for on-\(host) on \(host): ok",
        ]
    }

    @Test(arguments: [
        ("nothing", []), ("fir", ["the log of node 2"]),
        ("fir crmd", ["the lines of Pacemaker's controller from fir"]),
        ("corosync", ["corosync.conf (with --config)", "corosync's lines from elm and fir"]),
    ])
    func aGoodVerdictNeedsEveryLog(without part: String, _ missing: [String]) throws {
        let report = try ChainTests.analysis(Self.healthy.filter { !$0.contains(part) }).report()
        #expect(report.end.missing == missing && report.end.verdict == (missing.isEmpty ? .good : .unknown))
        #expect(missing.allSatisfy(report.calm.contains))
    }

    @Test(arguments: [0, 3], ["crmd", "fir crmd"]) func proxmoxIsNotAskedForPacemaker(time: Int, without: String) throws
    {
        let line = ["\(time) elm pmxcfs[7]: [dcdb] notice: members: 1/7, 2/8"]
        let others = Self.healthy.filter { !$0.contains(without) }
        let report = try ChainTests.analysis(time == 0 ? line + others : others + line).report()
        // Lines of Pacemaker on another node show that the cluster has it after all.
        #expect(report.end.missing == (without == "crmd" ? [] : ["the lines of Pacemaker's controller from fir"]))
        #expect(report.end.verdict == .unknown)
    }

    @Test(arguments: [
        "corosync[9]: [TOTEM ] A new membership (1.d) was formed. Members joined: 2",
        "crmd[5]: notice: Node fir state is now member",
    ])
    func aReturnWithoutItsDepartureGetsNoGoodVerdict(_ line: String) throws {
        let report = try ChainTests.analysis(Self.healthy + ["4 elm \(line)"]).report()
        #expect(report.end.verdict == .unknown && report.end.missing == ["earlier lines from elm"])
    }

    @Test func aCaptureAloneGetsNoGoodVerdict() throws {
        let report = try RebuiltOutageTests.analysis("one-node/idle").report()
        #expect(report.isCalm && report.end.verdict == .unknown && report.end.missing == ["the log of every node"])
    }

    @Test func aChangeOfStateExcusesNoError() throws {
        let report = try ChainTests.analysis(Self.healthy + ["4 fir Filesystem(a)[7]: ERROR: cannot read"]).report()
        #expect(report.end.verdict == .unknown && report.quotes.contains { $0.text.hasSuffix("cannot read") })
    }

    @Test(arguments: [("[CFG   ] Node 2 was shut down by sysadmin", true), ("[QUORUM] Sync left[1]: 2", false)])
    func cleanlyNeedsALineThatSaysSo(_ line: String, _ isStated: Bool) throws {
        let leave = [line, "[TOTEM ] A new membership (1.d) was formed. Members left: 2", "[QUORUM] Members[1]: 1"]
        let report = try ChainTests.analysis(leave.map { "9 elm corosync[9]: \($0)" }).report()
        #expect(text(report).contains("cleanly") == isStated)
    }

    @Test(arguments: ["both-left-cleanly", "fenced-node-runs"]) func aFencedNodeIsDown(_ name: String) throws {
        let report = try excerpt(name)
        #expect(report.end.nodes.filter { $0.state == "down" }.map(\.node) == [1])
        #expect(report.end.nodes.first?.name.hasSuffix("(alder)") == true)
        #expect(report.end.verdict == .bad && !text(report).contains("was stopped cleanly"))
    }

    @Test func aRaisedFailCountIsAFailure() throws {
        #expect(RebuiltOutageTests.alarms(try excerpt("failure-called-restart")).map(\.cause) == ["resource-failed"])
    }

    // MARK: Claims

    @Test func withoutPacemakersLinesARestartMayBeAFence() throws {
        let first = try excerpt("corosync-only-after-fence").findings[0]
        #expect(first.cause == "undecided" && first.candidates.contains("node-isolated"), "\(first.summary)")
    }

    @Test(arguments: [("own-card-hangs", "birch", "node 1"), ("own-bond-down", "alder", "192.0.2.12")])
    func thePeerOfANodeWhoseNetworkFailedIsUnknown(_ name: String, _ writer: String, _ peer: String) throws {
        let report = try excerpt(name)
        #expect(RebuiltOutageTests.alarms(report).map { [$0.cause] + $0.names } == [["node-isolated", writer]])
        #expect(states(report).contains("\(peer): unknown"))
    }

    @Test func logsThatBeginDuringASplitShowNoBlockedPair() throws {
        let links = ["link: host: 3 link: 0 is down", "host: host: 3 has no active links"]
        let lines =
            ["1 elm corosync[9]: [QUORUM] Members[1]: 1", "2 elm corosync[9]: [QUORUM] Members[3]: 1 2 3"]
            + links.map { "50 elm corosync[9]: [KNET  ] \($0)" }
            + ["elm", "fir"].flatMap { host in
                [
                    "58 \(host) corosync[9]: [TOTEM ] A new membership (1.d) was formed. Members left: 3",
                    "58 \(host) corosync[9]: [TOTEM ] Failed to receive the leave message. failed: 3",
                    "58 \(host) corosync[9]: [QUORUM] Members[2]: 1 2",
                ]
            }
        let report = try ChainTests.analysis(lines).report()
        #expect(report.findings[0].cause == "undecided" && report.findings[0].nodes.isEmpty, "\(text(report))")
        #expect(report.end.verdict == .bad && !text(report).contains("other nodes reached them"))
    }

    @Test(arguments: [("no quorum", "unknown"), ("node availability", "down")])
    func aSchedulerWithoutQuorumSpeaksOnlyForItsSide(_ reason: String, _ state: String) throws {
        let report = try ChainTests.analysis([
            "5 elm pengine[4]: notice: Actions: Stop db ( elm ) due to \(reason)",
            "6 elm crmd[5]: notice: Result of stop operation for db on elm: ok",
        ]).report()
        #expect(report.end.services.map(\.state) == [state])
    }

    @Test func aLossInTheLastLineHasNoDuration() throws {
        let loss = [
            "[TOTEM ] A new membership (1.d) was formed. Members left: 2",
            "[TOTEM ] Failed to receive the leave message. failed: 2", "[QUORUM] Members[1]: 1",
        ]
        let report = try ChainTests.analysis(loss.map { "9 elm corosync[9]: \($0)" }).report()
        #expect(report.findings[0].cause == "undecided" && !text(report).contains("for 0"))
    }

    @Test(arguments: [
        ("corosync[9]: [MAIN  ] Corosync Cluster Engine exiting with status 8 at main.c:1.", true),
        ("crmd[5]: error: Result of monitor operation for db on elm: Timed Out", false),
    ])
    func aNewVersionIsAStepOnlyOfAFailedUpgrade(_ fault: String, _ isStep: Bool) throws {
        let alarms = try OutcomeTests.alarms([
            "1 elm corosync[8]: [MAIN  ] Corosync Cluster Engine 3.1.7 starting up",
            "5 elm corosync[8]: [MAIN  ] Corosync Cluster Engine exiting normally",
            "600 elm corosync[9]: [MAIN  ] Corosync Cluster Engine 3.1.9 starting up", "601 elm \(fault)",
        ])
        #expect(alarms.map { $0.consequences.contains { $0.kind == "version-changed" } } == [isStep])
    }

    @Test func aLinkThatFellAnHourEarlierIsNotBlamed() throws {
        let later = ChainTests.loss.map { "36" + $0 }
        let report = try ChainTests.analysis(["9 fir kernel: eth2: NIC Link is Down"] + later).report()
        #expect(report.findings[0].cause == "undecided" && report.findings[0].summary.hasPrefix("node 1 fell silent"))
    }

    @Test func openaisDoesNotRegainQuorumBySynchronising() throws {
        let report = try excerpt("openais-not-quorate")
        #expect(report.end.nodes.last?.summary == "has no quorum" && !text(report).contains("regained quorum"))
    }

    @Test func requestsThatOnlyCrossAreNoRace() throws {
        let requests = [("elm", "fir"), ("fir", "elm")].map {
            "5 \($0) crmd[5]: notice: Requesting fencing (reboot) of node \($1)"
        }
        #expect(try !text(ChainTests.analysis(requests).report()).contains("fenced each other"))
    }

    @Test func theEndOfACleanStopIsNoCrash() throws {
        let stop = [
            "5 elm pacemakerd[2]: error: Connection to the CPG API failed: Library error (2)",
            "6 elm corosync[9]: [MAIN  ] Corosync Cluster Engine exiting normally",
        ]
        #expect(try !ChainTests.analysis(stop).report().findings.contains { $0.cause == "daemon-died" })
    }

    @Test func theStopsAtTheStartOfRgmanagerAreNoFailures() throws {
        let start = ["Resource Group Manager Starting", "stop on script \"web\" returned 1 (generic error)"]
        let report = try ChainTests.analysis(start.map { "5 elm rgmanager[3]: \($0)" }).report()
        #expect(report.isCalm && report.quotes.last?.text.hasSuffix("(generic error)") == true)
    }

    @Test func aMissingAgentDoesNotEndAMoveToAnotherNode() throws {
        let report = try ChainTests.analysis([
            "1 oak crmd[5]: notice: Result of probe operation for db on oak: not installed",
            "9 fir pengine[4]: notice: Actions: Move db ( elm -> fir )",
            "9 elm crmd[5]: notice: Result of stop operation for db on elm: ok",
        ]).report()
        #expect(report.end.services.map(\.state) == ["unknown"] && report.findings[0].severity != "critical")
    }

    @Test func aHighLoadIsNoTrigger() throws {
        let alarms = try OutcomeTests.alarms(["590 elm crmd[5]: notice: High CPU load detected: 9.1", Self.timeout])
        #expect(alarms.map { $0.consequences.contains { $0.kind == "host-trouble" } } == [false])
    }

    @Test(arguments: [
        ("duplicate-id", "a second cluster")
    ])
    func aCaptureSaysWhatItCannotRuleOut(_ name: String, _ alternative: String) throws {
        let first = try RebuiltOutageTests.analysis(name, hasKey: !name.hasPrefix("generated")).report().findings[0]
        #expect(first.isProbable && first.summary.contains(alternative), "\(first.summary)")
    }

    @Test func pacemakersLogDoesNotShowThatCorosyncRan() throws {
        let death = "5 elm pacemakerd[2]: error: pacemaker-controld[5] exited with status 1 (Error occurred)"
        #expect(try OutcomeTests.alarms([death]).map { $0.summary.contains("the end of corosync") } == [true])
    }
}
