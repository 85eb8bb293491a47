import UpgradeModel

/// The first half of a visit: a node leaves the cluster.
extension Driver {
    /// Starts a visit once the cluster can spare `node`.
    func begin(_ node: Rollout.Node, _ purpose: VisitPurpose) throws {
        func isBroken(_ gates: Gates) -> Bool { purpose == .rollback || gates.isLockedOut(node) }
        func probe(_ gates: Gates) throws -> [Obstacle] { isBroken(gates) ? [] : try forecast(node, gates) + applicationHealth(node) }
        let gates = try pass(.leave, node, probe: probe) { gates in
            guard purpose == .rollback else { return gates.leaving(node, isBroken: isBroken(gates)) }
            guard let report = gates.survey[node.name] else { return gates.isOut(node) ? [] : [gates.silence(of: node)] }
            // Nothing is lost by bringing back a node that is already out, whatever else is wrong.
            return report[node.base].isActive || gates.state(of: node) == .unclean ? gates.leaving(node, isBroken: true) : []
        }
        if !progress.hasDone(.prepare) { try prepare(gates) }
        let instances = gates.witnesses().first?.report.instances.filter(\.isRunning) ?? []
        try record(.begin, .done, node, "\(purpose.rawValue) begins") { entry in
            entry.purpose = purpose
            entry.departure = gates.survey[node.name].map { Departure($0, instances: instances) }
        }
    }

    /// What would run nowhere with `node` in standby, as the DC's scheduler says before anything is stopped.
    private func forecast(_ node: Rollout.Node, _ gates: Gates) throws -> [Obstacle] {
        guard !options.accepted.contains("standby"), let witness = gates.witnesses().first,
            let dc = witness.pacemaker.dc.flatMap({ plan[$0] }),
            witness.report.instances.contains(where: { $0.node == node.name && !$0.isFenceDevice })
        else { return [] }
        let before = witness.report.instances.filter { $0.isRunning && !options.expendable.contains($0.resource) }
        let down = node.stranded(before, now: try send(.simulateStandby(node: node.name), to: dc).instances ?? [])
        let remedy = "check bans and promotion scores; pass --allow-stop for a resource that belongs to this node"
        return down.isEmpty ? [] : [Obstacle(.notMoved, node: node.name, "no other node would take over \(Problem.list(down)): \(remedy)")]
    }

    /// What the hook `healthy` has against going on.
    func applicationHealth(_ node: Rollout.Node) -> [Obstacle] {
        guard site.has(.healthy) else { return [] }
        switch site.call(.healthy, for: node, run: nil, timeout: options.timeout) {
        case .succeeded: return []
        case .failed(let text), .running(let text): return [Obstacle(.hookFailed, node: node.name, text)]
        }
    }

    /// What holds for the whole upgrade: the fence delays, and no csync2.
    func prepare(_ gates: Gates) throws {
        let copying = progress.csyncNodes ?? plan.clusterNodes.filter { gates.survey[$0.name]?[.csync2].isActive == true }.map(\.name)
        let names = plan.method == .rolling ? [] : copying
        let originals = gates.survey.reports.mapValues { Departure($0, instances: []) }
        let tasks = [names.isEmpty ? nil : "stop csync2", plan.fenceDelays.isEmpty ? nil : "let the old node win a fence race"]
        try take(
            .prepare,
            nil,
            tasks.compactMap(\.self).joined(separator: ", and "),
            with: { ($0.names, $0.originals) = (names, originals) }
        ) {
            try send(requests(.suspendCopying(true), to: names.compactMap { plan[$0] }))
            for change in plan.fenceDelays { try make(change, for: nil, on: try keeper(besides: nil, in: gates)) }
        }
    }

