import CmanTools
import TestSupport
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// A node that was given up may boot at any moment, and a node that was not must boot as before.
@Suite struct BootCheckTests {
    private static let shapes: [(UpgradePlan.Method, Int)] = [(.cutover, 2), (.bridge, 3), (.cutover, 4)]
    private let all = Set(TwoSidedCluster.services)

    private func afterHandovers(_ cluster: TwoSidedCluster) throws -> TwoSidedCluster {
        _ = try cluster.driver().apply()
        for _ in 0..<2 where cluster.active(onNew: true) != all { _ = try cluster.driver().apply() }
        try #require(cluster.active(onNew: true) == all)
        return cluster
    }

    private func lose(_ node: TwoSidedCluster.Node, of cluster: TwoSidedCluster) {
        if !node.isNew { for service in node.active { cluster.oldSide.stop(service) } }
        (node.isOn, node.hasCman, node.active, node.units) = (false, false, [], [])
    }

    /// The last old node dies after each change in turn. From then on, its boot is tried after each change.
    @Test(.slow, arguments: shapes) func aFencedOldNodeStartsNothingThatPacemakerHas(_ shape: (UpgradePlan.Method, Int))
        throws
    {
        var exposed = 0
        for life in stride(from: 0, to: .max, by: 3).lazilySampled {
            let cluster = TwoSidedCluster(shape.0, size: shape.1)
            cluster.life = life
            for _ in 0..<2 { _ = try? cluster.driver().apply() }
            guard cluster.life < 0 else { break }
            cluster.life = .max
            let victim = cluster.nodes[shape.1 - 1]
            guard cluster.oldSide.bootChecks[.old]?[victim.name] != nil else {
                // Until a node has the check, the move has not changed what its boot would do.
                #expect(cluster.oldSide.members.count == shape.1 && victim.file.version == 1, "\(life)")
                continue
            }
            lose(victim, of: cluster)
            cluster.onChange = { [unowned cluster] in
                guard !victim.isOn else { return }
                if !cluster.started.isDisjoint(with: victim.file.services) { exposed += 1 }
                let twice = cluster.started.intersection(cluster.oldSide.servicesAfterBoot(of: victim))
                #expect(twice == [], "\(life)")
            }
            for _ in 0..<3 { _ = try cluster.driver(fenced: victim.name).apply() }
        }
        #expect(exposed > 0 || shape.1 > 3)
    }

