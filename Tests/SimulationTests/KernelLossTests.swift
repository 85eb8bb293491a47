import Foundation
import Simulation
import Testing

/// Counts the healthy kernels that are lost beside a failing bridge
/// (docs/internals/simulation.md#kernels-beside-a-failing-bridge).
@Suite struct KernelLossTests {
    private func report(_ line: String) { FileHandle.standardOutput.write(Data("\(line)\n".utf8)) }

    @Test(arguments: BridgedFamilies.all.filter { $0.bridgeFaults != nil })
    func everyLossIsTheKernelsOwn(scenario: BridgedScenario) {
        let seeds = SeedRange.seeds(of: scenario.name, count: 1)
        guard let first = seeds.first else { return }
        var counts: [KernelLoss: Int] = [:]
        var failures = 0
        for seed in seeds {
            let result = scenario.checkingHealth.run(seed: seed)
            let broken = result.violations.first.map { "\($0.invariant): \($0.detail)" }
            #expect(broken == nil, "\(scenario.name) \(seed)")
            if !result.violations.isEmpty { failures += 1 }
            guard let loss = result.kernelLoss else { continue }
            counts[loss, default: 0] += 1
            report("\(scenario.name) \(seed): \(loss)")
        }
        let totals = KernelLoss.allCases.map { "\($0) \(counts[$0] ?? 0)" }.joined(separator: ", ")
        report("\(scenario.name): \(seeds.count) seeds from \(first): \(totals), failed \(failures)")
    }
}
