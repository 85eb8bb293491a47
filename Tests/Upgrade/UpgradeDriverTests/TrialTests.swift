import Applications
import Reporting
import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// Patch runs of two nodes, in which node2 has the service and is the last to be updated.
@Suite struct TrialTests {
    private static let followers: [ApplicationKind?] = [nil, .pgsqlms, .drbd]
    private static let delay = CIBSetting.parameter(resource: "fence-node2", name: "pcmk_delay_base")

    /// Calls `action` once, when the trial has begun.
    private func inTrial(of admin: Administrator, _ action: @escaping () -> Void) {
        admin.cluster.listener = { event in
            guard event.event == .waiting, event.text.contains("have run without a failure") else { return }
            admin.cluster.listener = { _ in }
            action()
        }
    }

    @Test(arguments: followers) func theServiceFailsOverWithoutTheDriver(_ kind: ApplicationKind?) throws {
        let admin = Administrator.patching(replicating: kind)
        var hosts: [String?] = []
        inTrial(of: admin) {
            hosts.append(admin.cluster.serviceNode)
            admin.cluster.nodes[0].isOn = false
            hosts.append(admin.cluster.serviceNode)
        }
        let outcome = try admin.apply()
        #expect(hosts == ["node1", "node2"] && admin.cluster.harm.isEmpty, "\(admin.cluster.harm)")
        #expect(outcome.exitStatus == 1 && outcome.seen.map(\.check) == [.lostNode], "\(outcome.text)")
        #expect(admin.cluster.settings == [.standby(node: "node1"): "on"] && admin.cluster.update.nodes == ["node1"])
    }

    @Test(arguments: followers) func aHarmlessRunHasOneMoveAndOneTrial(_ kind: ApplicationKind?) throws {
        let admin = Administrator.patching(replicating: kind)
        admin.cluster.operations.monitorInterval = 100
        #expect(try admin.apply().outcome == .finished && admin.cluster.hosts == ["node1"])
        func time(_ step: UpgradeStep) throws -> Double {
            try #require(admin.cluster.journal.last { $0.step == step }).time
        }
        #expect(try time(.trial) - time(.begin) > 100 && time(.stop) - time(.trial) < 20)
        #expect(admin.cluster.settings.isEmpty)
    }

    @Test func aCopyThatItsAgentRefusesIsPromotedOnlyWithConsent() throws {
        let admin = Administrator.patching(replicating: .pgsqlms)
        admin.cluster.stepListener = { step in
            guard step == .follow, admin.cluster.serviceNode == "node1" else { return }
            admin.cluster.nodes[0].isOn = false
            admin.cluster.bans = ["node2"]
        }
        #expect(try admin.apply().seen.last?.text.hasSuffix("--accept primary:database@node2") == true)
        #expect(admin.cluster.forcedCopies.isEmpty)
        _ = try admin.driver { $0.accepted = [.primaryRuns] }.apply()
        #expect(admin.cluster.forcedCopies == ["node2"])
    }

    @Test(arguments: [false, true], [false, true])
    func aBusyNodeStillWinsTheFenceRace(isBusy: Bool, isInMaintenance: Bool) throws {
        let admin = Administrator.patching(replicating: .pgsqlms)
        #expect(try admin.driver().dryRun().text.contains("`apply` fences it"))
        var fences: [String] = []
        admin.editReports { report in
            guard !admin.cluster.nodes[0].isOn else { return }
            report.editPacemaker { $0.nodes[0].state = .unclean }
            report.editPacemaker { $0.isInMaintenance = isInMaintenance }
            report.pendingActions = isBusy ? [PendingAction(.demoting, "database", on: "node2")] : []
        }
        let editor = admin.cluster.interceptor
        admin.cluster.interceptor = { node, request, reply in
            guard case .change(.hastenFencing(let target)) = request else { return editor(node, request, reply) }
            fences.append("\(target) by \(node)")
            return .failure(DriverFinding(.stepFailed, "No fence device"))
        }
        var warnings = 0
        inTrial(of: admin) {
            admin.cluster.nodes[0].isOn = false
            admin.cluster.listener = { if $0.text.contains("No fence device") { warnings += 1 } }
        }
        #expect(try admin.apply().exitStatus == 1)
        #expect(fences == (isBusy && !isInMaintenance ? ["node1 by node2"] : []) && warnings == fences.count)
    }

