import UpgradeModel

/// The point of no return, decided by comparing the nodes' Pacemakers with each other.
///
/// The oldest Pacemaker wins the DC election, and a newer DC lets no older one join.
extension ClusterSnapshot {
    /// The system that `node` has; for a node that does not answer, the one that the journal last saw.
    func knownSystem(of node: UpgradePlan.Node) -> NodeReport.System? {
        if let report = survey[node.name] { return report.system }
        let isUpgraded = progress.upgraded.contains(node.name)
        return isUpgraded ? progress.newSystems[node.name] : progress.originals[node.name]?.system
    }

    /// Whether the DC is newer than the system that some node would be rolled back to.
    var isPastPointOfNoReturn: Bool {
        plan.clusterNodes.contains { isDCNewer(than: progress.originals[$0.name]?.system ?? knownSystem(of: $0)) }
    }

    /// Whether `node` has left a cluster that it cannot rejoin before it is upgraded.
    func isLockedOut(_ node: UpgradePlan.Node) -> Bool {
        node.kind == .cluster && isOut(node) && isDCNewer(than: knownSystem(of: node))
    }

    /// The locked-out nodes that answer, and whose visit is still to come.
    var lockedOut: [UpgradePlan.Node] {
        let waiting = plan.clusterNodes.filter {
            !progress.upgraded.contains($0.name) && progress.visit?.node != $0.name
        }
        return waiting.filter { survey[$0.name] != nil && isLockedOut($0) }
    }

    /// Whether every other node has, or may have, a newer Pacemaker than `node`.
    func isLastOldNode(_ node: UpgradePlan.Node) -> Bool {
        let peers = plan.pacemakerPeers(of: node)
        guard plan.isManaged(node), node.kind == .cluster, !peers.isEmpty else { return false }
        guard let installed = knownSystem(of: node) else { return true }
        if peers.allSatisfy({ knownSystem(of: $0)?.isNewer(than: installed) != false }) { return true }
        guard node == dc, let running = outdatedDCVersion else { return false }
        return peers.allSatisfy { knownSystem(of: $0)?.hasPacemaker(after: running) != false }
    }

    /// The version that the DC still runs, if it got newer packages outside the plan and has not restarted.
    private var outdatedDCVersion: String? {
        guard let dc, !progress.changedSystems.contains(dc.name), let report = survey[dc.name] else { return nil }
        return report.dcVersion.flatMap { report.system.hasPacemaker(after: $0) == true ? $0 : nil }
    }

    /// Why the stop of `node` might lock it out.
    func lockout(of node: UpgradePlan.Node, remedy: String) -> [DriverFinding] {
        let silent = silence(among: plan.clusterNodes)
        guard silent.isEmpty, isLastOldNode(node) else { return silent }
        let text = "is the last node with the old Pacemaker, and could not rejoin: \(remedy)"
        return [DriverFinding(.pointOfNoReturn, node: node.name, text).final]
    }

    /// Why it is unknown whether the point of no return has passed.
    func unknownDC(besides node: UpgradePlan.Node) -> [DriverFinding] {
        guard activity(on: node).isEmpty else { return activity(on: node) }
        guard let dc else {
            // A node that does not answer might be a newer DC.
            let mayBeNewer = plan.peers(of: node).contains { progress.upgraded.contains($0.name) }
            // Otherwise one answer is enough: the rollback may be what restores quorum.
            let isBlind = plan.peers(of: node).allSatisfy { survey[$0.name] == nil }
            return mayBeNewer || isBlind ? health(excusing: node) : []
        }
        guard let report = survey[dc.name] else { return [silence(of: dc)] }
        let problem = Problem(.unknown, "Pacemaker's feature set is unknown: run `pacemakerd --features` there")
        return report.system.featureSet == nil ? [DriverFinding(problem, node: dc.name)] : []
    }

    private func isDCNewer(than system: NodeReport.System?) -> Bool {
        guard let system, let dc else { return false }
        // A new DC publishes its version only after the election, so the value counts once it is idle.
        if let running = outdatedDCVersion, running == system.pacemaker, transition == nil { return false }
        return survey[dc.name]?.system.isNewer(than: system) == true
    }
}
