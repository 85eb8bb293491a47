import Applications
import Reporting
import TestSupport
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// No primary moves without proof that its replica is in sync.
@Suite(.slow) struct SwitchoverProofTests {
    private static let queried: [ApplicationKind] = [.redis, .mysql, .mariadb]

    /// The primary is on node2, and no hook tests it.
    private func administrator(_ kind: ApplicationKind) -> Administrator {
        let admin = Administrator.patching(replicating: kind)
        admin.cluster.hooks.remove(.healthy)
        return admin
    }

    private func apply(_ admin: Administrator, confirming waivers: [String] = []) throws -> DriverOutcome {
        try admin.driver { $0.accepted = Waivers(waivers.compactMap(Waiver.init(parsing:))) }.apply()
    }

    private func expectHold(_ outcome: DriverOutcome, of admin: Administrator, on node: String) {
        #expect(outcome.exitStatus == 4 && admin.cluster.serviceNode == node, "\(outcome.text)")
        #expect(outcome.text.contains("--accept switchover:database@\(node)"), "\(outcome.text)")
    }

    @Test(arguments: queried + [.pgsqlms, .drbd]) func aHealthyKnownApplicationNeedsNothing(_ kind: ApplicationKind)
        throws
    {
        let admin = administrator(kind)
        admin.cluster.replication?.resyncTime = 20
        let outcome = try admin.apply()
        #expect(outcome.outcome == .finished && admin.cluster.harm.isEmpty, "\(outcome.text)")
        #expect(admin.plan.findingsOnProof(hasHook: false).isEmpty)
    }

    /// A plan of an earlier release calls these applications `other`.
    @Test(arguments: queried + [.other, .sqlServer], [false, true])
    func aReplicaThatBreaksBetweenTwoRunsIsNotPromoted(_ kind: ApplicationKind, isOldPlan: Bool) throws {
        var admin = administrator(kind)
        if isOldPlan { admin.plan.services[0].kind = .other }
        try #require(try admin.driver { $0.limit = 1 }.apply().reason == .limit)
        admin.cluster.replication?.broken = ["node1"]
        let outcome = try admin.apply()
        #expect(outcome.exitStatus != 0 && admin.cluster.serviceNode == "node2", "\(outcome.text)")
        guard Self.queried.contains(kind) else { return }
        admin.cluster.replication?.broken = []
        #expect(try admin.apply().outcome == .finished && admin.cluster.harm.isEmpty)
    }