    @Test func aNodeThatWasOnlyStoppedIsNotReportedAsLost() {
        var pacemaker = PacemakerState()
        let states: [PacemakerState.NodeState] = [.unclean, .offline, .offline, .offline, .online]
        pacemaker.nodes = states.indices.map { .init(id: nil, name: "node\($0 + 1)", state: states[$0]) }
        var report = NodeReport()
        report.observed.pacemaker = .running(pacemaker)
        report.clock = 1000
        report.fencings = ["node2": 995, "node3": 100, "node5": 990]
        #expect(report.lostNodes == ["node1", "node2"])
    }

    @Test func aCopyThatDoesNotFollowEndsTheRun() throws {
        let admin = Administrator.patching(replicating: .pgsqlms)
        admin.cluster.stepListener = { step in
            if step == .follow, admin.cluster.serviceNode == "node1" { admin.cluster.replication?.broken = ["node2"] }
        }
        let outcome = try admin.apply()
        #expect(outcome.gate == .trial && admin.cluster.update.nodes == ["node1"], "\(outcome.text)")
    }

    @Test func aBanThatHoldsThePrimaryAwayIsRemovedByTheRetreat() throws {
        let admin = Administrator.patching(replicating: .pgsqlms)
        admin.cluster.home = "node2"
        var hosts: [String?] = []
        inTrial(of: admin) {
            admin.cluster.nodes[0].isOn = false
            hosts.append(admin.cluster.serviceNode)
        }
        #expect(try admin.apply().exitStatus == 1 && hosts == [nil] && admin.cluster.serviceNode == "node2")
    }

    @Test(arguments: [ApplicationKind.pgsql, .sapHANA, .other]) func planNamesACopyThatSitsOut(_ kind: ApplicationKind)
    {
        var admin = Administrator.patching(replicating: kind)
        #expect(admin.plan.findingsOnTrial.map { $0.summary.contains("waits in standby") } == [true])
        admin.plan.accepted = [.follow]
        #expect(admin.plan.findingsOnTrial.isEmpty == (kind == .other))
    }

    @Test(arguments: [false, true]) func aFragileCopyStaysStoppedAndItsRetreatCanBeAbandoned(finishes: Bool) throws {
        let admin = Administrator.patching(replicating: .other)
        admin.cluster.update.defect = .keepsRestarting(after: 9)
        let ban = CIBSetting.location(resource: "database", node: "node2", role: nil)
        let outcome = try admin.apply()
        #expect(outcome.seen.last?.check == .follow && outcome.text.contains("--abandon-retreat"), "\(outcome.text)")
        #expect(try admin.driver().finish(restarts: false).text.contains("--abandon-retreat"))
        #expect(try admin.driver { $0.abandonsRetreat = true }.apply().reason == .retreatAbandoned)
        #expect(admin.cluster.settings[ban] == "-INFINITY")
        admin.cluster.update = ModelUpdate()
        let end = try finishes ? admin.driver().finish(restarts: false) : admin.apply()
        #expect(end.outcome == .finished && admin.cluster.harm.isEmpty, "\(end.text)")
        #expect((admin.cluster.settings[ban] != nil) == finishes && end.text.contains("stay protected") == finishes)
    }

