import Applications
import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// node2 has given up the primary and sits out the trial, when the service fails on node1.
@Suite struct FormerPrimaryTests {
    private func administrator(_ kind: ApplicationKind, _ defect: ModelUpdate.Defect) throws -> Administrator {
        let admin = Administrator(.rolling, size: 2, replicating: kind)
        admin.cluster.update.defect = defect
        try #require(try admin.apply().reason == .firstNode)
        return admin
    }

    private func expectHeld(_ admin: Administrator, _ outcome: DriverOutcome) {
        #expect(outcome.exitStatus == 1 && outcome.seen.contains { $0.check == .primaryRuns }, "\(outcome.text)")
        #expect(admin.cluster.serviceNode == nil && admin.cluster.harm.isEmpty, "\(admin.cluster.harm)")
    }

    @Test(arguments: [ApplicationKind.db2, .other]) func itStaysInStandby(_ kind: ApplicationKind) throws {
        let admin = try administrator(kind, .dies(after: 10))
        expectHeld(admin, try admin.apply(noWayBack: true))
        expectHeld(admin, try admin.driver().rollBack(nil))
        _ = try admin.driver { $0.accepted = [.primaryRuns] }.apply()
        #expect(admin.cluster.serviceNode == "node2")
    }

    @Test(arguments: [ApplicationKind.other, .sapHANA])
    func aPromotionCountsThatNoDriverHasSeen(_ kind: ApplicationKind) throws {
        let admin = try administrator(kind, .dies(after: 10))
        admin.cluster.interceptor = { [cluster = admin.cluster] _, _, reply in
            if cluster.serviceNode == "node1" { cluster.sleep(20) }
            return reply
        }
        expectHeld(admin, try admin.apply(noWayBack: true))
        #expect(admin.cluster.journal.allSatisfy { $0.promoted == nil })
    }

    @Test func aPromotionCountsThatACleanupHasErased() throws {
        let admin = try administrator(.other, .dies(after: 10))
        try admin.apply(noWayBack: true)
        admin.cluster.update.defect = .failsToStart
        admin.cluster.update.failures = [:]
        expectHeld(admin, try admin.apply(noWayBack: true))
    }

    @Test(arguments: [ApplicationKind.drbd, .other, .pgsqlms])
    func itReturnsAfterAFailedPromotion(_ kind: ApplicationKind) throws {
        let admin = try administrator(kind, .failsToStart)
        #expect(try admin.apply(noWayBack: true).exitStatus == 1)
        #expect(admin.cluster.serviceNode == "node2" && admin.cluster.harm.isEmpty, "\(admin.cluster.harm)")
    }
}
