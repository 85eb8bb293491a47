/// `ringbridge upgrade rollback`.
extension Driver {
    /// Rolls back the node `name`, or else every node and then the cluster.
    package func rollBack(_ name: String?) throws -> DriverOutcome {
        if let migration { return try rollBackMigration(name, from: migration) }
        guard progress.ending != .upgrade, !progress.hasStarted(.detach) else {
            return .irreversible("The upgrade is finished, so it cannot be rolled back.")
        }
        return try drive {
            if plan.method == .reload { return try reload(to: 0) }
            try completeRetreat()
            try cancelRollback()
            if let visit = progress.visit, let node = plan[visit.node] {
                guard name == nil || name == node.name else {
                    let remedy = "Roll it back first, or complete its upgrade."
                    return DriverOutcome(.unusable, "\(node.name) is out of the cluster.", remedy: remedy)
                }
                try end(visit, of: node)
            }
            if !progress.constraints.isEmpty {
                try run([procedure.constraintRemoval(gates: procedure.formerPrimaryGates)])
            }
            // Remote nodes go first, and must not if the cluster nodes cannot follow.
            if name == nil, progress.upgraded.count > plan.clusterNodes.count {
                try refuseIfIrreversible(plan.nodes[0])
            }
            // A node that a retreat has left in standby goes first, so that it can take over from the others.
            let named = plan.nodes.reversed().filter { name == nil || name == $0.name }
            let withdrawn = progress.withdrawn
            let chosen = named.filter { withdrawn.contains($0.name) } + named.filter { !withdrawn.contains($0.name) }
            for node in chosen where progress.upgraded.contains(node.name) {
                try refuseIfIrreversible(node)
                try run(procedure.visit(node, .rollback))
            }
            // An abandoned visit has no gate at its end.
            if !progress.abandoned.isEmpty, progress.withdrawn.isEmpty, !plan.replicated.isEmpty,
                !progress.isBeingAbandoned
            {
                try waitForGate(GateDefinition(name: .next, checks: [.replication, .replicas], subject: .cluster))
            }
            guard let name else { return try conclude(.rollback) }
            let summary = "\(name) is rolled back to its state before the upgrade."
            let remedy =
                "Run `ringbridge upgrade apply` to continue, or `ringbridge upgrade rollback` to end the upgrade."
            return DriverOutcome(.rolledBack, summary, node: name, remedy: remedy)
        }
    }

    private func end(_ visit: Visit, of node: UpgradePlan.Node) throws {
        if visit.purpose == .upgrade {
            try refuseIfIrreversible(node)
            try waitForHooks(of: visit, on: node)
        }
        guard visit.hasDone(.stop) || visit.purpose == .rollback else {
            return try abandonVisit(gates: procedure.formerPrimaryGates)
        }
        // A rollback replaces an unfinished upgrade. A new node id is never taken back.
        try run(procedure.visit(node, visit.purpose == .upgrade ? .rollback : visit.purpose))
    }

    /// Whatever a hook's result, nothing else may touch the node while it runs.
    func waitForHooks(of visit: Visit, on node: UpgradePlan.Node) throws {
        for hook in Hook.allCases where site.state(ofRun: visit.run(of: hook)) == .running {
            let result = site.call(hook, for: node, run: visit.run(of: hook), timeout: options.hookTimeout) {}
            if case .running(let text) = result {
                throw failure(at: nil, node, [Obstacle(.hookRunning, node: node.name, text)])
            }
        }
    }

    private func refuseIfIrreversible(_ node: UpgradePlan.Node) throws {
        guard plan.pointOfNoReturn != nil, node.kind == .cluster else { return }
        let gate = procedure.visit(node, .rollback).gate(.leave, [.dcKnown])
        guard try waitForGate(gate).isPastPointOfNoReturn else { return }
        throw DriverOutcome.irreversible(
            "The point of no return has passed: a newer Pacemaker is the DC, and no old one can rejoin."
        )
    }
}
