import CmanTools

/// Gives the old nodes one version of cluster.conf: on each disk, in each ccsd, and in cman.
///
/// A node can join only with cman's version, and takes that from its disk or from a peer's ccsd. So cman is told last,
/// and `Republication` completes whatever is interrupted.
struct Publication {
    enum Way {
        /// RHEL 6 has no ccsd.
        case reload
        /// The stock `ccs_tool update`.
        case update
        /// Beside proxies, which have no ccsd, and without quorum.
        case restart
    }

    let revision: ClusterConfRevision
    let generation: CmanGeneration
    let way: Way
    /// The nodes that run cman, and those of which only the disk counts.
    let members: [UpgradePlan.Node]
    let others: [UpgradePlan.Node]
    let bridgeHosts: [String]

    /// Adds the gate and the actions to `step`. `verification` is the last of those.
    func add(to step: inout Step, verification: GateDefinition) {
        // fenced does not connect to ccsd again, and would fail for good (fence/fenced/recover.c:444@agents-early).
        if way == .restart, !members.isEmpty {
            step.gates.append(GateDefinition(.publish, [.fencingIdle], subject: .members(members)))
        }
        step.actions += writing(others) + (members.isEmpty ? [] : activation)
        if !bridgeHosts.isEmpty, !members.isEmpty {
            step.actions.append(
                .send(.shell(.write(revision, path: NodePaths.bridgeClusterConf)), to: .nodes(bridgeHosts))
            )
        }
        step.actions.append(.wait(verification))
    }

    private var activation: [Action] {
        let one = Array(members.suffix(1))
        switch way {
        case .reload: return writing(members) + send(.reload, to: one)
        case .update:
            return writing(one) + send(.update(version: revision.version), to: one)
                + send(.conclude(revision), to: members)
        case .restart where members.count == 1 && generation == .kernel:
            return send(.restartAlone(revision), to: members)
        case .restart:
            // No ccsd may start while another has the former version. The first round waits for the slowest node, and
            // the second stops any ccsd that its timer has started meanwhile.
            let suspension = send(.suspend(revision, generation), to: members)
            return suspension + suspension + send(.resume(generation), to: members)
                + [.wait(GateDefinition(.publish, [.served], subject: .members(members)))]
                + send(.announce(version: revision.version), to: members) + send(.conclude(revision), to: members)
        }
    }

    private func writing(_ nodes: [UpgradePlan.Node]) -> [Action] {
        Action.shell(.write(revision, path: NodePaths.clusterConf), on: nodes)
    }

    private func send(_ activation: Activation, to nodes: [UpgradePlan.Node]) -> [Action] {
        Action.shell(.activate(activation), on: nodes)
    }
}

extension CmanState {
    /// Whether cman has, or should have, proxies among its members.
    var hasProxies: Bool { plan.method == .bridge && !upgradedNodes.isEmpty }

    var restartsCCSD: Bool { cman.generation.hasCCSD && hasProxies }

    /// The cluster.conf that `step` leads to.
    func revision(after step: Step) -> ClusterConfRevision {
        var later = self
        later.progress.add(step.entry(.started, at: 0))
        return later.revision
    }

    /// Adds a publication to `step`. `returning` are nodes that run cman again, and `stopped` those that will.
    func publishing(_ step: Step, returning: [UpgradePlan.Node] = [], stopped: [UpgradePlan.Node] = []) -> Step {
        let publication = Publication(
            revision: revision(after: step),
            generation: cman.generation,
            way: restartsCCSD ? .restart : cman.generation.hasCCSD ? .update : .reload,
            members: oldNodes + returning,
            others: stopped,
            bridgeHosts: bridgeHosts.map(\.name)
        )
        var step = step
        publication.add(to: &step, verification: GateDefinition(.publish, [.published]))
        return step
    }
}

extension CmanMethod {
    /// rgmanager polls ccsd every 10 s. A real one has ended its reload up to 12.7 s after the update.
    static let longestReload = 15.0
    private static let publishingSteps: Set<UpgradeStep> = [
        .publish, .removeNode, .addNode, .removeService, .restoreService,
    ]

    /// A SIGTERM breaks into a pending reload, as the signal in `Activation` does. rgmanager can then disable its
    /// services, or leak a lock on which all nodes hang. The wait comes before the node's services stop or move.
    func awaitReload(before next: Step?) {
        guard let next, [.relocate, .stop].contains(next.id), progress.visit?.purpose == .upgrade,
            !progress.isComplete(next), cman.generation.hasCCSD,
            let latest = progress.history.last(where: { Self.publishingSteps.contains($0.step) })
        else { return }
        // The clock may have been set back since.
        let rest = min(Self.longestReload, latest.time + Self.longestReload - site.now)
        if rest > 0 { driver.sleep(rest) }
    }
}
