import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// Rollbacks of an application whose replicas only the hook `healthy` can see.
@Suite struct RollbackHookTests {
    private func afterTwoNodes() throws -> Administrator {
        let admin = Administrator(.rolling)
        admin.cluster.hooks.insert(.healthy)
        try admin.apply()
        try #require(try admin.apply().reason == .pointOfNoReturn)
        return admin
    }

    private func rollbacksBegun(by admin: Administrator) -> [String] {
        admin.cluster.journal.filter { $0.step == .begin && $0.purpose == .rollback }.compactMap(\.node)
    }

    private func letReplicaLag(in admin: Administrator) {
        admin.cluster.hookFault = { $0 == .healthy ? .failed("the replica lags") : nil }
    }

    @Test func aStaleReplicaKeepsTheNodeIn() throws {
        let admin = try afterTwoNodes()
        letReplicaLag(in: admin)
        let outcome = try admin.driver().rollBack(nil)
        #expect(outcome.gate == .leave && outcome.text.contains("the replica lags"), "\(outcome.text)")
        #expect(rollbacksBegun(by: admin).isEmpty)
    }

    @Test func aReplicaThatReturnsStaleStopsTheRollback() throws {
        let admin = try afterTwoNodes()
        admin.cluster.listener = { if $0.step == .online { letReplicaLag(in: admin) } }
        #expect(try admin.driver().rollBack(nil).gate == .next)
        #expect(rollbacksBegun(by: admin) == ["node2"])
        admin.cluster.listener = { _ in }
        admin.cluster.hookFault = { _ in nil }
        #expect(try admin.driver().rollBack(nil).outcome == .rolledBack)
        admin.expectRestored(isUpgraded: false)
    }

    @Test func aWaiverCoversOneGateOfOneNode() throws {
        let admin = try afterTwoNodes()
        letReplicaLag(in: admin)
        var command = "rollback plan"
        for finding in ["leave@node2", "next@node2", "leave@node3", "next@node3"] {
            let option = try #require(try admin.type(command).seen.first?.waiver).option
            #expect(option == "--accept healthy-in-rollback:\(finding)")
            command += " \(option)"
        }
        #expect(try admin.type(command).outcome == .rolledBack)
    }

    /// The hook must not keep a node from its repair, but has the last word on the result.
    @Test(arguments: [UpgradeStep.standby, .upgradeSystem]) func aNodeThatServesNothingReturnsFirst(_ step: UpgradeStep)
        throws
    {
        let admin = Administrator(.rolling)
        admin.cluster.hooks.insert(.healthy)
        admin.kill(after: step)
        #expect(throws: Administrator.Killed.self) { try admin.apply() }
        letReplicaLag(in: admin)
        let outcome = try admin.driver().rollBack(nil)
        #expect(outcome.gate == .next && outcome.seen.map(\.node) == ["node3"], "\(outcome.text)")
        admin.cluster.hookFault = { _ in nil }
        #expect(try admin.driver().rollBack(nil).outcome == .rolledBack)
        admin.expectRestored(isUpgraded: false)
    }

    @Test func aNodeThatARetreatHasLeftInStandbyIsCheckedAfterItsReturn() throws {
        let admin = Administrator.patching()
        admin.cluster.hooks.insert(.healthy)
        admin.cluster.update.defect = .failsToStart
        try admin.apply()
        try #require(UpgradeProgress(admin.cluster.journal).withdrawn == ["node1"])
        admin.cluster.update.defect = nil
        letReplicaLag(in: admin)
        #expect(try admin.driver().rollBack(nil).gate == .next)
        #expect(UpgradeProgress(admin.cluster.journal).visit?.purpose == .rollback)
    }

    @Test func theBuiltInHookHasNoSay() throws {
        var admin = try afterTwoNodes()
        admin.plan.shippedHooks = [.healthy]
        letReplicaLag(in: admin)
        #expect(try admin.driver().rollBack(nil).outcome == .rolledBack)
    }
}
