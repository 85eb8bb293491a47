import TestSupport
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// Wherever the service db runs, its ledger has every order that it has acknowledged.
@Suite struct FileMoveTests {
    private static let refusal = DriverFinding(.stepFailed, "no room")

    @Test(arguments: [(UpgradePlan.Method.cutover, 2), (.cutover, 4), (.bridge, 3), (.bridge, 5)])
    func aHandoverAndItsRollbackLoseNoOrder(method: UpgradePlan.Method, size: Int) throws {
        let shop = Shop(method, size: size)
        try #require(try shop.handOver().reason == .pointOfNoReturn)
        shop.expectService(onNew: true)
        let idle = shop.cluster.nodes.filter { $0.name != shop.owner?.node }
        #expect(idle.allSatisfy { shop.records.resting.contains(FileHost($0.name, isNew: $0.isNew)) })
        #expect(try shop.cluster.driver().rollBack(nil).outcome == .rolledBack)
        shop.expectService(onNew: false)
    }

    @Test(.slow, arguments: [false, true]) func aRelocationSurvivesAKillAnywhere(rollsBack: Bool) throws {
        for life in 0... {
            let shop = Shop(size: 3)
            shop.cluster.life = life
            _ = try? shop.cluster.driver().apply()
            let hasLeft = shop.cluster.journal.contains { $0.step == .stop }
            shop.cluster.life = .max
            let outcome = try shop.cluster.insist { try rollsBack ? $0.rollBack(nil) : $0.apply() }
            #expect(outcome.exitStatus == 0, "\(life): \(outcome.text)")
            shop.expectService(onNew: false)
            if hasLeft { return #expect(shop.cluster.journal.contains { $0.step == .carryService }) }
        }
    }

    @Test(.slow, arguments: [false, true]) func aDriverMayDieAnywhere(inRollback: Bool) throws {
        for life in (0...200).lazilySampled {
            let shop = Shop(size: 3)
            try #require(try shop.cluster.driver().apply().reason == .firstNode)
            if inRollback { try shop.handOver() }
            shop.cluster.life = life
            _ = try? inRollback ? shop.cluster.driver().rollBack(nil) : shop.cluster.driver().apply()
            guard shop.cluster.life < 0 else { return }
            shop.cluster.life = .max
            let rollsBack = inRollback || life.isMultiple(of: 2)
            _ = try shop.cluster.insist { try rollsBack ? $0.rollBack(nil) : $0.apply() }
            shop.expectService(onNew: !rollsBack)
        }
        Issue.record("the run does not end")
    }

    @Test(arguments: [2, 4]) func aFailedLastCopySendsTheServiceBackOnce(size: Int) throws {
        let shop = Shop(size: size)
        shop.records.willCopy = { if $0.isNew && $1 { throw Self.refusal } }
        let outcome = try shop.handOver()
        #expect(outcome.text.contains("no room"))
        #expect(!shop.cluster.journal.contains { $0.step == .startService })
        #expect(shop.cluster.journal.count { $0.step == .disableService && $0.state == .done } == 1)
        shop.expectService(onNew: false)

        shop.records.willCopy = { if !$0.isNew && $1 { throw Self.refusal } }
        try #require(try shop.handOver().reason == .pointOfNoReturn)
        #expect(try shop.cluster.driver().rollBack(nil).remedy?.hasPrefix("Pacemaker has") == true)
        shop.expectService(onNew: true)

        shop.records.willCopy = { _, _ in }
        #expect(try shop.cluster.driver().rollBack(nil).outcome == .rolledBack)
        shop.expectService(onNew: false)
    }

    @Test func aRelocationWhoseCopyFailsEndsOnTheGiver() throws {
        let shop = Shop(size: 3)
        shop.records.willCopy = { _, isLast in if isLast { throw Self.refusal } }
        #expect(try shop.cluster.driver().apply().remedy?.contains("service:db runs on n1 again") == true)
        shop.expectService(onNew: false)
        shop.records.willCopy = { _, _ in }
        #expect(try shop.cluster.driver().apply().reason == .firstNode)
        shop.expectService(onNew: false)
    }

    @Test func aFailedCopyAheadStopsNothing() throws {
        let shop = Shop()
        try #require(try shop.cluster.driver().apply().reason == .firstNode)
        shop.records.willCopy = { _, _ in throw Self.refusal }
        let waiver = try #require(try shop.handOver().seen.first?.waiver)
        #expect(!shop.cluster.journal.contains { $0.step == .disableService })
        #expect(try shop.cluster.driver { $0.accepted = Waivers([waiver]) }.apply().reason == .pointOfNoReturn)
    }

    @Test(arguments: [false, true]) func filesThatCannotMoveStopNothingUntilTheyMayStay(areTemporary: Bool) throws {
        let shop = Shop(size: 3)
        let tree = CommonTree("/opt/shop", of: ModelRecords.service, others: ["service:web"])
        shop.records.summary?.temporary = areTemporary ? ["/tmp/db"] : []
        shop.records.summary?.commonTrees = areTemporary ? [] : [tree]
        shop.records.willCopy = { [unowned records = shop.records] _, _ in
            guard areTemporary || tree.staysBehind(accordingTo: records.accepted) else {
                throw DisputedFiles(["/opt/shop/job"], in: tree)
            }
        }
        let waiver = try #require(try shop.handOver().seen.first?.waiver)
        #expect(waiver == .leaving(areTemporary ? "/tmp" : tree.path, by: ModelRecords.service))
        #expect(!shop.cluster.journal.contains { $0.step == .restService })
        shop.cluster.plan.accepted = Waivers([waiver])
        #expect(try shop.handOver().reason == .pointOfNoReturn)
        #expect(UpgradeProgress(shop.cluster.journal).waivers.contains { $0.waiver == waiver && $0.finding != nil })
        shop.cluster.plan.accepted = []
        #expect(try shop.cluster.driver().rollBack(nil).seen.first?.waiver == waiver)
        shop.expectService(onNew: true)
    }

    @Test(arguments: [2, 4]) func nothingComesBackFromAFailedStart(size: Int) throws {
        let shop = Shop(size: size)
        try #require(try shop.cluster.driver().apply().reason == .firstNode)
        shop.records.calls = []
        shop.cluster.failsToStart = ["db"]
        #expect(try shop.handOver().outcome == .failed)
        #expect(!shop.records.calls.contains { $0.hasPrefix("copy n1") })
        shop.expectService(onNew: false)
        shop.cluster.failsToStart = []
        try shop.handOver()
        shop.expectService(onNew: true)
    }

    @Test func aServiceOfOneNodeKeepsItsOrdersAcrossBothSystems() throws {
        let shop = Shop(onlyOn: "n1")
        try #require(try shop.handOver().reason == .pointOfNoReturn)
        shop.expectService(onNew: true)
        #expect(try shop.cluster.driver().rollBack(nil).outcome == .rolledBack)
        shop.expectService(onNew: false)
    }

    @Test func aFencedGiversLastCopyIsOfferedWithItsAge() throws {
        let shop = Shop()
        try #require(try shop.cluster.driver().apply().reason == .firstNode)
        shop.cluster.nodes[1].isOn = false
        shop.cluster.nodes[1].active = []
        shop.cluster.now += 600
        shop.cluster.onEntry = { _ in }
        let offer = try shop.cluster.driver(passing: true, fenced: "n2").apply()
        #expect(offer.text.contains("10 minutes ago"), "\(offer.text)")
        #expect(shop.owner == nil)
        let waiver = try #require(offer.seen.first?.waiver)
        _ = try shop.cluster.driver(passing: true) { $0.accepted = Waivers([waiver]) }.apply()
        #expect(shop.owner == FileHost("n1", isNew: true))
    }

    @Test func aFencedGiversDisputedFilesNeedAChoiceToo() throws {
        let shop = Shop()
        try #require(try shop.cluster.driver().apply().reason == .firstNode)
        let tree = CommonTree("/opt/shop", of: ModelRecords.service, others: ["service:web"])
        shop.records.willCopy = { [unowned records = shop.records] _, _ in
            guard tree.staysBehind(accordingTo: records.accepted) else {
                throw DisputedFiles(["/opt/shop/a"], in: tree)
            }
        }
        (shop.cluster.nodes[1].isOn, shop.cluster.nodes[1].active) = (false, [])
        var waivers = [try #require(try shop.cluster.driver(passing: true, fenced: "n2").apply().seen.first?.waiver)]
        let dispute = try shop.cluster.driver(passing: true) { $0.accepted = Waivers(waivers) }.apply()
        #expect(shop.owner == nil)
        waivers.append(try #require(dispute.seen.first?.waiver))
        #expect(waivers.last == .leaving(tree.path, by: ModelRecords.service))
        _ = try shop.cluster.driver(passing: true) { $0.accepted = Waivers(waivers) }.apply()
        #expect(shop.owner == FileHost("n1", isNew: true))
    }

    @Test func anOlderRecordDoesNotReplaceWhatTheNewSideHasHandedBack() throws {
        let shop = Shop()
        try #require(try shop.handOver().reason == .pointOfNoReturn)
        shop.cluster.now += 600
        shop.cluster.onEntry = { [unowned cluster = shop.cluster] entry in
            if entry.step == .verifyService, entry.stage == 0, entry.state == .done { cluster.life = 0 }
        }
        _ = try? shop.cluster.driver().rollBack(nil)
        shop.cluster.life = .max
        shop.expectService(onNew: false)
        let (new, handedBack) = (FileHost("n1", isNew: true), shop.records.ledgers[FileHost("n1", isNew: true)] ?? [])
        try #require(handedBack.count > shop.records.recorded.count)
        (shop.cluster.nodes[1].isOn, shop.cluster.nodes[1].active) = (false, [])
        let offer = try shop.cluster.driver(passing: true, fenced: "n2").apply()
        let waiver = try #require(offer.seen.first?.waiver, "\(offer.text)")
        _ = try shop.cluster.driver(passing: true) { $0.accepted = Waivers([waiver]) }.apply()
        #expect(shop.owner == new)
        #expect(shop.records.ledgers[new]?.starts(with: handedBack) == true)
    }

    @Test func aGiverThatDiesAfterItsLastCopyCostsNothing() throws {
        let shop = Shop()
        try #require(try shop.cluster.driver().apply().reason == .firstNode)
        shop.cluster.onEntry = { [unowned cluster = shop.cluster] entry in
            if entry.step == .copyFiles, entry.state == .done { cluster.nodes[1].isOn = false }
        }
        _ = try shop.cluster.driver().apply()
        try #require(shop.owner == nil)
        _ = try shop.cluster.driver(passing: true, fenced: "n2").apply()
        shop.expectService(onNew: true)
    }

    @Test func aServiceWithoutDataAsksNoNodeAboutItsFilesWhileItIsStopped() throws {
        let shop = Shop()
        shop.records.summary = LocalFileSummary(hasData: false)
        var calls: [Int] = []
        shop.cluster.onEntry = { [records = shop.records] entry in
            guard entry.stage == 0, [.disableService, .startService, .stopService, .enableService].contains(entry.step)
            else { return }
            calls.append(records.calls.count)
        }
        try shop.handOver()
        _ = try shop.cluster.driver().rollBack(nil)
        try #require(calls.count == 8)
        #expect(calls[0] == calls[3])
        #expect(calls[4] == calls[7])
    }

    @Test func aMoveBetweenUpgradedNodesServesOnlyItsTarget() throws {
        let shop = Shop(size: 3)
        for _ in 0..<2 { _ = try shop.cluster.driver(passing: true).apply() }
        let driver = shop.cluster.driver()
        let state = try #require(driver.method as? CmanMethod).state
        let services = state.cman.services
        shop.cluster.onEntry = { _ in }
        shop.records.calls = []
        let actions =
            state.copyingFilesAhead(of: services, from: "n1", to: "n3")
            + state.copyingFiles(of: services, from: "n1", to: "n3") + state.settlingFiles(of: services, on: "n3")
        try driver.run([Step(.remember, actions: actions, completedBy: [])])
        #expect(shop.records.calls == ["copy ahead n1 n3", "copy n1 n3", "rest n1", "rest n2"])
    }
}
