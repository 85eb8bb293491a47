import CmanTools
import TestSupport
import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// The model itself objects after any command that permits two quorums, even if only after a reboot.
@Suite(.slow) struct VoteShiftTests {
    private static let layouts = [[1, 1, 1], [1, 1, 1, 1], [1, 1, 1, 1, 1], [2, 2, 1], [3, 3, 3], [2, 1, 1, 1]]
    private let all = Set(TwoSidedCluster.services)

    private func cluster(_ votes: [Int]) -> TwoSidedCluster {
        let cluster = TwoSidedCluster(.bridge, size: votes.count)
        cluster.planVotes(votes)
        return cluster
    }

    /// The second node of three is back, and the first handover cannot begin.
    private func beforeHandover() throws -> TwoSidedCluster {
        let cluster = cluster([1, 1, 1])
        for _ in 0..<2 { _ = try cluster.driver { $0.limit = 1 }.apply() }
        try #require(cluster.nodes.map(\.votes) == [1, 0, 2])
        return cluster
    }

    @Test(arguments: layouts, [false, true]) func theServicesNeverNeedTheBridge(votes: [Int], rollsBack: Bool) throws {
        let cluster = cluster(votes)
        cluster.onChange = { [unowned cluster] in #expect(!cluster.needsBridge, "\(cluster.trace.suffix(3))") }
        for _ in 0..<2 { _ = try cluster.driver().apply() }
        #expect(try cluster.end(rollsBack: rollsBack).exitStatus == 0)
        #expect(cluster.active(onNew: !rollsBack) == all && cluster.hasOriginalVotes)
    }

    @Test func aPlanOfAnEarlierReleaseKeepsItsVotes() throws {
        let cluster = cluster([1, 1, 1])
        cluster.plan.cman?.votes = nil
        var hasNeededBridge = false
        cluster.onChange = { [unowned cluster] in hasNeededBridge = hasNeededBridge || cluster.needsBridge }
        #expect(try cluster.end(rollsBack: false).outcome == .finished)
        #expect(hasNeededBridge && !cluster.journal.contains { $0.step == .shiftVotes })
    }

    /// The driver dies before each entry and change of an upgrade and its rollback. Then all nodes may reboot.
    @Test(.slow, arguments: layouts.prefix(2), [false, true]) func survivesAKillAnywhere(votes: [Int], reboots: Bool)
        throws
    {
        for life in stride(from: 0, to: Int.max, by: 1).lazilySampled {
            let cluster = cluster(votes)
            cluster.life = life
            for _ in 0..<2 { _ = try? cluster.driver().apply() }
            let rollsBack = cluster.life >= 0 || life.isMultiple(of: 2) == reboots
            _ = try? cluster.driver().rollBack(nil)
            guard cluster.life < 0 else { return #expect(life > 50) }
            cluster.life = .max
            if reboots {
                for node in cluster.ring { node.votes = node.storedVotes ?? 0 }
                cluster.rebootOldNodes()
            } else {
                cluster.onChange = { [unowned cluster] in #expect(!cluster.needsBridge, "\(life)") }
            }
            let outcome = try cluster.end(rollsBack: rollsBack)
            try #require(outcome.exitStatus == 0 && cluster.hasOriginalVotes, "\(life): \(outcome.text)")
            #expect(cluster.active(onNew: !rollsBack) == all)
        }
    }

    @Test func votesThatARebootHasLostAreReportedAndReturned() throws {
        let cluster = try beforeHandover()
        cluster.rebootOldNodes()
        #expect(cluster.oldSide.isQuorate && cluster.needsBridge)
        #expect(try cluster.driver().status(isRunning: false).problems.contains { $0.text.contains("votes") })
        cluster.isValid = false
        #expect(try cluster.driver().apply().outcome == .failed)
        #expect(!cluster.needsBridge)
    }

    /// The hook or Pacemaker fails after that step.
    @Test(arguments: [UpgradeStep.begin, .relocate, .shiftVotes])
    func aClosedGateLeavesTheVotesAlone(step: UpgradeStep) throws {
        let cluster = cluster([1, 1, 1])
        cluster.hooks.insert(.healthy)
        _ = try cluster.driver().apply()
        var hasShifted = false
        cluster.onEntry = { [unowned cluster] in
            hasShifted = hasShifted || $0.step == .shiftVotes
            guard $0.step == step, $0.state == .done else { return }
            if step == .begin { cluster.failingHooks = [.healthy] } else { cluster["n1"].units.remove(.pacemaker) }
        }
        #expect(try cluster.driver().apply().outcome == .failed)
        #expect(hasShifted == (step == .shiftVotes))
        #expect(cluster.nodes.map(\.votes) == [1, 1, 1])
        #expect(try cluster.driver().status(isRunning: false).shiftedVotes == nil)
        (cluster.onEntry, cluster.failingHooks) = ({ _ in }, [])
        cluster["n1"].units.insert(.pacemaker)
        #expect(try cluster.end(rollsBack: false).outcome == .finished)
    }

    /// The driver is killed once the second node may leave.
    private func justShifted() throws -> TwoSidedCluster {
        let cluster = cluster([1, 1, 1])
        _ = try cluster.driver().apply()
        cluster.onEntry = { [unowned cluster] in if $0.step == .shiftVotes, $0.state == .done { cluster.life = 0 } }
        _ = try? cluster.driver().apply()
        (cluster.onEntry, cluster.life) = ({ _ in }, .max)
        try #require(cluster.nodes.map(\.votes) == [0, 1, 2])
        return cluster
    }

    @Test func aShiftStaysIfItsNodeHasDied() throws {
        let cluster = try justShifted()
        cluster["n2"].isOn = false
        cluster.onChange = { [unowned cluster] in #expect(cluster.oldSide.isQuorate) }
        #expect(try cluster.driver().apply().outcome == .failed)
        #expect(cluster["n3"].votes == 2)
    }

    @Test func theAdviceForASilentNodeRestoresQuorumAndHolds() throws {
        let cluster = try justShifted()
        let healthy = try cluster.driver().status(isRunning: false).text { "\($0)" }
        #expect(healthy.contains("n1 has 0 instead of 1 and n3 has 2 instead of 1; quorum depends on n3"))
        cluster["n3"].isOn = false
        let advice = try cluster.driver().status(isRunning: false).next
        #expect(advice.contains("switch it off, and only then run `ringbridge upgrade apply --confirm-fenced n3`"))
        let version = cluster.oldSide.version
        let outcome = try cluster.driver(fenced: "n3").apply()
        #expect(outcome.reason == .alone, "\(outcome.text)")
        #expect(cluster.oldSide.isQuorate)
        #expect(cluster.oldSide.version == version)
    }

    @Test func aNodeThatIsCutOffButAnswersSSHGetsTheSameAdvice() throws {
        let cluster = try justShifted()
        cluster.interceptor = { node, request in
            guard case .query(.readBridge) = request, node.name == "n1" else { return nil }
            var report = BridgeReport()
            report.unfenced = [3]
            return .bridge(report)
        }
        let advice = try cluster.driver().status(isRunning: false).next
        #expect(advice.contains("quorum depends on n3, which may only be cut off and still serve clients"))
    }

    @Test(arguments: [[1, 1, 1], [1, 1, 1, 1, 1]], [false, true])
    func aRollbackNeedsNoBridge(votes: [Int], isHandedOver: Bool) throws {
        let cluster = cluster(votes)
        for _ in 0..<(votes.count + 1) / 2 { _ = try cluster.driver { $0.limit = 1 }.apply() }
        if isHandedOver { try cluster.handOverAll() }
        cluster.bridges = []
        let outcome = try cluster.driver().rollBack(nil)
        #expect(outcome.exitStatus == 0, "\(outcome.text)")
        #expect(cluster.active(onNew: false) == all)
        #expect(cluster.hasOriginalVotes)
    }

    @Test func aFencedNodesExtraVoteIsGivenToNobodyElse() throws {
        let cluster = cluster([1, 1, 1, 1])
        for _ in 0..<2 { _ = try cluster.driver { $0.limit = 1 }.apply() }
        try cluster.handOverAll()
        try #require(cluster.nodes.map(\.votes) == [1, 2, 1, 1])
        cluster["n2"].isOn = false
        _ = try cluster.driver(fenced: "n2").apply()
        cluster.onChange = { [unowned cluster] in
            #expect(cluster["n2"].storedVotes != 2 || cluster["n4"].votes == 1)
        }
        let outcome = try cluster.driver().rollBack(nil)
        #expect(outcome.exitStatus == 0, "\(outcome.text)")
        #expect(cluster.hasOriginalVotes)
    }

    @Test func planNamesAServiceThatNeedsTheBridgeOnlyInAHold() throws {
        let votes = try #require(VotePlan(votes: [1, 1, 1], positions: [2, 3]))
        let services = [CmanPlan.Service(name: "service:archive", group: "archive")]
        let tied = votes.dependence(of: .init(services, position: 3), order: ["n1", "n2", "n3"])
        #expect(tied?.hasPrefix("service:archive: quorum only through the bridge after the upgrade of n2") == true)
        #expect(votes.dependence(of: .init(services, position: 2), order: ["n1", "n2", "n3"]) == nil)
    }

    @Test func noVoteIsGivenAfterACommandWithoutEffect() throws {
        let cluster = try beforeHandover()
        cluster.interceptor = { _, request in if case .change(.shell(.setVotes)) = request { .done } else { nil } }
        #expect(try cluster.driver().apply().gate == .votes)
        #expect(cluster["n2"].storedVotes == 0)
    }

    @Test(arguments: [false, true]) func theRingGetsItsVoteBackFromALostNode(fences: Bool) throws {
        let cluster = try beforeHandover()
        cluster["n3"].isOn = false
        var isConfirmed = false
        cluster.interceptor = { [unowned cluster] node, request in
            if case .change(.cman(.confirmToBridge)) = request { isConfirmed = cluster["n2"].storedVotes == 0 }
            guard case .query(.readBridge) = request, node.name == "n1", !isConfirmed else { return nil }
            var report = BridgeReport()
            report.isActive = true
            report.unfenced = [3]
            return .bridge(report)
        }
        #expect(try cluster.driver().apply().outcome == .failed)
        let outcome = try cluster.driver(fenced: "n3") { $0.fences = fences }.apply()
        #expect(isConfirmed && cluster.active(onNew: true) == all && !cluster.needsBridge, "\(outcome.text)")
    }
}

extension TwoSidedCluster {
    /// Pacemaker's services may need it only in the handovers, and in the shift that follows the last one.
    fileprivate var needsBridge: Bool {
        guard active(onNew: false).isEmpty else { return oldSide.members.votes < oldSide.quorum }
        let latest = journal.last { ![.shiftVotes, .remember, .republish].contains($0.step) }
        return !active(onNew: true).isEmpty && latest?.stage == nil && ring.votes < ringQuorum
    }

    fileprivate var hasOriginalVotes: Bool {
        nodes.allSatisfy { $0.votes == $0.configuredVotes && $0.storedVotes ?? $0.votes == $0.votes }
            && [oldSide.quorum, ringQuorum].allSatisfy { $0 == configuredVotes / 2 + 1 }
    }

    /// The driver is killed before the next node's upgrade begins.
    fileprivate func handOverAll() throws {
        onEntry = { [unowned self] in
            if $0.step == .shiftVotes, $0.state == .done, active(onNew: false).isEmpty { life = 0 }
        }
        _ = try? driver().apply()
        (onEntry, life) = ({ _ in }, .max)
        try #require(active(onNew: true).count == Self.services.count)
    }

    fileprivate func end(rollsBack: Bool) throws -> DriverOutcome {
        guard !rollsBack else { return try insist { try $0.rollBack(nil) } }
        for _ in 0..<2 { _ = try insist { try $0.apply() } }
        _ = try driver(passing: true).apply()
        return try driver().finish(restarts: false)
    }
}
