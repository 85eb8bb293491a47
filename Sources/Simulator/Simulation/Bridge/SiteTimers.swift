import CmanNode
import EngineKit
import TotemNode

/// The timers that a site has given its kernels, and those that `convert` then gives the ring.
struct SiteTimers {
    private(set) var legacy = CmanTimers()

    /// From a HELLO every second to a node that may be silent for two minutes.
    init(seed: UInt64) {
        // Another stream than that of the script, which has the same seed.
        var random = RandomSource(seed: ~seed)
        let hellos: [Int64] = [1, 2, 3, 5, 5, 10, 20]
        let hello = hellos[random.below(hellos.count)]
        let hasLongTimeout = random.chance(0.3)
        legacy.hello = .seconds(hello)
        legacy.generationGrace = legacy.hello
        legacy.deadNode = .seconds(
            hasLongTimeout ? Int64(80 + random.below(41)) : hello * Int64(3 + random.below(3)) + 1
        )
        if random.chance(0.3) { legacy.maxRetries += random.below(8) }
    }

    /// Whether a kernel can take a healthy node for silent. It reads no HELLO while its NODEDOWN waits behind a message
    /// that a failed node does not acknowledge.
    var canStarveHellos: Bool { legacy.acknowledgementTimeout + legacy.hello > legacy.deadNode }

    var ring: TotemTimers {
        TotemTimers(token: legacy.deadNode > CmanTimers().deadNode ? legacy.deadNode : .seconds(10))
    }

    /// How many times as long as with the default timers the cluster may take to recover.
    var timeScale: Int64 { ring.token.nanoseconds / CmanTimers().deadNode.nanoseconds + 1 }
}
