import CmanTools

/// Which side each node and service belongs to, according to the plan and the journal.
struct CmanState {
    let plan: UpgradePlan
    let cman: CmanPlan
    var progress: UpgradeProgress

    var journal: CmanProgress { progress.cman }

    /// The node of the visit under way, which belongs to neither side.
    var visited: UpgradePlan.Node? { progress.visit.flatMap { plan[$0.node] } }

    var upgradedNodes: [UpgradePlan.Node] {
        let (upgraded, away) = (progress.upgraded, progress.visit?.node)
        return plan.nodes.filter { upgraded.contains($0.name) && $0.name != away }
    }

    /// The two sides, without the nodes that are fenced.
    var newNodes: [UpgradePlan.Node] { upgradedNodes.filter { !journal.fencedNodes.contains($0.name) } }

    var oldNodes: [UpgradePlan.Node] {
        let (upgraded, away, fenced) = (progress.upgraded, progress.visit?.node, journal.fencedNodes)
        return plan.nodes.filter { !upgraded.contains($0.name) && $0.name != away && !fenced.contains($0.name) }
    }

    var nextNode: UpgradePlan.Node? { visited ?? plan.nodes.first { !progress.upgraded.contains($0.name) } }

    /// The handover that must precede the next node.
    var nextHandover: Int? {
        if let current = journal.handover { return current.index }
        let pending = cman.handovers.indices.filter { !journal.released.contains($0) }
        guard visited == nil else { return mayRescueDuringVisit ? pending.first(where: needsRescue) : nil }
        return pending.first(where: awaitsRecovery)
            ?? pending.first { cman.handovers[$0].position <= progress.upgraded.count || needsRescue($0) }
    }

    /// Whether no cman runs once `node` has left. The nodes after it may be fenced.
    func isLastWithCman(_ node: UpgradePlan.Node) -> Bool {
        node == plan.nodes.last || oldNodes.allSatisfy { $0 == node }
    }

    /// Whether the last cman has been stopped.
    var isPastPointOfNoReturn: Bool { plan.order.last.map(journal.stoppedNodes.contains) == true }

    /// Those of the nodes whose upgrade is complete.
    var bridgeHosts: [CmanPlan.BridgeHost] {
        cman.bridgeHosts.prefix(upgradedNodes.count).filter { !journal.fencedNodes.contains($0.name) }
    }

    /// The host whose bridge starts with the upgrade of `node`.
    func bridgeHost(of node: UpgradePlan.Node) -> CmanPlan.BridgeHost? {
        zip(plan.nodes, cman.bridgeHosts).first { $0.0 == node }?.1
    }

    func services(of handovers: some Sequence<Int>) -> [CmanPlan.Service] {
        handovers.sorted().filter(cman.handovers.indices.contains).flatMap { cman.handovers[$0].services }
    }

    /// The services that cluster.conf should have.
    var oldServices: [CmanPlan.Service] {
        services(of: Set(cman.handovers.indices).subtracting(journal.removed)).filter { !hasEmptyDomain($0) }
    }

    /// The services of `handovers`, after the clones of their storage.
    func resources(of handovers: some Sequence<Int>) -> [CmanPlan.Service] {
        handovers.sorted().flatMap { storage(of: $0).clones + cman.handovers[$0].services }
    }

    /// The names of the services that should run.
    var enabledServices: Set<String> {
        Set(
            cman.handovers.enumerated().flatMap { index, handover in
                journal.enabled[index] ?? handover.services.filter(\.wasRunning).map(\.name)
            }
        )
    }

    /// What the old nodes' cluster.conf should be.
    var revision: ClusterConfRevision {
        var revision = ClusterConfRevision(version: journal.version(after: cman.version))
        revision.removedServices = Set(cman.services.map(\.name)).subtracting(oldServices.map(\.name))
        revision.removedNodes = journal.removedNodes
        // RHEL 6 takes its expected votes from each new version, so a fenced node must not count either.
        let fenced = plan.method == .cutover ? journal.fencedNodes.subtracting(progress.changedSystems) : []
        revision.joiningNode = journal.joiningNode ?? fenced.subtracting(journal.removedNodes).min()
        revision.isBridged = plan.method == .bridge && !progress.isBeingAbandoned
        revision.lacksQuorumDisk = hasQuorumDisk && !progress.isBeingAbandoned
        return revision
    }

    func manager(of handover: Int) -> ServiceStatus.Manager {
        guard journal.removed.contains(handover) else { return .rgmanager }
        return journal.released.contains(handover) ? .pacemaker : .neither
    }

    func addressesThatGreet(of services: [CmanPlan.Service]) -> [ServiceAddress] {
        plan.addresses.filter { address in
            services.contains { $0.name == address.service } && address.ports.contains { $0.greets == true }
        }
    }

    /// What must hold before a step that cannot be undone at once.
    var baseline: [Check] { [.servicesRunOnEitherSide] + (plan.hasPorts ? [.portsAsPlanned] : []) }

    /// What a new system needs before the driver installs anything on it.
    var checksOfNewHost: [Check] {
        [.systemOfItsSide, .stackInstalled, .clusterPortsOpen, .ringAddress]
            + (cman.replicas.isEmpty ? [] : [.disksHidden]) + prepared
    }

    var oneOwner: [Check] { handoversWithStorage.isEmpty ? [] : [.oneOwner] }

    func oldNodesPresent(for index: Int) -> [Check] { storage(of: index).hasLocks ? [.oldNodesPresent] : [] }
    func consent(to node: UpgradePlan.Node) -> [Check] { isLastWithCman(node) ? [.consentToLastCman] : [] }
    func recorded(of node: UpgradePlan.Node) -> [Check] { journal.fencedNodes.contains(node.name) ? [] : recorded }

    /// rgmanager stops a service at its next status check if a volume has lost its tag.
    var tags: [Check] { oldServices.contains { !$0.taggedVolumes.isEmpty } ? [.tags] : [] }

    /// Whether the hook `convert-data` runs in a handover. Once the services may have started, the journal decides.
    func convertsData(in index: Int, hooks: Set<Hook>) -> Bool {
        let started = journal.handover?.index == index ? journal.handover?.started ?? [] : []
        guard started.isDisjoint(with: [.holdApplication, .startService]) else {
            return started.contains(.holdApplication)
        }
        let enabled = enabledServices
        return hooks.contains(.convertData)
            && services(of: [index]).contains { enabled.contains($0.name) && $0.facts?.databases.isEmpty == false }
    }

    /// By host, the UDP ports that must be open before `node` joins the ring.
    func ports(neededBy node: UpgradePlan.Node) -> [String: [UInt16]] {
        let ports = cman.ports
        var needed = [node.name: ports.ring]
        if let host = bridgeHost(of: node) { needed[host.name] = ports.ring + ports.bridge }
        return needed
    }
}

extension Action {
    /// Empty without nodes.
    static func shell(_ change: ShellChange, on nodes: [UpgradePlan.Node]) -> [Action] {
        each(.shell(change), on: nodes)
    }

    static func each(_ change: NodeChange, on nodes: [UpgradePlan.Node]) -> [Action] {
        nodes.isEmpty ? [] : [.send(change, to: .nodes(nodes.map(\.name)))]
    }
}

extension [Action] {
    func when(_ condition: CmanCondition) -> [Action] { map { .when(.cman(condition), $0) } }
}
