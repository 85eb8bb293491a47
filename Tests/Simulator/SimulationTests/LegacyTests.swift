import EngineKit
import Simulation
import TestSupport
import Testing

@Suite(.slow) struct LegacyTests {
    @Test(arguments: LegacyFamilies.all)
    func programsGetWhatTheyMayRelyOn(scenario: LegacyScenario) {
        // Every node receives every packet, so the cost grows with the square of the cluster size.
        check(scenario, count: scenario.hosts.upperBound > 8 ? 2 : 20)
    }

    @Test(arguments: LegacyFamilies.mixed + LegacyFamilies.historicalOnly)
    func oursKeepTheirPromisesAmongOriginals(scenario: LegacyScenario) {
        check(scenario, count: scenario.hosts.upperBound > 8 ? 1 : 15)
    }

    @Test func nobodyIsTakenForDeadInADayOfLosses() {
        check(LegacyFamilies.soak, count: 1)
    }
}
