import BridgeConfiguration
import BridgeStandby
import BridgeStatusAPI
import Bridging
import EngineKit
import LinuxRuntime
import Sides
import Testing
import UpgradeModel

@testable import BridgeProgram

/// Operators and scripts wait for "healthy" and exit status 0 before the next step, so that verdict must be safe.
@Suite struct UpgradeAdviceTests {
    private typealias LastDeparture = MembershipHistory.LastDeparture

    @Test func aBridgeThatHasHeardNobodyIsNotHealthy() {
        var circumstances = UpgradeCircumstances()
        let status = StatusTests.document(legacy: [], totem: [])
        circumstances.age = 3
        let early = StatusTests.advice(status, circumstances)
        #expect(early.problems == ["no node has been heard yet: the bridge started 3 s ago"])
        circumstances.age = 35
        let late = StatusTests.advice(status, circumstances)
        #expect(late.problems == ["no node has been heard since the bridge started, 35 s ago"])
        #expect(late.nextStep.contains("UDP port 6809"))
    }

    @Test(arguments: [[1, 2], [1]] as [[UInt32]]) func underTheDriverNoStepIsAdvisedByHand(legacy: [UInt32]) {
        var circumstances = UpgradeCircumstances()
        let status = StatusTests.document(legacy: legacy, totem: [3])
        let byHand = StatusTests.advice(status, circumstances)
        circumstances.isDriven = true
        let driven = StatusTests.advice(status, circumstances)
        #expect(byHand.nextStep.contains("start corosync") && driven.problems == byHand.problems)
        #expect(driven.nextStep.contains("`ringbridge upgrade status`") && driven.pacemakerStep == nil)
    }

    @Test(arguments: [FencingState.noQuorum, .waiting, .leftToPeers, .confirmed], [false, true])
    func votesAreRestoredOnlyOnceTheIndispensableNodeIsOff(state: FencingState, isDriven: Bool) {
        var votes = PresentVotes(configured: [1: 1, 2: 1, 3: 1])
        votes.note([1: 2, 2: 0])
        var status = StatusTests.document(legacy: [], totem: [2, 3])
        status.shiftedVotes = votes.shift(among: [1, 2, 3]) { "node\($0)" }
        let lost = FencingStatus.Node(id: 1, name: "node1", side: "legacy", state: state, failures: 0)
        status.fencing = FencingStatus(method: .agents, nodes: [lost])
        var circumstances = UpgradeCircumstances()
        circumstances.isDriven = isDriven
        let step = StatusTests.advice(status, circumstances).nextStep
        #expect(step.contains("switch it off, and only then run") == !lost.isFenced, "\(step)")
        #expect(step.contains("on node2, set `quorum_votes: 1`") == (lost.isFenced && !isDriven), "\(step)")
        #expect(step.contains("`ringbridge upgrade apply DIRECTORY --confirm-fenced node1`") == isDriven, "\(step)")
        #expect(status.votes(of: status.nodes[1]) == 0)
        #expect(StatusText.render(status).contains("node2 has 0 instead of 1; quorum depends on node1"))
    }

