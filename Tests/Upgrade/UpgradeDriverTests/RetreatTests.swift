import Applications
import TestSupport
import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// Patch runs whose update harms the service.
@Suite struct RetreatTests {
    private static let cases: [(ApplicationKind?, ModelUpdate.Defect)] = [
        (nil, .failsToStart), (nil, .dies(after: 9)), (nil, .keepsRestarting(after: 9)),
        (.drbd, .failsToStart), (.pgsqlms, .failsToStart), (.other, .failsToStart),
        (.drbd, .keepsRestarting(after: 9)), (.pgsqlms, .keepsRestarting(after: 9)),
        (.db2, .keepsRestarting(after: 9)),
    ]

    private func administrator(_ kind: ApplicationKind?, _ defect: ModelUpdate.Defect?, size: UInt32 = 2)
        -> Administrator
    {
        let admin = Administrator.patching(size: size, replicating: kind)
        admin.cluster.update.defect = defect
        if defect != .failsToStart, kind != .other { admin.cluster.replication?.resyncTime = 20 }
        return admin
    }

    private func expectRetreat(_ admin: Administrator, _ outcome: DriverOutcome, _ place: String = "") {
        let cluster = admin.cluster
        let last = "node\(cluster.nodes.count)"
        let comment: Comment = "\(place) \(outcome.text) \(cluster.harm) \(cluster.settings)"
        #expect(outcome.exitStatus == 1 && outcome.outages.isEmpty && cluster.harm.isEmpty, comment)
        #expect(cluster.serviceNode == last && !cluster.update.nodes.contains(last), comment)
        #expect(cluster.settings[.standby(node: "node1")] == "on", comment)
        #expect(cluster.settings.keys.allSatisfy { $0.constraintID == nil }, comment)
    }

    @Test(.slow, arguments: cases, [2, 3] as [UInt32])
    func theLastGoodNodeGetsTheServiceBack(_ harm: (ApplicationKind?, ModelUpdate.Defect), size: UInt32) throws {
        for rollsBack in [false, true] {
            let admin = administrator(harm.0, harm.1, size: size)
            let outcome = try admin.apply()
            expectRetreat(admin, outcome)
            #expect(outcome.remedy?.hasPrefix("Every service runs again") == true, "\(outcome.text)")
            #expect(outcome.remedy?.contains("`ringbridge upgrade finish`") == true, "\(outcome.text)")
            // Both commands of the advice work.
            admin.cluster.update.defect = nil
            if !rollsBack { admin.cluster.update.failures = [:] }
            let end = try rollsBack ? admin.driver().rollBack(nil) : admin.apply()
            #expect(end.outcome == (rollsBack ? .rolledBack : .finished), "\(end.text)")
            #expect(admin.cluster.settings.isEmpty && admin.cluster.harm.isEmpty, "\(admin.cluster.harm)")
        }
    }

    @Test(.slow, arguments: cases) func aKilledRetreatResumes(
        _ kind: ApplicationKind?,
        _ defect: ModelUpdate.Defect
    ) throws {
        let whole = administrator(kind, defect)
        try whole.apply()
        let start = try #require(whole.cluster.journal.lastIndex { $0.step == .begin })
        for moment in (2 * start..<2 * whole.cluster.journal.count).sampled {
            let admin = administrator(kind, defect)
            admin.at(moment) { throw Administrator.Killed() }
            expectRetreat(admin, try admin.insist { try admin.apply() }, "moment \(moment)")
        }
    }

    @Test func itBeginsWithinSecondsEvenLateInTheTrial() throws {
        let admin = administrator(nil, .keepsRestarting(after: 110))
        admin.cluster.operations.monitorInterval = 120
        #expect(try admin.apply().gate == .trial)
        let times = [UpgradeStep.moveServices, .retreat].compactMap { step in
            admin.cluster.journal.last { $0.step == step && $0.state == .started }?.time
        }
        #expect(times.count == 2 && times[1] - times[0] < 115)
    }

    @Test func theFailedNodeStaysInStandbyUntilItsFailureIsCleared() throws {
        let admin = administrator(nil, .dies(after: 9))
        try admin.apply()
        expectRetreat(admin, try admin.apply())
        #expect(try admin.driver().finish(restarts: false).text.contains("node1 stays in standby"))
        #expect(admin.cluster.settings == [.standby(node: "node1"): "on"])
    }

    @Test func aServiceThatReturnsToItsNodeIsOnTrialToo() throws {
        let admin = administrator(nil, .keepsRestarting(after: 0))
        let preference = CIBSetting.location(resource: "database", node: "node1", role: nil)
        admin.cluster.settings[preference] = "INFINITY"
        let outcome = try admin.apply()
        #expect(outcome.gate == .next && admin.cluster.serviceNode == "node2")
        admin.cluster.update = ModelUpdate()
        #expect(try admin.apply().outcome == .finished && admin.cluster.settings == [preference: "INFINITY"])
    }

    @Test func theHookServingCanFailTheTrial() throws {
        let admin = administrator(nil, nil)
        admin.cluster.hooks.insert(.serving)
        admin.cluster.hookFault = {
            $0 == .serving && admin.cluster.serviceNode == "node1" ? .failed("error 500") : nil
        }
        expectRetreat(admin, try admin.apply())
    }

    @Test func aCopyThatIsCatchingUpIsNotPromotedWhenThePrimaryDies() throws {
        let admin = administrator(.db2, .keepsRestarting(after: 9))
        admin.cluster.stepListener = { if $0 == .resync { admin.cluster.update.defect = .dies(after: 9) } }
        for _ in 1...2 {
            let outcome = try admin.apply()
            #expect(outcome.commands?.map(\.command) == ["crm_resource --cleanup --resource=database --node=node1"])
            #expect(admin.cluster.serviceNode == nil && admin.cluster.hosts == ["node1"])
        }
    }

