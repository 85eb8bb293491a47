import CmanTools
import TestSupport
import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// No node that joins or leaves makes a manager move the service db without its ledger.
@Suite struct FailbackTests {
    private static let refusal = DriverFinding(.stepFailed, "no room")

    /// db goes to Pacemaker once one node is upgraded, and its domain prefers `favourite`.
    private static func shop(
        _ method: UpgradePlan.Method = .cutover,
        size: Int = 3,
        preferring favourite: String,
        isCentral: Bool = false
    ) -> Shop {
        let shop = Shop(method, size: size)
        if method == .cutover { shop.cluster.plan.cman?.handovers[0].position = 1 }
        shop.cluster.placement.favourites["db"] = favourite
        shop.cluster.oldSide.hasCentralProcessing = isCentral
        let rule = FailbackRule(priorities: [favourite: 1], followsEveryEvent: isCentral)
        shop.cluster.editServices { if $0.group == "db" { $0.failback = rule } }
        return shop
    }

    private static let layouts = [(UpgradePlan.Method.cutover, 3), (.cutover, 4), (.bridge, 5)].flatMap {
        method,
        size in
        (1...size).map { (method, size, "n\($0)") }
    }

    @Test(.slow, arguments: layouts.sampled, [false, true])
    func aServiceEndsOnItsFavouriteWithEveryOrder(layout: (UpgradePlan.Method, Int, String), isCentral: Bool) throws {
        for rollsBack in [false, true] {
            let shop = Self.shop(layout.0, size: layout.1, preferring: layout.2, isCentral: isCentral)
            try #require(try shop.handOver().reason == .pointOfNoReturn)
            let outcome =
                try rollsBack ? shop.cluster.driver().rollBack(nil) : shop.cluster.driver(passing: true).apply()
            #expect(outcome.exitStatus == 0, "\(outcome.text)")
            shop.expectService(onNew: !rollsBack)
            guard !rollsBack else { continue }
            #expect(shop.owner?.node == layout.2)
            #expect(shop.cluster.placement.sticky.isEmpty)
            #expect(shop.cluster.placement.preferences.isEmpty)
        }
    }

    @Test func centralProcessingIsToldWhereAServiceMustStart() throws {
        let shop = Self.shop(preferring: "n1", isCentral: true)
        shop.cluster.plan.cman?.handovers[0].position = 2
        #expect(try shop.handOver().reason == .pointOfNoReturn)
        #expect(shop.cluster.journal.contains { $0.step == .carryService })
    }

    /// db depends on app, which has no data, and which a node that leaves or a failback moves.
    private static func dependentShop(app: String, db: String, favourite: String?) -> Shop {
        let shop = Shop(.cutover, size: 4)
        let cluster = shop.cluster
        cluster.plan.cman?.handovers[0].services.reverse()
        cluster.placement.favourites["app"] = favourite
        cluster.editServices {
            if $0.group == "db" { $0.prerequisite = "service:app" }
            guard $0.group == "app", let favourite else { return }
            $0.failback = FailbackRule(priorities: [favourite: 1], followsEveryEvent: false)
        }
        for (service, node) in [("service:app", app), ("service:db", db)] {
            _ = cluster.oldSide.make(.relocate(service: service, to: node), on: cluster[node])
        }
        return shop
    }

    @Test(.slow, arguments: 0..<16, [nil, "n1", "n2"])
    func aServiceKeepsItsOrdersWhenItsPrerequisiteMoves(places: Int, favourite: String?) throws {
        let shop = Self.dependentShop(app: "n\(places / 4 + 1)", db: "n\(places % 4 + 1)", favourite: favourite)
        let outcome = try shop.handOver()
        try #require(outcome.reason == .pointOfNoReturn, "\(outcome.text)")
        #expect(try shop.cluster.driver().rollBack(nil).outcome == .rolledBack)
        shop.expectService(onNew: false)
    }

    @Test(.slow, arguments: ["n1", "n3"]) func aDriverMayDieWhileAPrerequisiteMoves(db: String) throws {
        for life in (0...400).lazilySampled {
            let shop = Self.dependentShop(app: "n1", db: db, favourite: nil)
            shop.cluster.life = life
            _ = try? shop.cluster.driver().apply()
            guard shop.cluster.life < 0 else { return }
            shop.cluster.life = .max
            let outcome = try shop.cluster.driver().apply()
            #expect(outcome.exitStatus == 0, "\(life): \(outcome.text)")
            shop.expectService(onNew: false)
        }
        Issue.record("the run does not end")
    }

