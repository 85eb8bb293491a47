import Applications
import Reporting
import TestSupport
import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// Upgrades of a replicated service. The model notes each promotion of stale data, and each departure of a copy while
/// another is not in sync.
@Suite struct ReplicaTests {
    private static let kinds: [ApplicationKind] = [.pgsqlms, .drbd, .pgsql, .sapHANA, .db2]

    @Test(.slow, arguments: kinds, [2, 3] as [UInt32]) func thePrimaryMovesOnce(_ kind: ApplicationKind, size: UInt32)
        throws
    {
        for method in [UpgradePlan.Method.rolling, .relay] {
            let admin = Administrator(method, size: size, replicating: kind)
            // Longer than the timeout of a gate.
            admin.cluster.replication?.resyncTime = 100
            #expect(admin.plan.order.last == "node\(size)")
            #expect(try admin.completeWithOperator().outcome == .finished)
            #expect(admin.cluster.hosts.count == 1 && admin.cluster.settings.isEmpty, "\(admin.cluster.hosts)")
            admin.expectRestored(isUpgraded: true)
        }
    }

    @Test func aResynchronisationShowsItsProgressAndHasItsOwnLimit() throws {
        let admin = Administrator(.rolling, size: 2, replicating: .drbd)
        admin.cluster.replication?.resyncTime = 1000
        var texts: Set<String> = []
        admin.cluster.listener = { if $0.event == .waiting { texts.insert($0.text) } }
        let outcome = try admin.driver { $0.syncTimeout = 500 }.apply()
        #expect(outcome.gate == .next && outcome.remedy?.contains("--sync-timeout") == true)
        #expect(texts.count { $0.contains("is catching up") } > 10 && outcome.withoutRedundancy.last?.end == nil)
        #expect(try admin.apply().withoutRedundancy.map { $0.seconds > 1300 && $0.end != nil } == [true])
    }

