import Applications
import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// What `apply` and `status` say while a service is down. node1 goes first, and node2 has the primary.
@Suite struct OutageTests {
    private let admin = Administrator(.rolling, size: 2, replicating: .pgsqlms)

    private func losePrimaryDuringHook() {
        admin.cluster.hookOutput = { [cluster = admin.cluster] _, _ in
            cluster.nodes[1].isOn = false
            return ""
        }
    }

    @Test func aMissingPrimaryComesFirst() throws {
        let admin = Administrator(.rolling, size: 2, replicating: .db2)
        try admin.apply()
        admin.cluster.update.defect = .dies(after: 10)
        var events: [DriverEvent] = []
        admin.cluster.listener = { if $0.event == .outage { events.append($0) } }
        let outcome = try admin.apply(noWayBack: true)
        let line = "database has had no primary since second \(Int(try #require(events.first).time))"
        #expect(
            events.map(\.text) == [line] && outcome.text.contains("\n\(line).\n\(outcome.summary)"),
            "\(outcome.text)"
        )
        #expect(try admin.statusText().hasPrefix(line))
    }

    @Test func aLossDuringAHookIsReportedBeforeItEnds() throws {
        losePrimaryDuringHook()
        var entry: JournalEntry?
        admin.cluster.listener = { if $0.event == .outage { entry = admin.cluster.journal.last } }
        #expect(try admin.apply().outages.map(\.state) == [.unknown])
        #expect(entry?.step == .upgradeSystem && entry?.state == .started)
        // It returns to the same node, with the same history.
        admin.cluster.nodes[1].isOn = true
        admin.cluster.nodes[1].boots += 1
        let outcome = try admin.apply()
        #expect(outcome.outages.isEmpty && outcome.report.first?.interruption ?? 0 > 300, "\(outcome.text)")
    }

    @Test func onlyTheSilenceOfAServingNodeIsAnnounced() throws {
        admin.cluster.hookOutput = { [cluster = admin.cluster] hook, _ in
            for node in ["node1", "node2", "node2"] where hook == .upgradeSystem { cluster.silenceListener?(node, 7) }
            return ""
        }
        var texts: [String] = []
        admin.cluster.listener = { if $0.event == .outage { texts.append($0.text) } }
        #expect(try admin.apply().outages.isEmpty)
        #expect(texts == ["database may be down: node2 has not answered since second 7", "node2 answers again"])
    }

    @Test func whatWasNotObservedIsUnknown() throws {
        admin.editReports { $0.operations = nil }
        #expect(try admin.apply().report.map(\.cells.last) == ["unknown"])
    }

    @Test func aPacemakerThatIsNeverIdleHidesNothing() throws {
        admin.editReports { report in
            guard admin.cluster.journal.contains(where: { $0.step == .online }) else { return }
            report.instances = []
            report.editPacemaker { $0.isIdle = false }
        }
        #expect(try admin.apply().interruptions.map { $0.end == nil && $0.seconds > 60 } == [true])
    }

    @Test func aPrimaryDoesNotCountWhileAJoinMayHideItsDemotion() throws {
        try admin.apply()
        let driver = try admin.driver()
        var hasPrimary = false
        var isIdle = true
        admin.editReports { report in
            if !hasPrimary { report.instances.removeAll(where: \.isPromoted) }
            report.editPacemaker { $0.isIdle = isIdle }
        }
        func states() -> [Outage.State] {
            driver.sleep(1)
            _ = driver.surveyCluster()
            return driver.outageRecord.outages.map(\.state)
        }
        #expect(states() == [.noPrimary])
        driver.announcedOutages = ["database"]
        hasPrimary = true
        isIdle = false
        #expect(states() == [.noPrimary])
        isIdle = true
        #expect(states() == [])
    }

    @Test func anOrdinarySwitchoverAndADisabledResourceAreNoOutage() throws {
        admin.cluster.listener = { #expect($0.event != .outage) }
        try admin.apply()
        admin.editReports { report in
            report.instances = []
            report.enabledResources = []
        }
        #expect(try admin.driver().status(isRunning: false).outages.isEmpty)
        admin.editReports { _ in }
        #expect(try admin.complete().outcome == .finished)
    }

    @Test func statusNamesTheBanOfAKilledDriver() throws {
        try admin.apply()
        admin.kill(after: .switchover)
        _ = try? admin.apply(noWayBack: true)
        #expect(try admin.statusText().contains("Problem: the constraint ringbridge-database-promoted-on-node2 is"))
    }

    @Test func statusMissesNoNodeThatDiesAfterItsReturn() throws {
        admin.kill(after: .online)
        _ = try? admin.apply()
        admin.cluster.nodes[0].isOn = false
        #expect(try admin.driver().status(isRunning: false).problems.contains { $0.node == "node1" })
    }
}
