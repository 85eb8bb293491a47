import CmanNode
import EngineKit
import TotemWire

/// Families of runs of clusters half way through their upgrade.
public enum BridgedFamilies {
    private static func faults(_ count: Int, _ adjust: (inout FaultMix) -> Void = { _ in }) -> FaultMix {
        var mix = FaultMix(count: count, span: .seconds(100), duration: .milliseconds(200)...(.seconds(60)))
        adjust(&mix)
        return mix
    }

    public static let all: [BridgedScenario] =
        withCorosync3 + withOthers + withKernels + [withStreams] + withRestarts + [withChanges, withTimers, withFloods]

    /// Kills of the bridge's process under full load, beside kernels whose timers differ from seed to seed.
    static let withFloods: BridgedScenario = {
        let mix = FaultMix(count: 0, span: .seconds(20), duration: .seconds(1)...(.seconds(10)))
        var scenario = BridgedScenario(name: "bridge-kernel-floods", legacy: 2, totem: 2, profile: .kernel, mix: mix)
        scenario.bridgeFaults = mix
        scenario.restarts = .underLoad
        scenario.messages = 0
        scenario.streamPeriod = .seconds(1)
        scenario.drawsTimers = true
        return scenario
    }()

    /// Faults of the bridge beside kernels whose timers differ from seed to seed.
    private static let withTimers: BridgedScenario = {
        var scenario = kernels("timers", crashes: 0)
        scenario.drawsTimers = true
        return scenario
    }()

    /// An administrator's changes amid faults of the bridge. The programs say little, because a message that waits
    /// would hold the change back.
    private static let withChanges: BridgedScenario = {
        var scenario = kernels("changes", crashes: 0)
        scenario.messages = 12
        scenario.changesSettings = true
        return scenario
    }()

    /// Kills of the bridge's process under steady traffic: first alone, at two and two, and then among other faults.
    private static let withRestarts: [BridgedScenario] = {
        var mix = FaultMix(count: 0, span: .seconds(40), duration: .seconds(1)...(.seconds(10)))
        var alone = BridgedScenario(name: "bridge-kernel-resumes", legacy: 2, totem: 2, profile: .kernel, mix: mix)
        alone.bridgeFaults = mix
        alone.restarts = .unnoticed
        alone.streamPeriod = .milliseconds(500)
        mix.count = 1
        mix.crashes = true
        var mixed = BridgedScenario(
            name: "bridge-kernel-kills",
            legacy: 3,
            totem: 2,
            profile: .kernel,
            mix: mix,
            moves: 1
        )
        mixed.bridgeFaults = withStreams.bridgeFaults
        mixed.bridgeFaults?.count = 1
        mixed.restarts = .any
        mixed.streamPeriod = .seconds(2)
        return [alone, mixed]
    }()

    /// Steady traffic through short faults of the bridge, which one side often survives while the other does not.
    private static let withStreams: BridgedScenario = {
        var mix = FaultMix(count: 0, span: .seconds(40), duration: .seconds(1)...(.seconds(10)))
        var scenario = BridgedScenario(name: "bridge-kernel-streams", legacy: 3, totem: 2, profile: .kernel, mix: mix)
        mix.count = 3
        mix.pauses = true
        mix.partitions = true
        mix.staggeredCuts = true
        scenario.bridgeFaults = mix
        scenario.streamPeriod = .milliseconds(500)
        return scenario
    }()

    /// Kernel nodes beside a bridge that suffers every fault: first while they stay up, then while they crash and move.
    private static let withKernels = [kernels("cuts", crashes: 0), kernels("everything", crashes: 2)]

    private static func kernels(_ name: String, crashes: Int) -> BridgedScenario {
        var scenario = BridgedScenario(
            name: "bridge-kernel-\(name)",
            legacy: 3,
            totem: 2,
            transport: .udp,
            profile: .kernel,
            mix: faults(crashes) { $0.crashes = true },
            moves: crashes
        )
        scenario.bridgeFaults = faults(5) {
            $0.crashes = true
            $0.pauses = true
            $0.partitions = true
            $0.staggeredCuts = true
            $0.loss = 0.3
            $0.jitter = .milliseconds(10)
        }
        return scenario
    }

    /// Each of the other rings that the bridge joins to a legacy cluster, first with nodes that move, then with every
    /// fault. The first cman does not readmit a node that was away briefly.
    private static let withOthers: [BridgedScenario] =
        [TotemGeneration.corosync2, .corosync1, .openais080, .totem2005].map { generation in
            BridgedScenario(
                name: "bridge-\(generation.name)-moves",
                legacy: 3,
                totem: 1,
                transport: .udp,
                mix: faults(0),
                moves: 3,
                generation: generation
            )
        }
        + [TotemGeneration.corosync2, .corosync1, .openais080].map { generation in
            BridgedScenario(
                name: "bridge-\(generation.name)-everything",
                legacy: 2,
                totem: 2,
                transport: .udp,
                mix: faults(4) {
                    $0.crashes = true
                    $0.pauses = true
                    $0.partitions = true
                    $0.loss = 0.1
                    $0.jitter = .milliseconds(5)
                },
                disturbsBridge: true,
                moves: 1,
                generation: generation
            )
        }

    private static let withCorosync3: [BridgedScenario] = [
        BridgedScenario(name: "bridge-quiet", legacy: 2, totem: 2, mix: faults(0)),
        BridgedScenario(name: "bridge-kernel", legacy: 2, totem: 2, profile: .kernel, mix: faults(0), moves: 2),
        BridgedScenario(name: "bridge-moves", legacy: 3, totem: 1, transport: .udp, mix: faults(0), moves: 4),
        BridgedScenario(name: "bridge-loss", legacy: 2, totem: 2, mix: faults(4) { $0.loss = 0.03 }),
        BridgedScenario(name: "bridge-crashes", legacy: 2, totem: 3, mix: faults(3) { $0.crashes = true }),
        BridgedScenario(
            name: "bridge-restarts",
            legacy: 2,
            totem: 2,
            mix: faults(2) { $0.crashes = true },
            disturbsBridge: true
        ),
        BridgedScenario(
            name: "bridge-everything",
            legacy: 3,
            totem: 2,
            transport: .udp,
            mix: faults(6) {
                $0.crashes = true
                $0.pauses = true
                $0.partitions = true
                $0.loss = 0.2
                $0.jitter = .milliseconds(10)
            },
            disturbsBridge: true,
            moves: 2
        ),
    ]
}
