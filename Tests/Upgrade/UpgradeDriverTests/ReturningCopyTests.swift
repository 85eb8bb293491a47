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

    /// The hook tells the truth about the copies.
    private func unknownAgent(_ kind: ApplicationKind, hasHook: Bool) -> Administrator {
        let admin = administrator(kind)
        let cluster = admin.cluster
        cluster.replication?.resyncTime = 40
        if hasHook { cluster.hooks.insert(.healthy) } else { cluster.hooks.remove(.healthy) }
        cluster.hookFault = { [unowned cluster] hook in
            let states = cluster.replication?.states(at: cluster.now).values.filter { $0 != .inSync }
            return hook == .healthy && states?.isEmpty == false ? .failed("the replica lags") : nil
        }
        return admin
    }

    /// Like an administrator who waits for the replicas before each confirmation. Returns the nodes of the holds.
    private func confirmEachHold(of admin: Administrator, _ command: (Driver) throws -> DriverOutcome) throws
        -> [String]
    {
        var outcome = try command(admin.driver())
        var holds: [String] = []
        while outcome.exitStatus == 4, holds.count < 5, let waiver = outcome.seen.first?.waiver {
            holds.append(waiver.finding ?? "")
            admin.cluster.sleep(60)
            outcome = try command(admin.driver { $0.accepted = Waivers([waiver]) })
        }
        #expect(outcome.exitStatus == 0 && admin.cluster.settings.isEmpty, "\(outcome.text)")
        return holds
    }

    @Test(arguments: [ApplicationKind.other, .sqlServer], [false, true])
    func theEndOfABanMovesNoPrimaryWithoutProof(_ kind: ApplicationKind, hasHook: Bool) throws {
        let admin = unknownAgent(kind, hasHook: hasHook)
        admin.cluster.home = "node2"
        let holds = try confirmEachHold(of: admin) { try $0.apply() }
        #expect(holds == (hasHook ? [] : ["database@node2", "database@node1"]))
        #expect(admin.cluster.harm.isEmpty && admin.cluster.hosts == ["node1", "node2"], "\(admin.cluster.harm)")
    }

    @Test func anAbandonedSwitchoverIsNotUndoneWithoutProof() throws {
        var admin = unknownAgent(.other, hasHook: false)
        let cluster = admin.cluster
        admin.plan.accepted = [.follow]
        cluster.home = "node2"
        try admin.apply()
        cluster.sleep(60)
        cluster.stepListener = { if $0 == .follow { cluster.replication?.broken = ["node2"] } }
        cluster.refusal = {
            guard case .change(.set(let change)) = $0, case .standby = change.setting else { return nil }
            return .failure(DriverFinding(.stepFailed, "crm_attribute fails"))
        }
        let outcome = try admin.driver { $0.accepted = [.switchover] }.apply()
        #expect(cluster.serviceNode == "node1" && cluster.harm.isEmpty, "\(outcome.text)")
        #expect(try admin.statusText().contains("cannot fail over"))
    }

    @Test func aFailingHookKeepsTheBan() throws {
        let admin = unknownAgent(.other, hasHook: true)
        admin.cluster.replication?.broken = ["node1"]
        let hook = admin.cluster.hookFault
        admin.cluster.hookFault = { admin.cluster.update.nodes.isEmpty ? nil : hook($0) }
        let outcome = try admin.apply()
        #expect(outcome.text.contains("the replica lags"), "\(outcome.text)")
        admin.cluster.nodes[1].active = []
        #expect(admin.cluster.serviceNode == nil)
        _ = try admin.driver { $0.accepted = [.primaryRuns] }.apply()
        #expect(admin.cluster.serviceNode == "node1")
    }

    @Test func theHoldBeforeASwitchoverHindersNoFailover() throws {
        let admin = unknownAgent(.other, hasHook: false)
        #expect(try admin.apply().exitStatus == 4)
        admin.cluster.sleep(60)
        admin.cluster.nodes[1].isOn = false
        #expect(admin.cluster.serviceNode == "node1" && admin.cluster.harm.isEmpty)
    }

    @Test func aBundleWithSeveralPrimariesNeedsConsentIfItHasAReplica() {
        var plan = Administrator.patching(size: 3, replicating: .other).plan
        plan.services[0].isInBundle = true
        for (primaries, isRefused) in [(2, true), (3, false)] {
            for index in 0..<3 { plan.services[0].copies[index].isPrimary = index < primaries }
            #expect(plan.findingsOnBundles.isEmpty != isRefused)
        }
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
