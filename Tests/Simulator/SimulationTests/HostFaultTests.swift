import Simulation
import Testing

@Suite struct HostFaultTests {
    @Test(arguments: [1...1, 2...3]) func faultsCostOnlyTheNodesThatTheyHit(faults: ClosedRange<Int>) {
        let scenario = HostFaultScenario(faults: faults)
        let seeds = SeedRange.seeds(of: scenario.name, count: 8)
        for seed in seeds {
            let result = scenario.run(seed: seed)
            let trace = seeds.count == 1 ? result.trace : result.trace.suffix(6)
            #expect(
                result.violations.isEmpty,
                "\(scenario.name) seed \(seed):\n\(scenario.script(seed: seed))\n\(trace.joined(separator: "\n"))"
            )
        }
    }

    /// The cable of the bridge's node fails, returns, and fails again before the next ring has formed.
    @Test func aCableThatFlapsGetsNoHealthyNodeFenced() {
        #expect(HostFaultScenario(faults: 2...3).run(seed: 34).violations.isEmpty)
    }

    private func isCaught(_ scenario: HostFaultScenario, by invariant: String, fault: String) -> Bool {
        (UInt64(1)...400).filter { "\(scenario.script(seed: $0))".contains(fault) }.contains { seed in
            scenario.run(seed: seed).violations.contains { $0.invariant == invariant }
        }
    }

    @Test func aServiceThatStopsWithoutQuorumIsCaught() {
        var scenario = HostFaultScenario(faults: 1...1)
        scenario.freezes = false
        #expect(isCaught(scenario, by: "the service of a healthy node runs", fault: "power"))
    }

    @Test func aStandbyThatIgnoresTheLegacyMembersIsCaught() {
        var scenario = HostFaultScenario(faults: 1...1)
        scenario.isSound = false
        #expect(isCaught(scenario, by: "one fault costs one fence", fault: "path"))
    }
}