    /// Moves the resources away and stops the stack. If a gate fails first, the node takes resources again.
    func leave(_ node: Rollout.Node, _ visit: Visit) throws {
        let isLast = visit.purpose == .upgrade && look().isPointOfNoReturn(node)
        do {
            try evacuate(node, visit, isPointOfNoReturn: isLast)
        } catch var outcome as DriverOutcome {
            // A node that is half upgraded cannot go back into service, nor can an old Pacemaker that has stopped last.
            let isHalfUpgraded = visit.purpose == .rollback && (!progress.upgraded.contains(node.name) || visit.hasStarted(.stop))
            guard !isHalfUpgraded, !(isLast && look().isPastPointOfNoReturn) else { throw outcome }
            do {
                try abandon(node)
                if outcome.outcome == .failed {
                    outcome.remedy = "\(node.name) is back in service. Fix the cause, then repeat the command."
                }
            } catch let second as DriverOutcome {
                outcome.seen += second.seen.filter { !outcome.seen.contains($0) }
            }
            throw outcome
        }
        try take(.stop, node, "stop the cluster stack") { try send(.stop, to: node) }
    }

    private func evacuate(_ node: Rollout.Node, _ visit: Visit, isPointOfNoReturn: Bool) throws {
        var gates = look()
        let isDown = gates.isOut(node) || gates.survey[node.name].map { !$0[node.base].isActive } == true
        let wasOut = isDown && (visit.hasStarted(.stop) || visit.purpose == .rollback || gates.isPastPointOfNoReturn)
        if isPointOfNoReturn, !wasOut { try approachPointOfNoReturn(node, gates) }
        if plan.hasPacemaker, !visit.hasDone(.standby), !wasOut {
            // The gate that began the visit may have opened long ago: before a slow survey, or for a driver that was killed.
            gates = try pass(.leave, node) { $0.others(sparing: node, isBroken: visit.purpose == .rollback) }
            let keeper = try keeper(besides: node, in: gates)
            try take(.standby, node, "standby") { try make(CIBChange(.standby(node: node.name), "on"), for: node, on: keeper) }
        }
        let before = wasOut ? [] : visit.departure?.instances ?? []
        gates = try pass(.stop, node) { gates in
            // A stack that has stopped by now costs the others nothing more.
            if wasOut, let report = gates.survey[node.name], !report.isBusy, !report[node.base].isActive { return [] }
            return gates.stopping(node, before: before, expendable: options.expendable, isBroken: visit.purpose == .rollback)
        }
        guard let (first, then) = node.disconnection else { return }
        try take(.disconnect, node, "disconnect from the cluster") {
            let keeper = try keeper(besides: node, in: gates)
            try make(first, for: node, on: keeper)
            try pass(.stop, node) { $0.isOut(node) ? $0.health(excusing: node) : [Obstacle(.notMoved, node: node.name, "is connected")] }
            if let then { try make(then, for: node, on: keeper) }
        }
    }

    /// The new scheduler takes over when the last old node stops. Ask it first, and keep the CIB for a rollback with downtime.
    private func approachPointOfNoReturn(_ node: Rollout.Node, _ gates: Gates) throws {
        guard options.passesPointOfNoReturn else { throw pointOfNoReturn(node) }
        let judge = plan.clusterNodes.first { $0.name != node.name } ?? node
        let subjects = ["scheduler", "agents", "resources", "schema"]
        try pass(
            .pointOfNoReturn,
            node,
            probe: { _ in try self.preflight(on: judge, cib: nil, subjects: subjects, required: ["scheduler"]) }
        ) {
            $0.health()
        }
        guard progress.visit?.hasStarted(.standby) == false else { return }
        let path = try site.save(cib: try send(.readCIB, to: node).text ?? "", as: Self.lastCIB)
        site.tell(
            DriverEvent(event: .step, time: site.now, node: node.name, step: .remember, state: .started, text: "saved the CIB in \(path)")
        )
    }

    /// Ends a visit whose node has not been stopped completely, and so has not been changed.
    func abandon(_ node: Rollout.Node) throws {
        guard let visit = progress.visit else { return }
        try take(.abandon, node, "return to service") {
            if visit.hasStarted(.stop) { try startStack(node, visit) }
            if visit.hasStarted(.standby) { try restore(node.settings, on: try keeper(besides: node, in: look())) }
        }
    }
}

extension Rollout.Node {
    /// What a visit may change in the CIB, in the order in which it is restored.
    var settings: [CIBSetting] { connectionSettings + [.standby(node: name)] }

    var connectionSettings: [CIBSetting] { disconnection.map { [$0.then?.setting, $0.first.setting].compactMap(\.self) } ?? [] }
}