    /// Once the step that moves the primary has passed its gate, a switchover by hand would lose the same writes.
    @Test(arguments: queried + [.pgsqlms, .other]) func aReplicaThatBreaksAtAnyStepIsNotPromoted(
        _ kind: ApplicationKind
    )
        throws
    {
        for moment in 1... {
            let admin = Administrator.patching(replicating: kind)
            let cluster = admin.cluster
            var steps = 0
            cluster.stepListener = { _ in
                steps += 1
                guard steps == moment, cluster.serviceNode == "node2" else { return }
                cluster.replication?.broken = ["node1"]
                cluster.hookFault = { $0 == .healthy ? .failed("the replica lags") : nil }
            }
            let outcome = try admin.apply()
            guard cluster.replication?.broken.isEmpty == false else { return #expect(moment > 15) }
            #expect(cluster.hosts.allSatisfy { $0 == "node2" }, "\(moment): \(outcome.text)")
        }
    }

    @Test(arguments: queried) func aReplicaThatCannotBeAskedIsNotInSync(_ kind: ApplicationKind) throws {
        let admin = administrator(kind)
        _ = try admin.driver { $0.limit = 1 }.apply()
        admin.cluster.interceptor = { node, _, reply in
            node == "node1" && reply.asAnswer != nil ? .failure(DriverFinding(.stepFailed, "no client")) : reply
        }
        #expect(try admin.apply().text.contains("no client") && admin.cluster.serviceNode == "node2")
    }

    @Test(arguments: [ApplicationKind.other, .sqlServer]) func anUnknownOneHoldsUntilConfirmed(_ kind: ApplicationKind)
        throws
    {
        var admin = administrator(kind)
        let confirmation = "switchover:database@node2"
        // Neither the plan nor a run that upgrades another node first can confirm it in advance.
        admin.plan.accepted = [.switchover]
        expectHold(try apply(admin, confirming: [confirmation]), of: admin, on: "node2")
        #expect(UpgradeProgress(admin.cluster.journal).visit == nil)
        expectHold(try admin.apply(), of: admin, on: "node2")
        expectHold(try apply(admin, confirming: ["switchover:database@node1", "replication"]), of: admin, on: "node2")
        #expect(try apply(admin, confirming: [confirmation]).outcome == .finished)
    }

    @Test(arguments: queried) func onlyAReplicaOfMariaDBGetsItsScoreFromTheDriver(_ kind: ApplicationKind) throws {
        let admin = administrator(kind)
        var appointed: [String] = []
        admin.cluster.interceptor = { node, request, reply in
            if "\(request)".contains("makePromotable") { appointed.append(node) }
            return reply
        }
        try admin.apply()
        #expect(appointed == (kind == .mariadb ? ["node1"] : []))
    }

    /// Commits wait once when the replica stops, and again when it has become a primary without a replica.
    @Test(arguments: queried) func theReportHasTheTimeoutsOfSemiSynchronousCommits(_ kind: ApplicationKind) throws {
        let pauses = try administrator(kind).apply().interruptions.filter { $0.kind == .pause }
        #expect(pauses.map { $0.seconds >= 10 } == (kind == .mariadb ? [true, true] : []), "\(pauses)")
    }

    @Test func aFailbackNeedsItsOwnConfirmation() throws {
        var admin = administrator(.other)
        try admin.planFailback()
        expectHold(try admin.apply(), of: admin, on: "node2")
        expectHold(try apply(admin, confirming: ["switchover"]), of: admin, on: "node1")
        #expect(try apply(admin, confirming: ["switchover"]).outcome == .finished)
        #expect(admin.cluster.serviceNode == "node2")
    }

    @Test func theHookIsAskedBeforeAFailback() throws {
        var admin = Administrator.patching(replicating: .other)
        try admin.planFailback()
        admin.cluster.listener = { [cluster = admin.cluster] event in
            guard event.step == .end, event.node == "node2" else { return }
            cluster.hookFault = { $0 == .healthy ? .failed("the replica lags") : nil }
        }
        let outcome = try admin.apply()
        expectHold(outcome, of: admin, on: "node1")
        #expect(outcome.text.contains("the replica lags"))
    }

    @Test func aRollbackHoldsToo() throws {
        var admin = administrator(.other)
        admin.plan.accepted = [.follow]
        try admin.apply()
        admin.kill(after: .stop)
        #expect(throws: Administrator.Killed.self) { try apply(admin, confirming: ["switchover"]) }
        expectHold(try admin.driver().rollBack(nil), of: admin, on: "node1")
    }

    @Test func aRetreatHoldsBeforeItSwitchesBackAndThenGoesOn() throws {
        var admin = administrator(.other)
        admin.plan.accepted = [.follow]
        admin.cluster.update.defect = .keepsRestarting(after: 9)
        try admin.apply()
        expectHold(try apply(admin, confirming: ["switchover"]), of: admin, on: "node1")
        let outcome = try apply(admin, confirming: ["switchover"])
        #expect(admin.cluster.serviceNode == "node2" && admin.cluster.harm.isEmpty, "\(outcome.text)")
    }

    @Test func aPrimaryThatNeverStartedNeedsNoConfirmation() throws {
        let admin = administrator(.other)
        admin.cluster.update.defect = .failsToStart
        try admin.apply()
        let outcome = try apply(admin, confirming: ["switchover"])
        #expect(outcome.exitStatus == 1 && admin.cluster.serviceNode == "node2", "\(outcome.text)")
    }

    @Test(arguments: [false, true]) func aHookOrTheStatementReplacesTheHold(hasHook: Bool) throws {
        var admin = administrator(.other)
        #expect(admin.plan.findingsOnProof(hasHook: false).map(\.severity) == [.warning])
        if hasHook {
            admin.cluster.hooks.insert(.healthy)
        } else {
            admin.plan.answers.resourcesWithoutData = ["database"]
        }
        #expect(admin.plan.findingsOnProof(hasHook: hasHook).map(\.severity) == [.notice])
        #expect(try admin.apply().outcome == .finished)
    }

    @Test(arguments: [ApplicationKind.other, .galera]) func aBundleHolds(_ kind: ApplicationKind) throws {
        var admin = administrator(.other)
        admin.plan.services[0].isInBundle = true
        admin.cluster.interceptor = { _, _, reply in
            guard var service = reply.asServices?.first else { return reply }
            (service.kind, service.isInBundle) = (kind, true)
            for index in service.copies.indices where kind == .galera { service.copies[index].isPrimary = true }
            return .services([service])
        }
        if kind == .other {
            // `plan` may not have known the bundle.
            #expect(try apply(admin, confirming: ["switchover"]).seen.map(\.check) == [.bundlePromotion])
            #expect(admin.cluster.update.nodes.isEmpty)
            admin.plan.accepted = [.bundlePromotion]
        }
        let outcome = try admin.apply()
        #expect(outcome.exitStatus == 4 && outcome.node == (kind == .galera ? "node1" : "node2"), "\(outcome.text)")
    }
}