    @Test(arguments: [false, true]) func theFenceDelaysLastUntilTheTrialHasEnded(isHarmful: Bool) throws {
        var admin = Administrator.patching()
        admin.plan.fenceDelays = [CIBChange(Self.delay, "5s")]
        admin.cluster.settings[Self.delay] = "0"
        admin.cluster.update.defect = isHarmful ? .dies(after: 9) : nil
        var delays: [String?] = []
        inTrial(of: admin) { delays.append(admin.cluster.settings[Self.delay]) }
        admin.cluster.hookOutput = { _, _ in
            delays.append(admin.cluster.settings[Self.delay])
            return "ringbridge-reboot no"
        }
        try admin.apply()
        #expect(delays == (isHarmful ? ["5s", "5s"] : ["5s", "5s", "0"]))
        if isHarmful {
            #expect(try admin.statusText().contains("The fence delays favour"))
            #expect(try admin.driver().rollBack(nil).outcome == .rolledBack)
        }
        #expect(admin.cluster.settings == [Self.delay: "0"])
    }

    @Test func aFenceBetweenTwoRunsNeedsTheAdministratorsWord() throws {
        let admin = Administrator.patching(replicating: .pgsqlms)
        #expect(try admin.driver { $0.limit = 1 }.apply().outcome == .held)
        admin.cluster.sleep(240)
        admin.cluster.fencings["node1"] = admin.cluster.now
        admin.cluster.sleep(60)
        #expect(try admin.statusText().contains("--accept lost-node"))
        for _ in 1...2 {
            let outcome = try admin.apply()
            #expect(outcome.text.contains(/node1: was fenced at second \d+, 4 min \d+ s after its update/))
            #expect(outcome.exitStatus == 1 && admin.cluster.update.nodes == ["node1"], "\(outcome.text)")
            // The history may be gone by the next run.
            admin.cluster.fencings = [:]
        }
        #expect(try admin.driver { $0.accepted = [.lostNode] }.apply().outcome == .finished)
        #expect(admin.cluster.settings.isEmpty)
    }

    @Test func aFencedPrimaryThatBootsWithoutItsStackIsNamedEachTime() throws {
        let admin = Administrator.patching(replicating: .pgsqlms)
        admin.cluster.stepListener = { step in
            guard step == .stop, admin.cluster.currentStep?.node == "node2" else { return }
            admin.cluster.nodes[0].active = []
            admin.cluster.fencings["node1"] = admin.cluster.now + 0.1
        }
        for _ in 1...2 {
            let text = try admin.apply().text
            #expect(text.contains("was fenced") && text.contains("has no primary"), "\(text)")
            #expect(text.ranges(of: "node1: corosync does not run on this node: start it").count == 1, "\(text)")
        }
    }

    @Test func aRebootBeforeTheNodeHasJoinedIsALoss() throws {
        let admin = Administrator.patching()
        admin.cluster.listener = { event in
            guard event.step == .startPacemaker, event.state == .done else { return }
            admin.cluster.nodes[0].boots += 1
        }
        let outcome = try admin.apply()
        #expect(outcome.exitStatus == 1 && outcome.text.contains("node1: was found rebooted"), "\(outcome.text)")
        admin.cluster.listener = { _ in }
        #expect(try admin.apply().exitStatus == 1 && admin.cluster.update.nodes == ["node1"])
    }

    @Test func aRebootBetweenTwoRunsIsNoLoss() throws {
        let admin = Administrator.patching()
        try _ = admin.driver { $0.limit = 1 }.apply()
        admin.cluster.nodes[0].boots += 1
        #expect(try admin.apply().outcome == .finished)
    }

    @Test(arguments: [UpgradeStep.online, .enable, .settle, .switchover, .follow, .trial, .standby], [false, true])
    func aLossAtAnyStepKeepsTheLastNodeUnchanged(_ step: UpgradeStep, finishes: Bool) throws {
        let admin = Administrator.patching(replicating: .pgsqlms)
        admin.cluster.stepListener = { current in
            let node = admin.cluster.currentStep?.node
            guard current == step, (node == "node1") == [.online, .enable, .settle].contains(step) else { return }
            admin.cluster.stepListener = { _ in }
            admin.cluster.nodes[0].isOn = false
            admin.cluster.fencings["node1"] = admin.cluster.now + 0.1
        }
        let outcome = try admin.apply()
        #expect(outcome.text.contains("was fenced") && !outcome.text.contains("is off"), "\(outcome.text)")
        #expect(admin.cluster.serviceNode == "node2" && admin.cluster.now < 200, "\(outcome.text)")
        admin.cluster.nodes[0].isOn = true
        #expect(try admin.apply().exitStatus == 1 && admin.cluster.update.nodes == ["node1"])
        let end =
            try finishes ? admin.driver().finish(restarts: false) : admin.driver { $0.accepted = [.lostNode] }.apply()
        #expect(end.outcome == .finished && admin.cluster.update.nodes.count == (finishes ? 1 : 2), "\(end.text)")
    }

