import Applications
import UpgradeModel

/// Moves services off a node that stays in service, so that Pacemaker can still fail over to it.
extension PacemakerMethod {
    /// A service that this leaves behind moves with the standby, and has its trial then.
    func moveServices(in step: Step, on snapshot: ClusterSnapshot) throws {
        guard let node = step.node, !options.accepted.contains(.takeover) else { return }
        let goal = try driver.require {
            try site.placement(after: [CIBChange(.standby(node: node.name), "on")], on: snapshot)
        }
        // A preference could drag a primary along, against its agent's verdict on the other copy.
        guard Set(goal.filter(\.isPromoted)).isSubset(of: snapshot.instances ?? []) else { return }
        for preference in preferences(for: snapshot.movableServices(on: node), from: node, towards: goal) {
            try perform(.set(preference), of: step) { snapshot }
        }
    }

    /// Without the scheduler's word that every primary stays, the services wait for the node's standby.
    func rescueServices(from node: UpgradePlan.Node, in step: Step) throws {
        let snapshot = driver.surveyCluster()
        let failed = progress.retreatingFrom.map { CIBChange(.standby(node: $0), "on") }
        guard let goal = try? site.placement(after: failed, on: snapshot),
            let colocated = try? driver.readCatalog(on: snapshot).colocated
        else { return }
        let tied = colocated.filter { !$0.isDisjoint(with: plan.replicated.map(\.resource)) }.joined()
        let moves = preferences(for: snapshot.plainServices(on: node.name).subtracting(tied), from: node, towards: goal)
        guard !moves.isEmpty, let after = try? site.placement(after: moves, on: snapshot),
            Set(after.filter(\.isPromoted)) == Set((snapshot.instances ?? []).filter(\.isPromoted))
        else { return }
        for preference in moves { try perform(.set(preference), of: step) { snapshot } }
    }

    private func preferences(for services: Set<String>, from node: UpgradePlan.Node, towards goal: [ResourceInstance])
        -> [CIBChange]
    {
        plan.resourceHosts(besides: node).sorted().compactMap { target in
            let resources = goal.filter { $0.node == target && services.contains($0.resource) }.resources
            return resources.isEmpty ? nil : CIBChange(.preference(node: target), resources.joined(separator: " "))
        }
    }

    /// A preference hinders no failover, and may stay. A ban stays only if its primary would return at once, and the
    /// retreat then has to remove it.
    func loosen(_ candidates: [CIBSetting], in step: Step, on snapshot: ClusterSnapshot) throws {
        let constraints = candidates.filter(progress.constraints.contains)
        guard !constraints.isEmpty else { return }
        guard !keepsPlacement(without: constraints, on: snapshot) else {
            try perform(.removeConstraints(constraints), of: step) { snapshot }
            if let node = step.node, step.id == .follow { driver.availability.endGaps(of: node.name, at: site.now) }
            return
        }
        for setting in constraints where setting.bannedNode != nil {
            var ban = CIBChange(setting, "-INFINITY").expiringIfSafe
            ban.extraLifetime = options.settle
            try perform(.set(ban), of: step) { snapshot }
        }
    }

    private func keepsPlacement(without constraints: [CIBSetting], on snapshot: ClusterSnapshot) -> Bool {
        guard !options.accepted.contains(.takeover), let now = snapshot.instances,
            let after = try? site.placement(after: constraints.map { CIBChange($0, nil) }, on: snapshot)
        else { return false }
        return Set(after.filter(\.isService)) == Set(now.filter(\.isService))
    }
}