    @Test func theLastSynchronousStandbyStaysWhileAnotherIsStillStopping() throws {
        let admin = administrator(.pgsqlms, .failsToStart, size: 3)
        admin.cluster.interceptor = { primary, _, reply in
            guard case .answer(var answer) = reply else { return reply }
            answer.commitQuorum = .init(required: 1, standbys: ["node1": 9, "node2": 9, "node3": 9])
            answer.commitQuorum?.standbys[primary] = nil
            return .answer(answer)
        }
        let outcome = try admin.apply()
        #expect(outcome.text.contains("its commits would hang") && admin.cluster.serviceNode == "node3")
        #expect(["node1", "node2"].count { admin.cluster.settings[.standby(node: $0)] == "on" } == 1)
    }

    @Test func aReplicaNeedsNoMonitorOfTheFailingPrimaryForItsScore() throws {
        let admin = administrator(.pgsqlms, .keepsRestarting(after: 9))
        var scorers: [String] = []
        admin.cluster.interceptor = { node, request, reply in
            if case .change(.updateScores) = request { scorers.append(node) }
            if case .report(var report) = reply {
                report.editPacemaker { $0.isIdle = true }
                return .report(report)
            }
            let isRetreating = admin.cluster.journal.contains { $0.step == .retreat }
            guard isRetreating, scorers.isEmpty, case .services(var services) = reply else { return reply }
            services[0].scores["node2"] = -1000
            return .services(services)
        }
        expectRetreat(admin, try admin.apply())
        #expect(scorers == ["node1"])
    }

    @Test func aRunCanEndAfterTheAdministratorsOwnStandby() throws {
        let admin = administrator(.pgsqlms, .failsToStart)
        admin.cluster.stepListener = { step in
            if step == .resync { admin.cluster.settings[.standby(node: "node1")] = "on" }
        }
        #expect(try admin.apply().text.contains("The standby keeps the services off node1"))
        let end = try admin.driver().finish(restarts: false)
        #expect(end.outcome == .finished && admin.cluster.serviceNode == "node2", "\(end.text)")
    }

    @Test func onlyTheAdministratorKnowsThatAnUnknownAgentHasCaughtUp() throws {
        let admin = administrator(.other, .keepsRestarting(after: 9))
        #expect(try admin.apply().seen.last?.check == .follow)
        let outcome = try admin.driver { $0.accepted = [.follow] }.apply()
        #expect(outcome.seen.last?.check == .caughtUp && admin.cluster.serviceNode == "node1")
        expectRetreat(admin, try admin.driver { $0.accepted = [.caughtUp] }.apply())
    }

    @Test(arguments: [ApplicationKind.drbd, .pgsqlms], [ModelUpdate.Defect.failsToStart, .keepsRestarting(after: 0)])
    func aPrimaryThatReturnsToItsNodeIsOnTrialToo(_ kind: ApplicationKind, _ defect: ModelUpdate.Defect) throws {
        let admin = administrator(kind, defect)
        admin.cluster.replication?.resyncTime = 0
        let preference = CIBSetting.location(resource: "database", node: "node1", role: nil)
        admin.cluster.stepListener = { step in
            _ = admin.cluster.serviceNode
            admin.cluster.settings[preference] = step == .settle ? "INFINITY" : nil
        }
        let outcome = try admin.apply()
        #expect(outcome.gate == .next)
        expectRetreat(admin, outcome)
    }

    @Test func aFailureBetweenTwoNodesIsNotWaitedOut() throws {
        let admin = administrator(.drbd, nil)
        admin.cluster.listener = { if $0.step == .end { admin.cluster.update.failures["node1"] = "monitor_10000" } }
        expectRetreat(admin, try admin.apply())
    }

    @Test func onlyTheBanOfACopyThatHasAllWritesExpires() throws {
        for (kind, expected) in [(ApplicationKind.pgsqlms, [true]), (.db2, [true, false]), (.sapHANA, [false])] {
            let admin = administrator(kind, .keepsRestarting(after: 9))
            var expiring: [Bool] = []
            admin.cluster.interceptor = { _, request, reply in
                if case .change(.set(let ban)) = request, case .location(_, "node2", _) = ban.setting, ban.value != nil
                {
                    expiring.append(ban.expires == true)
                }
                return reply
            }
            try admin.apply()
            #expect(expiring == expected)
        }
    }

    @Test func theInterruptionByAFailedMonitorIsUnknown() throws {
        let outcome = try administrator(nil, .dies(after: 9)).apply()
        #expect(outcome.interruptions.map(\.isObserved) == [true, false] && outcome.text.contains("unknown: "))
        #expect(outcome.report.map(\.isObserved) == [true, false])
    }

    @Test func aFailureInABundleCountsForItsHostAndPromotesNoStaleCopy() throws {
        var admin = administrator(.other, .keepsRestarting(after: 9))
        admin.plan.services[0].isInBundle = true
        admin.editReports { report in
            var connection = ResourceInstance("shop-0", on: "node1")
            connection.bundlePart = "shop remote"
            guard report.observed.pacemaker.value?.failures.isEmpty == false else { return }
            report.instances.append(connection)
            report.editPacemaker { $0.failures = ["database_monitor_10000 on shop-0"] }
        }
        let outcome = try admin.apply()
        #expect(outcome.seen.map(\.check) == [.servicesSurvive, .caughtUp] && outcome.seen.first?.node == "node1")
        #expect(admin.cluster.serviceNode == "node1")
    }
}