    @Test func aDoubtfulRingClosesTheNextStep() {
        let status = StatusTests.document(legacy: [1, 2], totem: [3])
        var circumstances = UpgradeCircumstances()
        circumstances.ring = RingDoubts(timeSinceStall: .seconds(1))
        #expect(StatusTests.advice(status, circumstances).problems.isEmpty)
        circumstances.ring = RingDoubts(timeSinceStall: .zero)
        #expect(
            StatusTests.advice(status, circumstances).nextStep.hasPrefix("wait, or fix this first: the ring stalls")
        )
        let departed = StatusTests.document(legacy: [1], totem: [3])
        #expect(StatusTests.advice(departed, circumstances).nextStep.hasPrefix("node2 is unreachable"))
        circumstances.ring = RingDoubts(unconfirmedMerge: [3])
        #expect(
            StatusTests.advice(status, circumstances).nextStep.contains("node3 rejoined the ring without a restart")
        )
    }

    @Test(
        arguments: [
            (
                legacy: (3, 3), totem: (2, 3),
                text: "needs 3 votes for quorum, and the totem side 2: run `cman_tool expected"
            ),
            (legacy: (2, 3), totem: (3, 3), text: "needs 2 votes for quorum, and the totem side 3: start the nodes"),
            (legacy: (2, 3), totem: (2, 2), text: "counts 3 votes, and the totem side 2: if"),
            (legacy: (2, 3), totem: (3, 4), text: "and the totem side 4, and they need 2 and 3 for quorum"),
        ] as [(legacy: (UInt32, UInt32), totem: (UInt32, UInt32), text: String)]
    )
    func sidesWithDifferentVotesAreNotHealthy(legacy: (UInt32, UInt32), totem: (UInt32, UInt32), text: String) {
        var status = StatusTests.document(legacy: [1, 2], totem: [3])
        status.legacy.quorum = StatusDocument.Quorum(isQuorate: true, needed: legacy.0, votes: legacy.1, expected: 3)
        status.totem.quorum = StatusDocument.Quorum(isQuorate: true, needed: totem.0, votes: totem.1, expected: 3)
        #expect(StatusTests.advice(status).problems.first?.contains(text) == true)
        var circumstances = UpgradeCircumstances()
        circumstances.hasQuorumDisk = true
        #expect(StatusTests.advice(status, circumstances).problems.isEmpty)
    }

    @Test func anUnconfirmedKillIsNotHealthy() {
        var circumstances = UpgradeCircumstances()
        circumstances.unconfirmedKills = [1: 3]
        let problems = StatusTests.advice(StatusTests.document(legacy: [1, 2], totem: [3]), circumstances).problems
        #expect(problems.count == 1 && problems[0].hasPrefix("node1 is still a member, although node3 has killed it"))
    }

    @Test func theBridgesOwnNodeIsNotUnreachableWhileItsCorosyncAnswers() {
        var status = StatusTests.document(legacy: [1, 2], totem: [])
        status.hostNode = 3
        var circumstances = UpgradeCircumstances()
        circumstances.hearsOwnCorosync = true
        let problems = StatusTests.advice(status, circumstances).problems
        #expect(problems == ["node3 runs corosync, but no proxy is in its ring yet"])
    }

    @Test func aBridgeThatStopsDoesNotCallItselfTheStandby() {
        let pair = StandbyStatus(role: .standby, host: "node3", peer: "node2", state: .stopped)
        #expect(pair.summary == "the bridge on node3 is stopping" && pair.remedy(config: "").hasPrefix("none"))
    }

    /// A bridge that starts in mid-upgrade detects the legacy members first.
    @Test func aNodeInARingThatIsNotSeenYetIsNotCalledDown() {
        var status = StatusTests.document(legacy: [1, 2], totem: [])
        status.nodes[2].standing = .unseen
        let advice = StatusTests.advice(status)
        #expect(advice.problems == ["node3 is not on the legacy side, and the bridge does not see the ring yet"])
        #expect(advice.nextStep.hasPrefix("wait "))
    }

    /// When the last legacy member leaves, the bridge has no proxies left in the ring, and can no longer observe it.
    @Test func theEndOfTheUpgradeIsTold() {
        var circumstances = UpgradeCircumstances()
        circumstances.age = 4000
        circumstances.departures = [
            1: LastDeparture(side: .legacy, departure: .left), 2: LastDeparture(side: .totem, departure: .unobserved),
            3: LastDeparture(side: .totem, departure: .unobserved),
        ]
        let advice = StatusTests.advice(StatusTests.document(legacy: [], totem: []), circumstances)
        #expect(advice.problems.isEmpty)
        #expect(advice.nextStep.hasPrefix("start corosync on node1 ("))
        #expect(advice.nextStep.contains("lists all 3 nodes, the upgrade is done"))
        circumstances.departures[1]?.departure = .killed
        let killed = StatusTests.advice(StatusTests.document(legacy: [], totem: []), circumstances)
        #expect(killed.problems.first?.hasPrefix("no node is left on the legacy side") == true)
        // The node was not shut down: either it has died or the bridge is cut off.
        circumstances.departures[1]?.departure = .died
        let lost = StatusTests.advice(StatusTests.document(legacy: [], totem: []), circumstances)
        #expect(
            lost.problems.count == 1
                && lost.problems[0].hasPrefix("the bridge has lost contact with all nodes: node1 stopped responding, ")
        )
        #expect(
            lost.nextStep.hasPrefix("check the network of the bridge's host first")
                && lost.nextStep.contains("`cman_tool join` on node1")
        )
    }

    @Test func aScriptCanTellTheEndFromAFailure() throws {
        func isFinished(_ last: Departure, second: Departure = .unobserved) -> Bool {
            var circumstances = UpgradeCircumstances()
            circumstances.departures = [
                1: LastDeparture(side: .legacy, departure: last), 2: LastDeparture(side: .totem, departure: second),
                3: LastDeparture(side: .totem, departure: .unobserved),
            ]
            return StatusTests.advice(StatusTests.document(legacy: [], totem: []), circumstances).isFinished
        }
        #expect(isFinished(.left))
        #expect(!isFinished(.died) && !isFinished(.killed) && !isFinished(.left, second: .died))
        #expect(!StatusTests.advice(StatusTests.document(legacy: [], totem: [])).isFinished)
        var status = StatusTests.document(legacy: [], totem: [])
        status.isFinished = true
        #expect(StatusText.render(status).hasPrefix("cluster alpha: finished on the legacy side"))
        #expect(try StatusCoding.encode(status).contains("\"isFinished\":true"))
    }

    @Test func aRejectedProxyPointsToTheConfigurationVersion() {
        var status = StatusTests.document(legacy: [1, 2], totem: [3])
        status.legacy.proxies[0].failures = 1
        status.legacy.proxies[0].lastLoss = BridgeLogText.describe(ProxyLoss.joinFailed("rejected"))
        #expect(StatusTests.advice(status).nextStep.contains("config_version"))
    }

    @Test func theNextStepHasItsChangeToTheCIB() {
        func commands(legacy: [UInt32], totem: [UInt32]) -> [String] {
            StatusTests.advice(StatusTests.document(legacy: legacy, totem: totem)).pacemakerStep?.commands ?? []
        }
        let nodes = (1...2).map { PacemakerExclusion(id: $0, name: "node\($0)") }
        #expect(commands(legacy: [1, 2, 3], totem: []) == nodes.flatMap(\.addCommands))
        #expect(commands(legacy: [1, 2], totem: [3]) == nodes[1].removeCommands)
    }

    @Test func aStaleBacklogClosesTheNextStep() {
        var status = StatusTests.document(legacy: [1, 2], totem: [3])
        status.legacy.queues = [.init(sender: 3, messages: 16384, bytes: 1 << 20, oldestMilliseconds: 1200)]
        #expect(StatusTests.advice(status).problems.isEmpty)
        status.legacy.queues[0].oldestMilliseconds = 48044
        #expect(StatusTests.advice(status).nextStep.hasPrefix("wait, or fix this first: 16384 messages of node3"))
    }

    @Test func aRecentRefusalClosesTheNextStep() {
        var status = StatusTests.document(legacy: [1, 2], totem: [3])
        status.totem.lastRefusal = .init(reason: "queueFull", ageMilliseconds: 2000)
        #expect(StatusTests.advice(status).nextStep.hasPrefix("wait, or fix this first: a message from the totem side"))
        status.totem.lastRefusal?.ageMilliseconds = 11000
        #expect(StatusTests.advice(status).problems.isEmpty)
    }

    @Test func aSilentLegacyMemberClosesTheNextStep() {
        var circumstances = UpgradeCircumstances()
        circumstances.silentMembers = [2: 8]
        let advice = StatusTests.advice(StatusTests.document(legacy: [1, 2], totem: [3]), circumstances)
        #expect(advice.nextStep.hasPrefix("wait, or fix this first: no HELLO from node2 for 8 s"))
    }

    @Test func aNodeThatIsKnownToBeKeptOutIsNotJustDown() {
        var circumstances = UpgradeCircumstances()
        circumstances.faults = [3: "10.0.1.3 (node3) speaks corosync 3 over knet"]
        let advice = StatusTests.advice(StatusTests.document(legacy: [1, 2], totem: []), circumstances)
        #expect(advice.problems == ["10.0.1.3 (node3) speaks corosync 3 over knet"])
        #expect(advice.nextStep == "wait, or fix this first: 10.0.1.3 (node3) speaks corosync 3 over knet")
    }

    /// The address of node 2 is free: node 3 uses its id.
    @Test func nobodyIsSentToTheHealthyNode() {
        var circumstances = UpgradeCircumstances()
        circumstances.faults = [3: "10.0.1.3 (node3) claims to be node 2"]
        var status = StatusTests.document(legacy: [1, 2], totem: [])
        status.totem.proxies[1].addressHolder = "10.0.1.3:43858"
        #expect(StatusTests.advice(status, circumstances).problems == ["10.0.1.3 (node3) claims to be node 2"])
    }

    /// Two nodes and a quorum disk, whose vote the bridge does not see.
    @Test func theFirstStepLooksAtTheLegacyQuorumToo() {
        var circumstances = UpgradeCircumstances()
        (circumstances.legacyExpectedVotes, circumstances.hasQuorumDisk) = (4, true)
        var status = StatusTests.document(legacy: [1, 2, 3], totem: [])
        status.legacy.quorum = nil
        let advice = StatusTests.advice(status, circumstances)
        #expect(advice.problems.isEmpty)
        #expect(
            advice.nextStep.hasPrefix(
                "none: without node3 the legacy side would have 2 of 3 votes needed; make sure that the votes of the quorum disk"
            )
        )
        // The disk's votes come from cluster.conf.
        circumstances.quorumDiskVotes = 2
        #expect(
            StatusTests.advice(status, circumstances).nextStep.hasPrefix(
                "if `cman_tool status` shows 5 votes, including those of the quorum disk: stop cman on node3, "
            )
        )
        circumstances.quorumDiskVotes = 0
        circumstances.legacyExpectedVotes = 3
        #expect(StatusTests.advice(status, circumstances).nextStep.hasPrefix("stop cman on node3"))
        // Uneven votes.
        status.nodes[2].votes = 3
        #expect(StatusTests.advice(status, circumstances).nextStep.hasPrefix("stop cman on node2"))
    }

    @Test(arguments: [false, true], [false, true])
    func aStandbyIsFinishedWithTheActiveBridge(isHealthy: Bool, hasLegacyNode: Bool) {
        var status = StatusTests.document(legacy: [], totem: [])
        status.standby = StandbyStatus(role: .standby, host: "node2", peer: "node3", state: .noQuorum)
        var circumstances = UpgradeCircumstances()
        let nodes: [UInt32: NodeRecord] = hasLegacyNode ? [1: NodeRecord(side: .legacy, standing: .member)] : [:]
        circumstances.briefing = Briefing(nodes: nodes, configVersion: 1, ringSequences: [:], isHealthy: isHealthy)
        #expect(StatusTests.advice(status, circumstances).problems.isEmpty == (isHealthy && !hasLegacyNode))
    }

    @Test(arguments: [1, 2] as [UInt32]) func aNodeMustNotBringASecondMajority(votes: UInt32) {
        var status = StatusTests.document(legacy: [1], totem: [3])
        status.legacy.natives[0].votes = votes
        #expect(StatusTests.advice(status).nextStep.contains("`quorum_votes: 0`") == (votes == 2))
    }

    @Test func extraVotesAreNoProblemButMustNotLeaveWithTheirNode() {
        var status = StatusTests.document(legacy: [1], totem: [2, 3])
        status.legacy.natives[0].votes = 2
        status.totem.natives[0].votes = 0
        let advice = StatusTests.advice(status)
        #expect(advice.problems.isEmpty && advice.nextStep.hasSuffix("their configured votes, node1 first"))
    }

    @Test func afterACutTheLegacySideOnlyLacksTheProxies() {
        var circumstances = UpgradeCircumstances()
        circumstances.isLegacyQuorate = false
        var status = StatusTests.document(legacy: [1], totem: [2, 3])
        (status.legacy.quorum, status.legacy.proxies) = (nil, [])
        let problems = StatusTests.advice(status, circumstances).problems
        #expect(problems.contains { $0.hasSuffix("wait until the proxies have joined") }, "\(problems)")
    }

    @Test func aLegacySideThatSaysSoIsNotQuorate() {
        var circumstances = UpgradeCircumstances()
        circumstances.isLegacyQuorate = false
        var status = StatusTests.document(legacy: [1, 2, 3], totem: [])
        status.legacy.quorum = nil
        #expect(
            StatusTests.advice(status, circumstances).problems == [
                "the legacy side is not quorate, according to its members: start more legacy nodes"
            ]
        )
    }

    /// The proxies need a few seconds to detect that they are cut off, or that a member has a different view.
    @Test func legacyMembersHaveTheLastWord() {
        var circumstances = UpgradeCircumstances()
        let status = StatusTests.document(legacy: [1, 2], totem: [3])
        circumstances.legacyViews = [1: .init(members: 3, isQuorate: true), 2: .init(members: 3, isQuorate: true)]
        func problem() -> String? { StatusTests.advice(status, circumstances).problems.first }
        #expect(problem() == nil)
        circumstances.legacyViews[2]?.members = 2
        #expect(problem()?.hasPrefix("node2 counts 2 members of the legacy side, but there are 3") == true)
        circumstances.legacyViews[2] = .init(members: 3, isQuorate: false)
        #expect(problem()?.hasPrefix("node2 reports that it is not quorate") == true)
        circumstances.legacySilence = 8
        #expect(problem()?.hasPrefix("no traffic from the legacy side for 8 s") == true)
    }

    @Test func noStepOfTwoNodesIsSafe() {
        var circumstances = UpgradeCircumstances()
        circumstances.isTotemTwoNode = true
        let whole = StatusTests.advice(StatusTests.document(legacy: [1, 2, 3], totem: []), circumstances)
        #expect(whole.problems.isEmpty && whole.nextStep.hasPrefix("none is safe"))
        let mixed = StatusTests.advice(StatusTests.document(legacy: [1, 2], totem: [3]), circumstances)
        #expect(
            mixed.problems.count == 1
                && mixed.problems[0].hasPrefix("with two_node, stopping the bridge causes a split brain")
        )
    }

    @Test(arguments: [(1, "firewall"), (101, "address of its own"), (22, "still on the interface"), (5, "interface")])
    func aDatagramThatIsNotSentIsExplained(_ code: Int32, _ remedy: String) {
        let text = SendFailureWatch.describe(SystemCallError("send to 10.0.1.3:5405", code: code))
        #expect(text.hasPrefix("the bridge cannot send to 10.0.1.3:5405: ") && text.contains(remedy))
    }

    @Test(arguments: Departure.allCases) func onlyALeaveOrAFenceShowsThatANodeIsDown(_ departure: Departure) {
        var circumstances = UpgradeCircumstances()
        circumstances.departures = [2: LastDeparture(side: .legacy, departure: departure)]
        var status = StatusTests.document(legacy: [1], totem: [3])
        func saysDown() -> Bool {
            let advice = StatusTests.advice(status, circumstances)
            return (advice.problems + [advice.nextStep]).contains { $0.contains("down") }
        }
        #expect(saysDown() == [.left, .removed].contains(departure))
        let fenced = FencingStatus.Node(id: 2, name: "node2", side: "legacy", state: .fenced, failures: 0)
        status.fencing = FencingStatus(method: .hook, nodes: [fenced])
        #expect(saysDown())
    }

    @Test func aNodeBehindABrokenPathIsLeftOn() throws {
        var status = StatusTests.document(legacy: [1], totem: [3])
        let lost = FencingStatus.Node(id: 2, name: "node2", side: "legacy", state: .leftToPeers, failures: 0)
        status.fencing = FencingStatus(method: .hook, nodes: [lost])
        status.nodes[1].standing = .down
        status.nodes[1].isUnreachable = true
        StatusTests.advise(&status)
        let text = StatusText.render(status)
        #expect(text.contains(" unreachable ") && text.contains("leave it on") && !text.contains("down"))
        #expect(try StatusCoding.encode(status).contains("\"standing\":\"down\""))
    }

    @Test func whatIsNotSeenIsNotCalledDown() {
        var status = StatusTests.document(legacy: [1, 2], totem: [])
        for (standing, shown) in [
            (StatusDocument.NodeState.unseen, " not seen "), (.unheard, " not heard "), (.down, " down "),
        ] {
            status.nodes[2].standing = standing
            #expect(StatusText.render(status).contains(shown))
        }
    }
}
