import CmanTools
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// rgmanager gets data back that Pacemaker has started a service on only if the administrator has allowed that.
@Suite struct UsedDataTests {
    @Test(arguments: [nil, false, true], [false, true])
    func aReturnFollowsTheAnswer(answer: Bool?, isRollback: Bool) throws {
        let kernels = Kernels()
        let cluster = kernels.cluster
        cluster.plan.answers.oldProgramsMayOpenData = answer
        _ = try cluster.driver().apply()
        if isRollback { _ = try cluster.driver().apply() } else { cluster.failsToStart = ["db"] }
        func run(_ waivers: [Waiver] = []) throws -> DriverOutcome {
            let driver = cluster.driver { $0.accepted = Waivers(waivers) }
            return try isRollback ? driver.rollBack(nil) : driver.apply()
        }
        let outcome = try run()
        #expect(cluster.active(onNew: false).contains("db") == (answer == true), "\(outcome.text)")
        guard answer != true else { return }

        let waivers = outcome.seen.compactMap(\.waiver)
        #expect(waivers.map(\.text) == ["converted-data:used-by-db"])
        let command = "`ringbridge upgrade apply --accept converted-data:used-by-db`"
        #expect(isRollback ? cluster.active(onNew: true).contains("db") : outcome.text.contains(command))
        _ = try run(waivers)
        #expect(cluster.active(onNew: false).contains("db"))
    }

    @Test func aServiceWithoutWritableStorageReturnsUnasked() throws {
        let kernels = Kernels()
        let cluster = kernels.cluster
        cluster.plan.answers.oldProgramsMayOpenData = false
        cluster.editServices { $0.facts?.fileSystems[0].isReadOnly = true }
        #expect(cluster.plan.cman?.handovers.flatMap(\.usersOfData).isEmpty == true)
        cluster.failsToStart = ["db"]
        for _ in 1...2 { _ = try cluster.driver().apply() }
        #expect(cluster.active(onNew: false).contains("db"))
    }
}
