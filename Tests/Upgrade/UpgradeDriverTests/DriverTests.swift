import ModelClusters
import Testing

@testable import UpgradeDriver

/// Holds, gates and hooks, against the model.
@Suite struct DriverTests {
    @Test func itHoldsAfterTheFirstNodeAndBeforeThePointOfNoReturn() throws {
        let admin = Administrator(size: 5)
        #expect(admin.plan.order == ["node5", "node4", "node3", "node2", "node1"])
        #expect(try admin.apply(noWayBack: true).reason == .firstNode)
        for _ in 1...2 { #expect(try admin.apply().reason == .pointOfNoReturn) }
        #expect(admin.cluster.nodes.map(\.hasNewSystem) == [false, true, true, true, true])
        let outcome = try admin.complete()
        #expect(outcome.outcome == .finished && outcome.report.count == 10)
        #expect(
            Int(outcome.report[0].hooks) == 300 && outcome.report[0].interruption > 0
                && outcome.report[1].interruption == 0
        )
        admin.expectRestored(isUpgraded: true)
    }

    @Test func aRelayIsNeverHeldAtAnEvenSplit() throws {
        let admin = Administrator(size: 4)
        try admin.apply()
        admin.cluster.listener = { _ in admin.cluster.isPauseRequested = true }
        #expect(try admin.driver { $0.limit = 1 }.apply().reason == .paused)
        #expect(admin.cluster.nodes.count(where: \.hasNewSystem) == 3)
    }

