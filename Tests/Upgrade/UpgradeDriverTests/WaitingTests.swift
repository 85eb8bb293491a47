import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// How long gates wait, and what the administrator sees meanwhile.
@Suite struct WaitingTests {
    @Test(arguments: [500.0, 5000], [true, false]) func aStopGetsItsOwnTimeout(duration: Double, isNamed: Bool) throws {
        let admin = Administrator(size: 2)
        admin.cluster.operations.timeout = 600
        admin.editReports { report in
            guard let seconds = admin.secondsInStandby, seconds < duration else { return }
            report.editPacemaker { $0.isIdle = false }
            report.pendingActions = isNamed ? [PendingAction(.stopping, "database", on: "node2")] : []
        }
        var texts: [String] = []
        admin.cluster.listener = { if $0.event == .waiting { texts.append($0.text) } }
        let outcome = try admin.apply()
        #expect(duration < 600 ? outcome.reason == .firstNode : outcome.gate == .stop && admin.cluster.now < 630)
        #expect(texts.contains("waiting for Pacemaker: stopping database on node2") == isNamed)
        #expect(!texts.joined().contains("crm_resource"))
    }

    @Test(arguments: [false, true]) func aFailedStartEndsTheStandbyAtOnce(isResumed: Bool) throws {
        let admin = Administrator(size: 2)
        if isResumed { admin.kill(after: .standby) }
        admin.editReports { report in
            guard admin.secondsInStandby != nil else { return }
            report.instances = []
            report.editPacemaker { $0.failures = ["database_start_0 on node1"] }
        }
        #expect(try admin.complete().outcome == .failed && admin.cluster.settings.isEmpty && admin.cluster.now < 8)
    }

    @Test(arguments: [false, true]) func aResumedStandbyAsksTheApplicationUnlessToldNotTo(isAccepted: Bool) throws {
        let admin = Administrator(size: 2)
        admin.cluster.hooks.insert(.healthy)
        admin.cluster.hookFault = { _ in admin.secondsInStandby == nil ? nil : .failed("no replica") }
        admin.kill(after: .standby)
        _ = try? admin.apply()
        let outcome = try admin.driver { $0.accepted = isAccepted ? [.applicationInStandby] : [] }.apply()
        #expect(isAccepted ? outcome.reason == .firstNode : outcome.seen.map(\.node) == ["node1"])
    }

    @Test func aRebootIsNoFailureOfSSH() throws {
        let admin = Administrator(size: 2)
        var texts: [String] = []
        admin.cluster.listener = { if $0.event == .waiting { texts.append($0.text) } }
        admin.cluster.interceptor = { node, _, reply in
            node == "node2" && (300...360).contains(admin.cluster.now)
                ? .failure(DriverFinding(.unreachable, "ssh")) : reply
        }
        #expect(try admin.apply().reason == .firstNode && texts == ["waiting for the node to reboot"])
    }

    @Test func statusTellsAFailedStepFromAnInterruptedOne() throws {
        let admin = Administrator(size: 2)
        func current(isRunning: Bool = false) throws -> [String] {
            let steps = try admin.driver().status(isRunning: isRunning, current: admin.cluster.currentStep).steps
            return steps.filter { $0.state != .done && $0.state != .pending }.map { "\($0.step.rawValue) \($0.state)" }
        }
        let listed = try admin.driver().status(isRunning: false).steps.map(\.step)
        #expect(try listed == admin.driver().dryRun().steps.map(\.step))
        admin.kill(after: .standby)
        _ = try? admin.apply()
        #expect(try current() == ["standby interrupted"] && current(isRunning: true) == ["standby running"])
        #expect(
            UpgradeProgress(admin.cluster.journal).interruptionNotice(hooks: []).hasPrefix("node2 stays in standby")
        )
        admin.cluster.hookFault = { _ in .failed("no mirror") }
        try admin.apply()
        let text = try admin.statusText()
        #expect(try current() == ["upgrade-system failed"])
        #expect(text.ranges(of: "no mirror").count == 1 && text.contains("node2 has been out of the cluster since"))
        admin.cluster.hookFault = { _ in nil }
        try admin.apply()
        #expect(try current().isEmpty && !admin.statusText().contains("out of the cluster since"))
    }
}
