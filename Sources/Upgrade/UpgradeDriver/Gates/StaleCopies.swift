import Applications
import Reporting
import UpgradeModel

/// Keeps a copy that may lack writes from being promoted.
extension ClusterSnapshot {
    /// Why `node` must stay in standby. Its copy has missed the writes since it stopped, but keeps its promotion score,
    /// so Pacemaker would promote it if there is no primary.
    func missingPrimaries(for node: UpgradePlan.Node, clock: (Double) -> String) -> [DriverFinding] {
        guard instances != nil else { return [noDC] }
        return plan.singlePrimaries(for: node).compactMap { service in
            guard isHeldBack(node, from: service), answeringPrimaries(of: service.resource, orOn: node).isEmpty,
                !hasNewestCopy(node, of: service)
            else { return nil }
            let lost = lockedOut.map(\.name).filter(service.nodes.contains)
            let recovery = lost.isEmpty ? "recover the primary" : "upgrade \(Phrase.commaList(lost)) by hand"
            let since = progress.visit?.node == node.name ? progress.visit?.leftServiceAt : nil
            let writes = since.map { "the writes since \(clock($0))" } ?? "its last writes"
            let text =
                "\(service.resource) has no primary, and the copy on \(node.name) may lack \(writes): "
                + recovery
            let copy = ReturningCopy(resource: service.resource, node: node.name)
            let finding = DriverFinding(Problem(.replica, text), node: node.name).offering(
                .primaryRuns,
                of: copy.name,
                ", or give those writes up with"
            )
            return progress.isRetreating && transition == nil ? finding.lasting(Self.recoveryTimeout) : finding
        }
    }

    /// Whether the visited node's copy of `resource` is stopped, and would start as the replica of a newer primary.
    func wouldFollowUpdate(_ resource: String) -> Bool {
        guard let visit = progress.visit, visit.purpose == .rollback || !progress.updated.contains(visit.node) else {
            return false
        }
        guard let instances else { return true }
        return primaries(of: resource).contains { $0 != visit.node && progress.updated.contains($0) }
            && !instances.contains { $0.resource == resource && $0.node == visit.node }
    }

    /// The copies on the visited node that might not survive their start.
    func endangeredCopies() -> [DriverFinding] {
        guard let node = progress.visit.flatMap({ plan[$0.node] }) else { return [] }
        guard instances != nil else { return [noDC] }
        return plan.fragileCopies(on: node).filter { wouldFollowUpdate($0.resource) }.map { service in
            let text =
                "its copy of \(service.resource) stays stopped, because a newer primary might replace it with data "
                + "that it cannot read"
            return DriverFinding(Problem(.replica, text), node: node.name).final.offering(
                .follow,
                of: service.resource,
                ": if that cannot happen, pass"
            )
        }
    }

    /// The services whose primary has left the visited node, and whose promotion the journal does not have yet.
    var unrecordedPromotions: [String] {
        guard let visit = progress.visit, progress.nodeInStandby != nil else { return [] }
        let promoted = (instances ?? []).filter { $0.isPromoted && $0.isRunning && $0.node != visit.node }
        return plan.replicated.map(\.resource).filter { resource in
            visit.mayHaveNewestCopy(of: resource) && promoted.contains { $0.resource == resource }
        }
    }

    /// The nodes that run the primary. The CIB lists the resources of a lost node until that has been fenced.
    func primaries(of resource: String, orOn node: UpgradePlan.Node? = nil) -> [String] {
        let online = onlineNodes
        let promoted = (instances ?? []).filter { $0.resource == resource && $0.isPromoted && $0.isRunning }
        return promoted.map(\.node).filter { online.contains($0) || $0 == node?.name }
    }

    /// Those of them whose own node agrees. The DC lists a node as online until the token is lost.
    func answeringPrimaries(of resource: String, orOn node: UpgradePlan.Node? = nil) -> [String] {
        primaries(of: resource, orOn: node).filter(runsStack)
    }

    func runs(_ copy: ReturningCopy) -> Bool {
        onlineNodes.contains(copy.node)
            && instances?.contains { $0.resource == copy.resource && $0.node == copy.node && $0.isRunning } == true
    }

