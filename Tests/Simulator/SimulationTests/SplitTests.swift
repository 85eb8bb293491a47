import CmanNode
import EngineKit
import TestSupport
import Testing
import VirtualNetworking

@testable import Simulation

/// The network splits in every way, while fenced, Pacemaker and both bridges can fence. The switch takes 25 s, so a
/// request from each partition would succeed.
@Suite(.slow) struct SplitTests {
    /// The legacy nodes come first. The last node has the active bridge, and the one before it the standby.
    struct Layout: Sendable, CustomTestStringConvertible {
        var legacy: [UInt32]
        var ring: [UInt32]

        var votes: [UInt32] { legacy + ring }
        var testDescription: String { "\(legacy) beside \(ring)" }

        /// The partition with the first node, for each split.
        var splits: [Set<Int>] {
            (0..<1 << (votes.count - 1)).dropLast().map { bits in
                Set([0] + votes.indices.dropFirst().filter { bits >> ($0 - 1) & 1 == 1 })
            }
        }

        func majority(of half: Set<Int>) -> Set<Int>? {
            [half, Set(votes.indices).subtracting(half)].first {
                2 * $0.map { votes[$0] }.reduce(0, +) > votes.reduce(0, +)
            }
        }
    }

    private static let layouts = [
        // The control: pure cman.
        Layout(legacy: [1, 1, 1, 1, 1], ring: []),
        Layout(legacy: [1, 1], ring: [1, 1, 1]),
        Layout(legacy: [1, 2], ring: [0, 1, 1]),
        Layout(legacy: [1, 1, 1], ring: [1, 1]),
        Layout(legacy: [1, 2], ring: [1, 1]),
        Layout(legacy: [1, 1], ring: [2, 1]),
        Layout(legacy: [2], ring: [0, 1]),
    ]

    /// The times at which the votes are lowered and raised, at which the network splits, and at which the run ends.
    private static let times = [70, 75, 100, 220].map { Instant.zero + .seconds($0) }

    @Test(arguments: layouts, [3, 10] as [Int64]) func onlyTheMajorityFences(layout: Layout, tokenSeconds: Int64) {
        for seed in SeedRange.seeds(of: "bridge-split", count: 2) {
            for half in layout.splits.sampled {
                let cluster = run(layout, splitting: half, token: .seconds(tokenSeconds), seed: seed)
                let story = "seed \(seed), machines \(half.sorted()):\n\(cluster.log.joined(separator: "\n"))"
                guard let majority = layout.majority(of: half) else {
                    #expect(cluster.victims == [], "\(story)")
                    continue
                }
                #expect(cluster.victims.intersection(majority) == [], "\(story)")
                // Without a bridge of its own, a majority on both sides has no quorum.
                guard layout.ring.isEmpty || majority.contains(where: { $0 >= layout.votes.count - 2 }) else {
                    continue
                }
                let inquorate = majority.filter { machine in
                    let isLegacy = machine < layout.legacy.count
                    return
                        (isLegacy
                        ? cluster.kernel(of: machine)?.quorum.isQuorate : cluster.ring(of: machine)?.isQuorate) != true
                }
                #expect(inquorate == [], "\(story)")
            }
        }
    }

    /// Odd seeds have traffic, with which the kernels notice a split within seconds.
    private func run(_ layout: Layout, splitting half: Set<Int>, token: Interval, seed: UInt64) -> PairedCluster {
        let shape = PairedCluster.Shape(legacy: layout.legacy.count, totem: layout.ring.count, separateHosts: 0)
        let cluster = PairedCluster(shape, token: token, seed: seed << 8 | UInt64(half.map { 1 << $0 }.reduce(0, +)))
        cluster.fenceLatency = .seconds(25)
        cluster.fenced = SimulatedFenced()
        for (machine, votes) in layout.votes.enumerated() where votes != 1 {
            cluster.nodes.schedule(.votes(votes), on: machine, at: Self.times[votes == 0 ? 0 : 1])
        }
        var script = Script<StandbyCommand>()
        if !seed.isMultiple(of: 2) { script.add(.traffic(for: .seconds(30)), at: Self.times[2] - .seconds(5)) }
        let moment = Self.times[2] + cluster.random.interval(upTo: .seconds(5))
        script.add(.split(half.sorted()), at: moment)
        _ = cluster.play(script, until: Self.times[3], repairs: false)
        return cluster
    }
}
