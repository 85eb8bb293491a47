import Testing

@testable import ModelClusters
@testable import UpgradeDriver

@Suite struct RecordGateTests {
    private let cluster = TwoSidedCluster(.cutover, size: 2)
    private let records = ModelRecords()
    private let all = Set(TwoSidedCluster.services)

    init() {
        cluster.plan.missingSafeguards = []
        cluster.savedSystems = records
    }

    @Test func aNodeWithoutARecordLeavesOnlyWithAWaiver() throws {
        records.failing = ["n1": "tar has failed"]
        let outcome = try cluster.driver().apply()
        #expect(outcome.gate == .leave && cluster.nodes[0].hasCman)
        let waiver = try #require(outcome.seen.first?.waiver)
        #expect(try cluster.driver { $0.accepted = Waivers([waiver]) }.apply().reason == .firstNode)
    }

    @Test func allLacksAreNamedBeforeTheNodeJoinsAndBeforeAServiceStops() throws {
        records.missing = ["one", "two"]
        #expect(try cluster.driver().apply().seen.count { $0.check == .prepared } == 2)
        #expect(!cluster.nodes[0].units.contains(.corosync))
        records.missing = []
        try #require(try cluster.driver().apply().reason == .firstNode)
        records.missing = ["three"]
        #expect(try cluster.driver().apply().gate == .handover && cluster.active(onNew: false) == all)
    }

    @Test func theAdministratorIsToldTheCommandsAndTheFilesThatRemain() throws {
        records.missing = ["a gid"]
        #expect(try cluster.driver().apply().text.contains("a gid: run `groupmod -g 25 named`"))
        records.missing = []
        for _ in 0..<2 { _ = try cluster.driver(passing: true).apply() }
        #expect(try cluster.driver().finish(restarts: false).text.contains("not restored: /etc/cron.d/db."))
    }

    @Test(arguments: [false, true]) func finishEndsOnlyOnceNoSecretsAreLeftOnTheNodes(isWaived: Bool) throws {
        for _ in 0..<2 { _ = try cluster.driver(passing: true).apply() }
        #expect(records.collected == [])
        records.uncollectable = ["n2": "no room"]
        let failure = try cluster.driver().finish(restarts: false)
        #expect(failure.outcome == .failed)
        let waiver = try #require(failure.seen.first?.waiver)
        if !isWaived { records.uncollectable = [:] }
        let driver = cluster.driver { $0.accepted = Waivers(isWaived ? [waiver] : []) }
        #expect(try driver.finish(restarts: false).exitStatus == 0)
        #expect(Set(records.collected) == (isWaived ? ["n1"] : ["n1", "n2"]))
    }

    @Test func aServiceStopsOnlyOnceItsFilesAreUpToDate() throws {
        try #require(try cluster.driver().apply().reason == .firstNode)
        records.calls = []
        records.canUpdate = false
        #expect(try cluster.driver().apply().outcome == .failed && records.calls == ["take n2", "update n1"])
        #expect(!cluster.journal.contains { $0.step == .disableService } && cluster.active(onNew: false) == all)
        records.canUpdate = true
        #expect(try cluster.driver().apply().reason == .pointOfNoReturn)
    }

    @Test func anUpdatedFileGetsAnotherTestStart() throws {
        try #require(try cluster.driver().apply().reason == .firstNode)
        records.calls = []
        records.update.written = ["/etc/my.cnf"]
        cluster.interceptor = { [records] _, request in
            guard case .query(.testStart) = request, records.calls.contains("update n1") else { return nil }
            return .testStart(.init(.failed, "my.cnf has an unknown variable"))
        }
        let outcome = try cluster.driver().apply()
        #expect(outcome.seen.first?.check == .testStart, "\(outcome.text)")
        #expect(!cluster.journal.contains { $0.step == .disableService } && cluster.active(onNew: false) == all)
        cluster.interceptor = { _, _ in nil }
        #expect(try cluster.driver().apply().reason == .pointOfNoReturn)
    }

    @Test func aFencedNodeIsNotAsked() throws {
        try #require(try cluster.driver().apply().reason == .firstNode)
        cluster.nodes[1].isOn = false
        cluster.nodes[1].active = []
        records.calls = []
        _ = try cluster.driver(passing: true, fenced: "n2").apply()
        #expect(cluster.active(onNew: true) == all && !records.calls.contains("take n2"))
    }

    @Test func anEarlierPlanNeedsNoRecord() throws {
        cluster.plan.missingSafeguards = [.records]
        for _ in 0..<2 { _ = try cluster.driver().apply() }
        #expect(cluster.active(onNew: true) == all && records.calls.isEmpty)
    }

    @Test func everyPromptNamesThePreparation() throws {
        cluster.hooks = []
        let driver = cluster.driver()
        for node in cluster.plan.nodes {
            let text = driver.waitingOutcome(for: .upgradeSystem, node: node).remedy ?? ""
            #expect(text.contains("/plan/systems/\(node.name)"))
        }
    }
}
