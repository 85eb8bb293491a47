import Reporting
import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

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

    /// The DC has the new packages, but has not restarted.
    @Test(arguments: [true, false]) func theRunningPacemakerCounts(isNewPlan: Bool) throws {
        let admin = Administrator(.rolling, size: 2)
        if isNewPlan { admin.cluster.nodes[0].hasNewSystem = true } else { try admin.apply() }
        admin.editReports { report in
            report.system.pacemaker = "3.0.0"
            report.system.featureSet = "3.20.0"
            report.dcVersion = "2.1.5"
        }
        #expect(try admin.apply().reason == .pointOfNoReturn)
        #expect(try admin.driver().rollBack(nil).outcome == .rolledBack)
    }

    @Test func noRollbackIsPromisedAfterTheFirstNodeWasTheLastOldOne() throws {
        let admin = Administrator(.rolling, size: 2)
        admin.cluster.nodes[0].hasNewSystem = true
        let outcome = try admin.apply(noWayBack: true)
        #expect(outcome.reason == .firstNode && !outcome.text.contains("rollback"))
    }

    /// Some agents write a node attribute at each monitor, which starts a transition.
    @Test func emptyTransitionsDoNotRestartTheTrial() throws {
        let admin = Administrator(size: 2)
        admin.cluster.operations.monitorInterval = 60
        try admin.apply()
        admin.editReports { $0.editPacemaker { $0.isIdle = Int(admin.secondsInStandby ?? 0) % 20 < 15 } }
        let outcome = try admin.apply(noWayBack: true)
        try #require(outcome.outcome == .upgraded)
        #expect(outcome.report[1].total > 365 && outcome.report[1].interruption < 5)
    }

    @Test func aDailyMonitorNeedNotBeAwaited() throws {
        let admin = Administrator(size: 2)
        admin.cluster.operations.monitorInterval = 86_400
        try admin.apply()
        let driver = try admin.driver { $0.accepted = [.servicesSurvive] }
        driver.options.passesPointOfNoReturn = true
        #expect(try driver.apply().outcome == .upgraded && admin.cluster.now < 1000)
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

    @Test(arguments: [(0.0, 120.0, 119.0), (300, 10, 299)], [Check.servicesSurvive, .applicationInStandby])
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
        admin.plan.system = UpgradePlan.SystemChange(release: nil, needsReboot: false)
        admin.cluster.hookFault = { _ in .succeeded(HookOutput()) }
        var text = admin.plan.text(in: admin.cluster.survey(admin.plan), announcesVersion: false)
        text += try admin.apply().text + admin.statusText() + admin.apply().text
        #expect(text.contains("The upgrade is finished"))
        for words in ["no return", "no-return", "cibadmin", "Move your"] { #expect(!text.contains(words), "\(text)") }
    }

    @Test(arguments: [false, true]) func healthyIsAskedInStandbyOnlyIfItsAuthorExpectedThat(isAsked: Bool) throws {
        var admin = Administrator(.rolling, size: 2)
        admin.plan.healthyKnowsStandby = isAsked
        admin.cluster.hooks.insert(.healthy)
        admin.cluster.hookFault = { [admin] _ in admin.secondsInStandby == nil ? nil : .failed("no node to spare") }
        #expect(try admin.complete().seen.map(\.check) == (isAsked ? [.applicationInStandby] : []))
    }
}
