import CmanTools
import TestSupport
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

@Suite struct CmanMoveTests {
    private static let shapes: [(UpgradePlan.Method, Int)] = [(.cutover, 2), (.bridge, 3)]
    private let all = Set(TwoSidedCluster.services)

    private func afterFirstNode(_ method: UpgradePlan.Method = .cutover, size: Int = 2) throws -> TwoSidedCluster {
        let cluster = TwoSidedCluster(method, size: size)
        let outcome = try cluster.driver().apply()
        try #require(outcome.reason == .firstNode, "\(outcome.text)")
        #expect(all.allSatisfy { outcome.remedy?.contains($0) == true }, "\(outcome.text)")
        return cluster
    }

    @Test(arguments: shapes + [(.cutover, 4), (.bridge, 5)])
    func aRunDoesWhatItsDryRunSays(_ method: UpgradePlan.Method, size: Int) throws {
        let listed = try TwoSidedCluster(method, size: size).driver().dryRun().steps
        let cluster = try afterFirstNode(method, size: size)
        #expect(cluster.active(onNew: false) == all)
        #expect(try cluster.driver().apply().reason == .pointOfNoReturn)
        #expect(try cluster.driver().status(isRunning: false).problems == [])
        #expect(try cluster.driver(passing: true).apply().outcome == .upgraded)
        #expect(try cluster.driver().rollBack(nil).gate == .pointOfNoReturn)
        let outcome = try cluster.driver().finish(restarts: false)
        #expect(outcome.outcome == .finished)
        #expect(cluster.active(onNew: true) == all && cluster.bridges.isEmpty)
        #expect(UpgradeProgress(cluster.journal).history.map(\.step) == listed.map(\.step))
        #expect(outcome.interruptions.filter { $0.resource == "service:web" }.map(\.to) == ["n\(size)", "n1"])
    }

    /// The two methods share the steps of a handover, so a sample takes fewer moments of the longer one.
    private func lives(_ method: UpgradePlan.Method) -> StrideTo<Int> {
        stride(from: 0, to: .max, by: method == .bridge && TestSample.current != .all ? 7 : 1)
    }

    /// The driver dies before each entry and each change in turn, and the old nodes then reboot.
    @Test(.slow, arguments: shapes, [false, true])
    func survivesAKillAnywhere(_ shape: (UpgradePlan.Method, Int), rollsBack: Bool) throws {
        for life in lives(shape.0).lazilySampled {
            let cluster = TwoSidedCluster(shape.0, size: shape.1)
            cluster.life = life
            for _ in 0..<2 { _ = try? cluster.driver().apply() }
            guard cluster.life < 0 else { return #expect(life > 50) }
            cluster.life = .max
            cluster.rebootOldNodes()
            if !rollsBack { _ = try cluster.insist { try $0.apply() } }
            let outcome = try cluster.insist { try rollsBack ? $0.rollBack(nil) : $0.apply() }
            try #require(
                outcome.exitStatus == 0 && cluster.active(onNew: !rollsBack) == all,
                "\(life): \(outcome.text)"
            )
        }
    }

    @Test func rollsBackANodeWhoseStopHasOnlyBeenJournalled() throws {
        let cluster = try afterFirstNode(.bridge, size: 3)
        cluster.onEntry = { [unowned cluster] in if $0.step == .stop { cluster.life = 0 } }
        _ = try? cluster.driver().apply()
        (cluster.onEntry, cluster.life) = ({ _ in }, .max)
        try #require(cluster.journal.last?.step == .stop && cluster["n2"].hasCman)
        let outcome = try cluster.driver().rollBack(nil)
        #expect(outcome.outcome == .rolledBack && cluster.active(onNew: false) == all, "\(outcome.text)")
    }

    @Test(.slow, arguments: shapes) func survivesAKillDuringTheRollback(_ method: UpgradePlan.Method, size: Int)
        throws
    {
        for life in lives(method).lazilySampled {
            let cluster = try afterFirstNode(method, size: size)
            _ = try cluster.driver().apply()
            cluster.life = life
            _ = try? cluster.driver().rollBack(nil)
            guard cluster.life < 0 else { return #expect(life > 50) }
            cluster.life = .max
            cluster.rebootOldNodes()
            let outcome = try cluster.insist { try $0.rollBack(nil) }
            try #require(
                outcome.outcome == .rolledBack && cluster.active(onNew: false) == all,
                "\(life): \(outcome.text)"
            )
            #expect(cluster.nodes.allSatisfy { $0.hasCman && $0.file == .init(version: cluster.nodes[0].file.version) })
        }
    }

    @Test func aRollbackWithdrawsTheReminderAboutTheAddress() throws {
        let cluster = try afterFirstNode(.bridge, size: 3)
        let stage = try #require(cluster.journal.lastIndex { $0.step == .stage })
        cluster.journal[stage].warnings = ["reminder"]
        #expect(try cluster.driver().apply().notes.contains("reminder"))
        let outcome = try cluster.driver().rollBack(nil)
        #expect(outcome.outcome == .rolledBack && !outcome.notes.contains("reminder"))
    }

