import CmanTools
import TestSupport
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// Whatever happens while cluster.conf is published, the old nodes end with one version.
@Suite struct PublicationTests {
    private static let shapes: [(UpgradePlan.Method, CmanGeneration, Int)] = [
        (.bridge, .kernel, 4), (.cutover, .kernel, 3), (.cutover, .openais, 4), (.cutover, .corosync, 4),
    ]
    private let all = Set(TwoSidedCluster.services)

    private func complete(_ cluster: TwoSidedCluster) throws -> DriverOutcome {
        let outcome = try cluster.insist { try $0.apply() }
        return outcome.reason == .firstNode ? try cluster.insist { try $0.apply() } : outcome
    }

    /// A real rgmanager has taken 12.7 s to reload.
    @Test(arguments: shapes.filter(\.1.hasCCSD))
    func noStopBreaksIntoAReload(_ method: UpgradePlan.Method, _ generation: CmanGeneration, size: Int) throws {
        let cluster = TwoSidedCluster(method, size: size, generation: generation)
        var published = 0.0
        var gaps: [Double] = []
        cluster.interceptor = { [unowned cluster] _, request in
            if case .change(.shell(.activate)) = request { published = cluster.now }
            if case .change(.shell(.stop)) = request { gaps.append(cluster.now - published) }
            return nil
        }
        _ = try complete(cluster)
        #expect(gaps.count >= 2 && gaps.allSatisfy { $0 > 12.7 }, "\(gaps)")
    }

    /// The longer delay outlasts the other nodes' timers.
    @Test(arguments: [4.0, 60]) func oneNodeMayBeSlowToStopCCSD(delay: Double) throws {
        let cluster = TwoSidedCluster(.bridge, size: 4)
        cluster.interceptor = { [unowned cluster] node, request in
            guard node.name == "n4", case .change(.shell(.activate(.suspend))) = request else { return nil }
            if case .holding = node.ccsd { cluster.now += delay }
            return nil
        }
        let outcome = try complete(cluster)
        #expect(outcome.reason == .pointOfNoReturn && cluster.oldSide.versions.count == 1, "\(outcome.text)")
        #expect(cluster.trace.contains { $0.contains("n4# /etc/init.d/ccsd stop && write") })
    }

    @Test func ccsdStartsAgainWithoutTheDriver() throws {
        let cluster = TwoSidedCluster(.bridge, size: 4)
        cluster.interceptor = { [unowned cluster] _, request in
            if case .change(.shell(.activate(.resume))) = request { cluster.life = 0 }
            return nil
        }
        #expect(throws: TwoSidedCluster.Killed.self) { try complete(cluster) }
        #expect(cluster.oldSide.versions.contains(0))
        cluster.now += Double(Activation.longestGap)
        #expect(cluster.oldSide.versions.count == 1)
    }

    /// rgmanager starts a service that is added again.
    @Test func aStoppedServiceDoesNotReturnToTheFile() throws {
        let cluster = TwoSidedCluster(.bridge, size: 4)
        cluster.interceptor = { [unowned cluster] _, request in
            if case .change(.shell(.activate(.resume))) = request { cluster.life = 0 }
            return nil
        }
        _ = try? complete(cluster)
        cluster.interceptor = { _, _ in nil }
        cluster.life = .max
        cluster.trace = []
        #expect(try cluster.driver().apply().reason == .pointOfNoReturn)
        #expect(cluster.journal.contains { $0.step == .republish })
        #expect(cluster.trace.filter { $0.contains("cluster.conf, version") }.allSatisfy { $0.contains("service:db") })
    }

