import CmanTools
import Testing
import UpgradeModel

@testable import ModelClusters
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
    var oldMounts: Set<String>
    private(set) var isCloneStarted = false
    /// The old nodes whose /etc/fstab has the mount.
    private(set) var armed: Set<String>
    /// The old nodes on which something else keeps the mount busy.
    var busy: Set<String> = []
    /// The upgraded nodes whose kernel keeps the mount after Pacemaker's stop.
    var lingering: Set<String> = []
    var hasProbes = true
    private(set) var table = "old:www"
    /// The lock table on the copy of the disk that each of these nodes sees instead.
    var copies: [String: String] = [:]
    /// Whether the old nodes also mount it from rc.local.
    var mountsAtBoot = false
    var allowsDoubleMount = false
    /// The old nodes whose boot has activated the group while it was an ordinary one.
    private var activated: Set<String> = []
    private var hasBeenStarted = false
    /// Nil on a SAN.
    let replicas: DualPrimaryDisks?

    init(_ cluster: TwoSidedCluster, replicas: DualPrimaryDisks.Start? = nil) {
        self.cluster = cluster
        self.replicas = replicas.map { DualPrimaryDisks(cluster, startedBy: $0) }
        oldMounts = Set(cluster.plan.order)
        armed = oldMounts
        var clone = CmanPlan.Service(name: "\(Self.clone)-clone", group: Self.clone)
        clone.resources = [Self.clone]
        clone.nodes = cluster.plan.order
        var storage = CmanPlan.Storage()
        storage.hasLocks = true
        storage.volumeGroups = ["san"]
        storage.clones = [clone]
        storage.lockTables = [LockTable(table, in: "new", on: "/dev/sdb")]
        storage.replicas = self.replicas.map { [$0.replica] } ?? []
        cluster.plan.cman?.handovers[0].storage = storage
        cluster.plan.cman?.lockUsers = [CmanReport.lockUser(at: "/www")]
        for name in cluster.plan.order { cluster.plan.cman?.nodes[name]?.locking = NodeLocking() }
        cluster.interceptor = { [unowned self] in reply(to: $1, on: $0) }
        cluster.onEntry = { [unowned self] entry in
            // The worst backup is one from before the upgrade.
            if entry.step == .restoreSystem, let node = entry.node { armed.insert(node) }
        }
    }

    var hasNewMounts: Bool { isCloneStarted && locks == .lvmlockd && !cluster.ring.isEmpty }

    func rebootOldNodes() {
        // One that cman rejects for its version mounts when the administrator starts it again.
        let members = Set(cluster.oldSide.members.map(\.name))
        activated = locks == .none && replicas == nil ? members : []
        oldMounts = table == "old:www" ? armed.intersection(members).union(mountsAtBoot ? activated : []) : []
        cluster.rebootOldNodes()
        replicas?.rebootOldNodes()
        checkSafety()
    }

    private func checkSafety() {
        guard isCloneStarted, !allowsDoubleMount else { return }
        let exposed = oldMounts.union(armed.filter { !cluster[$0].isNew && cluster[$0].hasCman })
        #expect(exposed.isEmpty, "\(exposed) could mount GFS2 beside Pacemaker")
        #expect(activated.isEmpty, "\(activated) have the volume beside Pacemaker")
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
            let answer = hasProbes ? ProbeAnswer(armed.contains(node.name)) : .absent
            return .answers(probes.mapValues { _ in answer })
        case .query(.probeByShell(let probes)) where probes.values.contains(LockTable.hasTool):
            return .answers(probes.mapValues { _ in .yes })
        case .query(.readDevices):
            guard hasProbes || !node.isNew || !hasBeenStarted else {
                return .failure(DriverFinding(.stepFailed, "not checked"))
            }
            let isInUse = hasNewMounts && node.units.contains(.pacemaker) || lingering.contains(node.name)
            var report = DeviceReport()
            let table = copies[node.name] ?? table
            report.contents = ["/dev/sdb": table]
            if copies.isEmpty { report.wwids = ["/dev/sdb": ["6001"]] }
            report.gfs2 = [.init("/dev/sdb", name: table, isBusy: node.isNew ? isInUse : oldMounts.contains(node.name))]
            report.mappings = !node.isNew && activated.contains(node.name) ? ["san-www"] : []
            return .devices(report)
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
            guard !busy.contains(node.name) else { return .failure(DriverFinding(.stepFailed, "target is busy")) }
            oldMounts.remove(node.name)
        case .shell(.storage(.unmount)): oldMounts.remove(node.name)
        case .shell(.storage(.removeMappings)): if !oldMounts.contains(node.name) { activated.remove(node.name) }
        case .shell(.storage(.changeLockTables(let tables, let isReturning))):
            #expect(locks == .none && node.isNew != isReturning && !isCloneStarted && lingering.isEmpty)
            #expect(isReturning || oldMounts.isEmpty)
            let wanted = isReturning ? tables[0].old : tables[0].new
            if copies[node.name] == nil { table = wanted } else { copies[node.name] = wanted }
        case .shell(.storage(.resume)):
            #expect(table == "old:www" && locks == .clvmd && node.hasCman && lingering.isEmpty)
            #expect(copies[node.name] == nil)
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
            hasBeenStarted = true
            #expect(!isCloneStarted || cluster.ring.allSatisfy { copies[$0.name] == nil })
            let planned = cluster.plan.cman?.handovers[0].storage?.lockTables.first
            #expect(!isCloneStarted || table == planned?.new ?? table)
        default: break
        }
        return nil
    }
}
