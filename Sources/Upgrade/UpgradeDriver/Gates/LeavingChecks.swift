import Reporting
import UpgradeModel

/// The checks on a node's way out.
extension ClusterSnapshot {
    /// How long a service may stay down although Pacemaker is idle. A promotion score arrives with the next monitor
    /// operation.
    private static let idleTimeout = 60.0
    /// The same after a failed action. crm_mon and the DC answer a moment apart, so one survey does not prove it.
    private static let failureTimeout = 1.0

    private func noDC(besides node: UpgradePlan.Node) -> DriverFinding {
        unknownPacemaker(besides: node) ?? DriverFinding(Problem(.pacemakerBusy, "no other node has a DC"))
    }

    /// Whether `node` runs no Pacemaker, or without Pacemaker no corosync, so that nothing has to move.
    func isOut(_ node: UpgradePlan.Node) -> Bool {
        guard plan.isManaged(node) else {
            let other = plan.clusterNodes.lazy.filter { $0.name != node.name }.compactMap {
                survey[$0.name]?.observed.corosync.value
            }.first
            return other.map { ring in !ring.members.contains { $0.id == progress.id(of: node) } } ?? false
        }
        guard let peer = nodesWithDC(besides: node).first else { return false }
        let state = peer.pacemaker.nodes.first { $0.name == node.name }?.state
        if node.kind != .cluster { return state == nil || state == .offline }
        return state != .unclean
            && peer.report.observed.corosync.value?.pacemakerNodes?.contains(progress.id(of: node)) == false
    }

    /// Whether `node` is down for a reason that its visit knows, and so has nothing to hand over.
    func hasLeft(_ node: UpgradePlan.Node) -> Bool {
        guard let visit = progress.visit else { return false }
        guard visit.departure != nil else { return true }
        let isDown = isOut(node) || survey[node.name]?[node.base].isActive == false
        let isExpected = visit.hasStarted(.stop) || visit.purpose == .rollback || isLockedOut(node)
        return isDown && isExpected
    }

    func healthBeforeLeaving(_ node: UpgradePlan.Node) -> [DriverFinding] {
        if isLockedOut(node) { return silence(among: [node]) + health(excusing: node, toleratingFailures: true) }
        guard progress.visit != nil else { return health() }
        let faults = others(sparing: node, toleratingFailures: false) + health()
        guard progress.nodeInStandby != nil, transition == nil else { return faults }
        // A resumed run may find that the service has failed elsewhere, and is down until the standby ends.
        return faults.map { $0.isOf(problem: .pacemakerFailure) ? $0.lasting(Self.failureTimeout) : $0 }
    }

    /// Why the other nodes cannot do without `node`. If one is lost during a visit, `node` is needed back at once.
    func others(sparing node: UpgradePlan.Node, toleratingFailures: Bool) -> [DriverFinding] {
        let faults = health(excusing: node, toleratingFailures: toleratingFailures)
        guard progress.visit != nil else { return faults }
        // A node that has crashed does not answer, so in a cluster of two only `node` can report that it has left the
        // ring.
        let ring = survey[node.name]?.observed.corosync.value?.members.map(\.id)
        let lost = plan.clusterNodes.filter { ring?.contains(progress.id(of: $0)) == false }.map(\.name)
        return faults.map { finding in
            let isLost = finding.isOf(.unreachable) && lost.contains { $0 == finding.node }
            return isLost || finding.isOf(problem: .nodeMissing, .noQuorum, .corosyncStopped, .pacemakerStopped)
                ? finding.final : finding
        }
    }

    func lockspaces(on node: UpgradePlan.Node) -> [DriverFinding] {
        findings(on: [node]) { _, report in
            if let reason = report.observed.dlm.reason {
                return [
                    DriverFinding(Problem(.unknown, "the state of the DLM is unknown (\(reason)): run `dlm_tool ls`"))
                ]
            }
            guard let names = report.observed.dlm.value?.map(\.name), !names.isEmpty else { return [] }
            let text = "still has the DLM lockspaces \(Phrase.commaList(names)): unmount what Pacemaker does not manage"
            return [DriverFinding(Problem(.dlm, text)).lasting(Self.idleTimeout)]
        }
    }

