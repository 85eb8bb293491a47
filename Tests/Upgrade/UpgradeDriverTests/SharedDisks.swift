import CmanTools
import Testing
import UpgradeModel

@testable import UpgradeDriver

/// Gives a `TwoSidedCluster` GFS2 on a clustered volume group, which all nodes mount at boot and the first handover
/// moves. After every change, it checks that no node could mount it while the other side has it.
final class SharedDisks {
    enum Locks {
        case clvmd, none, lvmlockd
    }

    private static let clone = "gfs2"

    private unowned let cluster: TwoSidedCluster
    private(set) var locks = Locks.clvmd
    private(set) var oldMounts: Set<String>
    private(set) var isCloneStarted = false
    /// The old nodes whose /etc/fstab has the mount.
    private(set) var armed: Set<String>
    /// The old nodes on which something else keeps the mount busy.
    var busy: Set<String> = []
    /// The upgraded nodes whose kernel keeps the mount after Pacemaker's stop.
    var lingering: Set<String> = []
    var hasProbes = true
    /// Nil on a SAN.
    let replicas: DualPrimaryDisks?

    init(_ cluster: TwoSidedCluster, replicas: DualPrimaryDisks.Start? = nil) {
        self.cluster = cluster
        self.replicas = replicas.map { DualPrimaryDisks(cluster, startedBy: $0) }
        oldMounts = Set(cluster.plan.order)
        armed = oldMounts
        var clone = Migration.Service(name: "\(Self.clone)-clone", group: Self.clone)
        clone.resources = [Self.clone]
        clone.nodes = cluster.plan.order
        var storage = Migration.Storage()
        storage.hasLocks = true
        storage.volumeGroups = ["san"]
        storage.clones = [clone]
        storage.replicas = self.replicas.map { [$0.replica] } ?? []
        cluster.plan.migration?.handovers[0].storage = storage
        cluster.plan.migration?.lockUsers = [CmanReport.lockUser(at: "/www")]
        for name in cluster.plan.order { cluster.plan.migration?.nodes[name]?.locking = NodeLocking() }
        cluster.interceptor = { [unowned self] in reply(to: $1, on: $0) }
        cluster.onEntry = { [unowned self] entry in
            // The worst backup is one from before the upgrade.
            if entry.step == .restoreSystem, let node = entry.node { armed.insert(node) }
        }
    }

    var hasNewMounts: Bool { isCloneStarted && locks == .lvmlockd && !cluster.ring.isEmpty }

    func rebootOldNodes() {
        // One that cman rejects for its version mounts when the administrator starts it again.
        oldMounts = armed.intersection(cluster.oldSide.members.map(\.name))
        cluster.rebootOldNodes()
        replicas?.rebootOldNodes()
        checkSafety()
    }

    private func checkSafety() {
        guard isCloneStarted else { return }
        let exposed = oldMounts.union(armed.filter { !cluster[$0].isNew && cluster[$0].hasCman })
        #expect(exposed.isEmpty, "\(exposed) could mount GFS2 beside Pacemaker")
    }

    /// Nil leaves the answer to the cluster.
    private func reply(to request: AgentRequest, on node: TwoSidedCluster.Node) -> AgentReply? {
        defer { checkSafety() }
        if let reply = replicas?.reply(
            to: request,
            on: node,
            isInUse: node.isNew ? isCloneStarted : oldMounts.contains(node.name)
        ) {
            return reply
        }
        switch request {
        case .change(let change) where cluster.life > 0: return make(change, on: node)
        case .query(.observeCman):
            var report = cluster.oldSide.report(of: node)
            if oldMounts.contains(node.name) { report.lockUsers = [CmanReport.lockUser(at: "/www")] }
            return .cman(report)
        case .query(.probeByShell(let probes)) where probes == StorageProbe.lockUse:
            let status: Int32 = !hasProbes ? 127 : oldMounts.union(armed).contains(node.name) ? 0 : 7
            return .probes(probes.mapValues { _ in ProbeResult(monitor: status, validation: nil) })
        case .query(.probeByShell(let probes)) where probes == StorageProbe.mounts:
            let status: Int32 = !hasProbes ? 127 : hasNewMounts || lingering.contains(node.name) ? 0 : 7
            return .probes(probes.mapValues { _ in ProbeResult(monitor: status, validation: nil) })
        case .query(.observe):
            var report = cluster.report(of: node)
            if hasNewMounts { report.instances += cluster.ring.map { .init(Self.clone, on: $0.name) } }
            if isCloneStarted { report.enabledResources?.insert(Self.clone) }
            return .report(report)
        case .query(.simulate):
            return .simulation([
                [(TwoSidedCluster.services + [Self.clone]).map { ResourceOperation(.start, $0, on: "n1") }]
            ])
        default: return nil
        }
    }

    private func make(_ change: NodeChange, on node: TwoSidedCluster.Node) -> AgentReply? {
        switch change {
        case .shell(.storage(.release)):
            armed.remove(node.name)
            guard !busy.contains(node.name) else { return .failure(Obstacle(.stepFailed, "target is busy")) }
            oldMounts.remove(node.name)
        case .shell(.storage(.resume)):
            #expect(locks == .clvmd && node.hasCman && lingering.isEmpty)
            armed.insert(node.name)
            oldMounts.insert(node.name)
        case .shell(.storage(.setClustered(let isClustered, _))):
            #expect(!node.isNew && locks != .lvmlockd && (isClustered || oldMounts.isEmpty))
            locks = isClustered ? .clvmd : .none
        case .shell(.storage(.setShared(let isShared, _))):
            #expect(node.isNew && !(isShared ? locks == .clvmd : isCloneStarted))
            if locks != .clvmd { locks = isShared ? .lvmlockd : .none }
        case .shell(.stop(let scripts, _, _)) where scripts.contains(.cman): #expect(!oldMounts.contains(node.name))
        case .set(let change) where change.setting == .meta(resource: "\(Self.clone)-clone", name: "target-role"):
            isCloneStarted = change.value == "Started"
        default: break
        }
        return nil
    }
}