    @Test func aDependentThatHasFailedOverSinceTheGateIsStartedWhereItRan() throws {
        let shop = Self.dependentShop(app: "n1", db: "n2", favourite: nil)
        let cluster = shop.cluster
        let record = cluster.onEntry
        cluster.onEntry = { [unowned shop, unowned cluster] entry in
            record(entry)
            guard entry.step == .relocate, entry.state == .started else { return }
            _ = cluster.oldSide.make(.relocate(service: "service:db", to: "n3"), on: cluster["n3"])
            shop.records.ledgers[FileHost("n3", isNew: false)] = shop.acknowledged
        }
        #expect(try cluster.driver().apply().reason == .firstNode)
        #expect(shop.owner?.node == "n3")
        shop.expectService(onNew: false)
    }

    /// One node dies, or stops answering for a while, at each change between the dependent's stop and its start.
    @Test(.slow, arguments: ["n1", "n2", "n3", "n4"], [false, true])
    func noSingleFaultDuringADependentsPauseLosesAnOrder(victim: String, dies: Bool) throws {
        for moment in 0... {
            let shop = Self.dependentShop(app: "n1", db: "n3", favourite: nil)
            let cluster = shop.cluster
            var changes = 0
            cluster.onChange = { [unowned shop, unowned cluster] in
                shop.takeOrder()
                guard shop.owner == nil, changes <= moment else { return }
                changes += 1
                guard changes > moment else { return }
                if dies {
                    (cluster[victim].isOn, cluster[victim].active) = (false, [])
                } else {
                    cluster.interceptor = { node, _ in node.name == victim ? .failure(Self.refusal) : nil }
                }
            }
            _ = try cluster.driver().apply()
            guard changes > moment else { return #expect(moment > 2) }
            cluster.interceptor = { _, _ in nil }
            let outcome = try cluster.driver(fenced: dies ? victim : nil).apply()
            // Only the loss of the node with the files may keep the service down, and then the driver asks.
            let asks = outcome.seen.contains { $0.waiver?.finding == "last-copy-of-service:db" }
            #expect(shop.owner != nil || dies && victim == "n3" && asks, "\(moment): \(outcome.text)")
            shop.takeOrder()
            #expect(shop.losses == [], "\(moment)")
        }
    }

    @Test func aServiceWithoutDataIsLeftToItsManager() throws {
        let shop = Self.shop(preferring: "n2")
        shop.records.summary = LocalFileSummary(hasData: false)
        try #require(try shop.handOver().reason == .pointOfNoReturn)
        #expect(shop.owner?.node == "n2")
        #expect(try shop.cluster.driver().rollBack(nil).outcome == .rolledBack)
        #expect(!shop.cluster.journal.contains { $0.step == .carryService || $0.staying != nil })
    }

    /// With n2, Pacemaker's failback and the way off that node in a rollback are tried; with n1, rgmanager's.
    @Test(.slow, arguments: [("n2", false), ("n2", true), ("n1", true)])
    func aDriverMayDieAnywhere(favourite: String, inRollback: Bool) throws {
        for life in (0...400).lazilySampled {
            let shop = Self.shop(preferring: favourite)
            try #require(try shop.cluster.driver().apply().reason == .firstNode)
            if inRollback { try shop.handOver() }
            shop.cluster.life = life
            _ = try? inRollback ? shop.cluster.driver().rollBack(nil) : shop.cluster.driver().apply()
            guard shop.cluster.life < 0 else { return }
            shop.cluster.life = .max
            let rollsBack = inRollback || life.isMultiple(of: 3)
            let outcome = try shop.cluster.insist { try rollsBack ? $0.rollBack(nil) : $0.apply() }
            #expect(outcome.exitStatus == 0, "\(life): \(outcome.text)")
            shop.expectService(onNew: !rollsBack)
        }
        Issue.record("the run does not end")
    }

    @Test func aFailbackThatFailsLeavesTheServiceOnItsNode() throws {
        for failsToCopy in [false, true] {
            let shop = Self.shop(preferring: "n2")
            let receiver = FileHost("n2", isNew: true)
            shop.records.willCopy = { if failsToCopy, $0 == receiver, $1 { throw Self.refusal } }
            if !failsToCopy { shop.cluster.placement.faults[.init("db", on: "n2")] = .failedStart }
            let outcome = try shop.handOver()
            #expect(outcome.remedy?.contains("service:db runs on n1 again") == true, "\(outcome.text)")
            #expect(shop.owner?.node == "n1")
            shop.records.willCopy = { _, _ in }
            shop.cluster.placement.faults = [:]
            let repeated = try shop.cluster.driver().apply()
            #expect(repeated.reason == .pointOfNoReturn, "\(repeated.text)")
            #expect(shop.owner == receiver)
            shop.expectService(onNew: true)
        }
    }

    @Test func aNodeWhoseRgmanagerDoesNotStartKeepsNoServiceDown() throws {
        let shop = Self.shop(preferring: "n1")
        try #require(try shop.handOver().reason == .pointOfNoReturn)
        shop.cluster.interceptor = { node, request in
            guard node.name == "n1", case .change(.shell(.start([.rgmanager]))) = request else { return nil }
            return .failure(Self.refusal)
        }
        let outcome = try shop.cluster.driver().rollBack(nil)
        #expect(outcome.remedy?.contains("service:db runs on") == true, "\(outcome.text)")
        shop.expectService(onNew: false)
        shop.cluster.interceptor = { _, _ in nil }
        #expect(try shop.cluster.driver().rollBack(nil).outcome == .rolledBack)
        #expect(shop.owner?.node == "n1")
        shop.expectService(onNew: false)
    }

    @Test func aNodeThatRefusesTheStartKeepsNoServiceDown() throws {
        let shop = Self.shop(preferring: "n1")
        try #require(try shop.handOver().reason == .pointOfNoReturn)
        shop.cluster.interceptor = { node, request in
            guard node.name == "n1", case .change(.shell(.enable)) = request else { return nil }
            return .failure(Self.refusal)
        }
        #expect(try shop.cluster.driver().rollBack(nil).outcome == .rolledBack)
        shop.expectService(onNew: false)
    }

    /// The service web fails on a node, which closes the gate of every move.
    @Test(arguments: [false, true]) func anUnrelatedFailureSendsNoServiceBack(killsDriver: Bool) throws {
        let shop = Self.shop(preferring: "n2")
        let cluster = shop.cluster
        var hasArrived = false
        cluster.onChange = { [unowned shop, unowned cluster] in
            shop.takeOrder()
            guard !hasArrived, shop.owner == FileHost("n2", isNew: true) else { return }
            hasArrived = true
            cluster.placement.faults[.init("web", on: "n1")] = .failedStart
            _ = cluster.placement.place("web", among: ["n1"])
            if killsDriver { cluster.life = 0 }
        }
        _ = try? shop.handOver()
        cluster.life = .max
        _ = try cluster.driver().apply()
        #expect(shop.owner?.node == "n2")
        shop.expectService(onNew: true)
    }

    /// Each node but that of the service dies when the driver has stopped the service for a move.
    @Test(arguments: [("n2", "n3"), ("n2", "n2"), ("n3", "n2"), ("n3", "n3")])
    func aDeathDuringThePauseLosesNoOrder(favourite: String, victim: String) throws {
        let shop = Self.shop(size: 4, preferring: favourite)
        let cluster = shop.cluster
        cluster.onChange = { [unowned shop, unowned cluster] in
            shop.takeOrder()
            guard shop.owner == nil, UpgradeProgress(cluster.journal).cman.failover.openMove != nil else { return }
            cluster[victim].isOn = false
        }
        let outcome = try shop.handOver()
        try #require(!cluster[victim].isOn && shop.owner != nil, "\(outcome.text)")
        shop.expectService(onNew: true)
    }

    @Test func theDeathOfARelocationsReceiverKeepsNoServiceDown() throws {
        let shop = Shop(size: 3)
        let cluster = shop.cluster
        cluster.onChange = { [unowned shop, unowned cluster] in
            shop.takeOrder()
            if shop.owner == nil { cluster["n3"].isOn = false }
        }
        let failure = try cluster.driver().apply()
        #expect(failure.remedy?.contains("clusvcadm -e") != true, "\(failure.text)")
        cluster.onChange = { [unowned shop] in shop.takeOrder() }
        _ = try cluster.driver(fenced: "n3").apply()
        #expect(shop.owner != nil)
        #expect(shop.losses == [])
    }

    @Test func aRollbackCanGoOnWithoutAMoveThatFails() throws {
        let shop = Self.shop(preferring: "n2")
        try #require(try shop.handOver().reason == .pointOfNoReturn)
        shop.records.willCopy = { if $0.isNew && $1 { throw Self.refusal } }
        let waiver = CmanMethod.waiver(ofFailover: ModelRecords.service)
        #expect(try shop.cluster.driver().rollBack(nil).remedy?.contains(waiver.option) == true)
        shop.expectService(onNew: true)
        #expect(try shop.cluster.driver { $0.accepted = Waivers([waiver]) }.rollBack(nil).outcome == .rolledBack)
    }
}
