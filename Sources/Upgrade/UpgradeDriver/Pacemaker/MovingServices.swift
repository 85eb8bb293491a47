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
        let movable = snapshot.movableServices(on: node)
        let targets = Dictionary(grouping: goal.filter { movable.contains($0.resource) }, by: \.node)
        for (target, instances) in targets.sorted(by: { $0.key < $1.key })
        where plan.resourceHosts(besides: node).contains(target) {
            let preference = CIBChange(.preference(node: target), instances.resources.joined(separator: " "))
            try perform(.set(preference), of: step) { snapshot }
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
