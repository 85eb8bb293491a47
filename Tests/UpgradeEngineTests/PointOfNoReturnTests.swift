import Reporting
import Testing
import UpgradeModel

@testable import UpgradeEngine

@Suite struct PointOfNoReturnTests {
    /// A second plan, a deleted directory and a manual upgrade all leave a new journal with a mixed cluster.
    @Test(arguments: 0..<3) func aMixedClusterHoldsBeforeItsLastOldNode(_ old: Int) throws {
        let admin = Administrator(.rolling)
        for index in 0..<3 { admin.cluster.nodes[index].hasNewSystem = index != old }
        let name = admin.cluster.nodes[old].name
        let survey = admin.cluster.survey(admin.plan)
        #expect(admin.plan.pointOfNoReturn(in: survey) == name)
        #expect(admin.plan.findings(in: survey).contains { $0.subject == "versions" && $0.severity == .warning })
        try admin.apply()
        let outcome = try admin.apply()
        #expect(outcome.reason == .pointOfNoReturn && outcome.node == name)
        #expect(!admin.cluster.journal.contains { $0.node == name })
        #expect(try admin.complete().outcome == .finished)
        #expect(admin.cluster.journal.filter { $0.step == .saveCIB }.map(\.node) == [name, name])
        admin.expectRestored(isUpgraded: true)
    }

    @Test func theLastOldNodeIsNeverJustRestarted() throws {
        var admin = Administrator(.rolling, size: 2)
        admin.plan.system = nil
        admin.cluster.nodes[0].hasNewSystem = true
        #expect(try admin.apply(noWayBack: true).seen.map(\.check) == [.canRejoin] && admin.cluster.journal.isEmpty)
    }

    @Test func aResumedVisitNeedsConsentAgain() throws {
        let admin = Administrator(size: 2)
        try admin.apply()
        admin.kill(after: .standby)
        #expect(throws: Administrator.Killed.self) { try admin.apply(noWayBack: true) }
        #expect(try admin.apply().reason == .pointOfNoReturn && admin.cluster.settings.isEmpty)
    }

    @Test(arguments: [(0.0, 120.0, 119.0), (300, 10, 299)], [Check.servicesSurvive, .applicationOnNewSystem])
    func aLateFailureLeavesTheRollbackOpen(times: (settle: Double, monitor: Double, failure: Double), check: Check)
        throws
    {
        let admin = Administrator(size: 2)
        admin.cluster.hooks.insert(.healthy)
        admin.cluster.operations.monitorInterval = times.monitor
        try admin.apply()
        func hasFailed() -> Bool { admin.secondsInStandby ?? 0 > times.failure }
        admin.cluster.hookFault = { $0 == .healthy && check != .servicesSurvive && hasFailed() ? .failed("down") : nil }
        admin.editReports { report in
            if check == .servicesSurvive, hasFailed() { report.editPacemaker { $0.failures = ["database_monitor"] } }
        }
        let outcome = try admin.driver {
            $0.passesPointOfNoReturn = true
            $0.settle = times.settle
        }.apply()
        #expect(outcome.gate == .pointOfNoReturn && outcome.seen.first?.check == check, "\(outcome.text)")
        #expect(try admin.driver().rollBack(nil).outcome == .rolledBack)
        admin.expectRestored(isUpgraded: false)
    }

    @Test func aRunThatChangesNoVersionAnnouncesNothing() throws {
        var admin = Administrator(.rolling, size: 2)
        admin.plan.system = Rollout.SystemChange(release: nil, needsReboot: false)
        admin.cluster.hookFault = { _ in .succeeded }
        var text = admin.plan.text(in: admin.cluster.survey(admin.plan), announcesVersion: false)
        text += try admin.apply().text + admin.statusText() + admin.apply().text
        #expect(text.contains("The upgrade is finished"))
        for words in ["no return", "no-return", "cibadmin", "Move your"] { #expect(!text.contains(words), "\(text)") }
    }
}
