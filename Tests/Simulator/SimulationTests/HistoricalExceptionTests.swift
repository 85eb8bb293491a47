import CmanNode
import EngineKit
import TestSupport
import Testing

@testable import Simulation

/// The original implementations are excused only for their own bugs, which clusters without our nodes must show too.
@Suite struct HistoricalExceptionTests {
    private static let seeds: [HistoricalException: (family: String, seed: UInt64)] = [
        .lateCopy: ("historical-loss", 11),
        .messageOfStranger: ("historical-crashes", 16),
        .staleAcknowledgement: ("historical-loss", 1),
        .nodeDownOfStranger: ("historical-everything", 80),
        .forgottenJoiner: ("historical-everything", 123),
        .memberWithoutID: ("historical-everything", 91),
        .decreasedQuorum: ("historical-everything", 211),
        .disputedElection: ("historical-crashes", 407),
    ]

    @Test(.slow, arguments: HistoricalException.allCases.filter { $0 != .countedJoiner })
    func clustersOfOriginalsShowIt(exception: HistoricalException) throws {
        let (family, seed) = try #require(Self.seeds[exception])
        let scenario = try #require(LegacyFamilies.historicalOnly.first { $0.name == family })
        #expect(scenario.run(seed: seed).exceptions.contains(exception), "\(family) \(seed)")
    }

    /// Too rare for random seeds: a partition in the second in which a node is admitted separates the node from its
    /// master.
    @Test func originalsCountTheJoinerOfADeadMaster() {
        let scenario = LegacyScenario(
            name: "historical-joiner",
            hosts: 5...5,
            profiles: .drawn([.kernel, .daemon]),
            mix: FaultMix(count: 0, span: .zero, duration: .zero...(.zero))
        )
        let begin = Instant.zero + .seconds(139)
        var script = Script<LegacyCommand>()
        for (number, host) in [4, 0, 1, 3].enumerated() {
            script.add(.restart(host: host), at: .zero + .seconds(Int64(number) + 1))
        }
        script.add(.restart(host: 2), at: begin)
        script.add(.isolate(hosts: [0, 1, 2]), at: begin + .milliseconds(400))
        script.add(.heal, at: begin + .seconds(40))
        let result = scenario.run(seed: 1, script: script.sorted(), tap: nil)
        #expect(result.exceptions == [.countedJoiner])
        #expect(result.violations.isEmpty)
    }

    /// A member of a RHEL 5 ring returns with its old state, and the others disallow healthy members along with it, as
    /// real daemons do (`RecordedCmanTests`). In these seeds they were proxies. The same scripts do it to native
    /// members, with no bridge at all.
    @Test(.slow, arguments: [19, 64, 73, 79, 136, 290_003, 290_053, 3_100_014] as [UInt64])
    func healthyMembersAreDisallowedWithoutABridge(
        seed: UInt64
    )
        throws
    {
        var scenario = try #require(BridgedFamilies.all.first { $0.name == "bridge-openais-0.80-everything" })
        let script = scenario.script(seed: seed)
        #expect(scenario.run(seed: seed).violations.allSatisfy { $0.invariant == "nobody else loses its membership" })
        (scenario.legacy, scenario.totem) = (0, scenario.legacy + scenario.totem)
        let control = scenario.play(seed: seed, script: script, tap: nil, control: (.powerFailure, .zero))
        control.run(for: .seconds(60))
        let healthy = control.nodeIDs.filter { !control.disturbed.contains($0) }
        #expect(healthy.contains { node in control.history.trace.contains { $0.hasSuffix("disallows node \(node)") } })
    }

    /// Nothing is excused where nothing goes wrong, nor where there is no original.
    @Test(.slow, arguments: LegacyFamilies.all + LegacyFamilies.mixed.prefix(1)) func nothingElseIsExcused(
        scenario: LegacyScenario
    ) {
        guard scenario.hosts.upperBound <= 8 else { return }
        for seed in 1...5 as ClosedRange<UInt64> {
            #expect(scenario.run(seed: seed).exceptions.isEmpty, "\(scenario.name) \(seed)")
        }
    }
}
