import Applications
import TestSupport
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// A first interruption ends the run at the next moment without an exposure. At no such moment may a service be down
/// or banned, and the run must reach one before it stops a node or changes a system.
@Suite struct ExposureTests {
    /// Returns the exposures that the cluster has had.
    private func watch(_ admin: Administrator) -> () -> Set<Exposure> {
        var seen: Set<Exposure> = []
        admin.cluster.interceptor = { [unowned cluster = admin.cluster] _, request, reply in
            // A node in standby could take nothing over anyway.
            let isBanned = cluster.settings.contains { setting, value in
                guard let node = setting.placement?.node, value == "-INFINITY" else { return false }
                return cluster.settings[.standby(node: node)] != "on"
            }
            let isWeak = isBanned || cluster.settings[.maintenanceMode] == "true"
            #expect(!isWeak || cluster.exposure != nil, "\(cluster.settings)")
            if case .change(.stop) = request { #expect(cluster.exposure == nil) }
            seen.formUnion([cluster.exposure].compactMap(\.self))
            return reply
        }
        admin.cluster.hookFault = { [unowned cluster = admin.cluster] hook in
            if [.upgradeSystem, .restoreSystem].contains(hook) { #expect(cluster.exposure == nil) }
            return nil
        }
        return { seen }
    }

    @Test(.slow, arguments: [ApplicationKind.pgsqlms, .drbd, .sapHANA], [UInt32(2), 3])
    func everyBanIsCoveredAlsoAfterAKill(kind: ApplicationKind, size: UInt32) throws {
        for moment in (1...).lazilySampled {
            var admin = Administrator(.rolling, size: size, replicating: kind)
            try admin.planFailback()
            let seen = watch(admin)
            admin.at(moment) { throw Administrator.Killed() }
            #expect(try admin.completeWithOperator().outcome == .finished, "moment \(moment)")
            #expect(seen() == [.ban])
            #expect(admin.cluster.exposure == nil)
            if moment > 2 * admin.cluster.journal.count { break }
        }
    }

    @Test func aBanThatIsLiftedBeforeTheTrialDelaysNoInterruptionOfIt() throws {
        let admin = Administrator.patching(replicating: .pgsqlms)
        var exposures: [Exposure?] = []
        admin.cluster.stepListener = { [unowned cluster = admin.cluster] in
            if $0 == .trial || $0 == .standby { exposures.append(cluster.exposure) }
        }
        try #require(try admin.complete().outcome == .finished)
        #expect(Set(exposures) == [nil])
    }

    @Test func aChangeOfKeyIsCovered() throws {
        var admin = Administrator(.reload, size: 2)
        for index in 1...2 {
            admin.plan.stages[index].files.append(.init(name: "key", path: "/key", digest: "key", isSecret: true))
        }
        let seen = watch(admin)
        #expect(try admin.complete().outcome == .finished)
        #expect(admin.cluster.journal.contains { $0.step == .maintenance })
        #expect(seen() == [.reload])
    }

    enum Course: CaseIterable {
        case upgrade, failedStart, rollback, failoverTest
    }

    @Test(.slow, arguments: [UpgradePlan.Method.cutover, .bridge], Course.allCases.sampled)
    func everyOutageOfAMoveFromCmanIsCoveredAlsoAfterAKill(method: UpgradePlan.Method, course: Course) throws {
        for life in [Int.max] + (0..<160).sampled {
            let cluster = TwoSidedCluster(method, size: 3)
            cluster.addBaseline()
            var outages = 0
            let verify = { [unowned cluster] in
                let running = cluster.active(onNew: true).union(cluster.active(onNew: false))
                guard running.count < TwoSidedCluster.services.count else { return }
                outages += 1
                #expect(cluster.exposure != nil, "life \(life): \(cluster.trace.suffix(3))")
            }
            cluster.onChange = verify
            cluster.onEntry = { [unowned cluster] entry in
                verify()
                if [.upgradeSystem, .restoreSystem].contains(entry.step) { #expect(cluster.exposure == nil) }
            }
            func run(_ command: () throws -> DriverOutcome) throws {
                do { _ = try command() } catch is TwoSidedCluster.Killed {
                    cluster.life = .max
                    _ = try command()
                }
            }
            if course == .failedStart { cluster.failsToStart = ["app"] }
            if course == .upgrade || course == .failedStart { cluster.life = life }
            for _ in 0..<2 { try run { try cluster.driver(passing: course != .rollback).apply() } }
            cluster.life = life
            if course == .rollback { try run { try cluster.driver().rollBack(nil) } }
            if course == .failoverTest { try run { try cluster.driver { $0.testsFailover = true }.apply() } }
            #expect(outages > 0)
            #expect(cluster.exposure == nil, "life \(life)")
        }
    }
}
