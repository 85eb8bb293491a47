import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

@Suite struct FenceDeviceTests {
    @Test(arguments: [UpgradePlan.Method.rolling, .relay]) func anUpdatedNodeThatCannotFenceGetsNoService(
        _ method: UpgradePlan.Method
    ) throws {
        let admin = Administrator(method, size: 2)
        let first = admin.plan.order[0]
        admin.cluster.update.defect = .breaksFenceAgent
        #expect(try admin.apply().seen.map(\.waiver?.text) == ["fencing:power@\(first)"])
        #expect(admin.cluster.settings[.standby(node: first)] == "on")
        admin.cluster.update.defect = nil
        #expect(try admin.complete().outcome == .finished)
    }

    @Test func aDeviceThatFailsOnAnUpdatedNodeBeginsARetreat() throws {
        let admin = Administrator.patching()
        admin.editReports { [cluster = admin.cluster] report in
            var device = ResourceInstance("power", on: "node1")
            device.isFenceDevice = true
            if cluster.settings[.standby(node: "node1")] == nil { report.instances.append(device) }
            if cluster.settings[.standby(node: "node2")] != nil {
                report.editPacemaker { $0.failures = ["power_start_0 on node1"] }
            }
        }
        let outcome = try admin.apply()
        #expect(UpgradeProgress(admin.cluster.journal).withdrawn == ["node1"], "\(outcome.text)")
        #expect(admin.cluster.serviceNode == "node2" && admin.cluster.update.nodes == ["node1"])
    }

    @Test func theLastNodeFromCmanIsAskedBeforeItJoinsAndAtTheEnd() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        cluster["n2"].canFence = false
        _ = try cluster.driver().apply()
        #expect(
            try cluster.driver(passing: true).apply().seen.map(\.check) == [.fencing] && cluster["n2"].units.isEmpty
        )
        #expect(try cluster.type("apply plan --accept fencing:power@n2").outcome == .upgraded)
        #expect(try cluster.type("finish plan").seen.map(\.check) == [.fencing])
    }

    @Test func aSoundRunAsksEachSystemOnce() throws {
        let admin = Administrator.patching()
        var asked: [String] = []
        admin.cluster.interceptor = { node, request, reply in
            if case .query(.probeFencing) = request { asked.append(node) }
            return reply
        }
        #expect(try admin.apply().outcome == .finished && asked == ["node2", "node1", "node2"])
    }

    @Test func aMemberThatSSHDoesNotReachIsStillATarget() throws {
        let admin = Administrator.patching()
        var targets: [String] = []
        admin.cluster.interceptor = { node, request, reply in
            if case .query(.probeFencing(let running, _)) = request { targets = running }
            return node == "node2" ? .failure(DriverFinding(.unreachable, "does not answer")) : reply
        }
        let driver = try admin.driver()
        try driver.waitForGate(driver.procedure.visit(admin.plan.nodes[0], .upgrade).gate(.online, [.fencing]))
        #expect(targets.contains("node2"))
    }
}
