import EngineKit
import Foundation
import ModelClusters
import Reporting
import TestSupport
import Testing

@testable import UpgradeDriver
@testable import UpgradeWorkstation

/// The deadline, the shipped hooks and the pages for the change ticket.
@Suite struct ChangeWindowTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    @Test(arguments: 1...20 as ClosedRange<UInt64>) func aDeadlineIsTheNearestSuchTime(seed: UInt64) {
        var random = RandomSource(seed: seed)
        // In January no time zone changes its offset.
        let now = 1_799_000_040 + Double(Int.random(in: 0..<10_000, using: &random) * 60)
        let wanted = now + Double(Int.random(in: -700...700, using: &random) * 60)
        for format in ["%H:%M", "%FT%H:%M", "%F %H:%M"] {
            #expect(Deadline.parse(DriverDisplay.clock(wanted, format: format), now: now) == wanted)
        }
        #expect(Deadline.parse("+90", now: now) == now + 5400)
    }

    @Test(arguments: [
        "", "4", "24:00", "4:60", "-1:00", "2027-02-30T04:00", "2027-13-01T04:00", "+", "+1h", "T", "4:00:00",
    ])
    func anImpossibleDeadlineIsRefused(_ text: String) { #expect(Deadline.parse(text, now: 1_799_000_040) == nil) }

    @Test func aHookGetsThePlansWishesAndShowsItsProgress() throws {
        var plan = ModelCluster(size: 2).plan(.rolling)
        plan.hooks = "\(folder.path)/site"
        plan.system = UpgradePlan.SystemChange(release: "debian-13", needsReboot: false)
        let script = """
            echo "$RINGBRIDGE_METHOD $RINGBRIDGE_PATCH $RINGBRIDGE_REBOOT $RINGBRIDGE_RELEASE $RINGBRIDGE_CODENAME"
            until [ -e "$RINGBRIDGE_PLAN/seen" ]; do sleep 0.05; done
            echo ringbridge-reboot no
            """
        try folder.writeScript("site/upgrade-system", script)
        var lines: [String] = []
        let hooks = Hooks(plan: plan, planDirectory: folder.path)
        let result = hooks.run(.upgradeSystem, for: plan.nodes[0], named: "1", timeout: .seconds(120)) { line, log in
            lines.append("\(line) in \(log.dropFirst(folder.path.count))")
            if !line.isEmpty { _ = try? folder.write("seen", "") }
        }
        #expect(lines.last == "rolling no never debian-13 trixie in /hooks/1.log")
        #expect({ if case .succeeded(let output) = result { output.reboots == false } else { false } }())
    }

    @Test func theProgramHasTheHooksOfThePackage() throws {
        let directory = try PlanDirectory.create("\(folder.path)/plan")
        try ShippedHooks.install(in: directory)
        let packaged = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appending(
            path: "../../../packaging/hooks/patch"
        ).path
        // Without a site's settings, `serving` would only repeat `healthy`.
        let names = try FileManager.default.contentsOfDirectory(atPath: packaged).filter { $0 != Hook.serving.rawValue }
        #expect(try Set(FileManager.default.contentsOfDirectory(atPath: directory.shippedHooksPath)) == Set(names))
        for name in names {
            #expect(
                FileManager.default.contents(atPath: "\(packaged)/\(name)")
                    == FileManager.default.contents(atPath: "\(directory.shippedHooksPath)/\(name)"),
                "\(name)"
            )
        }
        #expect(ShippedHooks.needed(besides: [.healthy]) == [.upgradeSystem, .check, .prepare])
        #expect(ShippedHooks.needed(besides: [.upgradeSystem]).isEmpty)
    }

    @Test func textFromNodesStaysText() throws {
        let hostile = #""><script>alert(1)</script>"#
        let cluster = ModelCluster(size: 2)
        for index in cluster.nodes.indices { cluster.nodes[index].name += hostile }
        var plan = cluster.plan(.rolling)
        plan.cluster = hostile
        let driver = Driver(plan, progress: UpgradeProgress(), site: cluster)
        let findings = [Finding.warn(hostile, remedy: hostile, about: hostile)]
        var planned = PlanReport(of: plan, findings: findings, steps: try driver.dryRun().steps, at: 0)
        planned.updates[plan.order[0]] = [PackageChange(name: hostile, from: hostile)]
        cluster.store(planned)
        for page in [ChangePage.html(of: planned), ChangePage.html(of: driver.report(of: try driver.apply()))] {
            #expect(!page.contains("<script") && page.contains("&lt;script&gt;") && !page.contains("http://"))
        }
    }
}
