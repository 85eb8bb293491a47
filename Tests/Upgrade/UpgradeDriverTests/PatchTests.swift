import EngineKit
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// Patch runs, and the change window.
@Suite struct PatchTests {
    private static let nothing = "ringbridge-updates 0\nringbridge-reboot no\n"

    private func administrator(idle: [String] = [], reboot: UpgradePlan.Reboot = .ifNeeded) -> Administrator {
        var admin = Administrator(.rolling)
        admin.plan.system = UpgradePlan.SystemChange(release: nil, needsReboot: reboot != .never)
        admin.plan.system?.patchReboot = reboot
        admin.plan.idleNodes = idle
        admin.cluster.hooks = [.check, .prepare, .upgradeSystem]
        admin.cluster.hookOutput = { hook, node in
            if hook == .upgradeSystem { return "ringbridge-reboot no" }
            return idle.contains(node) ? Self.nothing : "ringbridge-update linux 1 2\nringbridge-updates 1\n"
        }
        return admin
    }

    @Test func aClusterWithNothingToInstallIsLeftAlone() throws {
        let admin = administrator(idle: ["node1", "node2", "node3"])
        let outcome = try admin.apply()
        #expect(outcome.outcome == .finished && outcome.skipped.count == 3 && outcome.report.isEmpty)
        #expect(admin.cluster.hosts.isEmpty && admin.cluster.hookRuns == [.check: 3])
    }

    @Test func anUpdateThatAppearsAfterThePlanIsInstalled() throws {
        var admin = administrator(idle: ["node1"])
        admin.plan.idleNodes = ["node1", "node2"]
        let outcome = try admin.apply()
        #expect(outcome.outcome == .finished && outcome.skipped == ["node1"] && outcome.report.count == 2)
        #expect(admin.cluster.nodes.allSatisfy { $0.boots == 1 } && admin.cluster.harm.isEmpty)
    }

    @Test func aNodeStaysInServiceWhileItsDownloadFails() throws {
        let admin = administrator()
        admin.cluster.hookFault = { $0 == .prepare ? .failed("no mirror") : nil }
        #expect(try admin.apply().exitStatus == 1 && admin.cluster.hosts.isEmpty && admin.cluster.settings.isEmpty)
        admin.cluster.hookFault = { _ in nil }
        #expect(try admin.apply().outcome == .finished && admin.cluster.hookRuns[.prepare] == 4)
    }

    @Test(arguments: [(UpgradePlan.Reboot.always, "no"), (.ifNeeded, "yes"), (.ifNeeded, "")])
    func aRebootThatIsDueIsWaitedFor(reboot: UpgradePlan.Reboot, announced: String) throws {
        let admin = administrator(reboot: reboot)
        admin.cluster.hookFault = {
            $0 == .upgradeSystem ? .succeeded(HookOutput("ringbridge-reboot \(announced)")) : nil
        }
        #expect(try admin.apply().seen.map(\.kind) == [.driver(.wrongBoot)])
    }

    @Test func differentVersionsAreReported() throws {
        let admin = administrator(idle: ["node1"])
        admin.cluster.hookOutput = { _, node in node == "node1" ? Self.nothing : "" }
        let driver = try admin.driver { $0.passesPointOfNoReturn = true }
        let outcome = try driver.apply()
        #expect(outcome.packageDifferences?.map(\.text) == ["linux: 1 on node1, 2 on node2, 2 on node3"])
        #expect(driver.report(of: outcome).packages["node2"]?.map(\.text) == ["linux 1 -> 2"])
    }

    @Test func noNodeIsBegunThatWouldMissTheDeadline() throws {
        let admin = administrator()
        admin.cluster.hookOutput = { _, _ in "" }
        #expect(try admin.driver { $0.deadline = 1000 }.apply().reason == .deadline && admin.cluster.hookRuns.isEmpty)
        #expect(try admin.driver { $0.limit = 1 }.apply().reason == .limit)
        // The first node took 300 s, so one more fits, and not two.
        let deadline = admin.cluster.now + 600
        let outcome = try admin.driver {
            $0.deadline = deadline
            $0.passesPointOfNoReturn = true
        }.apply()
        #expect(outcome.reason == .deadline && outcome.report.count == 2 && admin.cluster.now < deadline)
        #expect(admin.cluster.settings.isEmpty && outcome.exitStatus == 0)
    }

