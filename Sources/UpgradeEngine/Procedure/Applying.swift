import UpgradeModel

/// `ringbridge upgrade apply`.
extension Driver {
    /// The CIB as it was just before the point of no return.
    package static let lastCIB = "cib-last.xml"

    /// Upgrades nodes until the next hold.
    package func apply() throws -> DriverOutcome {
        let before = progress.upgraded.count
        return try drive {
            if progress.isBeingAbandoned { return try conclude(.rollback) }
            if plan.method == .reload { return try reload(to: plan.stages.count - 1) }
            if let visit = progress.visit, visit.purpose == .rollback {
                throw DriverOutcome(
                    .unusable,
                    "\(visit.node) is being rolled back.",
                    remedy: "Complete that with `ringbridge upgrade rollback`."
                )
            }
            while let (node, purpose) = next {
                if progress.visit == nil, purpose == .upgrade, let hold = try hold(before: node, after: progress.upgraded.count - before) {
                    return hold
                }
                if let chosen = options.node, chosen != node.name, purpose == .upgrade {
                    throw DriverOutcome(.unusable, "\(node.name) is next, not \(chosen).", remedy: "Follow the order in plan.json.")
                }
                if progress.visit == nil { try begin(node, purpose) }
                try completeVisit()
            }
            guard plan.method == .relay, !progress.hasStarted(.detach) else { return try conclude(.upgrade) }
            let remedy =
                "Run `ringbridge upgrade finish` to remove the relays. Until then the nodes do not start the cluster stack at boot."
            return DriverOutcome(.upgraded, "All \(plan.nodes.count) nodes are upgraded.", remedy: remedy)
        }
    }

    /// The visit that is under way, or else the next one.
    var next: (node: Rollout.Node, purpose: VisitPurpose)? {
        if let visit = progress.visit, let node = plan[visit.node] { return (node, visit.purpose) }
        if let node = plan.nodes.first(where: { $0.newID != nil && !progress.renumbered.contains($0.name) }) { return (node, .renumber) }
        return plan.nodes.first { !progress.upgraded.contains($0.name) }.map { ($0, .upgrade) }
    }

    private func hold(before node: Rollout.Node, after count: Int) throws -> DriverOutcome? {
        func held(_ reason: DriverOutcome.Reason, _ remedy: String) -> DriverOutcome {
            let summary = "\(progress.upgraded.count) of \(plan.nodes.count) nodes are upgraded, and \(node.name) is next."
            var outcome = DriverOutcome(.held, summary, node: node.name, remedy: remedy)
            outcome.reason = reason
            return outcome
        }
        let again = "Run `ringbridge upgrade apply` again to continue."
        if let first = progress.upgraded.first, !progress.hasDone(.hold) {
            try record(.hold, .done, nil, "")
            let remedy = "Move your services to \(first) and test them, while a rollback is easy. \(again)"
            if !look().isLockedOut(node) { return held(.firstNode, remedy) }
        }
        if let chosen = options.node, progress.upgraded.contains(chosen) { return held(.limit, again) }
        // A partition between the old and the upgraded half would leave no majority.
        let size = plan.clusterNodes.count
        if plan.method != .relay || size == 2 || !UpgradeOrder.isHalfWay(upgraded: progress.upgraded.count, of: size) {
            if site.isPauseRequested { return held(.paused, again) }
            if count >= options.limit ?? .max { return held(.limit, again) }
        }
        guard !options.passesPointOfNoReturn, node.name == plan.pointOfNoReturn || progress.upgraded.count == size - 1 else { return nil }
        // Only a healthy cluster tells its versions.
        let gates = try pass(.leave, node) { $0.health(excusing: $0.isPastPointOfNoReturn ? node : nil) }
        guard gates.isPointOfNoReturn(node) else { return nil }
        var outcome = pointOfNoReturn(node)
        if gates.isLockedOut(node) {
            outcome.summary = "The point of no return has passed: \(node.name) has left, and cannot rejoin before it is upgraded."
            outcome.remedy = "Run `ringbridge upgrade apply` with --no-way-back."
        }
        return outcome
    }

    func pointOfNoReturn(_ node: Rollout.Node) -> DriverOutcome {
        var outcome = DriverOutcome(
            .held,
            "\(node.name) is the last node with the old Pacemaker. Once it stops, for any reason, no old Pacemaker can rejoin.",
            node: node.name,
            remedy: "Test every service on an upgraded node, then run `ringbridge upgrade apply` with --no-way-back. Do not wait long."
        )
        outcome.reason = .pointOfNoReturn
        return outcome
    }
}