    @Test(.slow, arguments: kinds, ["node2", "node1", "node3"]) func aBrokenReplicaStopsTheRun(
        _ kind: ApplicationKind,
        node: String
    )
        throws
    {
        let admin = Administrator(.rolling, replicating: kind)
        admin.cluster.listener = {
            if $0.step == .online, $0.node == node { admin.cluster.replication?.broken = [node] }
        }
        let outcome = try admin.completeWithOperator()
        #expect(
            outcome.gate == .next && outcome.node == node && !outcome.text.contains("allow-stop"),
            "\(outcome.text)"
        )
        #expect(try admin.statusText().contains("it is broken") || admin.cluster.journal.last?.node == node)
        admin.cluster.listener = { _ in }
        admin.cluster.replication?.broken = []
        #expect(try admin.completeWithOperator().outcome == .finished)
        admin.expectRestored(isUpgraded: true)
    }

    @Test(arguments: [ApplicationKind.pgsql, .pgsqlms])
    func commitsThatWaitForAStoppedReplicaAreReported(_ kind: ApplicationKind) throws {
        let pauses = try Administrator(.rolling, size: 2, replicating: kind).apply().interruptions
        #expect(pauses.map(\.kind) == (kind == .pgsql ? [.pause] : []))
    }

    @Test func aReplicaThatBreaksDuringASlowHookKeepsTheNodeIn() throws {
        let admin = Administrator(.rolling, size: 3, replicating: .drbd)
        admin.cluster.hooks.insert(.healthy)
        admin.cluster.hookOutput = { [cluster = admin.cluster] _, _ in
            cluster.sleep(120)
            cluster.replication?.broken = ["node1", "node2"]
            return ""
        }
        #expect(try admin.apply().gate == .leave && admin.cluster.journal.isEmpty)
    }

    @Test func aRollbackFromStandbyWaitsForTheReplica() throws {
        let admin = Administrator(.rolling, size: 2, replicating: .drbd)
        admin.cluster.replication?.resyncTime = 200
        admin.kill(after: .standby)
        #expect(throws: Administrator.Killed.self) { try admin.apply() }
        admin.cluster.sleep(10)
        #expect(try admin.driver().rollBack(nil).outcome == .rolledBack && admin.cluster.now > 200)
    }

    /// The replica is in standby or out of the cluster when its primary fails.
    @Test(arguments: kinds, [UpgradeStep.standby, .startPacemaker])
    func aStaleCopyStaysInStandbyUntilThereIsAPrimary(_ kind: ApplicationKind, after step: UpgradeStep) throws {
        for givesUpWrites in [false, true] {
            var admin = Administrator(.rolling, size: 2, replicating: kind)
            admin.plan.system = nil
            let primary = try #require(admin.cluster.nodes.firstIndex { $0.name == "node2" })
            let units = admin.cluster.nodes[primary].active
            admin.cluster.listener = { [cluster = admin.cluster] event in
                guard event.step == step, event.state == .done else { return }
                cluster.nodes[primary].active = []
            }
            let outcome = try admin.apply()
            #expect(outcome.outcome == .failed && outcome.seen.contains { $0.check == .primaryRuns }, "\(outcome.text)")
            #expect(admin.cluster.serviceNode == nil && admin.cluster.harm.isEmpty, "\(admin.cluster.harm)")
            admin.cluster.listener = { _ in }
            if givesUpWrites {
                _ = try admin.driver { $0.accepted = [.primaryRuns] }.apply()
                #expect(admin.cluster.serviceNode == "node1")
                #expect(admin.cluster.harm.contains("node1 was promoted with stale data"))
            } else {
                admin.unlock()
                admin.cluster.nodes[primary].active = units
                #expect(try admin.completeWithOperator().outcome == .finished)
                #expect(admin.cluster.harm.isEmpty, "\(admin.cluster.harm)")
            }
        }
    }

    @Test func allowStopDoesNotOverrideAReplica() throws {
        let admin = Administrator(.rolling, replicating: .pgsqlms)
        admin.cluster.replication?.broken = ["node1"]
        #expect(
            try admin.driver { $0.expendable = ["database"] }.apply().gate == .leave && admin.cluster.journal.isEmpty
        )
    }

    @Test(arguments: [ApplicationKind.pgsql, .sapHANA]) func aFormerPrimaryWaitsForItsAdministrator(
        _ kind: ApplicationKind
    ) throws {
        let admin = Administrator(.rolling, size: 2, replicating: kind)
        try admin.apply()
        for _ in 1...2 {
            let hold = try admin.apply(noWayBack: true)
            #expect(
                hold.exitStatus == 4 && hold.commands?.map(\.command) == ["unlock 'the database'"]
                    && hold.node == "node2"
            )
        }
        admin.cluster.hooks.insert(.beforeOnline)
        admin.cluster.hookOutput = { hook, _ in
            if hook == .beforeOnline { admin.cluster.replication?.locked = [] }
            return ""
        }
        #expect(try admin.apply().outcome == .finished)
        admin.expectRestored(isUpgraded: true)
    }

    @Test(arguments: [ApplicationKind.pgsqlms, .drbd, .sapHANA, nil]) func failbackReturnsTheService(
        _ kind: ApplicationKind?
    ) throws {
        var admin = Administrator(.rolling, replicating: kind)
        try admin.planFailback()
        #expect(try admin.completeWithOperator().outcome == .finished)
        #expect(admin.cluster.serviceNode == "node3" && admin.cluster.settings.isEmpty, "\(admin.cluster.settings)")
        admin.expectRestored(isUpgraded: true)
    }

    @Test(.slow, arguments: [ApplicationKind.pgsqlms, .sapHANA], [false, true])
    func noBanOutlivesAKilledDriver(_ kind: ApplicationKind, rollsBack: Bool) throws {
        for moment in (1...).lazilySampled {
            var admin = Administrator(.rolling, size: 2, replicating: kind)
            admin.plan.system = nil
            try admin.planFailback()
            var wasKilled = false
            admin.at(moment) {
                wasKilled = true
                throw Administrator.Killed()
            }
            if rollsBack { while let outcome = try? admin.apply(), outcome.outcome == .held { admin.unlock() } }
            var outcome = try rollsBack ? admin.driver().rollBack(nil) : admin.completeWithOperator()
            while outcome.reason == .application {
                admin.unlock()
                outcome = try admin.driver().rollBack(nil)
            }
            guard wasKilled, !UpgradeProgress(admin.cluster.journal).hasEnded || outcome.exitStatus == 0 else { break }
            #expect(outcome.exitStatus == 0 && admin.cluster.settings.isEmpty, "moment \(moment): \(outcome.text)")
            #expect(admin.cluster.harm.isEmpty, "moment \(moment): \(admin.cluster.harm)")
        }
    }

    @Test func aFailedSwitchoverRemovesItsBanAndIsReported() throws {
        let admin = Administrator(.rolling, size: 2, replicating: .pgsqlms)
        try admin.apply()
        admin.cluster.isServicePortable = false
        let outcome = try admin.apply(noWayBack: true)
        #expect(outcome.outcome == .failed && admin.cluster.settings.isEmpty && admin.cluster.serviceNode == "node2")
        #expect(
            outcome.report.last?.abandoned == true && outcome.report.last?.interruption ?? 0 >= 60,
            "\(outcome.text)"
        )
    }

    @Test func aChosenOrderIsCheckedAndStillSwitchesOverOnce() throws {
        var admin = Administrator(.rolling, size: 3, replicating: .pgsqlms)
        let survey = admin.cluster.survey(admin.plan)
        for wrong in [["node1"], ["node1", "node2", "node2"], ["node1", "node2", "node4"]] {
            #expect(admin.plan.reorder(in: survey, chosen: wrong).map(\.severity) == [.critical])
        }
        #expect(admin.plan.reorder(in: survey, chosen: ["node2", "node3", "node1"]).map(\.severity) == [.passed])
        #expect(try admin.complete().outcome == .finished && admin.cluster.hosts == ["node2"])
    }

    @Test(arguments: [
        ("UpToDate", "Connected", true), ("Inconsistent", "Connected", false), ("UpToDate", "Off", false),
    ])
    func drbdIsAskedWithoutAClone(disk: String, connection: String, mayLeave: Bool) throws {
        var admin = Administrator(.rolling, size: 2)
        admin.plan.drbd = ["r0": ["node1", "node2"]]
        let events = [
            "node1":
                "exists device name:r0 disk:\(disk)\nexists connection name:r0 connection:\(connection) role:Primary",
            "node2": "exists resource name:r0 role:Primary\nexists device name:r0 disk:UpToDate",
        ]
        let answers = try events.mapValues { text in
            try DRBDResource.all(on: ApplicationHost(node: "") { _ in (0, text + "\nexists -") })
        }
        admin.cluster.interceptor = { node, _, reply in reply.asDRBD == nil ? reply : answers[node].map { .drbd($0) } }
        let outcome = try admin.apply()
        #expect(mayLeave ? outcome.reason == .firstNode : outcome.gate == .leave, "\(outcome.text)")
    }

    @Test(arguments: [[], ["upper"]]) func aCloneWithOneInstanceNeedsNoReplica(single: [String]) throws {
        var admin = Administrator(.rolling, size: 2)
        admin.plan.singleClones = single
        admin.editReports {
            $0.editPacemaker { $0.pins = [.init(resource: "upper", node: "node2", reason: .onlyInstance)] }
        }
        #expect(try admin.apply().seen.map(\.check) == (single.isEmpty ? [.quorumMargin] : []))
    }
}
