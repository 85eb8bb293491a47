import Foundation
import Simulation
import TestSupport
import Testing

/// Runs seeds of the bridge without stopping at a failure. Counts the failures, and the healthy kernels that are lost
/// (docs/internals/simulation.md#kernels-beside-a-failing-bridge).
@Suite(.slow) struct BridgeSweepTests {
    private func report(_ line: String) { FileHandle.standardOutput.write(Data("\(line)\n".utf8)) }

    @Test(arguments: BridgedFamilies.all)
    func noSeedFails(scenario: BridgedScenario) {
        // By default, `BridgedTests` covers the other families.
        let seeds = SeedRange.seeds(of: scenario.name, count: scenario.bridgeFaults == nil ? 0 : 1)
        guard let first = seeds.first else { return }
        var counts: [KernelLoss: Int] = [:]
        var failures = 0
        for seed in seeds {
            let result = scenario.checkingHealth.run(seed: seed)
            for violation in result.violations {
                Issue.record("\(scenario.name) \(seed): \(violation.invariant): \(violation.detail)")
            }
            if !result.violations.isEmpty { failures += 1 }
            guard let loss = result.kernelLoss else { continue }
            counts[loss, default: 0] += 1
            report("\(scenario.name) \(seed): \(loss)")
        }
        let totals = KernelLoss.allCases.map { "\($0) \(counts[$0] ?? 0)" }.joined(separator: ", ")
        report("\(scenario.name): \(seeds.count) seeds from \(first): \(totals), failed \(failures)")
    }
}
