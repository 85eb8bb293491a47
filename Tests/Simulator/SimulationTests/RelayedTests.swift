import Simulation
import TestSupport
import Testing

@Suite(.slow) struct RelayedTests {
    /// Old and upgraded nodes are one ring, whatever happens to them.
    @Test(arguments: RelayedFamilies.all)
    func extendedVirtualSynchronyHolds(scenario: RelayedScenario) {
        check(scenario, count: scenario.hosts > 5 ? 1 : scenario.links > 0 ? 2 : 5)
    }
}
