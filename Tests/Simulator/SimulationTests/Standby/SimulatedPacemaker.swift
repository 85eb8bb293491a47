import ClusterServices
import EngineKit
import VirtualNetworking

@testable import Simulation

/// The fencing of Pacemaker on the upgraded nodes. A quorate partition fences each node that it has lost, unless its
/// history has a fence of that node since. Requests for the same node within one partition share one fence.
final class SimulatedPacemaker {
    private struct Daemon {
        var peers: Set<Int> = []
        var lost: Set<Int> = []
        var history: [Int: Instant] = [:]
    }

    private struct Operation {
        var origin: Int
        var target: Int
        var reports: [(Bool) -> Void]
    }

    private unowned let cluster: PairedCluster
    private var daemons: [Int: Daemon] = [:]
    private var operations: [Int: Operation] = [:]
    private var lastOperation = 0

    init(in cluster: PairedCluster) { self.cluster = cluster }

    /// When a ring had quorum and a fence of each lost machine, and so could start that machine's services.
    private(set) var recoveries: [Int: Instant] = [:]

    func stop(_ machine: Int) {
        daemons[machine] = nil
        operations = operations.filter { $0.value.origin != machine }
    }

    /// Call it every second.
    func schedule() {
        let now = cluster.network.now
        for machine in cluster.shape.upgraded {
            guard let ring = cluster.ring(of: machine) else { continue }
            let present = partition(of: machine)
            var daemon = daemons[machine] ?? Daemon()
            daemon.lost = daemon.lost.union(daemon.peers).subtracting(present)
            // A fence while the ring was still forming counts too.
            for peer in present.subtracting(daemon.peers) { daemon.history[peer] = nil }
            daemon.peers = present
            daemons[machine] = daemon
            // Pacemaker hears of a new ring only once votequorum has counted it.
            let counted = cluster.nodes.totemHosts[machine].engine?.quorum?.totalVotes
            guard counted == cluster.ringVotes(of: machine).values.reduce(0, +) else { continue }
            guard ring.isQuorate, machine == present.min() else { continue }
            for peer in daemon.lost.sorted() {
                if daemon.history[peer] == nil {
                    request(peer, from: machine, tolerance: .zero) { _ in }
                } else if recoveries[peer] == nil {
                    recoveries[peer] = now
                }
            }
        }
    }

    /// `stonith_admin --reboot`
    func request(_ target: Int, from machine: Int, tolerance: Interval, report: @escaping (Bool) -> Void) {
        if let last = daemons[machine]?.history[target], cluster.network.now - last < tolerance { return report(true) }
        let present = partition(of: machine)
        if let running = operations.filter({ $0.value.target == target && present.contains($0.value.origin) }).keys
            .min()
        {
            operations[running]?.reports.append(report)
            return
        }
        lastOperation += 1
        operations[lastOperation] = Operation(origin: machine, target: target, reports: [report])
        cluster.fence(target, by: "Pacemaker on machine \(machine)") { [unowned self, id = lastOperation] succeeded in
            guard let operation = operations.removeValue(forKey: id) else { return }
            for member in partition(of: machine) where succeeded {
                daemons[member]?.history[target] = cluster.network.now
            }
            for report in operation.reports { report(succeeded) }
        }
    }

    private func partition(of machine: Int) -> Set<Int> {
        let members = cluster.ring(of: machine)?.members ?? []
        return Set(cluster.shape.upgraded.filter { members.contains(UInt32($0 + 1)) })
    }
}
