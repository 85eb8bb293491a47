import BridgeStandby
import EngineKit
import VirtualNetworking

@testable import Simulation

/// Faults of single machines in a bridged cluster with the timeouts that `convert` writes
/// (docs/internals/standby-design.md#simulation).
struct HostFaultScenario: Scenario {
    var name: String { faults == 1...1 ? "bridge-single-fault" : "bridge-overlapping-faults" }
    var freezes = true
    /// False hides from the standby what the legacy members count, to show that the checks notice.
    var isSound = true
    var separateHosts = 0
    /// False for udpu.
    var hasKnet = true
    var canStandbyFence = true
    var hasEchoes = true
    private let faults: ClosedRange<Int>

    private static let formation = Interval.seconds(90)
    private static let span = Interval.seconds(40)
    private static let aftermath = Interval.seconds(90)
    private static let token = Interval.seconds(10)

    init(faults: ClosedRange<Int>) { self.faults = faults }

    /// The machine of the bridge in `seat`.
    func machine(of seat: Seat, seed: UInt64) -> Int { shape(seed: seed).machine(of: seat) }

    /// Whether the second seat's machine runs a bridge.
    func hasStandby(seed: UInt64) -> Bool { machine(of: .second, seed: seed) >= shape(seed: seed).legacy }

    private func shape(seed: UInt64) -> PairedCluster.Shape {
        var random = RandomSource(seed: ~seed)
        let (legacy, totem) = random.choice([(1, 2), (1, 2), (2, 2), (2, 2), (2, 1), (3, 2), (2, 3)])
        return PairedCluster.Shape(legacy: legacy, totem: totem, separateHosts: separateHosts)
    }

    func script(seed: UInt64) -> Script<StandbyCommand> {
        var random = RandomSource(seed: seed)
        var script = Script<StandbyCommand>()
        let shape = shape(seed: seed)
        let begin = Instant.zero + Self.formation
        if random.chance(0.5) { script.add(.traffic(for: Self.span + Self.aftermath), at: begin - .seconds(5)) }
        for _ in 0..<random.choice(Array(faults)) {
            let machine = random.chance(0.5) ? shape.machine(of: .first) : random.choice(Array(shape.machines))
            let kinds = machine < shape.legacy ? HostFault.general : HostFault.drawn
            let fault = random.choice(kinds.filter { $0 != .path || machine > shape.legacy })
            let mayEnd = [.hang, .deaf, .cable, .ringPort].contains(fault) && random.chance(0.5)
            let length = mayEnd ? random.interval(upTo: Self.span) : nil
            script.add(.suffer(fault, machine: machine, for: length), at: begin + random.interval(upTo: Self.span))
        }
        return script.sorted()
    }

    func run(seed: UInt64, script: Script<StandbyCommand>, tap: VirtualNetwork.Tap?) -> RunResult {
        let cluster = PairedCluster(shape(seed: seed), token: Self.token, seed: seed)
        cluster.isSound = isSound
        cluster.hasKnet = hasKnet
        cluster.hasEchoes = hasEchoes
        cluster.canStandbyFence = canStandbyFence
        cluster.harm.freezes = freezes
        cluster.fenceLatency = cluster.random.choice([.seconds(1), .seconds(5), .seconds(25)])
        cluster.network.tap = tap
        let violations = cluster.play(
            script,
            until: .zero + Self.formation + Self.span + Self.aftermath,
            repairs: false
        )
        return RunResult(
            violations: violations,
            digest: cluster.network.digest,
            deliveries: cluster.network.deliveries,
            trace: (violations.isEmpty ? [] : cluster.nodes.history.trace) + cluster.log
        )
    }
}
