import UpgradeModel

/// `ringbridge upgrade finish` and `rollback`.
extension Driver {
    /// Removes the relays and restores what the upgrade has changed. With `restarts`, each node then restarts without `netmtu`.
    package func finish(restarts: Bool) throws -> DriverOutcome {
        try drive {
            let isComplete =
                plan.method == .reload ? progress.isStageSettled && progress.verifiedStage == plan.stages.count - 1 : next == nil
            let isUntouched = progress.upgraded.isEmpty || plan.method == .rolling
            guard isComplete || progress.hasStarted(.detach) || (isUntouched && progress.visit == nil && plan.method != .reload) else {
                throw DriverOutcome(.unusable, "The upgrade is not complete.", remedy: "Run `ringbridge upgrade apply` or `rollback`.")
            }
            guard let relay = plan.relay, !progress.upgraded.isEmpty else { return try conclude(.upgrade) }
            if !progress.hasStarted(.detach) { try pass(.bypass) { $0.bypassed() } }
            try removeRelays(relay)
            try completeVisit()
            for node in plan.clusterNodes where restarts && !progress.restarted.contains(node.name) {
                try begin(node, .restart)
                try completeVisit()
            }
            return try conclude(.upgrade)
        }
    }

    private func removeRelays(_ relay: Rollout.Relay) throws {
        let nodes = plan.clusterNodes
        if !progress.hasDone(.detach) {
            try take(.detach, nil, "remove the drop-ins") { try send(requests(.removeDropIns, to: nodes)) }
        }
        guard !progress.hasDone(.retire) else { return }
        try take(.retire, nil, "stop and remove the relays") {
            try send(requests(.removeRelay(ports: relay.temporaryPorts), to: nodes))
            try send(requests(.delete(paths: [Rollout.oldConfigurationPath]), to: nodes))
            try send(requests(.write([relay.final]), to: nodes))
            try send(Dictionary(nodes.map { ($0.name, .enable(progress.originals[$0.name]?.enabled ?? [])) }) { first, _ in first })
        }
    }

    /// Restores what `prepare` has changed, and leaves the nodes.
    func conclude(_ purpose: VisitPurpose) throws -> DriverOutcome {
        let copying = (progress.csyncNodes ?? []).compactMap { plan[$0] }
        if !progress.hasDone(.restore), !progress.settings.isEmpty || !copying.isEmpty {
            try take(.restore, nil, "restore the fence delays and csync2", with: { $0.purpose = purpose }) {
                if !progress.settings.isEmpty { try restore(progress.settings.map(\.setting), on: try keeper(besides: nil, in: look())) }
                try send(requests(.suspendCopying(false), to: copying))
            }
        }
        try take(.release, nil, "remove Ringbridge from the nodes", with: { $0.purpose = purpose }) {
            if plan.method == .relay { try send(requests(.deleteRecordings, to: plan.clusterNodes)) }
            try send(requests(.release, to: plan.nodes))
        }
        return ending ?? DriverOutcome(.failed, "")
    }

    /// What is left to the administrator after a finished upgrade.
    var afterwards: String? {
        var lines: [String] = []
        if plan.method == .relay, !progress.upgraded.isEmpty, progress.restarted.count < plan.clusterNodes.count {
            lines.append(
                "Each node keeps the relay's smaller netmtu until corosync restarts there, which can wait for the next maintenance."
            )
        }
        if plan.pointOfNoReturn != nil, next == nil {
            lines.append("If Pacemaker's version has changed, save the CIB and upgrade its schema with `cibadmin --upgrade --force`.")
        }
        if plan.stages.last?.addresses.isEmpty == false {
            lines.append("corosync no longer uses the old addresses. They stay on the nodes.")
        }
        return lines.isEmpty ? nil : lines.joined(separator: "\n")
    }

