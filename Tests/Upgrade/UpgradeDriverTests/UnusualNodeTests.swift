import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// Nodes that differ from their peers, or from what they were.
@Suite struct UnusualNodeTests {
    @Test func aRollbackTakesBackAnIDWithWhichTheNodeHasNotReturned() throws {
        var admin = Administrator(.relay, size: 2)
        let node = admin.plan.nodes[0]
        let file = UpgradePlan.File(name: "renumbered", path: UpgradePlan.configurationPath, digest: "renumbered")
        admin.plan.nodes[0].newID = 7
        admin.plan.stages = [UpgradePlan.Stage("", files: [file])]
        var ids: [UInt32] = []
        admin.cluster.interceptor = { _, request, reply in
            if case .change(.renumber(_, let id, _)) = request { ids.append(id) }
            return reply
        }
        // The model's node keeps its id, so it never joins under the new one.
        #expect(try admin.apply().gate == .pacemaker)
        let outcome = try admin.driver().rollBack(nil)
        #expect(outcome.outcome == .rolledBack && ids == [7, node.id, node.id], "\(outcome.text)")
        #expect(admin.cluster.settings.isEmpty)
        admin.expectRestored(isUpgraded: false)
    }

    @Test func aNewPlanLeavesOutTheNodesThatHaveTheRelease() throws {
        var admin = Administrator(.rolling)
        let first = try #require(admin.cluster.nodes.firstIndex { $0.name == admin.plan.order[0] })
        admin.cluster.nodes[first].hasNewSystem = true
        admin.plan.noteUpgradedNodes(in: admin.cluster.survey(admin.plan))
        #expect(try admin.complete().outcome == .finished && admin.cluster.hookRuns[.upgradeSystem] == 2)
        admin.expectRestored(isUpgraded: true)
    }

    @Test func aNodeThatOnlyVotesIsUpdatedToo() throws {
        var admin = Administrator.patching(size: 3)
        admin.cluster.nodes[0].active = [.corosync]
        admin.cluster.nodes[0].enabled = [.corosync]
        #expect(!admin.plan.faults(in: admin.cluster.survey(admin.plan)).isEmpty)
        admin.cluster.interceptor = { node, _, reply in
            guard node == "node1", var report = reply.asReport else { return reply }
            report.units[.pacemaker] = nil
            report.system.featureSet = nil
            return .report(report)
        }
        admin.plan.noteVoters(in: admin.cluster.survey(admin.plan))
        let outcome = try admin.apply()
        #expect(outcome.outcome == .finished && admin.cluster.update.nodes.count == 3, "\(outcome.text)")
        #expect(admin.cluster.nodes[0].active == [.corosync] && admin.cluster.harm.isEmpty)
    }

    @Test func aLostWatchdogOrDLMOptionKeepsTheStackStopped() throws {
        var admin = Administrator.patching()
        admin.cluster.hostSetup.watchdog = "/dev/watchdog"
        admin.cluster.hostSetup.dlmOptions = ["protocol=sctp"]
        admin.plan.setups = ["node1": admin.cluster.hostSetup]
        admin.cluster.hostSetup.watchdog = nil
        admin.cluster.hostSetup.dlmOptions = []
        #expect(try admin.apply().seen.map(\.check) == [.hostSettings, .hostSettings])
        #expect(admin.cluster.nodes[0].active.isEmpty)
    }
}
