import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// A node must come back as capable as it left. node1 is patched first.
@Suite struct CapabilityTests {
    enum Loss: String, CaseIterable {
        case link = "link 1 no longer reaches"
        case instance = "ping has fewer instances"
        case placement = "can no longer run database"
    }

    private let admin = Administrator.patching()

    /// The exit statuses of the probe and the validation, before the update and after it.
    @Test(
        arguments: [
            ([7, 0, 0, 0], true), ([7, 0, 6, 0], true), ([7, 0, 5, 5], true), ([7, 0, 7, 6], true),
            ([1, 0, 0, 0], true), ([5, 5, 5, 5], false), ([1, 3, 7, 6], false),
        ] as [([Int32], Bool)]
    )
    func onlyAnAnswerThatGotWorseKeepsPacemakerStopped(statuses: [Int32], isWorse: Bool) throws {
        admin.cluster.interceptor = { node, _, reply in
            let index = admin.cluster.update.nodes.contains(node) ? 2 : 0
            let result = ProbeResult(monitor: statuses[index], validation: statuses[index + 1])
            return reply.asProbes?["database"] == nil ? reply : .probes(["database": result])
        }
        #expect(try admin.apply().seen.map(\.check) == (isWorse ? [.probes] : []))
        #expect(admin.cluster.nodes[0].active.isEmpty == isWorse)
    }

    @Test(arguments: [false, true]) func onlyAnAgentThatWasMissingMayStayMissing(isInstalled: Bool) throws {
        var excused: Set<String> = []
        admin.cluster.interceptor = { _, request, reply in
            if case .query(.examine(_, let names)) = request { excused.formUnion(names) }
            let result = ProbeResult(monitor: ProbeResult.notInstalled, validation: nil, isInstalled: isInstalled)
            return reply.asProbes?["database"] == nil ? reply : .probes(["database": result])
        }
        #expect(try admin.apply().text.contains("Not compared: the probes of database") == isInstalled)
        #expect(excused.isEmpty == isInstalled)
    }

    @Test(arguments: Loss.allCases, ["node1", "node2"]) func aLossStopsTheRun(_ loss: Loss, node: String) throws {
        admin.editReports { report in
            let isLost = admin.cluster.update.nodes.contains(node)
            report.links[1] = isLost && loss == .link ? [] : [1, 2]
            if isLost, loss == .placement { admin.cluster.bans = [node] }
            for other in report.observed.pacemaker.value?.nodes ?? [] where other.state == .online {
                var instance = ResourceInstance("ping", on: other.name)
                instance.isClone = true
                if !isLost || loss != .instance || other.name != node { report.instances.append(instance) }
            }
        }
        let outcome = try admin.apply()
        #expect(
            outcome.gate == (loss == .instance ? .next : .online) && outcome.node == node
                && outcome.text.contains(loss.rawValue),
            "\(outcome.text)"
        )
    }

    /// exporter.service is enabled, and has `state` after the update. corosync-notifyd stops with corosync.
    private func runUnits(on admin: Administrator, state: SystemService.State, startsOnDemand: Bool = false) {
        var stopped: Set<String> = []
        admin.cluster.interceptor = { node, request, reply in
            if case .change(.stop) = request { stopped.insert(node) }
            if case .change(.startServices(["corosync-notifyd.service"])) = request { stopped.remove(node) }
            guard case .query(.readUnits(let names)) = request else { return reply }
            let isUpdated = admin.cluster.update.nodes.contains(node)
            var exporter = SystemService("exporter.service", isUpdated ? state : .running)
            exporter.isEnabled = true
            exporter.startsOnDemand = startsOnDemand
            var notifier = SystemService("corosync-notifyd.service", stopped.contains(node) ? .stopped : .running)
            notifier.requirements = ["corosync.service"]
            let session = SystemService("user@0.service", isUpdated ? .stopped : .running)
            return .units([exporter, notifier, session].filter { names?.contains($0.name) != false })
        }
    }

    @Test(arguments: [SystemService.State.running, .stopped, .failed, .missing], [false, true])
    func aLostUnitKeepsTheNodeInStandby(_ state: SystemService.State, startsOnDemand: Bool) throws {
        runUnits(on: admin, state: state, startsOnDemand: startsOnDemand)
        let isLost = state != .running && !(state == .stopped && startsOnDemand)
        #expect(try admin.apply().seen.map { $0.text.hasPrefix("exporter.service") } == (isLost ? [true] : []))
        #expect(admin.cluster.settings == (isLost ? [.standby(node: "node1"): "on"] : [:]))
    }

    @Test func aNewReleaseMayDropAUnit() throws {
        let admin = Administrator(.rolling, size: 2)
        runUnits(on: admin, state: .missing)
        #expect(try admin.complete().outcome == .finished)
    }

    @Test func aNodeThatIsNeededLeavesStandbyDespiteItsLoss() throws {
        runUnits(on: admin, state: .failed)
        try admin.apply()
        admin.cluster.nodes[1].isOn = false
        #expect(try admin.apply().gate == .next && admin.cluster.serviceNode == "node1")
    }
}
