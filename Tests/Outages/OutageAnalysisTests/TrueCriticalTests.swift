import ClusterLogs
import Testing

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

/// Faults that are easily mistaken for others.
@Suite struct TrueCriticalTests {
    /// fir loses elm at 11 s. elm's host logs until `second`, and is rebooted later.
    static func hang(until second: Int) -> [String] {
        ["elm", "fir"].map { "1 \($0) corosync[9]: [TOTEM ] A new membership (1.9) was formed. Members" }
            + ["1 elm corosync[9]: [QUORUM] Members[2]: 1 2", "2 elm systemd[1]: Started Session 4."]
            + ["3 fir crmd[5]: notice: State transition S_TRANSITION_ENGINE -> S_IDLE"] + ChainTests.loss
            + ["\(second) elm cron[7]: job", "400 elm rsyslogd: start", "400 elm kernel: Linux version 6.1.0"]
    }

    static func stuck(linkFailsAt second: Int) -> [String] {
        Array(repeating: "10 fir corosync[9]: [TOTEM ] Retransmit List: 1a", count: 20) + [
            "\(second) fir corosync[9]: [KNET  ] link: host: 1 link: 0 is down",
            "\(second + 6) fir corosync[9]: [KNET  ] rx: host: 1 link: 0 is up",
        ]
    }

    @Test(arguments: [(300, "node-paused"), (5, "host-down")])
    func aHostThatLogsIsNotDown(_ second: Int, _ cause: String) throws {
        #expect(try OutcomeTests.alarms(Self.hang(until: second)).map(\.candidates.first) == [cause])
    }

    @Test func aFlappingLinkIsNoMTUFault() throws {
        let alarms = try OutcomeTests.alarms(Self.stuck(linkFailsAt: 12))
        #expect(
            alarms.map { $0.candidates.contains("link-down") && $0.cause != "mtu" } == [true],
            "\(alarms.map(\.summary))"
        )
    }

    @Test func aSplitIsNoBlockedPairIfTheWritersHaveNoIDs() throws {
        let report = try OutcomeTests.logs("rotated/logs/node1.log.gz", "rotated/logs/node3.log.gz").report()
        #expect(report.findings[0].candidates.contains("partition") && report.findings[0].nodes.count == 2)
    }

    @Test func aSplitIsNoBlockedPairIfOneNodeNoticesItFirst() {
        var lines: [LoggedOutageTests.Line] = []
        for node: UInt32 in 1...4 {
            let second: Double = node == 1 ? 20 : 27
            for peer: UInt32 in node <= 2 ? [3, 4] : [1, 2] {
                lines += [
                    (second, node, .link(peer: peer, link: 0, isUp: false)), (second, node, .noActiveLinks(peer: peer)),
                ]
            }
        }
        let report = LoggedOutageTests.analysis(of: 4, over: "knet", lines + [(40, 1, .tokenLost)]).report()
        #expect(
            RebuiltOutageTests.alarms(report).allSatisfy {
                $0.cause == "undecided" && $0.candidates.contains("partition")
            }
        )
    }

    @Test(arguments: ["second-loss", "partition"]) func aSecondLossIsAFindingOfItsOwn(_ name: String) throws {
        let alarms = RebuiltOutageTests.alarms(try OutcomeTests.logs("\(name).tar.xz").report())
        #expect(
            alarms.count == 2
                && alarms.contains { $0.summary.hasPrefix("node 5") && $0.candidates.contains("host-down") },
            "\(alarms.map(\.summary))"
        )
    }

    @Test(arguments: [("pair", "pair-blocked"), ("packet-loss", "packet-loss")])
    func aFencedNodeNeedNotHaveBeenCutOff(_ name: String, _ cause: String) throws {
        let first = try OutcomeTests.logs("\(name).tar.xz").report().findings[0]
        #expect([first].leaveOpen(cause, of: [1, 2]), "\(first.summary)")
    }

    @Test func theLinkToALostNodeWasItsLast() throws {
        let alarms = try OutcomeTests.alarms(ChainTests.loss.filter { !$0.hasSuffix("no active links") })
        #expect(alarms.map { $0.candidates.contains("host-down") } == [true])
    }

    @Test func aLogThatEndsWithMissedMessagesDoesNotRuleOutTheNetwork() throws {
        let last = ["1 elm corosync[9]: [QUORUM] Members[2]: 1 2", "2 elm corosync[9]: [TOTEM ] FAILED TO RECEIVE"]
        #expect(
            try !OutcomeTests.alarms(last + ChainTests.loss).contains {
                !$0.candidates.contains("node-isolated") && !$0.candidates.contains("mtu")
            }
        )
    }

    @Test func aShortTokenOfOneNodeBlamesNoOther() throws {
        let alarms = RebuiltOutageTests.alarms(try OutcomeTests.logs("short-token.tar.xz").report())
        #expect(alarms.leaveOpen("config-mismatch", of: [3]), "\(alarms.map(\.summary))")
    }
}
