import Bridging
import CmanNode
import EngineKit
import Sides
import VirtualNetworking

@testable import Simulation

/// Checks that `HostFault`s cost only the machines that they hit. It reads the members' own views.
///
/// Each node runs a service if its side has the services, which is the ring once half of the nodes are upgraded.
struct HarmCheck {
    private struct Injury {
        var fault: HostFault
        var machines: Set<Int>
        var time: Instant
        var isLasting: Bool
    }

    /// `no-quorum-policy`: freeze, or else stop.
    var freezes = true
    private var injuries: [Injury] = []
    private var fences: [Int] = []
    private var lendingSince: Instant?
    private var found: [Violation] = []

    /// By how much a failover may be later than the ring and the fence device allow.
    private static let failoverGrace = Interval.seconds(15)
    /// The views are sampled once a second, and the kernels' timers have that resolution.
    private static let lendingGrace = Interval.seconds(2)

    private var faulty: Set<Int> { injuries.reduce(into: []) { $0.formUnion($1.machines) } }

    private var isHarmless: Bool { injuries.count == 1 && HostFault.harmless.contains(injuries[0].fault) }

    mutating func note(_ fault: HostFault, on machines: Set<Int>, isLasting: Bool, at now: Instant) {
        injuries.append(Injury(fault: fault, machines: machines, time: now, isLasting: isLasting))
    }

    /// A fence device has cut the power of `machine`.
    mutating func noteFence(of machine: Int, by fencer: String, at now: Instant) {
        guard !injuries.isEmpty else { return }
        fences.append(machine)
        let text = "\(fencer) fences machine \(machine) at \(now.seconds)"
        if !faulty.contains(machine) { add("no healthy node is fenced", text) }
        guard injuries.count == 1 else { return }
        if fences.count > 1 { add("one fault costs one fence", text) }
        if injuries[0].fault == .firstLink { add("the loss of one link fences no node", text) }
        if isHarmless { add("a closed port of the bridge fences no node", text) }
    }

    mutating func sample(_ cluster: PairedCluster) {
        guard !injuries.isEmpty else { return }
        let now = cluster.network.now
        let shape = cluster.shape
        for machine in shape.upgraded where shape.ringHasServices && !faulty.contains(machine) {
            guard let ring = cluster.ring(of: machine), ring.isQuorate || freezes else {
                add("the service of a healthy node runs", "it stops on machine \(machine) at \(now.seconds)")
                continue
            }
        }
        // The old side depends on others' votes by design, unless its healthy nodes are a majority.
        let healthyLegacy = (0..<shape.legacy).filter { !faulty.contains($0) }
        for machine in healthyLegacy where !shape.ringHasServices && 2 * healthyLegacy.count > cluster.nodes.count {
            guard cluster.kernel(of: machine)?.quorum.isQuorate != true else { continue }
            add("the service of a healthy node runs", "it stops on machine \(machine) at \(now.seconds)")
        }
        // In an idle cluster, nothing shows that one kernel misses the proxies until it drops them.
        if isHarmless, injuries[0].fault != .legacyPath {
            let kernels = (0..<shape.legacy).map { cluster.kernel(of: $0)?.quorum.isQuorate }
            let ring = shape.upgraded.map { cluster.ring(of: $0)?.isQuorate }
            if (kernels + ring).contains(where: { $0 != true }) {
                add("a closed port of the bridge costs no quorum", "it does at \(now.seconds)")
            }
        }
        lendingSince = lendsDespiteCut(cluster) ? lendingSince ?? now : nil
        if let lendingSince, now - lendingSince > Self.lendingGrace {
            add("a bridge that is cut off lends no votes", "it has since \(lendingSince.seconds)")
        }
    }

    /// A ring needs `reforming` to lose a silent node, and the fence device needs `fencing`.
    func violations(
        recoveries: [Int: Instant],
        reforming: Interval,
        fencing: Interval,
        in shape: PairedCluster.Shape
    ) -> [Violation] {
        guard injuries.count == 1, let injury = injuries.first, injury.isLasting, shape.ringHasServices, !isHarmless,
            ![.powerAndDevice, .firstLink].contains(injury.fault), injury.machines.allSatisfy(shape.upgraded.contains)
        else { return found }
        let time = injury.machines.compactMap { recoveries[$0] }.map { $0 - (injury.time + reforming) - fencing }.min()
        if let time, time <= Self.failoverGrace { return found }
        return found + [Violation("a service fails over in time", time.map { "it is \($0) late" } ?? "it never does")]
    }

    /// Whether the kernels have quorum without any proxy, while the ring still has their votes from a bridge that
    /// cannot hear them.
    private func lendsDespiteCut(_ cluster: PairedCluster) -> Bool {
        guard injuries.count == 1, let injury = injuries.first, injury.fault.cutsOffBridge, injury.isLasting,
            let bridge = cluster.bridges.first(where: { injury.machines.contains(cluster.shape.machine(of: $0.seat)) }),
            let kernel = cluster.kernel(of: 0), kernel.quorum.isQuorate,
            kernel.members.count(where: { $0.state == .member }) <= cluster.shape.legacy
        else { return false }
        // A witness has no votes.
        guard let engine = bridge.proxies.engine else { return false }
        let sides = engine.status(at: cluster.network.now).sides
        return sides.totem.proxies.contains { proxy in
            proxy.phase == .member && sides.legacy.natives.contains { $0.id == proxy.node }
        }
    }

    private mutating func add(_ invariant: String, _ detail: String) {
        if !found.contains(where: { $0.invariant == invariant }) { found.append(Violation(invariant, detail)) }
    }
}