    /// The driver dies at each moment of each publication, and then one old node reboots.
    @Test(.slow, arguments: shapes)
    func theNextApplyRepairsAnyInterruption(_ method: UpgradePlan.Method, _ generation: CmanGeneration, size: Int)
        throws
    {
        let sound = TwoSidedCluster(method, size: size, generation: generation)
        var lives: [Int] = []
        var begin = 0
        sound.onEntry = { [unowned sound] entry in
            guard [.publish, .removeNode, .removeService].contains(entry.step), entry.stage != 1 else { return }
            if entry.state == .started { begin = .max - sound.life } else { lives += begin..<(.max - sound.life) }
        }
        _ = try complete(sound)
        try #require(lives.count > 10)
        for life in lives.sampled {
            let cluster = TwoSidedCluster(method, size: size, generation: generation)
            cluster.life = life
            _ = try? complete(cluster)
            cluster.life = .max
            let members = cluster.oldSide.members
            cluster.oldSide.reboot([members[life % members.count]])
            _ = try cluster.driver().apply()
            try #require(cluster.oldSide.versions.count == 1, "\(life): \(cluster.trace.suffix(30))")
            let outcome = try complete(cluster)
            try #require(
                outcome.reason == .pointOfNoReturn && cluster.active(onNew: true) == all,
                "\(life): \(outcome.text)"
            )
        }
    }

    /// What release ccf11bb left when one ccsd was slow, after a node had rebooted.
    @Test func disksThatAreBehindCmanAreRepairedWhileANodeIsOut() throws {
        let cluster = TwoSidedCluster(.bridge, size: 3)
        cluster.journal = [JournalEntry.State.started, .done].map { JournalEntry(time: 0, step: .prepare, state: $0) }
        cluster.journal.append(JournalEntry(time: 0, step: .publish, state: .started))
        cluster.oldSide.version = 2
        cluster.oldSide.reboot([cluster["n2"]])
        #expect(!cluster["n2"].hasCman)
        #expect(try cluster.driver().status(isRunning: false).problems.contains { $0.text.contains("repairs that") })
        #expect(try cluster.driver().apply().text.contains("n2: cman does not run: run `/etc/init.d/"))
        cluster.oldSide.join(cluster["n2"])
        #expect(try cluster.driver().apply().reason == .firstNode)
    }

    /// The last old node has crashed between the write and the announcement.
    @Test func rejectedProxiesAreAdmittedAgain() throws {
        let cluster = TwoSidedCluster(.bridge, size: 3)
        _ = try complete(cluster)
        cluster["n3"].file.version += 1
        cluster.rebootOldNodes()
        #expect(!cluster.oldSide.isQuorate)
        #expect(try cluster.driver().apply().reason == .pointOfNoReturn)
        #expect(cluster.oldSide.isQuorate && cluster.oldSide.versions == [cluster.oldSide.bridgeVersion])
    }

    @Test func aSilentMemberPreventsTheRepair() throws {
        let cluster = TwoSidedCluster(.cutover, size: 4)
        _ = try cluster.driver().apply()
        cluster["n2"].file.version += 1
        cluster.interceptor = { node, _ in node.name == "n3" ? .failure(DriverFinding(.unreachable, "ssh")) : nil }
        #expect(try cluster.driver().apply().outcome == .failed)
        #expect(!cluster.journal.contains { $0.step == .republish })
    }

    @Test(arguments: [ProbeAnswer.yes, .absent]) func ccsdKeepsRunningWhileFencedMayBeAtWork(hasVictim: ProbeAnswer)
        throws
    {
        let cluster = TwoSidedCluster(.bridge, size: 4)
        _ = try cluster.driver().apply()
        cluster.interceptor = { [unowned cluster] node, request in
            guard case .query(.observeCman) = request else { return nil }
            var report = cluster.oldSide.report(of: node)
            report.hasVictim = hasVictim
            return .cman(report)
        }
        #expect(try cluster.driver().apply().seen.first?.check == .fencingIdle)
        #expect(!cluster.trace.contains { $0.contains("ccsd stop && write") })
        #expect(cluster.active(onNew: false) == Set(TwoSidedCluster.services))
    }

    // MARK: The quorum

    @Test(arguments: [CmanGeneration.kernel, .openais, .corosync])
    func theLastOldNodeKeepsItsQuorum(_ generation: CmanGeneration) throws {
        let cluster = TwoSidedCluster(.cutover, size: 3, generation: generation)
        let outcome = try complete(cluster)
        #expect(outcome.reason == .pointOfNoReturn && cluster.oldSide.expected == 1, "\(outcome.text)")
        #expect(cluster.trace.contains { $0.contains("cman_tool expected") } == (generation != .corosync))
    }

    @Test func theVotesOfAFencedNodeAreNoLongerExpected() throws {
        let cluster = TwoSidedCluster(.cutover, size: 4)
        for _ in 0..<2 { _ = try cluster.driver { $0.limit = 1 }.apply() }
        cluster["n3"].isOn = false
        #expect(!cluster.oldSide.isQuorate)
        let outcome = try cluster.driver(fenced: "n3").apply()
        #expect(outcome.reason == .pointOfNoReturn && cluster.active(onNew: true) == all, "\(outcome.text)")
    }

    @Test func aFencedNodeExcusesNoServiceThatAnotherCouldRun() throws {
        let cluster = TwoSidedCluster(.cutover, size: 4)
        for _ in 0..<2 { _ = try cluster.driver { $0.limit = 1 }.apply() }
        cluster["n4"].isOn = false
        cluster.oldSide.stop("web")
        let outcome = try cluster.driver(fenced: "n4").apply()
        #expect(outcome.gate == .handover && cluster.started.isEmpty, "\(outcome.text)")
        #expect(outcome.text.contains("service:web does not run"), "\(outcome.text)")
    }

    @Test func norAreTheyWhileAnotherNodeWaitsForItsSystem() throws {
        let cluster = TwoSidedCluster(.cutover, size: 3)
        cluster.hooks = []
        #expect(try cluster.driver().apply().outcome == .waiting)
        cluster["n2"].isOn = false
        #expect(try cluster.driver(fenced: "n2").apply().outcome == .waiting && cluster.oldSide.isQuorate)
    }

    @Test(arguments: [true, false]) func aQuorumThatHasNotFallenIsLoweredOrStopsTheRun(obeys: Bool) throws {
        let cluster = TwoSidedCluster(.cutover, size: 3)
        cluster.oldSide.keepsQuorum = true
        cluster.interceptor = { _, request in
            if case .change(.shell(.expectVotes)) = request, !obeys { .done } else { nil }
        }
        let outcome = try cluster.driver().apply()
        #expect(cluster["n1"].isNew == obeys)
        #expect(obeys ? cluster.oldSide.expected == 2 : outcome.text.contains("`cman_tool expected -e 2`"))
    }
}
