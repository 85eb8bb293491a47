import CmanTools
import EngineKit
import TestSupport
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// The hook `serving` has worked before an outage depends on it, and keeps no service down.
@Suite(.slow) struct ServingHookTests {
    private let cluster = TwoSidedCluster(.cutover, size: 2)

    init() throws {
        cluster.hooks.insert(.serving)
        cluster.addBaseline()
        try #require(cluster.driver().apply().reason == .firstNode)
    }

    private func has(_ step: UpgradeStep) -> Bool { cluster.journal.contains { $0.step == step } }

    @Test func aBrokenHookFailsThePlanAndStopsNothing() throws {
        cluster.failingHooks = [.serving]
        #expect(cluster.driver().requestFindings().map(\.node) == ["n2"])
        let outcome = try cluster.driver().apply()
        #expect(outcome.seen.map(\.check) == [.serving] && outcome.text.contains("--accept serving"), "\(outcome.text)")
        #expect(!has(.disableService) && outcome.interruptions.allSatisfy { $0.source != .hook })
    }

    @Test func underPacemakerABrokenHookMovesNothing() throws {
        let admin = Administrator.patching()
        admin.cluster.hooks.insert(.serving)
        admin.cluster.hookFault = { $0 == .serving ? .failed("svnn: not found") : nil }
        let outcome = try admin.apply()
        #expect(outcome.gate == .leave && outcome.seen.map(\.check) == [.serving], "\(outcome.text)")
        #expect(!admin.cluster.journal.contains { $0.step == .standby })
    }

    @Test func itIsToldWhichServicesToTest() throws {
        var asked: [[String]] = []
        cluster.serves = {
            if asked.last != $0 { asked.append($0) }
            return true
        }
        #expect(try cluster.driver().apply().reason == .pointOfNoReturn)
        #expect(asked == [["service:db", "service:app"], ["service:web"]])
    }

    @Test func thePointOfNoReturnNeedsIt() throws {
        _ = try cluster.driver().apply()
        cluster.failingHooks = [.serving]
        #expect(try cluster.driver(passing: true).apply().seen.map(\.check) == [.serving] && cluster["n2"].hasCman)
    }

    @Test func aFailureBlocksNeitherAReturnNorARollback() throws {
        cluster.onEntry = { [unowned cluster] in if $0.step == .disableService { cluster.failingHooks = [.serving] } }
        let outcome = try cluster.driver().apply()
        #expect(outcome.gate == .trial && outcome.text.contains("rgmanager has service:db and service:app again"))
        let rollback = try cluster.driver().rollBack(nil)
        #expect(rollback.outcome == .rolledBack && cluster.runsAll)
        #expect(rollback.text.contains("Test service:app and service:db from a client now"), "\(rollback.text)")
    }

    /// The only old node of one service dies during the return of the others, and the hook tests them all.
    @Test func oneServiceKeepsNoOtherDown() throws {
        let cluster = TwoSidedCluster(.cutover, size: 4)
        cluster.editServices { $0.nodes = $0.group == "web" ? ["n1", "n4"] : ["n1", "n2", "n3"] }
        cluster.hooks.insert(.serving)
        cluster.serves = { [unowned cluster] _ in cluster.runsAll }
        _ = try cluster.driver().apply()
        cluster.failsToStart = ["db"]
        cluster.onEntry = { [unowned cluster] in if $0.step == .enableService { cluster.life = 0 } }
        #expect(throws: TwoSidedCluster.Killed.self) { try cluster.driver().apply() }
        (cluster.life, cluster.onEntry, cluster["n4"].isOn) = (.max, { _ in }, false)
        let outcome = try cluster.driver(fenced: "n4").apply()
        #expect(cluster.runsAll && cluster.active(onNew: true) == ["web"], "\(outcome.text)")
    }

    @Test func theReportHasTheTimeInWhichItFailed() throws {
        cluster.serves = { [unowned cluster] _ in cluster.active(onNew: true).isEmpty }
        cluster.onEntry = { [unowned cluster] _ in cluster.now += 1 }
        let outcome = try cluster.driver { $0.timeout = 600 }.apply()
        let stop = try #require(cluster.journal.first { $0.step == .disableService }).time
        let start = try #require(cluster.journal.first { $0.step == .enableService }).time
        let own = outcome.interruptions.filter { $0.resource == "service:db" && $0.start + $0.seconds > stop }
        try #require(own.count == 1, "\(outcome.text)")
        #expect(own[0].source == .hook && (start - stop - 5...start - stop + 10).contains(own[0].seconds), "\(own)")
        #expect(start - stop > HandoverChecks.servingTime && outcome.text.contains("failures of the hook serving"))
    }

    /// A client sees a service that is stopped or fails. The driver sees the stops, and asks the hook every second.
    @Test(arguments: UInt64(0)..<40) func theReportedOutageIsTheClients(seed: UInt64) {
        var random = RandomSource(seed: seed)
        var (stops, requests): ([Interruption], [RequestHistory.Request]) = ([], [])
        var (now, truth) = (0.0, 0.0)
        for _ in 0..<4 {
            let pause = Double(Int.random(in: 5...30, using: &random))
            stops.append(Interruption(resource: "db", start: now, end: now + pause, seconds: pause))
            (now, truth) = (now + pause, truth + pause)
            for _ in 0..<(Bool.random(using: &random) ? Int.random(in: 1...60, using: &random) : 0) {
                requests.append(.init(service: "db", start: now, end: now + 0.1, isServed: false))
                (now, truth) = (now + 1, truth + 1)
            }
            let endsInStop = requests.last?.start == now - 1 && stops.count < 4 && Bool.random(using: &random)
            guard !endsInStop else { continue }
            requests.append(.init(service: "db", start: now, end: now + 0.1, isServed: true))
            now += 500
        }
        let reported = stops.including(requests)
        #expect(reported.map(\.seconds).reduce(0, +) == truth && reported.allSatisfy { $0.isObserved != false })
    }

    @Test func aRollbackOverUnicastNamesTheRebootAndItsCost() throws {
        let cluster = TwoSidedCluster(.cutover, size: 3)
        _ = try cluster.driver().apply()
        cluster.interceptor = { [unowned cluster] node, request in
            if case .change(.shell(.join)) = request { return .done }
            if case .query(.observeCman) = request, cluster.journal.last?.step == .startCman, node.name == "n1" {
                var report = cluster.oldSide.report(of: node)
                report.membership = .init()
                return .cman(report)
            }
            guard case .query(.probeByShell(let probes)) = request,
                probes.values.allSatisfy({ $0.rawValue.hasPrefix("started_unicast") })
            else { return nil }
            return .answers(probes.mapValues { _ in ProbeAnswer(node.name == "n2") })
        }
        cluster.events = []
        let outcome = try cluster.driver().rollBack(nil)
        let cost = "which stops service:app, service:db and service:web, because the other old nodes have no quorum"
        let warning = cluster.events.first { $0.event != .gate }?.text ?? ""
        #expect(warning.hasPrefix("Over udpu, n1 can rejoin only after a reboot of n2, \(cost)"), "\(warning)")
        #expect(
            outcome.seen.map(\.node) == ["n2"] && outcome.text.contains("`reboot` there, \(cost)"),
            "\(outcome.text)"
        )
    }
}
