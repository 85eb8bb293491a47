import BridgeStandby
import EngineKit
import VirtualNetworking

@testable import Simulation

/// What happens to a pair of bridges, besides the faults of whole machines.
enum StandbyCommand: Sendable, Hashable, CustomStringConvertible {
    case handOver
    /// These machines lose contact with all others for good.
    case split([Int])
    case kill(Seat, for: Interval)
    case pause(Seat, for: Interval)
    case breakFenceDevices(for: Interval)
    /// Every node broadcasts once a second.
    case traffic(for: Interval)
    /// For good, unless it has a length.
    case suffer(HostFault, machine: Int, for: Interval?)

    var description: String {
        switch self {
        case .split(let machines): "machines \(machines) are split off"
        case .handOver: "the active bridge hands over"
        case .kill(let seat, let time): "the \(seat) bridge is killed, and starts after \(time)"
        case .pause(let seat, let time): "the \(seat) bridge is paused for \(time)"
        case .breakFenceDevices(let time): "the fence devices fail for \(time)"
        case .traffic(let time): "all nodes send for \(time)"
        case .suffer(let fault, let machine, let time):
            "machine \(machine): \(fault) for \(time.map { "\($0)" } ?? "good")"
        }
    }
}

/// Bridged clusters with a standby (docs/internals/standby-design.md#simulation).
struct StandbyScenario: Scenario {
    let name = "bridge-standby"
    /// False makes the standby go on without waiting for its fence, to show that the checks notice.
    var waitsForFence = true

    private static let formation = Interval.seconds(60)
    private static let span = Interval.seconds(60)
    private static let longestFault = Interval.seconds(90)

    init() {}

    private func shape(seed: UInt64) -> PairedCluster.Shape {
        var random = RandomSource(seed: ~seed)
        let (legacy, totem) = random.choice([(2, 2), (2, 2), (1, 2), (3, 2), (2, 3)])
        return PairedCluster.Shape(legacy: legacy, totem: totem, separateHosts: random.choice([0, 0, 1, 2]))
    }

    func script(seed: UInt64) -> Script<StandbyCommand> {
        var random = RandomSource(seed: seed)
        var script = Script<StandbyCommand>()
        let shape = shape(seed: seed)
        let begin = Instant.zero + Self.formation
        var mix = FaultMix(count: 3, span: Self.span, duration: .milliseconds(200)...Self.longestFault)
        mix.crashes = true
        mix.pauses = true
        mix.partitions = true
        mix.staggeredCuts = true
        if random.chance(0.5) { script.add(mix.schedule(hosts: shape.machines, from: begin, random: &random)) }
        mix.victim = shape.machine(of: random.choice([.first, .first, .second]))
        if random.chance(0.7) { script.add(mix.schedule(hosts: shape.machines, from: begin, random: &random)) }
        if random.chance(0.3) {
            // The worst cut: each bridge reaches a majority, but not the other bridge.
            let time = begin + random.interval(upTo: Self.span)
            for seat in Seat.allCases where random.chance(0.85) {
                script.add(.block(from: shape.machine(of: seat), to: shape.machine(of: seat.other)), at: time)
            }
            script.add(.heal, at: time + Self.longestFault)
        }
        for _ in 0...random.below(4) {
            let seat = random.choice(Seat.allCases)
            let time = random.interval(upTo: random.choice([.seconds(3), Self.span]))
            let commands: [StandbyCommand] = [
                .handOver, .handOver, .kill(seat, for: time), .pause(seat, for: time),
                .breakFenceDevices(for: Self.span),
            ]
            script.add(random.choice(commands), at: begin + random.interval(upTo: Self.span))
        }
        if random.chance(0.8) { script.add(.traffic(for: Self.span + Self.longestFault), at: begin) }
        return script.sorted()
    }

    func run(seed: UInt64, script: Script<StandbyCommand>, tap: VirtualNetwork.Tap?) -> RunResult {
        let cluster = PairedCluster(shape(seed: seed), waitsForFence: waitsForFence, seed: seed)
        cluster.network.tap = tap
        let violations = cluster.play(
            script,
            until: .zero + Self.formation + Self.span + Self.longestFault,
            repairs: true
        )
        return RunResult(
            violations: violations,
            digest: cluster.network.digest,
            deliveries: cluster.network.deliveries,
            trace: (violations.isEmpty ? [] : cluster.nodes.history.trace) + cluster.log
        )
    }
}
