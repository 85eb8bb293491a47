import CmanTools
import Reporting

/// Where a move installs, updates and removes the `BootCheck` of each node.
extension CmanState {
    /// Nil if that is done, or is no longer of use.
    var installingBootChecks: Step? {
        guard hasTwoSides, !progress.hasDone(.installBootCheck), !progress.hasStarted(.release) else { return nil }
        var (old, new) = (oldNodes, newNodes)
        // Only a move that an earlier release has begun can be in a visit.
        if let visited, !journal.fencedNodes.contains(visited.name) {
            if !journal.stoppedNodes.contains(visited.name) || progress.visit?.hasDone(.addNode) == true {
                old.append(visited)
            } else if progress.visit?.purpose == .upgrade, progress.visit?.hasDone(.stage) == true {
                new.append(visited)
            }
        }
        // An old node that is alone needs their answer.
        let actions = installingBootCheck(.new, on: new) + installingBootCheck(.old, on: old)
        return Step(.installBootCheck, actions: actions)
    }

    func installingBootCheck(_ side: BootCheck.Side, on nodes: [UpgradePlan.Node]) -> [Action] {
        hasTwoSides ? Action.shell(.installBootCheck(bootCheck(of: side)), on: nodes) : []
    }

    func removingBootChecks(from hosts: [String]) -> [Action] {
        hasTwoSides ? Action.shell(.removeBootCheck, on: plan.nodes.filter { hosts.contains($0.name) }) : []
    }

    /// A return needs nothing: its cluster.conf has a higher version, which lifts the bar.
    func addingBootChecks(to step: Step) -> Step {
        guard hasTwoSides else { return step }
        var step = step
        var update: [Action] { Action.shell(.updateBootCheck(bootCheck(of: .new)), on: newNodes) }
        switch (step.id, step.node) {
        case (.stage, let node?): step.actions += installingBootCheck(.new, on: [node])
        // The system may have been restored from an earlier backup.
        case (.addNode, let node?): step.actions = installingBootCheck(.old, on: [node]) + step.actions
        case (.stop, let node?) where step.purpose == .upgrade && isLastWithCman(node):
            step.actions = update + step.actions
        case (.startService, nil): step.actions = update + step.actions
        default: break
        }
        return step
    }

    func bootCheck(of side: BootCheck.Side) -> BootCheck {
        var check = BootCheck(plan: plan.id, side: side, nodes: plan.nodes.count)
        check.addresses = plan.addressesOfAllNodes
        // A fenced node may boot before the handover of the services that were left to it alone.
        let orphans = Set(oldServices.filter(isOrphaned).map(\.name))
        let given = side == .new ? orphans.union(services(of: journal.removed).map(\.name)) : []
        check.services = cman.services.map { .init(name: $0.name, group: $0.group, isGiven: given.contains($0.name)) }
        guard side == .new else { return check }
        check.version = revision.version + (orphans.isEmpty ? 0 : 1)
        check.canReturn = !oldNodes.isEmpty
        return check
    }

    /// Whether rgmanager has got a service back while `node` was fenced, so that its CIB is wrong.
    func hasMissedReturn(_ node: UpgradePlan.Node) -> Bool {
        let since = progress.history.reversed().prefix { $0.step != .confirmFencing || $0.node != node.name }
        let isRestoring = journal.handover?.started.contains(.restoreService) == true
        return isRestoring || since.contains { $0.step == .restoreService }
    }

    /// Whether a boot has barred services in a file that is otherwise current.
    func lacksServices(_ file: CmanReport.File) -> Bool {
        file.version == revision.version && !file.services.isSuperset(of: oldServices.map(\.name))
    }

    fileprivate var hasFencedUpgradedNode: Bool { !journal.fencedNodes.isDisjoint(with: progress.upgraded) }
    fileprivate var hasTwoSides: Bool { plan.nodes.count > 1 }
}

extension UpgradePlan {
    /// In a move from cman, every address that a node has before, during or after it.
    package var addressesOfAllNodes: [String] {
        guard let cman else { return [] }
        var addresses = cman.bridgeHosts.compactMap(\.spareAddress?.host)
        for node in nodes {
            let own = cman[node]
            addresses += node.addresses + [own.oldAddress, own.newAddress, own.secondAddress].compactMap { $0?.host }
            addresses += own.addresses.isEmpty ? [node.name] : own.addresses
        }
        let local = ["127.", "fe80:"]
        return Set(addresses).filter { $0 != "::1" && !local.contains(where: $0.hasPrefix) }.sorted()
    }
}

extension CmanMethod {
    /// For a move that an earlier release has begun. Services may be down, so a failure stops nothing.
    func installMissingBootChecks() throws {
        guard progress.hasStarted(.publish), options.fencedNode == nil, let step = state.installingBootChecks else {
            return
        }
        do { try driver.run([step]) } catch {
            guard let failure = error.asOutcome else { throw error }
            driver.currentStep = nil
            noteBootCheck("is not installed on every node, so keep a fenced one off", failure.seen)
        }
    }

    /// After a node was fenced or has returned. The next handover insists on the same update.
    func updateBootChecks() {
        guard state.hasTwoSides else { return }
        let failures = [(BootCheck.Side.new, state.newNodes), (.old, state.oldNodes)].flatMap { side, nodes in
            site.make(.shell(.updateBootCheck(state.bootCheck(of: side))), on: nodes.map(\.name))
        }
        if !failures.isEmpty { noteBootCheck("does not know which nodes are fenced", failures) }
    }

    /// A fenced upgraded node could boot, and start its services, just before cluster.conf has them again. So the old
    /// nodes claim them from the start of a rollback.
    func claimServicesOfFencedNodes() throws {
        guard state.hasFencedUpgradedNode, !state.journal.released.isEmpty else { return }
        var claim = state.bootCheck(of: .old)
        claim.version = state.revision.version + 1
        claim.services = claim.services.map { .init(name: $0.name, group: $0.group, isGiven: true) }
        let failures = site.make(.shell(.updateBootCheck(claim)), on: state.oldNodes.map(\.name))
        if !failures.isEmpty { noteBootCheck("does not know of the rollback, so keep the fenced node off", failures) }
        // It may have booted in the meantime.
        try updateFencedNodes()
    }

    /// Before the first handover, and only while no service waits for it.
    func testBootChecks() {
        let state = state
        guard state.journal.handover == nil, state.journal.removed.isEmpty, state.journal.fencedNodes.isEmpty,
            !state.oldNodes.isEmpty, !state.newNodes.isEmpty
        else { return }
        let answers = site.make(.shell(.testBootCheck), on: (state.oldNodes + state.newNodes).map(\.name))
        // The next gate reports a node that is down.
        guard !answers.isEmpty, !answers.contains(where: { $0.isOf(.unreachable) }) else { return }
        noteBootCheck("gets no answer, so keep a fenced node off, and reboot no other", answers)
    }

    private func noteBootCheck(_ fault: String, _ causes: [DriverFinding]) {
        let text = (["The check at boot \(fault)"] + causes.prefix(1).map(\.sentence)).joined(separator: ". ")
        site.report(DriverEvent(event: .notice, time: site.now, node: nil, text: text))
    }
}