    /// Takes `name` back to how it was, or else every node and then the cluster.
    package func rollBack(_ name: String?) throws -> DriverOutcome {
        guard progress.ending ?? .rollback == .rollback, !progress.hasStarted(.detach) else {
            return irreversible("The upgrade is finished, so it cannot be rolled back.")
        }
        return try drive {
            if plan.method == .reload { return try reload(to: 0) }
            if let visit = progress.visit, let name, visit.node != name {
                throw DriverOutcome(
                    .unusable,
                    "\(visit.node) is out of the cluster.",
                    remedy: "Roll it back first, or complete its upgrade."
                )
            }
            if let visit = progress.visit, visit.purpose == .upgrade, let node = plan[visit.node] { try turnBack(node, visit) }
            if let visit = progress.visit, visit.purpose == .renumber, !visit.hasDone(.stop), let node = plan[visit.node] {
                try abandon(node)
            }
            try completeVisit()
            // Remote nodes go first, and must not if the cluster nodes cannot follow.
            if name == nil, progress.upgraded.count > plan.clusterNodes.count { try refuseIfIrreversible(plan.nodes[0]) }
            for node in plan.nodes.reversed() where progress.upgraded.contains(node.name) && name ?? node.name == node.name {
                try refuseIfIrreversible(node)
                try begin(node, .rollback)
                try completeVisit()
            }
            guard let name else { return try conclude(.rollback) }
            let remedy = "Run `ringbridge upgrade apply` to continue, or `rollback` without a node to end the upgrade."
            return DriverOutcome(.rolledBack, "\(name) is rolled back to its state before the upgrade.", node: name, remedy: remedy)
        }
    }

    /// Replaces a node's unfinished upgrade by its rollback.
    private func turnBack(_ node: Rollout.Node, _ visit: Visit) throws {
        try refuseIfIrreversible(node)
        for hook in [Hook.snapshot, .upgradeSystem, .afterNode] where site.has(hook) && hook.step.map(visit.isUnderWay) == true {
            // Whatever its result, nothing else may touch the node while it runs.
            if case .running(let text) = site.call(hook, for: node, run: visit.run(of: hook), timeout: options.hookTimeout) {
                throw failure(at: nil, node, [Obstacle(.hookRunning, node: node.name, text)])
            }
        }
        if visit.hasDone(.stop) { try begin(node, .rollback) } else { try abandon(node) }
    }

    private func refuseIfIrreversible(_ node: Rollout.Node) throws {
        guard plan.pointOfNoReturn != nil, node.kind == .cluster else { return }
        let gates = try pass(.leave, node) { gates in
            guard gates.activity(on: node).isEmpty else { return gates.activity(on: node) }
            // With no Pacemaker anywhere, no newer one can be the DC. One that does not answer might be.
            let others = plan.clusterNodes.filter { $0.name != node.name }
            let dc = gates.witnesses().first?.pacemaker.dc
            if let dc { return gates.survey[dc] == nil ? plan[dc].map { [gates.silence(of: $0)] } ?? [] : [] }
            return others.contains { progress.upgraded.contains($0.name) } ? gates.health(excusing: node) : []
        }
        guard gates.isPastPointOfNoReturn else { return }
        throw irreversible("The point of no return has passed: a newer Pacemaker is the DC, and no old one can rejoin.")
    }

    private func irreversible(_ summary: String) -> DriverOutcome {
        var outcome = DriverOutcome(.failed, summary)
        outcome.seen = [Obstacle(.pointOfNoReturn, "a rollback now needs downtime, and loses all changes to the CIB since it was saved")]
        outcome.gate = .pointOfNoReturn
        outcome.remedy = """
            1. Stop Pacemaker and corosync on all nodes.
            2. Restore the old system and corosync.conf on each, without Ringbridge's drop-ins; unmask corosync and Pacemaker, \
            and delete /var/lib/ringbridge*.
            3. On each, move /var/lib/pacemaker/cib/cib* away, and install the plan's \(Self.lastCIB), or else its cib.xml, as cib.xml there, \
            for hacluster:haclient with mode 0600.
            4. Start all nodes together. docs/rollback.md has the commands.
            """
        return outcome
    }
}