    @Test(arguments: [false, true]) func aRollbackRestoresWhateverAFailedHookHasChanged(hasChangedSources: Bool) throws
    {
        let admin = Administrator(.rolling)
        admin.cluster.hooks = [.upgradeSystem]
        admin.cluster.hookFault = { _ in .failed("no such suite") }
        try admin.apply()
        admin.cluster.interceptor = { _, _, reply in
            guard var inventory = reply.asPackages, hasChangedSources else { return reply }
            inventory.sources = "trixie"
            return .packages(inventory)
        }
        let outcome = try admin.driver().rollBack(nil)
        #expect(
            hasChangedSources ? outcome.exitStatus == 3 : outcome.text.contains("was not restored"),
            "\(outcome.text)"
        )
    }

    @Test func aRestoreWithoutEffectIsNoRollback() throws {
        let admin = administrator()
        admin.cluster.hooks.insert(.restoreSystem)
        _ = try admin.driver { $0.limit = 1 }.apply()
        admin.cluster.interceptor = { _, _, reply in
            reply.asPackages == nil ? reply : .packages(PackageInventory(versions: ["linux": "2"], sources: ""))
        }
        let outcome = try admin.driver().rollBack(nil)
        #expect(outcome.outcome == .failed && outcome.text.contains("linux 1 -> 2"), "\(outcome.text)")
    }

    @Test(arguments: [60.0, 86_400]) func anOldDownloadIsRepeatedAndWarningsAreKept(pause: Double) throws {
        let admin = administrator()
        admin.cluster.hookOutput = { hook, _ in hook == .upgradeSystem ? "ringbridge-warning reboot it" : "" }
        admin.kill(after: .download)
        #expect(throws: Administrator.Killed.self) { try admin.apply() }
        admin.cluster.sleep(pause)
        #expect(try admin.driver { $0.limit = 1 }.apply().notes.contains("reboot it"))
        #expect(admin.cluster.hookRuns[.prepare] == (pause > 3600 ? 2 : 1))
    }

    @Test func aFailureQuotesTheErrorAndNotOnlyTheEnd() {
        let output = HookOutput("Get:1\nE: Failed to fetch x\n" + (1...9).map { "line \($0)\r" }.joined())
        #expect(output.quotation == "E: Failed to fetch x | line 6 | line 7 | line 8 | line 9")
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>) func aListOfUpdatesIsWholeOrUnknown(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let count = Int.random(in: 1...30, using: &random)
        var lines = (0..<count).map { "ringbridge-update p\($0) - 1:2~\($0)" } + ["ringbridge-updates \(count)"]
        let lost = lines.randomElement(using: &random)
        for _ in 0..<5 { lines.insert("Reading lists", at: Int.random(in: 0...lines.count, using: &random)) }
        let updates = HookOutput(lines.joined(separator: Bool.random(using: &random) ? "\n" : "\r\n")).updates
        #expect(updates == (0..<count).map { PackageChange(name: "p\($0)", to: "1:2~\($0)") })
        #expect(HookOutput(lines.filter { $0 != lost }.joined(separator: "\n")).updates == nil)
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>) func noPasswordOfARepositoryIsQuoted(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let length = Int.random(in: 1...900, using: &random)
        let password = String((0..<length).compactMap { _ in "Z@:/%é".randomElement(using: &random) })
        let output = HookOutput("Error: root@node1 cannot get https://me:\(password)@mirror.example/repomd.xml (401)")
        #expect(output.quotation == "Error: root@node1 cannot get https://***@mirror.example/repomd.xml (401)")
    }

    @Test func planSaysWhatWillHappen() {
        let output = HookOutput(
            """
            ringbridge-update libc6 1 2
            ringbridge-update postgresql-client-15 15.18 15.20
            ringbridge-update postgresql-15 15.18 15.20
            ringbridge-update sbd 1 -
            ringbridge-updates 4
            ringbridge-reboot-for libc6
            ringbridge-reboot no
            """
        )
        let expected = [
            "Reboot of node2: expected, for libc6.",
            "Reboot of node3: unknown, because upgrade-system decides.",
            "Cluster and database packages on node2: postgresql-15 15.18 -> 15.20 (and 1 more), sbd 1 -> (removed).",
            "Cluster and database packages on node3: unknown, because no hook check lists them.",
            "Removed from node2: sbd.",
            "Needed by the resources, and kept on node2: nginx and postgresql-15.",
        ]
        var plan = administrator(idle: ["node1"]).plan
        plan.neededPackages = ["postgresql-15": ["db"], "nginx": ["web"], "sbd": ["fence"]]
        #expect(plan.outlook(checks: ["node2": output], forecast: nil) == expected)
    }
}
