import Simulation
import TestSupport
import Testing

@Suite(.slow) struct PortTests {
    @Test func programsObserveTheSameAsUnderCman() {
        var totals: [String: Int] = [:]
        for seed in SeedRange.seeds(of: "bridge-ports", count: 24) {
            let run = PortComparison(seed: seed)
            if let first = run.differences.first { Issue.record("seed \(seed): \(first)\n\(run.steps)") }
            let counts = ["seeds": 1, "observations": run.observations, "restarts": run.restarts, "swaps": run.swaps]
            totals.merge(counts, uniquingKeysWith: +)
        }
        print("bridge-ports", totals.sorted(by: <).map { "\($0.key): \($0.value)" })
    }

    /// After a restart or a swap, a kernel's counter comes round to the number that the previous process has stored.
    @Test(arguments: [77, 261, 309, 410_012] as [UInt64]) func aStoredNumberHidesNoLaterMessage(seed: UInt64) {
        #expect(PortComparison(seed: seed).differences == [])
    }

    @Test func theRunsRestartAndSwap() {
        let runs = (1...2).map { PortComparison(seed: $0) }
        #expect(runs.contains { $0.restarts > 0 && $0.swaps > 0 && $0.observations > 100 })
    }

    @Test func aRestartThatDoesNotEmptyItsQueuesIsCaught() {
        #expect((1...10).contains { !PortComparison(seed: $0, drains: false).differences.isEmpty })
    }
}
