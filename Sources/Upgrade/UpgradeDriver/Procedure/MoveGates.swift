/// The two questions that guard every move: can this node be spared, and is the receiver ready?
///
/// Each has one list of checks, and a rollback asks them with the sides exchanged. `GateSymmetryTests` gives the reason
/// for each check that only one direction or method has.
struct MoveGates {
    let plan: UpgradePlan
    let progress: UpgradeProgress
    let hooks: Set<Hook>
    /// The side to which the node or the services go.
    let side: ClusterSide

    /// Before the node leaves. Under Pacemaker, its peers then receive its services.
    func canSpare(_ node: UpgradePlan.Node, mayBeLast: Bool = false) -> [Check] {
        var checks = health + files + (side == .new ? baseline : [])
        if node.kind == .cluster { checks.append(cman == nil ? .quorumMargin : .marginOfBothSides) }
        if side == .new { checks += consent(to: node, mayBeLast: mayBeLast) + (cman?.tags ?? [.storage]) }
        checks += replicas(without: node)
        if cman == nil, plan.isManaged(node) { checks.append(.takeover) }
        checks += fencing(without: node) + hook + (side == .new ? records(of: node) : [])
        if cman?.journal.fencedNodes.contains(node.name) == false { checks += requests }
        // The administrator is asked last, when nothing else would hold the switchover up.
        return checks + (cman == nil && plan.isManaged(node) ? [.switchover] : [])
    }

    /// The part of that which protects the data, for a later step that a run may resume with.
    func keepsData(without node: UpgradePlan.Node) -> [Check] { replicas(without: node) + hook }

    /// Until its system is replaced, a node that has left is the quickest way to regain quorum or a service.
    var canErase: [Check] {
        guard cman == nil else { return [.cmanAnswers, .newSideHealthy] + baseline }
        return [.othersServe] + (side == .new ? baseline : [])
    }

    /// Before the services of a handover stop.
    func receiverIsReady(for index: Int) -> [Check] {
        guard let cman else { return [] }
        var checks: [Check] = [.cmanHealthy, side == .new ? .bothSidesHealthy : .newSideInReturn] + files
        // A handover whose services are all down stops nothing, and has no reason to wait for the others.
        if side == .new, !cman.isRecovery(index) { checks += baseline }
        // The test starts come first, because the other answers would age meanwhile.
        if side == .new { checks += cman.oldNodesPresent(for: index) + [.testStart] + cman.tags }
        checks += replicas(of: index)
        checks += side == .new ? [.fitToTakeOver, .placeable, .newSideFences] : [.rgmanagerRuns, .agreesWithRgmanager]
        checks += cman.oneOwner + (cman.hasStorage(index) ? [.devicesKnown, .noCopies(on: side)] : []) + hook
        if side == .new { checks += cman.recorded + cman.prepared + requests }
        // It comes last, so that nobody closes a database for a handover that another check refuses.
        return checks + plan.forPostgres(.collation(on: side))
    }

    /// What of that can still be asked once they have stopped, or have failed.
    func receiverIsStillReady(for index: Int) -> [Check] {
        guard let cman else { return [] }
        // While the clustered storage belongs to neither side, a boot activates it, and a later step undoes that.
        let fitness: [Check] =
            cman.journal.handover?.started.contains(.releaseStorage) == true ? [] : [.stillFitToTakeOver]
        let manager: [Check] = side == .new ? [.newSideHealthy] + fitness : [.cmanAnswers, .rgmanagerRuns]
        return manager + (cman.hasStorage(index) ? [.disksReady(on: side)] : [])
    }

    /// A broken copy on the new side must not prevent the return to a sound one.
    func replicas(of index: Int) -> [Check] {
        guard cman?.storage(of: index).replicas.isEmpty == false else { return [] }
        return [side == .new ? .replicasInSync : .latestCopiesStay]
    }

    /// In a rollback it has a waiver, and the built-in hook, which knows nothing about replicas, has no say.
    var hook: [Check] {
        guard hooks.contains(.healthy) else { return [] }
        guard side == .old else { return [cman == nil ? .application : .applicationOnEitherSide] }
        guard !plan.shippedHooks.contains(.healthy) else { return [] }
        return [cman == nil ? .applicationInRollback : .applicationInReturn]
    }

    /// A rollback may be the remedy for a service that fails its requests.
    var requests: [Check] { side == .new && hooks.contains(.serving) ? [.servingBeforeStop()] : [] }

    private var cman: CmanState? { plan.cman.map { CmanState(plan: plan, cman: $0, progress: progress) } }
    private var baseline: [Check] { cman?.baseline ?? (plan.hasPorts ? [.ports] : []) }

    /// The node's own faults may be the reason for its rollback.
    private var health: [Check] {
        guard cman == nil else { return side == .new ? [.cmanHealthy, .bothSidesHealthy] : [.cmanAnswers] }
        return side == .new ? [.clusterHealthy] : [.othersHealthy, .nodeAnswers]
    }

    private var files: [Check] {
        cman != nil ? [.clusterConf] : side == .old && progress.halfRenumbered != nil ? [] : [.filesUnchanged]
    }

    private func consent(to node: UpgradePlan.Node, mayBeLast: Bool) -> [Check] {
        if let cman { return cman.consent(to: node) }
        return plan.isManaged(node) && node.kind == .cluster ? [mayBeLast ? .consent : .canRejoin] : []
    }

    /// A service may have been added since `plan`, so every cluster with Pacemaker has these.
    private func replicas(without node: UpgradePlan.Node) -> [Check] {
        guard let cman else { return plan.isManaged(node) ? [.replication, .replicas] : [] }
        return side == .new ? cman.replication : cman.latestCopies
    }

    /// In a move from cman, the first node has no CIB before it has joined.
    private func fencing(without node: UpgradePlan.Node) -> [Check] {
        guard cman == nil else { return side == .new && node != plan.nodes.first ? [.newSideFences] : [] }
        return plan.isManaged(node) && node.kind == .cluster ? [.fencing] : []
    }

    private func records(of node: UpgradePlan.Node) -> [Check] { cman?.recorded(of: node) ?? [] }
}
