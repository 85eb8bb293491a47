import Simulation
import TestSupport
import Testing

@Suite(.slow) struct StandbyTests {
    @Test func twoBridgesNeverCountTheSameVotes() {
        let scenario = StandbyScenario()
        var events: [Substring: Int] = [:]
        for seed in SeedRange.seeds(of: scenario.name, count: 12) {
            let result = scenario.run(seed: seed)
            #expect(result.violations.isEmpty, "seed \(seed):\n\(scenario.script(seed: seed))")
            for line in result.trace where result.violations.isEmpty {
                events[line.drop { $0 != ":" }.dropFirst(2), default: 0] += 1
            }
        }
        print(scenario.name, events.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" })
    }

    /// A kernel that keeps its quorum alone, and a takeover by a bridge that reaches only two of three kernels.
    @Test(arguments: [660_011, 660_039] as [UInt64]) func partialPartitionsLeaveOneQuorum(seed: UInt64) {
        #expect(StandbyScenario().run(seed: seed).violations.isEmpty)
    }

    @Test func aLateStartOfAJoinReleasesNoCopy() {
        #expect(StandbyScenario().run(seed: 662_989).violations.isEmpty)
    }

    @Test func aStandbyThatDoesNotWaitForItsFenceIsCaught() {
        var scenario = StandbyScenario()
        scenario.waitsForFence = false
        let isCaught = (1...60).contains { seed in
            Set(scenario.run(seed: seed).violations.map(\.invariant))
                .isSuperset(of: ["one bridge at a time", "one quorate partition"])
        }
        #expect(isCaught)
    }
}
