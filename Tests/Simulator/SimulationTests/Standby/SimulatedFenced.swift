import CmanNode

/// The fenced of the legacy nodes. As soon as a transition has ended with quorum, it fences each legacy node that it
/// has lost (fence/fenced/recover.c@ccs4). Proxies are not in its domain.
final class SimulatedFenced {
    /// A quorum that lasts only until the next proxy leaves is enough for a fence.
    static let samplesPerSecond: Int64 = 25

    private var domains: [Int: Set<Int>] = [:]
    private var generations: [Int: UInt32] = [:]

    func requests(in cluster: PairedCluster) -> [(fencer: Int, victim: Int)] {
        (0..<cluster.shape.legacy).flatMap { machine -> [(fencer: Int, victim: Int)] in
            guard let kernel = cluster.kernel(of: machine), kernel.state == .member, kernel.quorum.isQuorate else {
                return []
            }
            // A kernel marks a node as dead before the transition begins.
            guard generations.updateValue(kernel.generation, forKey: machine) != kernel.generation else { return [] }
            let members = kernel.members.filter { $0.state == .member }.map { Int($0.id) - 1 }
            let present = Set(members.filter { $0 < cluster.shape.legacy })
            let lost = domains.updateValue(present, forKey: machine)?.subtracting(present) ?? []
            return machine == present.min() ? lost.sorted().map { (machine, $0) } : []
        }
    }
}
