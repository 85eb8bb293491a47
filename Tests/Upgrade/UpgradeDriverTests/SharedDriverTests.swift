import CmanTools
import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// What a move from cman has in common with the other methods.
@Suite struct SharedDriverTests {
    private let all = Set(TwoSidedCluster.services)

    @Test func aClosedPortIsFoundBeforeCorosyncStarts() throws {
        let cluster = TwoSidedCluster(.bridge, size: 3)
        cluster.hostSetup.zones = [FirewallZone(name: "public", listing: "ports: 5404-5409/udp") { $0 }]
        let outcome = try cluster.driver().apply()
        #expect(outcome.seen.map(\.check) == [.firewall] && cluster["n1"].units.isEmpty)
        #expect(outcome.text.contains("--add-port=6809/udp --add-port=5410/udp`"), "\(outcome.text)")
        #expect(try cluster.driver { $0.accepted = [.firewall] }.apply().reason == .firstNode)
    }

    @Test func theSilenceOfAServingNodeIsAnnounced() throws {
        let cluster = TwoSidedCluster(.cutover, size: 3)
        cluster.onEntry = { [unowned cluster] entry in
            guard entry.step == .upgradeSystem, entry.state == .done else { return }
            for node in ["n2", "n3"] { cluster.silenceListener?(node, 7) }
        }
        _ = try cluster.driver().apply()
        let texts = cluster.events.filter { $0.event == .outage }.map(\.text)
        #expect(texts.count == 2 && texts[0].hasSuffix("may be down: n3 has not answered since 7.0"), "\(texts)")
        #expect(texts.last == "n3 answers again")
    }

    @Test func aLostOldNodeIsSwitchedOffThroughPacemaker() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        func fence() throws -> DriverOutcome { try cluster.driver(fenced: "n2") { $0.fences = true }.apply() }
        _ = try cluster.driver().apply()
        #expect(try fence().outcome == .failed && cluster["n2"].isOn)
        cluster.interceptor = { node, _ in node.name == "n2" ? .failure(DriverFinding(.unreachable, "ssh")) : nil }
        #expect(try cluster.driver().apply().remedy?.contains("--fence n2") == true)
        #expect(try fence().reason == .pointOfNoReturn)
        #expect(!cluster["n2"].isOn && cluster.active(onNew: true) == all)
    }

    @Test func withoutPacemakerNothingCanBeFenced() throws {
        let cluster = TwoSidedCluster(.cutover, size: 3)
        cluster["n2"].isOn = false
        let outcome = try cluster.driver(fenced: "n2") { $0.fences = true }.apply()
        #expect(outcome.outcome == .unusable && !cluster.journal.contains { $0.step == .confirmFencing })
    }

    @Test(arguments: [UpgradePlan.Method.bridge, .cutover], [true, false])
    func aRollbackCanBeCancelledBeforeTheSystemIsRestored(_ method: UpgradePlan.Method, wasComplete: Bool) throws {
        let cluster = TwoSidedCluster(method, size: 3)
        cluster.hooks = [.upgradeSystem]
        _ = try cluster.driver().apply()
        cluster.onEntry = { [unowned cluster] in if !wasComplete, $0.step == .include { cluster.life = 0 } }
        _ = try? cluster.driver().apply()
        cluster.onEntry = { _ in }
        cluster.life = .max
        let waiting = try cluster.driver().rollBack("n2")
        #expect(waiting.outcome == .waiting && waiting.remedy?.contains("--cancel-rollback") == true)
        #expect(try cluster.driver().apply().outcome == .unusable && cluster["n2"].units.isEmpty)
        cluster.trace = []
        let outcome = try cluster.driver { $0.cancelsRollback = true }.apply()
        #expect(outcome.reason == .pointOfNoReturn && cluster.active(onNew: true) == all, "\(outcome.text)")
        #expect(cluster.trace.contains("    n2# systemctl unmask corosync.service") && cluster["n2"].boots == 1)
        #expect(cluster.bridges.count == (method == .bridge ? 2 : 0))
    }

    @Test func aRestoredSystemEndsThatChoice() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        cluster.hooks = [.upgradeSystem]
        _ = try cluster.driver().apply()
        #expect(try cluster.driver().rollBack("n1").outcome == .waiting)
        cluster["n1"].isNew = false
        #expect(try cluster.driver { $0.cancelsRollback = true }.apply().summary.contains("has changed"))
    }

    @Test func statusAdvisesARollbackThatWasRefused() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        _ = try cluster.driver().apply()
        let refused = StepStatus(step: .begin, node: "n1", state: .failed)
        #expect(try cluster.driver().status(isRunning: false, current: refused).next.contains("upgrade rollback"))
        #expect(try cluster.driver().status(isRunning: false).next.contains("upgrade apply"))
    }

    @Test func theDryRunStartsAServiceThatWasStartedAfterThePlan() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        cluster.plan.cman?.handovers[1].services[0].wasRunning = false
        #expect(try !cluster.driver().dryRun().text.contains("Stopped"))
    }

    // MARK: Unknown is not no

    @Test func aSlowPacemakerHasNotSaidThatItHasNoDC() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        cluster.interceptor = { [unowned cluster] node, request in
            guard case .query(.observe) = request, node.units.contains(.pacemaker) else { return nil }
            var report = cluster.report(of: node)
            report.observed.pacemaker = .unknown("crm_mon did not answer in time")
            return .report(report)
        }
        let outcome = try cluster.driver().apply()
        #expect(outcome.text.contains("n1: the state of Pacemaker is unknown (crm_mon did not answer in time)"))
        #expect(!outcome.text.contains("DC"), "\(outcome.text)")
    }

    @Test func theSameHoldsForTheOtherMethods() throws {
        let admin = Administrator(.rolling, size: 2)
        admin.editReports { $0.observed.pacemaker = .unknown("crm_mon did not answer in time") }
        #expect(try admin.driver().surveyCluster().noDC.text.contains("unknown (crm_mon did not answer in time)"))
    }

    @Test func aServiceIsNotCalledDownIfItsManagerGivesNoList() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        cluster.interceptor = { [unowned cluster] node, request in
            guard case .query(.observeCman) = request else { return nil }
            var report = cluster.oldSide.report(of: node)
            report.services = nil
            return .cman(report)
        }
        let outcome = try cluster.driver().apply()
        #expect(outcome.outages.map(\.state) == [.unknown, .unknown, .unknown])
        #expect(outcome.text.contains("no quorate rgmanager has answered") && outcome.text.contains("`clustat -x`"))
    }

    @Test func aSlowClusterIsNamedAndCanBeUpgraded() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        cluster.slowest = NodeActivity(node: "n2", text: "`clustat -x`", start: 0, end: 20)
        cluster.interceptor = { [unowned cluster] node, request in
            if node.name == "n2", case .query(.observeCman) = request { cluster.now += 20 }
            return nil
        }
        let refusal = try cluster.driver().apply()
        #expect(refusal.text.contains("n2: `clustat -x` was the slowest") && refusal.text.contains("--query-timeout"))
        cluster.plan.queryTimeout = 60
        #expect(try cluster.driver().apply().reason == .firstNode)
        #expect(try cluster.driver(passing: true).apply().outcome == .upgraded)
    }
}
