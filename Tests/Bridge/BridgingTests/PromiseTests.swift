import Bridging
import EngineKit
import Testing

/// The guarantees of docs/upgrade/bridge-messages.md under random behaviour of both sides.
@Suite struct PromiseTests {
    @Test(arguments: 1...60) func promisesHold(seed: Int) {
        var cluster = ScriptedCluster(seed: UInt64(seed))
        cluster.run(faultsUntil: Instant(nanoseconds: 120_000_000_000), until: Instant(nanoseconds: 400_000_000_000))
        let status = cluster.bridge.status(at: cluster.now)
        #expect(cluster.violations.isEmpty, "seed \(seed)")
        for side in SideID.allCases {
            // FIFO without duplicates: each sender's sequence numbers only increase.
            var last: [UInt32: Int] = [:]
            for message in cluster.delivered[side] {
                let number = Int(message.payload[0]) << 8 | Int(message.payload[1])
                #expect(number > last[message.source] ?? 0, "seed \(seed): sender \(message.source) on \(side)")
                last[message.source] = number
                // Delivered only to its target.
                #expect(message.target == UInt32(message.payload[2]), "seed \(seed)")
            }
            // No silent loss: every message was either forwarded or refused.
            let refused = status.counters.refused[side].values.reduce(0, +)
            let counters = status.counters
            #expect(
                counters.carried[side] + refused + counters.withoutRecipient[side] == cluster.accepted[side],
                "seed \(seed), \(side)"
            )
            #expect(status.sides[side].queues.isEmpty, "seed \(seed), \(side)")
            // Every refusal is explained by the loss of a proxy or node.
            let causes: Set<Refusal> = [.proxyLost, .senderGone, .noSuchTarget]
            #expect(Set(status.counters.refused[side].keys).isSubset(of: causes), "seed \(seed), \(side)")
        }
        #expect(cluster.longestWait <= .milliseconds(400), "seed \(seed)")
        // Proxies cannot form the first side: without a native member there it stays empty.
        #expect(status.isConverged || status.sides.legacy.natives.isEmpty, "seed \(seed)")
    }

    /// The random runs are useful only if they reach the interesting cases.
    @Test func theRandomRunsReachTheirCases() {
        var early: UInt64 = 0
        var lost: UInt64 = 0
        var carried: UInt64 = 0
        for seed: UInt64 in 1...20 {
            var cluster = ScriptedCluster(seed: seed)
            cluster.run(
                faultsUntil: Instant(nanoseconds: 120_000_000_000),
                until: Instant(nanoseconds: 400_000_000_000)
            )
            let counters = cluster.bridge.status(at: cluster.now).counters
            early += counters.acknowledgedEarly.legacy
            lost += counters.proxiesLost.legacy + counters.proxiesLost.totem
            carried += counters.carried.legacy + counters.carried.totem
        }
        #expect(early > 10)
        #expect(lost > 20)
        #expect(carried > 20_000)
    }
}
