import Applications
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// node2 has the primary, and stops answering while node1 is out of the cluster.
@Suite struct SurvivorTests {
    private func stopFirstNode(_ admin: Administrator) {
        admin.kill(after: .upgradeSystem)
        #expect(throws: Administrator.Killed.self) { try admin.apply() }
    }

    private func confirm(_ admin: Administrator, _ node: String = "node2", accepting: [Check] = [.primaryRuns]) throws
        -> DriverOutcome
    {
        try admin.driver { options in
            options.fencedNode = node
            options.accepted = Waivers(whole: accepting)
        }.apply()
    }

    @Test func theAdvisedCommandsStartTheSurvivor() throws {
        let admin = Administrator.patching(replicating: .pgsqlms)
        stopFirstNode(admin)
        admin.cluster.nodes[1].isOn = false
        for text in try [admin.apply().text, admin.statusText()] {
            #expect(text.contains("--confirm-fenced node2") && !text.contains("rollback"), "\(text)")
        }
        #expect(try confirm(admin, "node1").outcome == .unusable)
        let refusal = try confirm(admin, accepting: [])
        #expect(
            refusal.summary.hasPrefix("node1 lacks the writes to database since") && admin.cluster.serviceNode == nil
        )
        #expect(try confirm(admin).reason == .alone && admin.cluster.serviceNode == "node1")
        #expect(admin.cluster.forcedCopies == ["node1"])
        admin.cluster.nodes[1].isOn = true
        #expect(try admin.apply().outcome == .finished && admin.cluster.settings.isEmpty)
    }

    @Test func anUpdateThatKeepsFailingDoesNotKeepTheSurvivorOut() throws {
        var admin = Administrator.patching(replicating: .pgsqlms)
        admin.plan.system?.patchReboot = .ifNeeded
        admin.cluster.hookFault = { $0 == .upgradeSystem ? .failed("postinst exited with 1") : nil }
        try admin.apply()
        admin.cluster.nodes[1].isOn = false
        #expect(try confirm(admin).text.contains("--confirm-fenced node2 --accept primary --system-done`"))
        let driver = try admin.driver { options in
            options.fencedNode = "node2"
            options.accepted = [.primaryRuns]
            options.isSystemDone = true
        }
        #expect(try driver.apply().reason == .alone && admin.cluster.serviceNode == "node1")
    }

    @Test func aNodeThatLivesIsNeverConfirmed() throws {
        let admin = Administrator.patching(replicating: .pgsqlms)
        stopFirstNode(admin)
        #expect(try confirm(admin).outcome == .unusable)
        admin.cluster.interceptor = { $0 == "node2" ? .failure(DriverFinding(.unreachable, "no route")) : $2 }
        #expect(try confirm(admin).seen.map(\.check) == [.alone] && admin.cluster.harm.isEmpty)
    }

    @Test(arguments: [false, true]) func itNeedsACIBAndConsentToANewerPacemaker(isPatchRun: Bool) throws {
        let admin = isPatchRun ? Administrator.patching() : Administrator(.rolling, size: 2, replicating: .drbd)
        stopFirstNode(admin)
        admin.cluster.nodes[1].isOn = false
        admin.cluster.interceptor = { $2.asFile == nil ? $2 : .noSuchFile }
        #expect(try confirm(admin).summary.contains(isPatchRun ? "no copy of the CIB" : "newer Pacemaker"))
        #expect(admin.cluster.nodes[0].active.isEmpty)
    }
}