    @Test(arguments: [false, true]) func erasesNoNodeDuringAnOutage(lacksQuorum: Bool) throws {
        let cluster = TwoSidedCluster(.bridge, size: 3)
        cluster.onEntry = { [unowned cluster] entry in
            guard entry.step == .stop, entry.state == .done else { return }
            if lacksQuorum { cluster["n2"].hasCman = false } else { cluster.oldSide.stop("web") }
        }
        let outcome = try cluster.driver().apply()
        #expect(outcome.gate == .system && !cluster["n1"].isNew, "\(outcome.text)")
        #expect(outcome.seen.first?.check == (lacksQuorum ? .cmanAnswers : .servicesRun))
        #expect(outcome.text.contains("upgrade rollback") == !lacksQuorum)
    }

    @Test func stopsNothingThatIsInvalid() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        cluster.isValid = false
        #expect(try cluster.driver().apply().notes.count { $0.contains("is not valid") } == all.count)
        #expect(try cluster.driver().apply().seen.first?.check == .validation)
        #expect(cluster.active(onNew: false) == all)
    }

    @Test func believesTheResourceRatherThanClustat() throws {
        let cluster = try afterFirstNode()
        cluster.oldSide.ignoresStop = ["db"]
        let outcome = try cluster.driver().apply()
        #expect(outcome.gate == .release && cluster.started.isEmpty)
        #expect(outcome.outages.map(\.resource) == ["service:db", "service:app"])
        #expect(try cluster.driver().status(isRunning: false).problems.first?.isOf(.outage) == true)
        cluster["n2"].active.remove("db")
        #expect(try cluster.driver().apply().reason == .pointOfNoReturn)
    }

    @Test func returnsAllOfASetIfOneFailsToStart() throws {
        let cluster = try afterFirstNode()
        cluster.failsToStart = ["app"]
        let outcome = try cluster.driver().apply()
        #expect(outcome.gate == .trial && outcome.outages.isEmpty)
        #expect(cluster.active(onNew: false) == all && cluster.started.isEmpty)
        cluster.failsToStart = []
        #expect(try cluster.driver().apply().reason == .pointOfNoReturn)
    }

    @Test func aSilentOldNodeBlocksUntilItIsFenced() throws {
        let cluster = try afterFirstNode()
        #expect(try cluster.driver(fenced: "n2").apply().outcome == .failed)
        cluster["n2"].isOn = false
        #expect(try cluster.driver().apply().remedy?.contains("--confirm-fenced n2") == true)
        #expect(cluster.started.isEmpty)
        #expect(try cluster.driver(fenced: "n2").apply().reason == .pointOfNoReturn)
        #expect(cluster.active(onNew: true) == all)
        let refusal = try cluster.driver().rollBack(nil)
        #expect(refusal.outcome == .failed && refusal.text.contains("n2 was fenced"))
        let outcome = try cluster.driver(passing: true).apply()
        #expect(outcome.outcome == .upgraded && !outcome.text.contains("n2 was fenced"))
    }

    /// The same step would keep the gates of the return closed.
    @Test func aStepThatHangsIsAwaitedOnlyOnce() throws {
        let cluster = try afterFirstNode()
        var hangsSince: Double?
        cluster.interceptor = { node, request in
            if case .change(.shell(.disable)) = request, hangsSince == nil {
                hangsSince = cluster.now
                return .failure(DriverFinding(.unreachable, "gives no sign of life"))
            }
            guard case .query(.observeCman) = request, hangsSince != nil, !node.isNew else { return nil }
            var report = cluster.oldSide.report(of: node)
            report.isBusy = true
            return .cman(report)
        }
        let driver = cluster.driver()
        let outcome = try driver.apply()
        #expect(outcome.gate == .handover && outcome.text.contains("an earlier step is still running"))
        #expect(try cluster.now - #require(hangsSince) < 2 * driver.options.timeout)
        cluster.interceptor = { _, _ in nil }
        #expect(try cluster.driver().apply().reason == .pointOfNoReturn && cluster.active(onNew: true) == all)
    }

    @Test func aSilentNewNodeBlocksTheWayBack() throws {
        let cluster = try afterFirstNode(size: 3)
        _ = try cluster.driver().apply()
        cluster["n2"].isOn = false
        #expect(try cluster.driver().rollBack(nil).outcome == .failed)
        #expect(cluster.active(onNew: true) == all)
        #expect(try cluster.driver(fenced: "n2").apply().reason == .alone)
        #expect(try cluster.driver().rollBack(nil).outcome == .rolledBack)
        #expect(cluster.active(onNew: false) == all)
    }

    @Test func twoActiveBridgesCloseTheGate() throws {
        let cluster = try afterFirstNode(.bridge, size: 3)
        _ = try cluster.driver().apply()
        cluster.areAllBridgesActive = true
        #expect(try cluster.driver(passing: true).apply().seen.map(\.kind) == [.driver(.bridge)])
        #expect(cluster["n3"].hasCman)
    }

    @Test func neverStopsTheOnlyBridge() throws {
        let cluster = try afterFirstNode(.bridge, size: 3)
        _ = try cluster.driver().apply()
        cluster.bridges = ["n2"]
        #expect(try cluster.driver().rollBack("n2").seen.map(\.check) == [.bridgeSpared])
        cluster.bridges.append("n1")
        #expect(try cluster.driver().rollBack("n2").outcome == .rolledBack)
        #expect(cluster.bridges == ["n1"])
        #expect(try cluster.driver(passing: true).apply().outcome == .upgraded)
    }
}
