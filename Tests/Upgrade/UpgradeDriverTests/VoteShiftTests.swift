import CmanTools
import TestSupport
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// The model itself objects after any command that permits two quorums, even if only after a reboot.
@Suite struct VoteShiftTests {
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

    fileprivate func end(rollsBack: Bool) throws -> DriverOutcome {
        guard !rollsBack else { return try insist { try $0.rollBack(nil) } }
        for _ in 0..<2 { _ = try insist { try $0.apply() } }
        _ = try driver(passing: true).apply()
        return try driver().finish(restarts: false)
    }
}