    /// A service that Pacemaker had to recover has not survived its trial, even if it runs again.
    func failedServices(besides node: UpgradePlan.Node) -> [DriverFinding] {
        guard let peer = nodesWithDC(besides: node).first else { return [noDC(besides: node)] }
        guard !peer.pacemaker.failures.isEmpty else { return [] }
        let failures = Phrase.commaList(peer.pacemaker.failures)
        let text = "a resource has failed on the new system (\(failures)): fix it, or roll the upgrade back"
        return [DriverFinding(Problem(.pacemakerFailure, text)).final]
    }

    /// Before a hook may reboot `node`: it has not been brought back since it was stopped.
    func absence(of node: UpgradePlan.Node) -> [DriverFinding] {
        guard survey[node.name]?[node.base].isActive != false, !isOut(node) else { return [] }
        let text = "runs the cluster stack again: put it into standby and stop the stack, or roll this node back"
        return [survey[node.name] == nil ? silence(of: node) : DriverFinding(.notMoved, node: node.name, text).final]
    }

    /// Why the cluster needs the stopped `node` back while that is still unchanged, and can rejoin.
    func needs(for node: UpgradePlan.Node, expendable: [String]) -> [DriverFinding] {
        // It is no way back once its system is half changed, or if that has never been in service.
        let isIntact =
            progress.visit?.purpose == .rollback
            ? progress.upgraded.contains(node.name) && progress.visit?.hasStarted(.restoreSystem) == false
            : !progress.changedSystems.contains(node.name)
        guard isIntact, !isLockedOut(node) else { return [] }
        guard plan.hasPacemaker else {
            let rings = plan.peers(of: node).compactMap { survey[$0.name]?.observed.corosync.value }
            let loss = DriverFinding(Problem(.noQuorum, "no other node reports quorum: bring the missing nodes back"))
            return rings.contains { $0.quorum?.isQuorate != false } ? [] : [loss]
        }
        guard instances != nil else { return [noDC.lasting(Self.idleTimeout)] }
        let down = missingInstances(expendable: expendable).resources
        let finding = DriverFinding(.notMoved, "no node runs \(Phrase.commaList(down)): see `crm_mon -1rf`")
        return down.isEmpty ? [] : [transition == nil ? finding.lasting(Self.recoveryTimeout) : finding]
    }

    /// The resources that must run again before `node` stops.
    private func requiredInstances(without node: UpgradePlan.Node) -> [ResourceInstance] {
        guard let visit = progress.visit, let departure = visit.departure, !visit.hasDone(.stop), !hasLeft(node) else {
            return []
        }
        // The connection to a remote or guest node is a resource with the node's name.
        return departure.instances.filter { node.kind == .cluster || $0.resource != node.name }
    }

    /// Why the resources have not all moved. Those in `expendable` need not run.
    func moves(from node: UpgradePlan.Node, expendable: [String], toleratingFailures: Bool) -> [DriverFinding] {
        guard let peer = nodesWithDC(besides: node).first else { return [noDC(besides: node)] }
        let now = peer.report.instances
        let left = now.filter { $0.node == node.name }.map(\.resource)
        let down = node.stranded(
            requiredInstances(without: node).filter { !expendable.contains($0.resource) },
            now: now
        )
        let text: String
        if !left.isEmpty {
            text = "still runs \(Phrase.commaList(left))"
        } else if !down.isEmpty {
            let remedy = requiredInstances(without: node).remedy(forStranded: down)
            text = "no other node has taken over \(Phrase.commaList(down)): \(remedy)"
        } else {
            return []
        }
        let finding = DriverFinding(.notMoved, node: node.name, text)
        return [stalled(finding, under: peer.pacemaker, toleratingFailures: toleratingFailures)]
    }

    /// Limits the wait for a move that Pacemaker is no longer working on.
    func stalled(_ finding: DriverFinding, under pacemaker: PacemakerState, toleratingFailures: Bool = false)
        -> DriverFinding
    {
        guard pacemaker.isIdle == true, pacemaker.pending.isEmpty else { return finding }
        // The gate `leave` saw no failure, so this one is the reason, and Pacemaker has nothing left to try.
        let hasFailed = !toleratingFailures && !pacemaker.failures.isEmpty
        return finding.lasting(hasFailed ? Self.failureTimeout : Self.idleTimeout)
    }
}

extension UpgradePlan.Node {
    /// The resources that ran `before`, and `now` do not run in their role on any other node.
    func stranded(_ before: [ResourceInstance], now: [ResourceInstance]) -> [String] {
        before.missing(from: now.filter { $0.node != name }).resources
    }
}
