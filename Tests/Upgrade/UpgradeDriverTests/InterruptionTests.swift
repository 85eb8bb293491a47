import ModelClusters
import TestSupport
import Testing

@testable import UpgradeDriver

/// Every moment of an upgrade, with each thing that can happen then.
@Suite(.slow) struct InterruptionTests {
    private static let shapes: [(UpgradePlan.Method, UInt32)] = [
        (.relay, 2), (.relay, 3), (.rolling, 2), (.rolling, 3),
    ]

    /// How many moments an undisturbed upgrade has.
    private func moments(_ method: UpgradePlan.Method, _ size: UInt32) throws -> ClosedRange<Int> {
        let admin = Administrator(method, size: size)
        try #require(try admin.complete().outcome == .finished)
        return 1...2 * admin.cluster.journal.count
    }

    @Test(arguments: shapes)
    func aKilledDriverResumes(_ method: UpgradePlan.Method, _ size: UInt32) throws {
        for moment in try moments(method, size).sampled {
            let admin = Administrator(method, size: size)
            admin.at(moment) { throw Administrator.Killed() }
            #expect(try admin.complete().outcome == .finished, "moment \(moment)")
            #expect(
                admin.cluster.hookRuns == [.upgradeSystem: Int(size)] && admin.cluster.settings.isEmpty,
                "moment \(moment)"
            )
            admin.expectRestored(isUpgraded: true)
        }
    }

    @Test(arguments: shapes)
    func aKilledDriverRollsBackUntilTheLastOldNodeHasStopped(_ method: UpgradePlan.Method, _ size: UInt32) throws {
        for moment in try moments(method, size).sampled {
            let admin = Administrator(method, size: size)
            admin.at(moment) { throw Administrator.Killed() }
            while (try? admin.apply(noWayBack: true))?.outcome == .held {}
            let isPossible = !admin.cluster.nodes[0].hasNewSystem && admin.cluster.nodes[0].active.contains(.pacemaker)
            // The rollback is killed once too.
            admin.at(moment % 23) { throw Administrator.Killed() }
            let outcome = try admin.insist { try admin.driver().rollBack(nil) }
            #expect(
                isPossible ? outcome.outcome == .rolledBack : outcome.gate == .pointOfNoReturn,
                "moment \(moment): \(outcome.text)"
            )
            #expect(admin.cluster.harm.isEmpty, "moment \(moment)")
            guard isPossible else { continue }
            #expect(admin.cluster.settings.isEmpty, "moment \(moment)")
            admin.expectRestored(isUpgraded: false)
        }
    }

    /// Each run must itself have passed the checks that guard a step, whatever an earlier run has seen.
    @Test(arguments: [UpgradePlan.Method.relay, .rolling]) func aResumedRunSkipsNoCheck(_ method: UpgradePlan.Method)
        throws
    {
        let leaving: Set<Check> = [.clusterHealthy, .filesUnchanged, .quorumMargin, .storage, .takeover, .application]
        let trial: Set<Check> = [.consent, .scheduler, .agents, .servicesSurvive, .applicationInStandby]
        for moment in (1...).lazilySampled {
            var admin = Administrator(method, size: 2)
            let cluster = admin.cluster
            cluster.hooks = Set(Hook.allCases)
            var passed: Set<Check> = []
            func require(_ checks: Set<Check>) { #expect(checks.subtracting(passed) == [], "moment \(moment)") }
            admin.driverListener = { _ in passed = [] }
            cluster.hookFault = { hook in
                if hook == .snapshot || hook == .upgradeSystem { require([.stackStopped]) }
                return nil
            }
            cluster.listener = { event in
                passed.formUnion(event.checks ?? [])
                guard let node = cluster.nodes.first(where: { $0.name == event.node }) else { return }
                let isRestart = cluster.journal.contains { $0.step == .detach }
                switch (event.step, event.state) {
                case (.standby, .started): require(leaving)
                case (.stop, .started) where !node.active.isEmpty:
                    require(leaving.union([.resourcesMoved, .othersHealthy, .lockspacesReleased]))
                    if node.id == 1, !isRestart { require(trial) }
                    passed = []
                case (.startCorosync, .started):
                    require(isRestart ? [.prerequisites] : [.system, .prerequisites, .agents])
                case (.startPacemaker, .started): require([.joinedRing])
                case (.online, .started): require([.joinedPacemaker])
                case (.end, .done):
                    require([.clusterRecovered, .standbyEnded, .storage, .application])
                    passed = []
                default: break
                }
            }
            admin.at(moment) { throw Administrator.Killed() }
            #expect(try admin.complete().outcome == .finished)
            if moment > 2 * cluster.journal.count { break }
        }
    }

    @Test func aReloadThatWasKilledTwiceLeavesAllNodesWithOneFile() throws {
        for (first, second) in try moments(.reload, 2).flatMap({ first in (1...6).map { (first, $0) } }) {
            let admin = Administrator(.reload, size: 2)
            admin.at(first) { throw Administrator.Killed() }
            _ = try? admin.apply()
            guard !UpgradeProgress(admin.cluster.journal).hasEnded else { continue }
            // A write that reached one node only.
            if admin.cluster.journal.last?.step == .write {
                admin.cluster.nodes[0].digests[UpgradePlan.configurationPath] = "half"
            }
            admin.at(second) { throw Administrator.Killed() }
            #expect(
                try admin.insist { try admin.driver().rollBack(nil) }.outcome == .rolledBack,
                "moments \(first), \(second)"
            )
            admin.expectRestored(isUpgraded: false)
        }
    }

    /// The driver is killed at the same moment. Otherwise the node could fail between a gate and its step, which no
    /// driver can prevent.
    @Test(arguments: shapes)
    func whenAnotherNodeFailsNoSecondOneIsStopped(_ method: UpgradePlan.Method, _ size: UInt32) throws {
        for moment in try moments(method, size).sampled {
            var admin = Administrator(method, size: size)
            admin.timeout = 3
            let victim = moment % Int(size)
            admin.at(moment) {
                admin.cluster.nodes[victim].isOn = false
                admin.cluster.nodes[victim].active = []
                throw Administrator.Killed()
            }
            let outcome = try admin.complete()
            #expect(admin.cluster.harm.isEmpty, "moment \(moment): \(admin.cluster.harm)")
            // A hook or the end of the plan may hide the failure.
            guard outcome.outcome != .finished else { continue }
            let name = admin.cluster.nodes[victim].name
            #expect(
                outcome.outcome == .failed && outcome.seen.contains { $0.sentence.contains(name) },
                "moment \(moment): \(outcome.text)"
            )
            let running = admin.cluster.nodes.count { $0.active.contains(.pacemaker) }
            #expect(
                running < Int(size) - 1 || admin.cluster.serviceNode != nil,
                "moment \(moment): the service is down"
            )
        }
    }
}
