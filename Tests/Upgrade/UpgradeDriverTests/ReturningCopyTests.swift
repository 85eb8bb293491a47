import Applications
import Reporting
import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// node1 has the replica, which needs a while to catch up after its standby.
@Suite struct ReturningCopyTests {
    private func administrator(_ kind: ApplicationKind) -> Administrator {
        let admin = Administrator.patching(replicating: kind)
        admin.cluster.replication?.resyncTime = 300
        return admin
    }

    @Test(arguments: [ApplicationKind.pgsqlms, .drbd, .pgsql, .sapHANA, .other], [false, true])
    func aPrimaryThatDiesAfterTheGateHasNoStaleSuccessor(_ kind: ApplicationKind, givesUpWrites: Bool) throws {
        let admin = administrator(kind)
        let cluster = admin.cluster
        let units = cluster.nodes[1].active
        cluster.listener = { if $0.step == .online, $0.state == .started { cluster.nodes[1].active = [] } }
        let outcome = try admin.apply()
        #expect(cluster.serviceNode == nil && cluster.harm.isEmpty, "\(cluster.harm)")
        #expect(try [outcome.text, admin.statusText()].allSatisfy { $0.contains("--accept primary") })
        cluster.listener = { _ in }
        _ = try admin.driver().rollBack("node2")
        #expect(cluster.serviceNode == nil)
        if givesUpWrites {
            _ = try admin.driver { $0.accepted = [.primaryRuns] }.apply()
            #expect(cluster.serviceNode == "node1" && cluster.forcedCopies.contains("node1"))
        } else {
            admin.unlock()
            cluster.nodes[1].active = units
            #expect(try admin.completeWithOperator().outcome == .finished && cluster.settings.isEmpty)
        }
    }

    @Test func aPrimaryCountsOnlyIfItsOwnNodeAnswers() throws {
        let admin = administrator(.pgsqlms)
        admin.cluster.interceptor = { [cluster = admin.cluster] node, _, reply in
            guard node == "node2", cluster.settings[.standby(node: "node1")] != nil, var report = reply.asReport
            else { return reply }
            report.observed = NodeReport().observed
            return .report(report)
        }
        let outcome = try admin.apply()
        #expect(outcome.seen.contains { $0.check == .primaryRuns }, "\(outcome.text)")
        #expect(admin.cluster.settings[.standby(node: "node1")] == "on")
    }

    @Test(arguments: [ApplicationKind.pgsqlms, .drbd]) func theBanOutlastsTheDriver(_ kind: ApplicationKind)
        throws
    {
        let admin = administrator(kind)
        var bans: [CIBChange] = []
        var isMarked = false
        admin.cluster.interceptor = { _, request, reply in
            if case .change(.markStale) = request { isMarked = true }
            if case .change(.set(let ban)) = request, case .staleCopy = ban.setting, ban.value != nil {
                bans.append(ban)
            }
            return reply
        }
        #expect(try admin.driver { $0.limit = 1 }.apply().reason == .limit && admin.cluster.settings.isEmpty)
        #expect(
            isMarked == (kind == .pgsqlms) && !bans.isEmpty && bans.allSatisfy { $0.expires != true }
        )
    }

    @Test func aCopyThatLosesItsPrimaryWhileCatchingUpIsMarkedAgain() throws {
        let admin = administrator(.pgsqlms)
        let cluster = admin.cluster
        var isMarked = false
        cluster.listener = { if $0.event == .waiting, $0.gate == .next { cluster.nodes[1].active = [] } }
        cluster.interceptor = { _, request, reply in
            if case .change(.markStale) = request { isMarked = cluster.nodes[1].active.isEmpty }
            return reply
        }
        #expect(try admin.apply().exitStatus == 1 && isMarked)
    }

    @Test func aRunThatGivesUpMakesTheBanLast() throws {
        let admin = administrator(.pgsqlms)
        let ban = admin.plan.ban(of: ReturningCopy(resource: "database", node: "node1")).setting
        #expect(try admin.driver { $0.syncTimeout = 20 }.apply().exitStatus == 1)
        #expect(admin.cluster.settings[ban] != nil && admin.cluster.expiring[ban] == nil)
        #expect(try admin.complete().outcome == .finished && admin.cluster.settings.isEmpty)
    }

    /// The model's score is always positive, as that of PAF is while a copy catches up.
    @Test(arguments: [false, true]) func aScoreDoesNotEndTheBan(isSilent: Bool) throws {
        var admin = administrator(.pgsqlms)
        admin.plan.accepted = [.replication]
        admin.cluster.interceptor = { _, _, reply in isSilent && reply.asAnswer != nil ? nil : reply }
        let outcome = try admin.apply()
        #expect(outcome.text.contains("--accept caught-up:database@node1"), "\(outcome.text)")
        #expect(admin.cluster.harm.isEmpty && admin.cluster.serviceNode == "node2")
    }

    @Test func aBundleNeedsConsent() {
        var plan = administrator(.other).plan
        #expect(plan.findingsOnBundles.isEmpty)
        plan.services[0].isInBundle = true
        #expect(plan.findingsOnBundles.map(\.severity) == [.critical])
        plan.accepted = [.bundlePromotion]
        #expect(plan.findingsOnBundles.map(\.severity) == [.warning])
    }
}
