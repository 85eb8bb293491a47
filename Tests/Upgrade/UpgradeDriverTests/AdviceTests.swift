import Applications
import TestSupport
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// Runs each command that a message advises, as it is printed, in the state that it was printed in.
@Suite struct AdviceTests {
    enum Situation: CaseIterable {
        case firstNode, pointOfNoReturn, relaysLeft, failedHook, oneNodeRolledBack
        case retreat, retreatAfterReturn, rollbackWithoutHook, rollbackOfFailedUpdate, lostPeer, lostPeerWithRelay

        /// The administrator has also done whatever else the message asks for.
        func reach() throws -> (Administrator, DriverOutcome) {
            let isRelay = [.firstNode, .pointOfNoReturn, .relaysLeft, .lostPeerWithRelay].contains(self)
            let admin = isRelay ? Administrator(size: 2) : .patching(replicating: .pgsqlms)
            let cluster = admin.cluster
            var lines = ["apply plan"]
            switch self {
            case .firstNode: break
            case .pointOfNoReturn: lines.append("apply plan")
            case .relaysLeft: lines.append("apply plan --past-point-of-no-return")
            case .failedHook, .rollbackOfFailedUpdate: cluster.hookFault = { _ in .failed("dpkg has failed") }
            case .oneNodeRolledBack, .rollbackWithoutHook: lines = ["apply plan --limit 1", "rollback plan node1"]
            case .retreat: cluster.update.defect = .failsToStart
            case .retreatAfterReturn:
                cluster.listener = { if $0.step == .enable { cluster.update.failures["node1"] = "start_0" } }
            case .lostPeer, .lostPeerWithRelay:
                cluster.listener = { if $0.step == .upgradeSystem { cluster.nodes[isRelay ? 0 : 1].isOn = false } }
            }
            if self == .rollbackOfFailedUpdate { lines.append("rollback plan") }
            if self == .rollbackWithoutHook || self == .rollbackOfFailedUpdate {
                cluster.hooks.remove(.restoreSystem)
                cluster.interceptor = { node, _, reply in
                    let versions = ["tool": cluster.update.nodes.contains(node) ? "2" : "1"]
                    return reply.asPackages == nil ? reply : .packages(.init(versions: versions, sources: ""))
                }
            }
            let outcomes = try lines.map(admin.type)
            cluster.listener = { _ in }
            cluster.hookFault = { _ in nil }
            cluster.update.defect = nil
            cluster.update.failures = [:]
            return (admin, try #require(outcomes.last))
        }
    }

    private func commands(in outcome: DriverOutcome) -> [String] {
        let prefix = "ringbridge upgrade "
        let quoted = (outcome.remedy ?? "").split(separator: "`")
        return quoted.filter { $0.hasPrefix(prefix) }.map { String($0.dropFirst(prefix.count)) }
    }

    @Test(arguments: Situation.allCases) func everyAdvisedCommandWorks(_ situation: Situation) throws {
        let advised = commands(in: try situation.reach().1)
        #expect(!advised.isEmpty)
        for line in advised {
            let admin = try situation.reach().0
            var outcome = try admin.type(line)
            // The survivor starts only with consent to what is lost.
            if line.contains("fence") { outcome = try admin.type(#require(commands(in: outcome).first)) }
            #expect(outcome.exitStatus == 0 && admin.cluster.serviceNode != nil, "\(line): \(outcome.text)")
            #expect(admin.cluster.harm.isEmpty || outcome.reason == .alone, "\(line): \(admin.cluster.harm)")
        }
    }

    @Test(.slow, arguments: [Situation.rollbackWithoutHook, .rollbackOfFailedUpdate])
    func aCancelledRollbackSurvivesAKilledDriver(_ situation: Situation) throws {
        for moment in 1...20 {
            let admin = try situation.reach().0
            #expect(try admin.apply().outcome == .unusable)
            admin.at(moment) { throw Administrator.Killed() }
            #expect(try admin.insist { try admin.type("apply plan --cancel-rollback") }.outcome == .finished)
            #expect(admin.cluster.settings.isEmpty)
            admin.expectRestored(isUpgraded: false)
        }
    }

    @Test func aRequestToFenceIsNeverTakenForAConfirmation() throws {
        var admin = Administrator.patching()
        admin.plan.method = .cutover
        #expect(try admin.type("apply plan --fence node1").outcome == .unusable && admin.cluster.journal.isEmpty)
    }

    @Test func aRestoredSystemCannotPassForTheNewOne() throws {
        let admin = try Situation.rollbackWithoutHook.reach().0
        admin.cluster.update.nodes = []
        #expect(try admin.type("apply plan --cancel-rollback").summary.contains("has changed"))
    }
}