    /// The agent's ban stands for a promotion on node2 that takes 20 s.
    @Test func aFailoverToAThirdCopyIsLeftToEnd() throws {
        let admin = Administrator.patching(size: 3, replicating: .pgsqlms)
        var promotedAt: Double?
        admin.cluster.stepListener = { step in
            guard step == .follow, promotedAt == nil, admin.cluster.serviceNode == "node1" else { return }
            promotedAt = admin.cluster.now + 20
            admin.cluster.bans = ["node2"]
            admin.cluster.nodes[0].isOn = false
            admin.cluster.fencings["node1"] = admin.cluster.now + 0.1
        }
        admin.editReports { report in
            guard let promotedAt else { return }
            if admin.cluster.now >= promotedAt { admin.cluster.bans = [] }
            if admin.cluster.serviceNode == nil { report.editPacemaker { $0.isIdle = false } }
        }
        var lines: [String] = []
        admin.cluster.listener = { lines.append($0.text) }
        let outcome = try admin.apply()
        #expect(lines.contains("waiting until Pacemaker has failed over"))
        #expect(admin.cluster.hosts.starts(with: ["node1", "node2"]), "\(admin.cluster.hosts) \(outcome.text)")
        #expect(outcome.exitStatus == 1 && admin.cluster.harm.isEmpty, "\(admin.cluster.harm)")
    }

    @Test func aFailureDuringAHookIsNotWaitedOut() throws {
        let admin = Administrator.patching(size: 3)
        admin.cluster.hookOutput = { _, node in
            if node == admin.plan.order[1] { admin.cluster.update.failures[admin.plan.order[0]] = "monitor_10000" }
            return "ringbridge-reboot no"
        }
        let outcome = try admin.apply()
        let steps = admin.cluster.journal.filter { $0.state == .done }.map(\.step)
        #expect(try #require(steps.firstIndex(of: .retreat)) < #require(steps.lastIndex(of: .upgradeSystem)))
        #expect(
            outcome.summary.contains("during the hook upgrade-system") && outcome.exitStatus == 1,
            "\(outcome.text)"
        )
        #expect(admin.cluster.nodes.allSatisfy { $0.active.count == 2 } && admin.cluster.update.nodes.count == 2)
    }

    @Test func statusOpensWithTheServicesAndAdvisesNoRepair() throws {
        let admin = Administrator.patching(replicating: .pgsqlms)
        let opening = try admin.statusText().split(separator: "\n").prefix(3).map { $0.split(separator: " ") }
        #expect(opening[1].joined(separator: " ") == "database node2 (primary), node1 (replica)")
        #expect(opening[2].first == "Next:")
        var texts: [String] = []
        admin.cluster.stepListener = { step in
            admin.cluster.replication?.broken = step == .settle ? ["node1", "node2"] : []
        }
        admin.cluster.listener = { event in
            texts.append(event.text)
            guard event.text.contains("not in sync") else { return }
            texts.append((try? admin.driver().status(isRunning: true).text { "\($0)" }) ?? "repair")
            admin.cluster.replication?.broken = []
        }
        try _ = admin.driver { $0.limit = 1 }.apply()
        #expect(texts.contains { $0.contains("Waiting: ") } && !texts.contains { $0.contains("repair") }, "\(texts)")
    }
}
