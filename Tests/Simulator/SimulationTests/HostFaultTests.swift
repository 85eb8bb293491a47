import BridgeStandby
import EngineKit
import Simulation
import TestSupport
import Testing

@Suite(.slow) struct HostFaultTests {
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

    /// The bridge's node receives nothing on the ring, and then loses its cable, its first link or all UDP.
    @Test(arguments: [910516, 910657, 910741, 910837, 910989] as [UInt64])
    func aBridgeThatHasYieldedGetsNoVotesBackFromASecondFault(seed: UInt64) {
        #expect(HostFaultScenario(faults: 2...3).run(seed: seed).violations.isEmpty)
    }

    /// The bridge's node hangs, and goes on while a slow device is still fencing it.
    @Test func aNodeThatWakesUpHasNoQuorumOfItsOwn() {
        #expect(HostFaultScenario(faults: 1...1).run(seed: 930160).violations.isEmpty)
    }

    /// The first seat is on a separate host. So is the second, if there are two.
    @Test(arguments: [(separateHosts: 1, seat: Seat.first), (1, .second), (2, .first)])
    func aDeafHostIsReplacedFromOrOnASeparateHost(pair: (separateHosts: Int, seat: Seat)) {
        var scenario = HostFaultScenario(faults: 1...1)
        scenario.separateHosts = pair.separateHosts
        for seed in SeedRange.seeds(of: "bridge-deaf-host", count: 2) {
            let machine = scenario.machine(of: pair.seat, seed: seed)
            var script = Script<StandbyCommand>()
            if pair.seat == .second { script.add(.handOver, at: .zero + .seconds(80)) }
            script.add(.suffer(.deaf, machine: machine, for: nil), at: .zero + .seconds(110))
            let result = scenario.run(seed: seed, script: script, tap: nil)
            let trace = "seed \(seed):\n\(result.trace.suffix(6).joined(separator: "\n"))"
            let afterFence = result.trace.drop { !$0.contains("machine \(machine): is fenced") }
            #expect(afterFence.contains { $0.contains(" \(pair.seat.other): ") }, "\(trace)")
            // A separate host cannot tell Pacemaker of its fence, so a node is fenced again, and fails over later.
            let excused = pair.seat == .second ? ["one fault costs one fence", "a service fails over in time"] : []
            #expect(result.violations.allSatisfy { excused.contains($0.invariant) }, "\(result.violations) \(trace)")
        }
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
