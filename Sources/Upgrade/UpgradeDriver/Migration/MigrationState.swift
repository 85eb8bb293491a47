/// Which side each node and service belongs to, according to the plan and the journal.
struct MigrationState {
    let plan: UpgradePlan
    let migration: Migration
    var progress: UpgradeProgress

    init?(_ plan: UpgradePlan, _ progress: UpgradeProgress) {
        guard let migration = plan.migration else { return nil }
        self.plan = plan
        self.migration = migration
        self.progress = progress
    }

    var journal: MigrationProgress { progress.migration }

    /// The node of the visit under way, which belongs to neither side.
    var visited: UpgradePlan.Node? { progress.visit.flatMap { plan[$0.node] } }

    var upgradedNodes: [UpgradePlan.Node] { plan.nodes.filter { progress.upgraded.contains($0.name) && $0 != visited } }

    /// The two sides, without the nodes that are fenced.
    var newNodes: [UpgradePlan.Node] { upgradedNodes.filter { !journal.fencedNodes.contains($0.name) } }

    var oldNodes: [UpgradePlan.Node] {
        plan.nodes.filter {
            !progress.upgraded.contains($0.name) && $0 != visited && !journal.fencedNodes.contains($0.name)
        }
    }

    var nextNode: UpgradePlan.Node? { visited ?? plan.nodes.first { !progress.upgraded.contains($0.name) } }

    /// The handover that must precede the next node.
    var nextHandover: Int? {
        guard visited == nil else { return nil }
        return journal.handover?.index
            ?? migration.handovers.indices.first {
                migration.handovers[$0].position <= progress.upgraded.count && !journal.released.contains($0)
            }
    }

    /// Whether the last cman has been stopped.
    var isPastPointOfNoReturn: Bool { plan.order.last.map(journal.stoppedNodes.contains) == true }

    /// Those of the nodes whose upgrade is complete.
    var bridgeHosts: [Migration.BridgeHost] {
        migration.bridgeHosts.prefix(upgradedNodes.count).filter { !journal.fencedNodes.contains($0.name) }
    }

    /// The host whose bridge starts with the upgrade of `node`.
    func bridgeHost(of node: UpgradePlan.Node) -> Migration.BridgeHost? {
        zip(plan.nodes, migration.bridgeHosts).first { $0.0 == node }?.1
    }

    func services(of handovers: some Sequence<Int>) -> [Migration.Service] {
        handovers.sorted().filter(migration.handovers.indices.contains).flatMap { migration.handovers[$0].services }
    }

    /// The services that cluster.conf should have.
    var oldServices: [Migration.Service] { services(of: Set(migration.handovers.indices).subtracting(journal.removed)) }

    /// The names of the services that should run.
    var enabledServices: Set<String> {
        Set(
            migration.handovers.enumerated().flatMap { index, handover in
                journal.enabled[index] ?? handover.services.filter(\.wasRunning).map(\.name)
            }
        )
    }

    /// What the old nodes' cluster.conf should be.
    var revision: ClusterConfRevision {
        var revision = ClusterConfRevision(version: journal.version(after: migration.version))
        revision.removedServices = Set(services(of: journal.removed).map(\.name))
        revision.removedNodes = journal.removedNodes
        revision.joiningNode = journal.joiningNode
        revision.isBridged = plan.method == .bridge && !progress.isBeingAbandoned
        return revision
    }

    /// Adds the actions to `step` that give the old nodes and `others` the cluster.conf that it leads to. Each disk is
    /// written directly, because that copy is the one that counts after a reboot.
    func publishing(_ step: Step, alsoTo others: [UpgradePlan.Node] = []) -> Step {
        var later = self
        later.progress.add(step.entry(.started, at: 0))
        let revision = later.revision
        var step = step
        let isKernel = migration.generation == .kernel
        step.actions += Action.shell(
            .write(revision, path: NodePaths.clusterConf),
            on: isKernel ? others : oldNodes + others
        )
        if isKernel { step.actions += Action.shell(.writeAndAnnounce(revision), on: oldNodes) }
        if !bridgeHosts.isEmpty, !oldNodes.isEmpty {
            let copy = NodeChange.shell(.write(revision, path: NodePaths.bridgeClusterConf))
            step.actions.append(.send(copy, to: .nodes(bridgeHosts.map(\.name))))
        }
        // The ccsd of a node that has just returned must read the file too.
        let members = oldNodes + (step.id == .addNode ? [] : others)
        step.actions += Action.shell(.activate(migration.generation), on: isKernel ? members : oldNodes.suffix(1))
        step.actions.append(.wait(GateDefinition(name: .publish, checks: [.published], subject: .cluster)))
        return step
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
    func when(_ condition: MigrationCondition) -> [Action] { map { .when(.migration(condition), $0) } }
}
