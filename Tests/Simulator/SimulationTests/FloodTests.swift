import EngineKit
import TestSupport
import Testing

@testable import Simulation

/// The controls of the family `bridge-kernel-floods`, whose runs must lose no message.
@Suite(.slow) struct FloodTests {
    private let scenario = BridgedFamilies.withFloods

    @Test func kernelsAloneLoseNoMessageEither() {
        let turn = Interval.seconds(60)
        var kernels = scenario
        (kernels.legacy, kernels.totem) = (scenario.nodes, 0)
        for seed in SeedRange.seeds(of: scenario.name, count: 2) {
            var script = Script<BridgedCommand>()
            for step in scenario.script(seed: seed).steps {
                switch step.action {
                case .fault(.crash(scenario.nodes)), .fault(.restart(scenario.nodes)): break
                // Kernels that start together can form two clusters, which never merge.
                case .fault(.restart(let host)): script.add(.restart(host: host), at: step.time + turn * Int64(host))
                case .fault(let fault): script.add(fault, at: step.time)
                case .command(let command): script.add(command, at: step.time + turn * Int64(scenario.nodes))
                }
            }
            let cluster = kernels.play(seed: seed, script: script.sorted(), tap: nil)
            cluster.run(for: .seconds(10))
            #expect(cluster.messageViolations(expectsDelivery: true).map(\.detail) == [], "seed \(seed)")
        }
    }

    @Test func withoutTheJournalAKillLeavesAnnouncedGaps() {
        var forgetful = scenario
        forgetful.keepsJournal = false
        let found = Set(forgetful.run(seed: 1).violations.map(\.invariant))
        #expect(found == ["a restart leaves no gap"])
    }
}
