import BridgeStandby
import EngineKit
import Simulation
import TestSupport
import Testing

/// A firewall closes one port on the node of the active bridge, or on that of the standby.
@Suite(.slow) struct ClosedPortTests {
    private var scenario = HostFaultScenario(faults: 1...1)

    /// Inflicts each fault at its second, or up to one HELLO period later. Odd seeds have traffic.
    private func run(
        _ faults: [(HostFault, Seat, second: Int64)],
        seeds: [UInt64] = SeedRange.seeds(of: "bridge-closed-port", count: 11),
        check: (RunResult, Comment) -> Void
    ) {
        for first in seeds {
            guard let seed = (first * 100...first * 100 + 99).first(where: scenario.hasStandby) else { continue }
            var random = RandomSource(seed: seed)
            var script = Script<StandbyCommand>()
            if !first.isMultiple(of: 2) { script.add(.traffic(for: .seconds(40)), at: .zero + .seconds(95)) }
            for (fault, seat, second) in faults {
                let time = Instant.zero + .seconds(second) + random.interval(upTo: .seconds(5))
                script.add(.suffer(fault, machine: scenario.machine(of: seat, seed: seed), for: nil), at: time)
            }
            let result = scenario.run(seed: seed, script: script.sorted(), tap: nil)
            check(
                result,
                "seed \(first): \(result.violations)\n\(script)\n\(result.trace.suffix(6).joined(separator: "\n"))"
            )
        }
    }

    private func swaps(in result: RunResult) -> Int {
        result.trace.count { $0.hasSuffix("resumes a handover") || $0.hasSuffix("takes over") }
    }

    @Test(arguments: HostFault.harmless, Seat.allCases) func aPortOfTheBridgeCostsNothing(fault: HostFault, seat: Seat)
    {
        let needsSwap = seat == .first && ![.pairPort, .pairPortOut].contains(fault)
        run([(fault, seat, 100)]) { #expect($0.violations.isEmpty && swaps(in: $0) == (needsSwap ? 1 : 0), $1) }
    }

    @Test(arguments: [HostFault.cmanPort, .cmanPortOut]) func aPortThatIsClosedFromTheStartCausesASwap(fault: HostFault)
    {
        run([(fault, .first, 1)]) { result, comment in
            #expect(swaps(in: result) == 1 && !result.trace.contains { $0.contains("is fenced") }, comment)
        }
    }

    @Test(arguments: [HostFault.cmanPort, .cmanPortOut]) func aStandbyThatIsNoBetterGetsNoTurn(fault: HostFault) {
        run([(fault, .second, 90), (.cmanPortOut, .first, 100)]) { #expect(swaps(in: $0) == 0, $1) }
    }

    /// Pacemaker fences the node, so the standby needs no method of its own.
    @Test(arguments: [HostFault.ringPort, .ringPortOut, .ringPortAtSwitch], Seat.allCases)
    mutating func thePortOfTheRingCostsOnlyItsNode(fault: HostFault, seat: Seat) {
        scenario.canStandbyFence = false
        run([(fault, seat, 100)]) { #expect($0.violations.isEmpty, $1) }
    }

    /// The control: to the two bridges alone, the standby's silence looks like the active node's deafness.
    @Test mutating func withoutEchoesASilentStandbyGetsTheHealthyNodeFenced() {
        scenario.hasEchoes = false
        var invariants: Set<String> = []
        run([(.ringPortAtSwitch, .second, 100)]) { result, _ in invariants.formUnion(result.violations.map(\.invariant))
        }
        #expect(invariants.contains("no healthy node is fenced"))
        run([(.ringPort, .first, 100)]) { #expect($0.violations.isEmpty, $1) }
    }

    /// The active bridge has lost the legacy nodes, and the standby cannot take over. In the control, the standby reads
    /// no HELLO.
    @Test(arguments: [true, false]) mutating func aNodeThatOnlyTheStandbyHearsIsNotFenced(readsHellos: Bool) {
        scenario.isSound = readsHellos
        var fences = 0
        // The control fences in only a third of the seeds, so they are not sampled.
        run([(.cmanPortOut, .second, 60), (.cmanPortBoth, .first, 100)], seeds: Array(1...11)) { result, _ in
            fences += result.trace.count { $0.contains("machine 0: is fenced") }
        }
        #expect((fences == 0) == readsHellos)
    }

    @Test func aDeafNodeFencesNoOtherAlthoughTheStandbyIsNotReady() {
        run([(.cmanPort, .second, 80), (.ringPort, .first, 100)]) { result, comment in
            let fences = result.trace.filter { $0.contains("is fenced by Pacemaker") }
            // The active bridge's machine has the highest number.
            let machines = fences.map { $0.matches(of: /machine (\d+)/).map(\.1) }
            #expect(machines.allSatisfy { $0[0] > $0[1] }, comment)
        }
    }

    /// A deaf node's JOINs delay the failover, and stall a ring without a bridge for good.
    @Test(arguments: [HostFault.deaf, .ringPort]) mutating func overUDPUADeafNodeFencesNoOther(fault: HostFault) {
        scenario.hasKnet = false
        run([(fault, .first, 100)]) { result, comment in
            #expect(result.violations.allSatisfy { $0.invariant == "a service fails over in time" }, comment)
        }
    }
}
