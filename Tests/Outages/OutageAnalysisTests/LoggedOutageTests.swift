import ClusterLogs
import Reporting
import Testing

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

/// Outages as all nodes log them.
@Suite struct LoggedOutageTests {
    typealias Line = (seconds: Double, node: UInt32, kind: LogEvent.Kind)

    private static func alarms(
        of count: UInt32,
        over transport: String,
        _ lines: [Line],
        withoutLinksOf quiet: UInt32? = nil
    )
        -> [AnalysisReport.Entry]
    {
        RebuiltOutageTests.alarms(analysis(of: count, over: transport, lines, withoutLinksOf: quiet).report())
    }

    /// A cluster that starts at 0 s, and then logs `lines`.
    static func analysis(of count: UInt32, over transport: String, _ lines: [Line], withoutLinksOf quiet: UInt32? = nil)
        -> CaptureAnalysis
    {
        let nodes = Array(1...count)
        var all: [Line] = []
        for node in nodes {
            let peers = nodes.filter { $0 != node }
            all += [
                (0, node, .started(version: "3.1.7")), (0, node, .transport(transport)),
                (0.1, node, ring(node, 5, joined: [node])),
            ]
            if transport == "knet", node != quiet {
                all += peers.map { (0.5, node, .link(peer: $0, link: 0, isUp: true)) }
            }
            all += [(1, node, ring(1, 9, joined: peers)), (1, node, .members(nodes))]
        }
        var analysis = CaptureAnalysis(inputs: [])
        analysis.log.events = (all + lines).sorted { $0.seconds < $1.seconds }.map {
            let time = Int64(($0.seconds + 1000) * 1e9)
            return LogEvent(
                time: time,
                host: "n\($0.node)",
                node: $0.node,
                file: "log",
                line: 1,
                text: "\($0.kind)",
                kind: $0.kind
            )
        }
        return analysis
    }

    static func ring(_ representative: UInt32, _ sequence: UInt64, joined: [UInt32] = [], left: [UInt32] = [])
        -> LogEvent.Kind
    {
        .membership(representative: representative, sequence: sequence, joined: joined, left: left)
    }

    static func down(_ node: UInt32, _ peer: UInt32, at time: Double, until: Double? = nil) -> [Line] {
        let lines: [Line] = [
            (time, node, .link(peer: peer, link: 0, isUp: false)), (time, node, .noActiveLinks(peer: peer)),
        ]
        return lines + (until.map { [($0, node, .link(peer: peer, link: 0, isUp: true))] } ?? [])
    }

    static func drop(_ node: UInt32, _ peers: [UInt32], at time: Double) -> [Line] {
        [(time, node, ring(node, 13, left: peers)), (time, node, .failedToLeave(peers))]
    }

    @Test func twoNodesOverKnetCannotTellWhichIsAtFault() {
        var lines = Self.down(1, 2, at: 60) + Self.down(2, 1, at: 61)
        lines += Self.drop(1, [2], at: 67) + Self.drop(2, [1], at: 67)
        let alarms = Self.alarms(of: 2, over: "knet", lines)
        #expect(alarms.map(\.nodes) == [[1, 2]] && alarms.first?.cause == "undecided")
    }

