import EngineKit
import Simulation
import Testing

@Suite struct BridgedTests {
    @Test(arguments: BridgedFamilies.all)
    func theBridgeKeepsItsPromises(scenario: BridgedScenario) {
        check(scenario.checkingHealth, count: 3)
    }

    /// Both legacy nodes crash, so only their overdue HELLOs show it.
    @Test(arguments: [("bridge-crashes", 900_010), ("bridge-restarts", 900_113)] as [(String, UInt64)])
    func aSilentLegacySideIsNotHealthy(family: String, seed: UInt64) throws {
        let scenario = try #require(BridgedFamilies.all.first { $0.name == family })
        #expect(scenario.checkingHealth.run(seed: seed).violations.isEmpty)
    }

    @Test func aStatusThatIsAlwaysHealthyIsCaught() throws {
        var scenario = try #require(BridgedFamilies.all.first { $0.name == "bridge-kernel-cuts" })
        scenario.healthVerdict = { _, _ in true }
        #expect(scenario.run(seed: 1).violations.map(\.invariant) == ["healthy is true"])
    }
}
