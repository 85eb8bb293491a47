import UpgradeModel

/// A whole visit, and what happens while the node is away.
extension Driver {
    /// Takes the present visit to its end, from wherever it is.
    func completeVisit() throws {
        guard let visit = progress.visit, let node = plan[visit.node] else { return }
        if visit.purpose == .rollback, !visit.hasDone(.stop), visit.departure == nil {
            // It cannot be reached and is out of the ring, so only the hook can help.
            try record(.stop, .done, node, "")
        } else if !visit.hasDone(.stop) {
            try leave(node, visit)
        }
        switch visit.purpose {
        case .upgrade: try upgradeSystem(of: node)
        case .rollback: try restoreSystem(of: node)
        case .renumber: try renumber(node)
        case .restart: break
        }
        try join(node)
    }

    private func upgradeSystem(of node: Rollout.Node) throws {
        guard plan.system != nil, progress.visit?.hasDone(.upgradeSystem) == false else { return }
        if progress.visit?.hasStarted(.upgradeSystem) == false {
            if site.has(.snapshot) { try run(.snapshot, for: node) }
            // SUSE's migration rewrites a corosync.conf that is not for knet, and reads the other nodes' files for that.
            if let relay = plan.relay, node.kind == .cluster { try send(.write(relay.files), to: node) }
        }
        try changeSystem(of: node, with: .upgradeSystem, "Upgrade or reinstall its operating system")
    }

    private func restoreSystem(of node: Rollout.Node) throws {
        guard let visit = progress.visit, !visit.hasStarted(.stage) else { return }
        if plan.method == .relay, node.kind == .cluster { try reopen(besides: node) }
        guard progress.changedSystems.contains(node.name), !visit.hasDone(.restoreSystem) else { return }
        if !site.has(.restoreSystem), !visit.hasStarted(.restoreSystem), let wanted = plan.system?.release {
            // A failed upgrade has brought the old system back by itself.
            let (now, before) = (visit.departure?.system, progress.originals[node.name]?.system)
            if let now, let before, !before.isRelease(wanted), (now.release, now.pacemaker) == (before.release, before.pacemaker) { return }
        }
        try changeSystem(of: node, with: .restoreSystem, "Restore its old operating system, but do not start corosync or Pacemaker")
    }

    /// Bypassed relays no longer listen to old nodes.
    private func reopen(besides node: Rollout.Node) throws {
        let others = plan.clusterNodes.filter { $0.name != node.name && progress.upgraded.contains($0.name) }
        guard !others.isEmpty, others.count == plan.clusterNodes.count - 1 else { return }
        try take(.reopen, node, "let the relays listen to old nodes again") {
            try pass(.reopen, node) { gates in
                others.flatMap { other -> [Obstacle] in
                    guard let report = gates.survey[other.name] else { return [gates.silence(of: other)] }
                    guard report.relay?.isCommitted != false else { return [] }
                    let failure = site.ask([other.name: .reopen])[other.name]?.failure?.text
                    return [Obstacle(Problem(.relay, failure ?? "the relay has not confirmed it yet"), node: other.name)]
                }
            }
        }
    }

    private func changeSystem(of node: Rollout.Node, with hook: Hook, _ task: String) throws {
        guard let step = hook.step, let visit = progress.visit else { return }
        let isConfirmed = options.isSystemDone && visit.hasStarted(step)
        // It speaks of the node that was waiting, not of the next one.
        options.isSystemDone = false
        if site.has(hook), !isConfirmed || visit.isUnderWay(step) { return try run(hook, for: node) }
        if isConfirmed { return try record(step, .done, node, "") }
        if !visit.hasStarted(step) { try record(step, .started, node, "") }
        let release = hook == .upgradeSystem ? plan.system?.release.map { " to \($0)" } ?? "" : ""
        let reboot = plan.system?.needsReboot == true ? ", and reboot it" : ""
        let remedy = "\(task)\(release)\(reboot). Keep its name and its addresses.\nThen repeat the command with --system-done."
        throw DriverOutcome(
            .waiting,
            "\(node.name) has left the cluster, and there is no hook \(hook.rawValue).",
            node: node.name,
            remedy: remedy
        )
    }

    /// Runs a hook once for this visit, or waits for the run that an earlier driver started.
    func run(_ hook: Hook, for node: Rollout.Node) throws {
        guard let step = hook.step, let visit = progress.visit, !visit.hasDone(step) else { return }
        if hook != .afterNode, !visit.isUnderWay(step) { try pass(.stop, node) { $0.absence(of: node) } }
        try record(step, .started, node, "hook \(hook.rawValue)")
        switch site.call(hook, for: node, run: visit.run(of: hook), timeout: options.hookTimeout) {
        case .succeeded: try record(step, .done, node, "hook \(hook.rawValue)")
        case .running(let text): throw failure(at: nil, node, [Obstacle(.hookRunning, node: node.name, text)])
        case .failed(let text):
            try record(step, .failed, node, "hook \(hook.rawValue)")
            throw failure(at: nil, node, [Obstacle(.hookFailed, node: node.name, text)])
        }
    }

    /// Gives a stopped node its new id in every corosync.conf and in the CIB.
    ///
    /// The others reload before it returns: corosync 3 sends the token by node id (totemudpu.c:1164@cs3), and the DC recreates the nodes of
    /// the nodelist that it knows.
    private func renumber(_ node: Rollout.Node) throws {
        guard let visit = progress.visit, !visit.hasDone(.renumber), let id = node.newID else { return }
        let keeper = plan.hasPacemaker ? try keeper(besides: node, in: look()) : nil
        let definition =
            try visit.definition ?? keeper.flatMap { try send(.readDefinition(node: node.name), to: $0).text }
        try take(.renumber, node, "change the node id to \(id)", with: { $0.definition = definition }) {
            try send(requests(.write(plan.stages[progress.renumbered.count].files), to: plan.clusterNodes))
            if let other = plan.clusterNodes.last(where: { $0.name != node.name }) { try send(.reload, to: other) }
            if let keeper, let definition { try send(.renumber(node: node.name, id: id, definition: definition), to: keeper) }
        }
    }
}