    @Test func theOrderOfTwoTimeoutsLeavesTheDeafNodeOpen() {
        var lines: [Line] = [
            (60, 1, .tokenLate(milliseconds: 2250)), (60, 2, .tokenLate(milliseconds: 2250)), (61, 2, .tokenLost),
        ]
        lines += [(63, 1, .tokenLate(milliseconds: 5300))] + Self.drop(2, [1], at: 64.5) + Self.drop(1, [2], at: 70)
        let alarms = Self.alarms(of: 2, over: "udpu", lines)
        #expect(
            alarms.leaveOpen("one-way", of: [2])
        )
    }

    @Test func linksThatAllFailWithinSecondsBlameNoOtherNode() {
        let breaks: [(UInt32, UInt32, Double)] = [
            (1, 3, 60), (2, 3, 60), (3, 1, 61), (3, 2, 61), (2, 1, 62), (1, 2, 63),
        ]
        var lines = breaks.flatMap { Self.down($0.0, $0.1, at: $0.2) }
        lines += Self.drop(1, [2, 3], at: 68) + Self.drop(2, [1, 3], at: 68) + Self.drop(3, [1, 2], at: 68)
        #expect(Self.alarms(of: 3, over: "knet", lines).leaveOpen("node-isolated", of: [3]))
    }

    @Test func linksThatFlapByTurnsMayLosePackets() {
        let breaks: [(UInt32, UInt32, Double)] = [(1, 2, 60), (3, 1, 65), (2, 1, 70)]
        let alarms = Self.alarms(
            of: 3,
            over: "knet",
            breaks.flatMap { Self.down($0.0, $0.1, at: $0.2, until: $0.2 + 3) }
        )
        #expect(alarms.leaveOpen("packet-loss", of: [1]), "\(alarms.map(\.summary))")
    }

    @Test func ringsThatKeepFormingMayHaveABrokenHop() {
        var lines: [Line] =
            [(60, 1, .tokenLost)] + Self.drop(1, [3], at: 64) + Self.drop(2, [3], at: 64)
            + Self.drop(3, [1, 2], at: 69)
        lines += [(73, 1, Self.ring(1, 17)), (73, 2, Self.ring(1, 17)), (78, 3, Self.ring(3, 17))]
        #expect(Self.alarms(of: 3, over: "udpu", lines).leaveOpen("pair-blocked", of: [1, 3]))
    }

    @Test(arguments: [true, false]) func oneLinkThatComesBackEndsTheLossOfAPeer(_ logGoesOn: Bool) {
        var lines: [Line] = [(60, 1, .link(peer: 2, link: 1, isUp: false))] + Self.down(1, 2, at: 60, until: 62)
        if logGoesOn { lines.append((100, 1, .members([1, 2]))) }
        let alarms = Self.alarms(of: 2, over: "knet", lines)
        let details = alarms.flatMap(\.details)
        #expect(details.contains { $0.hasSuffix("did not reach node 2 for 2.0 s (log:1)") })
        #expect(details.contains { $0.contains("on link 1") } == logGoesOn)
    }

    @Test func twoTimeoutsAtOnceShowNoHop() {
        var lines: [Line] =
            [1, 2, 3].map { (62.25, $0, .tokenLate(milliseconds: 2250)) } + [
                (62.999, 1, .tokenLost), (63.001, 3, .tokenLost),
            ]
        lines += Self.drop(1, [2, 3], at: 66.6) + Self.drop(2, [1], at: 66.6) + Self.drop(3, [1], at: 66.6)
        lines += [(70, 1, Self.ring(1, 17)), (70, 2, Self.ring(2, 17)), (70, 3, Self.ring(2, 17))]
        #expect(
            Self.alarms(of: 3, over: "udpu", lines).map { $0.candidates.contains("pair-blocked") && $0.nodes.isEmpty }
                == [true]
        )
    }

    @Test(
        arguments: [([1, 2, 3, 1, 2], "foreign-cluster"), ([1, 2, 3, 2], "duplicate-node-id")] as [([UInt32], String)]
    )
    func repeatedIDsAreACloneOrACluster(_ members: [UInt32], _ cause: String) {
        #expect(Self.alarms(of: 3, over: "udp", [(60, 1, .members(members))]).map(\.cause) == [cause])
    }

    @Test func aDuplicateIDIsNamedInTheSummary() {
        #expect(
            Self.alarms(of: 3, over: "udp", [(60, 1, .members([1, 2, 3, 2]))]).map(\.summary) == [
                "two hosts use the id of node 2 (not ruled out: a second cluster)"
            ]
        )
    }

    @Test func aRingThatFormsWithoutATimeoutHearsAnOutsider() {
        let lines: [Line] = (0..<3).map { (60 + 4 * Double($0), 1, Self.ring(1, 13 + 4 * UInt64($0))) }
        #expect(Self.alarms(of: 2, over: "udp", lines).map { $0.candidates.contains("foreign-cluster") } == [true])
    }

    @Test(arguments: [true, false]) func aLateTokenIsHarmlessOnlyWhileANodeJoins(_ joins: Bool) {
        let lines: [Line] = [
            (60, 1, .tokenLate(milliseconds: 3100)), (61, 1, Self.ring(1, 13, joined: joins ? [3] : [])),
        ]
        #expect(Self.alarms(of: 2, over: "udp", lines).isEmpty == joins)
    }

    @Test func aSkippedRingNumberLeavesDeafnessPossible() {
        var lines: [Line] = [(60, 2, .tokenLost)] + Self.drop(2, [1], at: 64)
        lines += [(70, 1, Self.ring(1, 21, left: [2])), (70, 1, .failedToLeave([2]))]
        #expect(
            Self.alarms(of: 2, over: "udpu", lines).leaveOpen("one-way", of: [2])
        )
    }

    @Test(arguments: [true, false]) func failedProbesSuggestAnMTUOnlyOnAWorkingLink(_ works: Bool) {
        let lines: [Line] = (works ? [] : Self.down(1, 2, at: 57, until: 63)) + [(60, 1, .mtuProblem(peer: 2))]
        #expect(
            Self.alarms(of: 3, over: "knet", lines).contains {
                $0.cause == "undecided" && $0.candidates.contains("mtu")
            } == works
        )
    }

    @Test(arguments: [true, false]) func aNodeThatGathersWithoutATimeoutHearsSomebody(_ timesOut: Bool) {
        var lines: [Line] = [(60, 1, .tokenLost)] + (timesOut ? [(60, 3, .tokenLost)] : [])
        lines += Self.drop(1, [3], at: 64) + Self.drop(2, [3], at: 64) + Self.drop(3, [1, 2], at: 64)
        let alarms = Self.alarms(of: 3, over: "udpu", lines)
        #expect(alarms.leaveOpen(timesOut ? "node-isolated" : "one-way", of: [3]), "\(alarms.map(\.summary))")
    }

    @Test func twoNodesThatAreEachAloneAreNoSideOfASplit() {
        var lines: [Line] = [1, 2, 3].map { (60, $0, .tokenLost) }
        lines +=
            Self.drop(1, [2, 3, 4], at: 64) + Self.drop(2, [1, 3, 4], at: 64) + Self.drop(3, [1, 2], at: 64)
            + Self.drop(4, [1, 2], at: 64)
        #expect(
            Self.alarms(of: 4, over: "udpu", lines).leaveOpen("pair-blocked", of: [1, 2])
        )
    }

    @Test func nodesThatAllEndUpAloneAreAllSuspect() {
        let lines: [Line] =
            [(60, 1, .tokenLost)] + Self.drop(3, [1, 2], at: 64) + Self.drop(2, [1, 3], at: 67)
            + Self.drop(1, [2, 3], at: 67)
        #expect(
            Self.alarms(of: 3, over: "udpu", lines).map {
                $0.candidates.contains("duplicate-address") && $0.nodes.isEmpty
            } == [true]
        )
    }

    @Test func aNodeThatIsStillGatheringIsNotBlamed() {
        let lines: [Line] = [(60, 1, .tokenLost), (60, 2, .tokenLost)] + Self.drop(2, [1], at: 66)
        #expect(
            Self.alarms(of: 2, over: "udpu", lines).leaveOpen("firewall-reject", of: [1, 2])
        )
    }

    @Test func aNodeThatHasGivenItsPeerUpIsNotTakenForDead() {
        var lines =
            Self.down(1, 3, at: 60) + Self.down(2, 3, at: 60) + Self.down(3, 1, at: 62) + Self.down(3, 2, at: 62)
        lines += Self.down(2, 1, at: 64) + Self.drop(2, [1, 3], at: 68) + Self.drop(3, [1, 2], at: 68)
        lines += Self.down(1, 2, at: 71) + Self.drop(1, [2, 3], at: 72)
        let alarms = Self.alarms(of: 3, over: "knet", lines)
        #expect(
            !alarms.isEmpty && alarms.allSatisfy { !$0.candidates.contains("host-down") },
            "\(alarms.map(\.summary))"
        )
    }

    @Test func nodesThatAreDroppedWithoutATimeoutAreNotDown() {
        let lines = Self.drop(2, [1, 3], at: 60) + Self.drop(4, [1, 3], at: 60) + Self.drop(5, [1, 3], at: 60)
        #expect(
            Self.alarms(of: 5, over: "udp", lines).map { $0.candidates.contains("foreign-cluster") && $0.nodes.isEmpty }
                == [true]
        )
    }

    @Test func aRingThatWasMarkedFaultyCanCostANode() {
        var lines: [Line] = [(60, 1, .tokenLost), (60, 3, .tokenLost), (62, 1, .ringFaulty(ring: 1, isFaulty: true))]
        lines += Self.drop(1, [3], at: 64) + Self.drop(2, [3], at: 64) + Self.drop(3, [1, 2], at: 64)
        #expect(Self.alarms(of: 3, over: "udpu", lines).map { $0.candidates.contains("link-down") } == [true])
    }

    @Test func aRingWithoutANodeBlamesNobodyByItself() {
        let alarms = Self.alarms(of: 3, over: "knet", Self.drop(3, [1, 2], at: 60))
        #expect(
            alarms.map(\.cause) == ["undecided"] && alarms.first?.nodes == []
                && alarms.first?.candidates.contains("slow-link") == true
        )
    }

    @Test(arguments: [1.0, 60]) func retransmissionsAsARingFormsAreNoLoss(_ time: Double) {
        let lines: [Line] = (1...5).map { (time + Double($0) / 250, 1, .retransmitList(count: 1)) }
        #expect(Self.alarms(of: 3, over: "knet", lines).map(\.cause) == (time == 1 ? [] : ["undecided"]))
    }

    @Test func aLogWithoutLinksIsFromAKnetNodeIfTheOthersAre() {
        var lines = Self.down(2, 3, at: 60) + Self.down(3, 2, at: 60) + [(61, 1, .tokenLost), (61, 3, .tokenLost)]
        lines += Self.drop(1, [2], at: 68) + Self.drop(3, [2], at: 68) + Self.drop(2, [1, 3], at: 72)
        let alarms = Self.alarms(of: 3, over: "knet", lines, withoutLinksOf: 1)
        #expect(alarms.leaveOpen("pair-blocked", of: [2, 3]), "\(alarms.map(\.summary))")
    }

    @Test func aClusterThatJoinsHostByHostIsNoClone() {
        let lines: [Line] = [(60, 1, .members([1, 1, 2, 3])), (61, 1, .members([1, 1, 2, 2, 3]))]
        #expect(Self.alarms(of: 3, over: "udp", lines).map(\.cause) == ["foreign-cluster"])
    }

    @Test func aStopThatCostsQuorumInSpiteOfADeviceShowsItLost() {
        let lines: [Line] = [
            (2, 2, .quorum(true)), (60, 1, .stopping), (60, 2, .quorumDeviceAwaited),
            (60.1, 2, Self.ring(2, 13, left: [1])),
            (62, 2, .quorum(false)),
        ]
        #expect(Self.alarms(of: 2, over: "knet", lines).map(\.cause) == ["qdevice-lost"])
    }

    @Test func droppedEventsAreAWarning() {
        var analysis = CaptureAnalysis(inputs: [])
        analysis.log.droppedEvents = 7
        #expect(
            analysis.report().findings.contains {
                $0.kind == "limit" && $0.severity == "warning" && $0.summary.contains("7 early")
            }
        )
    }
}