    /// This covers a driver that is killed anywhere, too.
    @Test(arguments: shapes) func noSoundNodeIsBarredOnceAnUpgradedOneAnswers(_ shape: (UpgradePlan.Method, Int)) throws
    {
        let cluster = TwoSidedCluster(shape.0, size: shape.1)
        var boots = 0
        cluster.onChange = { [unowned cluster] in
            guard !cluster.ring.isEmpty else { return }
            for node in cluster.oldSide.members {
                boots += 1
                #expect(cluster.oldSide.servicesAfterBoot(of: node) == node.file.services)
            }
            for node in cluster.ring { #expect(cluster.oldSide.admitsPacemaker(on: node, enabling: cluster.started)) }
        }
        for _ in 0..<2 {
            _ = try cluster.driver().apply()
            cluster.failsToStart = ["web"]
        }
        cluster.failsToStart = []
        _ = try cluster.driver().apply()
        try #require(cluster.active(onNew: true) == all)
        #expect(try cluster.driver().rollBack(nil).outcome == .rolledBack)
        #expect(boots > 0)
        #expect(cluster.oldSide.bootChecks[.old] == [:])
    }

    @Test(arguments: shapes) func finishRemovesEveryCheck(_ shape: (UpgradePlan.Method, Int)) throws {
        let cluster = try afterHandovers(TwoSidedCluster(shape.0, size: shape.1))
        #expect(try cluster.driver(passing: true).apply().outcome == .upgraded)
        #expect(cluster.oldSide.bootChecks[.new]?.values.map(\.canReturn) == cluster.nodes.map { _ in false })
        #expect(try cluster.driver().finish(restarts: false).outcome == .finished)
        #expect(cluster.oldSide.bootChecks[.new] == [:])
    }

    @Test func anUpgradedNodeThatHasMissedAReturnStaysOut() throws {
        // The model has one CIB, which here stays that of the lost node.
        let model = TwoSidedCluster(.cutover, size: 2, generation: nil) { #expect($0.contains("could start")) }
        let cluster = try afterHandovers(model)
        let victim = cluster["n1"]
        lose(victim, of: cluster)
        var returned = 0
        cluster.onChange = { [unowned cluster, all] in
            guard victim.isNew, cluster.journal.contains(where: { $0.step == .handBack }) else { return }
            returned += 1
            #expect(!cluster.oldSide.admitsPacemaker(on: victim, enabling: all))
        }
        #expect(try cluster.driver(fenced: "n1").apply().outcome == .held)
        cluster.onEntry = { [unowned cluster] in if $0.step == .verifyService { cluster.life = 0 } }
        _ = try? cluster.driver().rollBack(nil)
        try #require(returned > 0)
        (cluster.onEntry, cluster.life, victim.isOn) = ({ _ in }, .max, true)
        let outcome = try cluster.driver().rollBack(nil)
        #expect(outcome.outcome == .rolledBack, "\(outcome.text)")
        #expect(!cluster.journal.contains { $0.step == .updateFenced })
        #expect(cluster.active(onNew: false) == all)
    }

    @Test(arguments: [false, true]) func aNodeThatCannotHearTheOtherSideIsNamed(isDeaf: Bool) throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        cluster.interceptor = { node, request in
            guard isDeaf, node.name == "n2", case .change(.shell(.testBootCheck)) = request else { return nil }
            return .failure(DriverFinding(.stepFailed, "hears nothing"))
        }
        let events = try afterHandovers(cluster).events
        #expect(events.contains { $0.line.contains("check at boot gets no answer") } == isDeaf)
    }

    @Test func aNodeThatWasHeldGetsItsServicesFromTheNextCommand() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        _ = try cluster.driver().apply()
        cluster["n2"].file.removedServices = Set(all.map { "service:\($0)" })
        cluster.rebootOldNodes()
        try #require(cluster.active(onNew: false) == [])
        _ = try cluster.driver().apply()
        #expect(cluster.journal.contains { $0.step == .republish })
        #expect(cluster["n2"].file.services.contains("db") || cluster.started.contains("db"))
    }

    @Test func aLostNodeDoesNotKeepAMoveOfAnEarlierReleaseFromGoingOn() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        _ = try cluster.driver().apply()
        cluster.journal.removeAll { $0.step == .installBootCheck }
        lose(cluster["n2"], of: cluster)
        #expect(try cluster.driver().apply().remedy?.contains("--confirm-fenced") == true)
        #expect(cluster.events.contains { $0.line.contains("is not installed on every node") })
        _ = try cluster.driver(fenced: "n2").apply()
        #expect(cluster.active(onNew: true) == all)
    }

    @Test(arguments: shapes) func aMoveOfAnEarlierReleaseGetsTheChecks(_ shape: (UpgradePlan.Method, Int)) throws {
        let cluster = TwoSidedCluster(shape.0, size: shape.1)
        _ = try cluster.driver().apply()
        cluster.journal.removeAll { $0.step == .installBootCheck }
        for node in cluster.nodes { _ = cluster.oldSide.make(.removeBootCheck, on: node) }
        #expect(try cluster.driver().dryRun().steps.first?.step == .installBootCheck)
        cluster.life = 4 + shape.1
        _ = try? cluster.driver().apply()
        cluster.life = .max
        _ = try cluster.driver().apply()
        for node in cluster.nodes { #expect(cluster.oldSide.bootChecks[node.isNew ? .new : .old]?[node.name] != nil) }
    }
}
