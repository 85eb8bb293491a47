import UpgradeModel

/// The second half of a visit: the node returns.
extension Driver {
    func join(_ node: Rollout.Node) throws {
        guard let visit = progress.visit else { return }
        try startStack(node, visit)
        var resumed = site.now
        if plan.hasPacemaker {
            if !node.connectionSettings.isEmpty { try restore(node.connectionSettings, on: try keeper(besides: node, in: look())) }
            let keeper = try keeper(besides: node, in: try pass(.online, node) { $0.accepted(node) })
            resumed = site.now
            try take(.online, node, "leave standby") { try restore([.standby(node: node.name)], on: keeper) }
        }
        // Until the relays are removed, a node that reboots must not start Pacemaker unless an old node has the CIB.
        if plan.method != .relay || visit.purpose != .upgrade || node.kind != .cluster {
            try send(.enable(progress.originals[node.name]?.enabled ?? []), to: node)
        }
        let isBroken = visit.purpose == .rollback
        let gates = try pass(.next, node, quiet: options.settle, probe: { _ in isBroken ? [] : self.applicationHealth(node) }) { gates in
            // Only its own visit can bring back a node that has been locked out meanwhile.
            gates.health(excusing: gates.lockedOut.first).filter { !isBroken || !$0.isOf(problem: .pacemakerFailure) }
        }
        let hasReturned = gates.witnesses().first?.report.instances.contains { $0.node == node.name && $0.isService } == true
        let failback = hasReturned ? max(0, site.now - options.settle - resumed) : nil
        if site.has(.afterNode), visit.purpose == .upgrade { try run(.afterNode, for: node) }
        try record(.end, .done, node, "\(visit.purpose.rawValue) is complete") { $0.failback = failback }
    }

    /// Starts whatever does not run of the stack that the node had.
    func startStack(_ node: Rollout.Node, _ visit: Visit) throws {
        let units = progress.originals[node.name]?.active ?? []
        let base = node.base
        var gates = try pass(.corosync, node) { $0.system(of: node, after: visit) }
        let isAbandoned = !visit.hasDone(.stop)
        if gates.survey[node.name]?[base].isActive == true, !visit.hasStarted(.startCorosync), !isAbandoned {
            // A new system may start the stack at boot, with a configuration of its own.
            try pass(.stop, node) { $0.isOut(node) ? [] : $0.stopping(node, before: [], expendable: [], isBroken: true) }
            try send(.stop, to: node)
            gates = look()
        }
        if gates.survey[node.name]?[base].isActive != true {
            // A node that goes back unchanged gets the files that it had.
            let purpose = isAbandoned ? .restart : visit.purpose
            gates = try pass(.corosync, node, probe: { try self.compatibility(of: node, visit, $0) }) { gates in
                let faults = gates.system(of: node, after: visit)
                return faults.isEmpty ? gates.equipment(of: node, for: purpose) : faults
            }
            try take(.stage, node, "install the configuration") { try stage(node, for: purpose, gates) }
            try take(.startCorosync, node, "start \(node.kind == .cluster ? "corosync" : "pacemaker_remote")") {
                try send(.start([base]), to: node)
            }
        }
        if node.kind == .cluster { try startAboveCorosync(node, units, visit) }
        if isAbandoned { try send(.enable(visit.departure?.enabled ?? []), to: node) }
    }

    private func startAboveCorosync(_ node: Rollout.Node, _ units: [ServiceUnit], _ visit: Visit) throws {
        let gates = try pass(.pacemaker, node) { gates in
            // What runs already needs no peer. This node may be the only one left, and must then leave standby.
            let isRunning = units.allSatisfy { gates.survey[node.name]?[$0].isActive == true } && gates.activity(on: node).isEmpty
            return isRunning && units.contains(.pacemaker) ? [] : gates.joined(node, as: visit.purpose)
        }
        guard let report = gates.survey[node.name] else { return }
        let missing = units.filter { !report[$0].isActive }
        guard !missing.isEmpty else { return }
        try take(.startPacemaker, node, "start \(Problem.list(missing.map { String($0.rawValue.prefix { $0 != "." }) }))") {
            // The DC rewrites the nodes when one joins the ring.
            if let definition = visit.definition, let id = node.newID {
                try send(.renumber(node: node.name, id: id, definition: definition), to: try keeper(besides: node, in: gates))
            }
            // The DC does not accept the CIB of a newer version, and one with the old id would be edited until it replaced the cluster's.
            // The gate has shown that a peer holds the real one.
            let isStale = visit.departure?.system.featureSet != report.system.featureSet || visit.definition != nil
            if missing.contains(.pacemaker), isStale { try send(.setCIBAside, to: node) }
            try send(.start(missing), to: node)
        }
    }

    /// What the node's new Pacemaker has against the cluster's version and its resources.
    private func compatibility(of node: Rollout.Node, _ visit: Visit, _ gates: Gates) throws -> [Obstacle] {
        guard plan.hasPacemaker, node.kind == .cluster, visit.hasStarted(.upgradeSystem) else { return [] }
        // Quorum is not needed for this: the others may be waiting for this node's vote.
        let others = plan.clusterNodes.filter { $0.name != node.name }
        guard let keeper = others.last(where: { gates.survey[$0.name]?.observed.pacemaker.value != nil }) else {
            let text = "needs the CIB from one of \(Problem.list(others.map(\.name))): start Pacemaker there"
            return [Obstacle(.noOldNode, node: node.name, text)] + gates.health(excusing: node)
        }
        return try preflight(on: node, cib: try send(.readCIB, to: keeper).text ?? "", subjects: ["pacemaker", "schema", "agents"])
    }

    private func stage(_ node: Rollout.Node, for purpose: VisitPurpose, _ gates: Gates) throws {
        let sbd = progress.originals[node.name]?.enabled.filter { $0 == .sbd } ?? []
        guard let relay = plan.relay, node.kind == .cluster else { return try install(node.files, sbd, on: node) }
        let ports = relay.temporaryPorts + relay.lastingPorts
        switch purpose {
        case .upgrade:
            if progress.csyncNodes?.contains(node.name) == true { try send(.suspendCopying(true), to: node) }
            try send(.install(relay.files, enabled: sbd, relayPorts: ports), to: node)
        case .rollback:
            let added = relay.files.map(\.path).filter { path in !node.files.contains { $0.path == path } }
            try send(.removeRelay(ports: ports), to: node)
            try send(.delete(paths: added), to: node)
            try install(gates.oldFiles(of: node), sbd, on: node)
        case .renumber: try install(plan.stages[progress.renumbered.count].files, sbd, on: node)
        case .restart: try install(gates.files(of: node), sbd, on: node)
        }
    }

    private func install(_ files: [Rollout.File], _ enabled: [ServiceUnit], on node: Rollout.Node) throws {
        try send(.install(files, enabled: enabled, relayPorts: nil), to: node)
    }
}