    /// Whether the end of `setting` would start `copy` without all writes.
    func mayLackWrites(_ copy: ReturningCopy, stoppedBy setting: CIBSetting) -> Bool {
        guard let node = plan[copy.node], let service = plan.service(of: copy) else { return false }
        let primaries = primaries(of: copy.resource, orOn: node)
        guard !runs(copy), !primaries.contains(node.name) else { return false }
        // The standby keeps it stopped.
        if setting.bannedNode != nil, state(of: node) == .standby { return false }
        guard primaries.isEmpty else { return true }
        // A failback has no visit.
        let hasFailedBack = setting.bannedNode != nil && progress.visit == nil && haveOnlyPromotionsFailed
        return !hasFailedBack && !hasNewestCopy(node, of: service)
    }

    private func runsStack(_ name: String) -> Bool {
        guard let node = plan[host(of: name)] else { return true }
        guard let report = survey[node.name] else { return false }
        guard node.kind == .cluster else { return report[node.base].isActive }
        return report.observed.corosync.value != nil && report.observed.pacemaker.value != nil
    }

    var onlineNodes: Set<String> {
        Set(nodesWithDC().first?.pacemaker.nodes.filter { $0.state == .online }.map(\.name) ?? [])
    }

    private func isHeldBack(_ node: UpgradePlan.Node, from service: ServiceBaseline) -> Bool {
        guard onlineNodes.contains(node.name) else { return true }
        guard let visit = progress.visit, !visit.hasDone(.resync) else { return false }
        if visit.hasStarted(.recall), visit.hasStarted(.standby) { return true }
        let cloneBan = CIBSetting.location(resource: service.topLevel, node: node.name, role: nil)
        return progress.constraints.contains(cloneBan) && !visit.hasDone(.unban)
    }

    /// Whether `node` had the primary, and Pacemaker's history shows that no replica has taken over. The journal alone
    /// would miss a promotion between two surveys. A node that is lost may have taken over unnoticed.
    private func hasNewestCopy(_ node: UpgradePlan.Node, of service: ServiceBaseline) -> Bool {
        guard let visit = progress.visit, visit.node == node.name, visit.mayHaveNewestCopy(of: service.resource),
            let before = visit.departure?.operations, let report = reportWithHistory
        else { return false }
        return service.nodes.filter { $0 != node.name }.allSatisfy { peer in
            func own(_ operations: [ResourceOperation]) -> [ResourceOperation] {
                operations.filter { $0.resource == service.resource && $0.node == peer }.map(\.asInCIB)
            }
            guard onlineNodes.contains(peer), runsStack(peer) else { return false }
            let now = own(report.operations ?? [])
            let runs = report.instances.contains { $0.resource == service.resource && $0.node == peer && $0.isRunning }
            if runs, now == own(before) { return true }
            // The recovery from a failed promotion stops the copy, so a demotion may be that of a real primary.
            let roleChanges = now.filter { $0.task == .promote || $0.task == .demote }
            return haveOnlyPromotionsFailed && !roleChanges.isEmpty && roleChanges.allSatisfy { $0.hasFailed == true }
        }
    }

    /// The history keeps only the latest failure, but a primary that failed earlier has left its fail count.
    var haveOnlyPromotionsFailed: Bool {
        guard let counts = reportWithHistory?.failCounts, !counts.isEmpty else { return false }
        return counts.allSatisfy { $0.hasSuffix("#promote_0") }
    }
}

extension Visit {
    /// From when on the node's copies may have missed writes.
    var leftServiceAt: Double? {
        entries.first { $0.step == .standby || $0.step == .switchover && !hasDone(.follow) }?.time
    }

    /// Whether the node runs its copies, and has been seen to follow any primary that it has given away.
    var isInService: Bool { !hasStarted(.standby) && (!hasStarted(.switchover) || hasDone(.follow)) }

    /// Whether the node had the primary, and the journal knows of no successor.
    func mayHaveNewestCopy(of resource: String) -> Bool {
        guard !hasDone(.switchover), !hasStarted(.stop) else { return false }
        let wasPrimary = departure?.instances.contains { $0.resource == resource && $0.isPromoted && $0.node == node }
        return wasPrimary == true && !entries.contains { $0.promoted?.contains(resource) == true }
    }
}