    @Test(arguments: [Verdict.failed(["it would stop the database"]), .unknown([])])
    func theLastOldNodeStaysUnlessTheNewSchedulerAgrees(_ verdict: Verdict) throws {
        let admin = Administrator(size: 2)
        admin.cluster.scheduler = verdict
        let outcome = try admin.complete()
        #expect(outcome.gate == .pointOfNoReturn && outcome.exitStatus == 1)
        #expect(admin.cluster.nodes[0].active.contains(.pacemaker) && admin.cluster.settings.isEmpty)
        #expect(
            try admin.driver { ($0.passesPointOfNoReturn, $0.accepted) = (true, [.scheduler]) }.apply().outcome
                == .upgraded
        )
    }

    @Test func aServiceThatDoesNotMoveComesBack() throws {
        let admin = Administrator(size: 2)
        admin.cluster.isServicePortable = false
        let outcome = try admin.complete()
        #expect(
            outcome.gate == .stop && outcome.seen.map(\.kind) == [.driver(.notMoved)]
                && admin.cluster.serviceNode == "node1"
        )
        #expect(try admin.driver().rollBack(nil).outcome == .rolledBack)
        admin.expectRestored(isUpgraded: false)
    }

    @Test(arguments: [UpgradeStep.begin, .standby])
    func theSurvivorOfTwoNodesServesAgainAtOnce(after step: UpgradeStep) throws {
        let admin = Administrator(size: 2)
        var crash = 0.0
        admin.cluster.listener = { event in
            guard event.step == step, event.state == .done else { return }
            admin.cluster.nodes[0].isOn = false
            admin.cluster.nodes[0].active = []
            crash = admin.cluster.now
        }
        let outcome = try admin.apply()
        #expect(outcome.outcome == .failed && outcome.seen.contains { $0.node == "node1" }, "\(outcome.text)")
        #expect(admin.cluster.harm.isEmpty && admin.cluster.serviceNode == "node2")
        #expect(try #require(admin.cluster.journal.last).time - crash < 5)
    }

    @Test func aServiceThatNoOtherNodeMayRunIsNeverStopped() throws {
        let admin = Administrator(size: 2)
        admin.cluster.bans = ["node1"]
        let outcome = try admin.apply()
        #expect(
            outcome.gate == .leave && outcome.seen.map(\.kind) == [.driver(.notMoved)] && admin.cluster.journal.isEmpty
        )
        #expect(try admin.driver { $0.expendable = ["database"] }.apply().reason == .firstNode)
    }

    @Test func aRollbackThatCannotMoveTheServiceGivesItBack() throws {
        let admin = Administrator(size: 2)
        try admin.apply()
        admin.cluster.bans = ["node1"]
        #expect(try admin.driver().rollBack(nil).gate == .leave && admin.cluster.serviceNode == "node2")
        admin.cluster.bans = []
        // The ban now arrives after the last gate before the standby.
        admin.cluster.stepListener = { [unowned cluster = admin.cluster] step in
            guard step == .standby else { return }
            cluster.listener = { [unowned cluster] in if $0.event == .gate { cluster.bans = ["node1"] } }
        }
        #expect(try admin.driver().rollBack(nil).gate == .stop && admin.cluster.serviceNode == "node2")
    }

    @Test func noHookRunsOnANodeThatSomebodyHasBroughtBack() throws {
        let admin = Administrator()
        admin.cluster.hookFault = { _ in .failed("it failed") }
        try admin.apply()
        admin.cluster.nodes[2].active = [.corosync, .pacemaker]
        admin.cluster.hookFault = { _ in nil }
        #expect(try admin.apply().gate == .stop && admin.cluster.harm.isEmpty)
    }

    @Test func withoutAHookItWaitsAndBelievesOnlyBootAndRelease() throws {
        let admin = Administrator(.rolling)
        admin.cluster.hooks = []
        func confirm() throws -> DriverOutcome { try admin.driver { $0.isSystemDone = true }.apply() }
        #expect(try confirm().exitStatus == 3)
        #expect(try admin.apply().exitStatus == 3)
        #expect(try confirm().seen.map(\.kind) == [.driver(.wrongBoot)])
        admin.cluster.install(on: "node3", isNew: false)
        #expect(try confirm().seen.map(\.kind) == [.driver(.wrongRelease)])
        admin.cluster.install(on: "node3", isNew: true)
        #expect(try confirm().reason == .firstNode)
        // The flag does not speak for the next node.
        let next = try confirm()
        #expect(next.exitStatus == 3 && next.node == "node2" && admin.cluster.harm.isEmpty)
    }

    @Test func aFailedHookRunsAgainAndARunningOneIsLeftAlone() throws {
        let admin = Administrator()
        admin.cluster.hookFault = { _ in .failed("it failed") }
        #expect(try admin.apply().seen.map(\.kind) == [.driver(.hookFailed)])
        admin.cluster.hookFault = { _ in .running("it runs") }
        for _ in 1...2 { #expect(try admin.apply().seen.map(\.kind) == [.driver(.hookRunning)]) }
        #expect(try admin.driver().rollBack(nil).seen.map(\.kind) == [.driver(.hookRunning)])
        #expect(admin.cluster.hookRuns == [.upgradeSystem: 2])
    }

    @Test func anUnhealthyApplicationKeepsTheNodeIn() throws {
        let admin = Administrator()
        admin.cluster.hooks = [.healthy]
        admin.cluster.hookFault = { _ in .failed("replication lags") }
        #expect(try admin.apply().gate == .leave && admin.cluster.journal.isEmpty)
    }

    @Test func theApplicationIsAskedAgainAfterAProblem() throws {
        let admin = Administrator()
        admin.cluster.hooks = [.healthy, .upgradeSystem]
        // The first answer is slow, and meanwhile Pacemaker stops on another node for a moment. Then the application is
        // unhealthy.
        admin.cluster.hookFault = { _ in
            guard admin.cluster.hookRuns[.healthy] == 1 else { return .failed("replication lags") }
            admin.cluster.sleep(5)
            admin.cluster.nodes[1].active = [.corosync]
            return nil
        }
        admin.cluster.listener = { _ in admin.cluster.nodes[1].active = [.corosync, .pacemaker] }
        #expect(try admin.apply().gate == .leave && admin.cluster.journal.isEmpty)
    }

    @Test func theApplicationIsAskedAgainAtTheEndOfALongSettlingTime() throws {
        let admin = Administrator()
        admin.cluster.hooks = [.healthy, .upgradeSystem]
        // It is healthy before the node leaves and when it has returned, but not ten minutes later.
        admin.cluster.hookFault = {
            $0 == .healthy && admin.cluster.hookRuns[.healthy, default: 0] > 2 ? .failed("replication lags") : nil
        }
        #expect(try admin.driver { $0.settle = 600 }.apply().gate == .next)
    }

    @Test func aFileThatSomebodyHasChangedStopsEverything() throws {
        let admin = Administrator()
        try admin.apply()
        admin.cluster.nodes[0].digests[UpgradePlan.configurationPath] = "new"
        #expect(try admin.apply().seen.map(\.kind) == [.driver(.filesChanged)])
    }

    @Test func standbyAndFenceDelaysAreRestored() throws {
        var admin = Administrator()
        let base = CIBSetting.parameter(resource: "fence", name: "base")
        let limit = CIBSetting.parameter(resource: "fence", name: "max")
        let before = [limit: "30s", .standby(node: "node2"): "true"]
        admin.plan.fenceDelays = [CIBChange(base, "5s"), CIBChange(limit, nil)]
        admin.cluster.settings = before
        try admin.apply()
        #expect(admin.cluster.settings[base] == "5s" && admin.cluster.settings[limit] == nil)
        #expect(try admin.complete().outcome == .finished && admin.cluster.settings == before)
    }

    @Test func pastThePointOfNoReturnARollbackOnlyExplains() throws {
        let admin = Administrator()
        try admin.apply()
        #expect(try admin.apply(noWayBack: true).outcome == .upgraded)
        let entries = admin.cluster.journal.count
        let outcome = try admin.driver().rollBack(nil)
        #expect(
            outcome.gate == .pointOfNoReturn && outcome.text.contains("rollback.md#roll-back")
                && admin.cluster.journal.count == entries
        )
    }

    @Test func withoutANewPacemakerARollbackWorksAfterTheBypass() throws {
        var admin = Administrator()
        admin.plan.system = nil
        try admin.apply()
        #expect(try admin.apply().outcome == .upgraded)
        #expect(try admin.driver().rollBack(nil).outcome == .rolledBack)
        admin.expectRestored(isUpgraded: false)
    }

    @Test func aLastOldNodeThatHasCrashedIsUpgraded() throws {
        let admin = Administrator()
        for _ in 1...2 { try admin.apply() }
        admin.cluster.nodes[0].active = []
        #expect(try admin.apply().reason == .pointOfNoReturn)
        #expect(try admin.complete().outcome == .finished)
        admin.expectRestored(isUpgraded: true)
    }

    @Test func statusNeverAdvisesStartingANodeThatIsLockedOut() throws {
        let admin = Administrator(size: 2)
        try admin.apply()
        admin.cluster.nodes[1].isOn = false
        #expect(
            try admin.statusText().contains(
                "Next: fix these problems, then run `ringbridge upgrade apply"
            )
        )
        admin.cluster.nodes[1].isOn = true
        admin.cluster.nodes[0].active = [.corosync]
        let status = try admin.statusText()
        #expect(
            status.contains("The point of no return has passed, so node1") && !status.contains("start it"),
            "\(status)"
        )
        #expect(try admin.apply(noWayBack: true).outcome == .upgraded)
    }

    @Test func theLastOldNodeIsLockedOutWhileAnotherOneReturns() throws {
        let admin = Administrator(size: 2)
        admin.cluster.interruption = {
            if admin.cluster.journal.last?.step == .online { admin.cluster.nodes[0].active = [] }
        }
        let hold = try admin.apply()
        #expect(hold.reason == .pointOfNoReturn && hold.summary.contains("has passed"))
        admin.cluster.interruption = {}
        #expect(try admin.complete().outcome == .finished)
        admin.expectRestored(isUpgraded: true)
    }

    @Test func nobodyIsToldToStartOldNodesThatAreLockedOut() throws {
        let admin = Administrator(size: 5)
        for _ in 1...2 { _ = try admin.driver { $0.limit = 2 }.apply() }
        for index in admin.cluster.nodes.indices where !admin.cluster.nodes[index].hasNewSystem {
            admin.cluster.nodes[index].active = []
        }
        let texts = [try admin.statusText()]
        #expect(
            texts.contains { $0.contains("cannot rejoin") } && !texts.contains { $0.contains("start it") },
            "\(texts)"
        )
    }

    @Test(arguments: [true, false]) func aRollbackIsOfferedOnlyWhileItIsPossible(_ isLast: Bool) throws {
        var admin = Administrator(size: 2)
        if isLast { try admin.apply() }
        admin.cluster.hookFault = { $0 == .upgradeSystem ? .succeeded(HookOutput()) : nil }
        admin.plan.system?.needsReboot = false
        let outcome = try admin.apply(noWayBack: true)
        try #require(outcome.seen.map(\.kind) == [.driver(.wrongRelease)])
        #expect((outcome.seen[0].text + (outcome.remedy ?? "")).contains("roll") == !isLast)
    }

    @Test func aGateGivesItsRemedyOnlyWhenTheWaitIsNoLongerOrdinary() throws {
        let admin = Administrator(size: 2)
        admin.cluster.isServicePortable = false
        var waits: [DriverEvent] = []
        admin.cluster.listener = { if $0.event == .waiting, $0.gate == .stop { waits.append($0) } }
        _ = try admin.complete()
        try #require(waits.count == 2)
        #expect(
            waits[0].text == "waiting until the resources run on other nodes"
                && waits[0].seen?.map(\.kind) == [.driver(.notMoved)]
        )
        #expect(waits[1].text.contains("database") && waits[1].time - waits[0].time >= 14)
    }

    @Test func allowStopTakesGroupsAndRefusesUnknownNames() throws {
        let admin = Administrator(size: 2)
        admin.cluster.bans = ["node1"]
        #expect(try admin.driver { $0.expendable = ["databse"] }.apply().exitStatus == 2)
        #expect(!admin.cluster.nodes.contains { $0.isLocked })
        #expect(try admin.driver { $0.expendable = ["shop"] }.apply().reason == .firstNode)
    }

    @Test func aFullDiskKeepsTheNextNodeIn() throws {
        let admin = Administrator()
        try admin.apply()
        admin.cluster.interceptor = { node, request, reply in
            guard case .query(.readStorage) = request, node == "node3" else { return reply }
            return .storage(NodeStorage(freeMiB: ["/var": 0], hasCurrentCIB: true))
        }
        #expect(try admin.apply().seen.map(\.kind) == [.driver(.storage)] && admin.cluster.settings.isEmpty)
    }

    @Test func aStandbyThatAnotherCIBBringsBackIsNoSuccess() throws {
        let admin = Administrator(size: 2)
        admin.cluster.stepListener = { if $0 == .settle { admin.cluster.settings[.standby(node: "node2")] = "on" } }
        #expect(try admin.apply().seen.map(\.check) == [.standbyEnded])
        admin.cluster.stepListener = { _ in }
        #expect(try admin.apply().reason == .firstNode && admin.cluster.settings.isEmpty)
    }

    @Test func nodesThatHadCorosync2CanRestartAtTheEnd() throws {
        let admin = Administrator()
        admin.editReports { if $0.system.release == "linux-1" { $0.system.corosync = "2.4.6" } }
        #expect(try admin.complete().outcome == .finished)
    }

    @Test func itWorksOnlyOnTheNodeThatIsNamed() throws {
        let admin = Administrator()
        #expect(try admin.driver { $0.node = "node1" }.apply().exitStatus == 2 && admin.cluster.journal.isEmpty)
        for _ in 1...2 { #expect(try admin.driver { $0.node = "node3" }.apply().outcome == .held) }
        #expect(admin.cluster.nodes.map(\.hasNewSystem) == [false, false, true])
    }

    @Test(arguments: [false, true]) func aCorosyncThatWouldRefuseTheRingIsNotStarted(isUnencrypted: Bool) throws {
        var admin = Administrator(.rolling)
        admin.plan.isUnencrypted = isUnencrypted
        admin.editReports { if $0.system.release == "linux-2" { $0.system.corosyncFeatures = ["enforce_encryption"] } }
        #expect(try admin.apply().seen.map(\.check) == (isUnencrypted ? [.prerequisites] : []))
    }
}
