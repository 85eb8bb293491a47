import Reporting
import UpgradeModel

/// The part of the usual faults that the rehearsal of a large cluster injects by default. The cost of a step grows with
/// the square of the number of nodes, so all faults at every step would take minutes.
struct FaultSample: Sendable, Hashable {
    /// The number of seeds for a small cluster.
    static let usualSeedCount = 4
    /// The largest cluster that gets all of the usual faults. A larger one gets as many as cost the same.
    private static let unsampledNodes = 8

    var seedCount: Int
    /// The indices of the steps that get faults, ascending.
    var steps: [Int]
}

extension FaultSample {
    /// Nil if the cluster is small enough to get all of the usual faults.
    init?(_ plan: UpgradeSchedule) {
        let count = plan.steps.count
        guard count > Self.unsampledNodes else { return nil }
        let budget = Self.usualSeedCount * Self.unsampledNodes * Self.unsampledNodes * Self.unsampledNodes
        let affordable = budget / (count * count)
        seedCount = max(1, affordable / count)
        var chosen = Self.riskiestSteps(of: plan)
        while chosen.count < min(count, affordable) {
            // Fill the widest gap, so that the mixtures of old and upgraded nodes are covered evenly.
            let distances = plan.steps.indices.map { step in chosen.map { abs($0 - step) }.min() ?? 0 }
            chosen.insert(distances.firstIndex(of: distances.max() ?? 0) ?? 0)
        }
        steps = chosen.sorted()
    }

    /// The first and the last step, the one that gives the upgraded nodes half of the votes, and the one that leaves
    /// the fewest votes.
    private static func riskiestSteps(of plan: UpgradeSchedule) -> Set<Int> {
        let votes = plan.steps.map { plan.votes(of: $0.node) }
        let total = votes.reduce(0, +)
        let halfWay = votes.indices.first { step in
            let upgraded: UInt64 = votes[...step].reduce(0, +)
            return 2 * upgraded >= total
        }
        let heaviest = votes.max().flatMap { votes.firstIndex(of: $0) }
        return [0, votes.count - 1, halfWay ?? 0, heaviest ?? 0]
    }

    /// What was sampled, and how to get the rest.
    func text(_ plan: UpgradeSchedule) -> String {
        let seeds = "\(Phrase.count(seedCount, "seed")) instead of \(Self.usualSeedCount)"
        let places =
            steps.count == plan.steps.count
            ? "at every step"
            : "only at steps \(Phrase.list(steps.map { "\($0 + 1)" })); the other steps ran without faults"
        return """
            Sampled, because the cluster has \(plan.nodes.count) nodes: faults were injected with \(seeds), \(places). \
            For all faults, add `--seeds \(Self.usualSeedCount)`.
            """
    }
}
