import Reporting
import UpgradeModel

/// The checks of the two sides, and of the bridge between them.
extension MigrationSnapshot {
    /// Why `nodes` are not one quorate cman cluster.
    func membership(of nodes: [UpgradePlan.Node]) -> [Obstacle] {
        obstacles(on: nodes) { report in
            guard let membership = report.membership else { return [Obstacle(.cman, "cman does not run: start it")] }
            guard membership.isSettled else { return [Obstacle(.cman, "cman is in a transition: wait for it")] }
            if let name = state.journal.fencedNodes.sorted().first(where: { membership.members[$0] != nil }) {
                return [Obstacle(.cman, "\(name) was confirmed as fenced, but is a member: switch it off")]
            }
            let missing = nodes.map(\.name).filter { membership.members[$0] == nil }
            guard missing.isEmpty else {
                return [Obstacle(Problem(.nodeMissing, "not a member of cman: \(Phrase.commaList(missing))"))]
            }
            let text =
                "cman has \(membership.votes) of the \(membership.quorum) votes that it needs: restore its quorum"
            return membership.isQuorate ? [] : [Obstacle(Problem(.noQuorum, text))]
        }
    }

    /// Also whether each rgmanager knows the services, and whether anything uses locks that the new side cannot see.
    func cmanHealth(of nodes: [UpgradePlan.Node]) -> [Obstacle] {
        let faults = membership(of: nodes)
        guard faults.isEmpty else { return faults }
        let services = state.oldServices.map(\.name)
        let managers = nodes.filter { state.migration[$0].scripts.contains(.rgmanager) }
        let locks = obstacles(on: nodes) { report in
            report.lockUsers.map { Obstacle(.cman, "\($0) needs downtime: stop it on all nodes until the end") }
        }
        return locks
            + obstacles(on: managers) { report in
                services.compactMap { name in
                    switch report.services?[name]?.state {
                    case nil: Obstacle(.cman, "`clustat` does not list \(name): check that rgmanager runs")
                    case .changing: Obstacle(.cman, "rgmanager is starting or stopping \(name): wait for it")
                    case .frozen: Obstacle(.cman, "\(name) is frozen: run `\(Shell.line(["clusvcadm", "-U", name]))`")
                    case .started, .stopped, .disabled, .failed: nil
                    }
                }
            }
    }

    /// Changes that the driver would overwrite.
    func foreignEdits() -> [Obstacle] {
        let old = obstacles(on: state.oldNodes) { report in
            let text = "\(NodePaths.clusterConf) was edited outside the plan: undo the edit, but keep config_version"
            return report.file?.isAsPlanned == true ? [] : [Obstacle(.filesChanged, text).final]
        }
        let planned = Set(state.migration.rings.joined().map(\.digest))
        let edited = state.newNodes.filter {
            survey[$0.name]?.digests[UpgradePlan.configurationPath].map(planned.contains) == false
        }
        let text = "\(UpgradePlan.configurationPath) was edited outside the plan: undo the edit"
        return old + edited.map { Obstacle(.filesChanged, node: $0.name, text).final }
    }

    /// Why an old node may not have the journal's cluster.conf, on its disk and in effect.
    func unpublished() -> [Obstacle] {
        let revision = state.revision
        let services = Set(state.oldServices.map(\.name))
        return obstacles(on: state.oldNodes) { report in
            guard let file = report.file, file.version >= revision.version, file.services == services else {
                let text = "lacks version \(revision.version) of cluster.conf: copy it from another old node"
                return [Obstacle(.filesChanged, text)]
            }
            if let membership = report.membership, membership.version != file.version {
                return [Obstacle(.cman, "cman has not activated version \(file.version) of cluster.conf: read its log")]
            }
            return revision.removedServices.sorted().filter { report.services?[$0] != nil }.map {
                Obstacle(.cman, "rgmanager still lists \($0): read its log")
            }
        }
    }

    /// Why `nodes` are not one healthy Pacemaker cluster. It ignores the states of all others, unless they are unclean.
    func pacemakerHealth(of nodes: [UpgradePlan.Node]) -> [Obstacle] {
        let names = Set(nodes.map(\.name))
        return cluster.obstacles(on: nodes) { node, report in
            var observation = report.observed
            guard var pacemaker = observation.pacemaker.value else {
                let cause = observation.pacemaker.reason ?? "it does not run"
                return [Obstacle(Problem(.pacemakerStopped, "Pacemaker does not answer (\(cause)): start it"))]
            }
            pacemaker.nodes.removeAll { !names.contains($0.name) && $0.state != .unclean }
            observation.pacemaker = .running(pacemaker)
            // A proxy is a member of the ring without Pacemaker.
            var problems = Assessment.faults(observation).filter {
                ![.nodeMissing, .pacemakerStopped].contains($0.kind)
            }
            let joined = pacemaker.nodes.filter { $0.state == .online || $0.state == .standby }.map(\.name)
            if problems.isEmpty, let missing = names.subtracting(joined).min() {
                problems.append(Problem(.pacemakerNode, "\(missing) has not joined Pacemaker: read its log"))
            }
            return cluster.activity(on: node) + problems.map { Obstacle($0) }
        }
    }

    /// Services that the side without them could start.
    func doubleOwners() -> [Obstacle] {
        // Also from nodes without a DC. `pacemakerHealth` objects to those whose Pacemaker does not answer.
        let enabled = Set(state.plan.nodes.compactMap { survey[$0.name]?.enabledResources }.joined())
        let held = state.services(of: Set(state.migration.handovers.indices).subtracting(state.journal.released))
        let early = held.filter { !enabled.isDisjoint(with: $0.resources) }.map {
            Obstacle(.twoOwners, "\($0.group) is enabled in Pacemaker before its handover: set target-role=Stopped")
        }
        let moved = state.services(of: state.journal.released.intersection(state.journal.removed)).map(\.name)
        return early
            + state.oldNodes.flatMap { node in
                moved.filter { survey.cman[node.name]?.file?.services.contains($0) == true }.map {
                    Obstacle(.twoOwners, node: node.name, "cluster.conf has \($0) after its handover: remove it")
                }
            }
    }

    func bridgeHealth(between old: [UpgradePlan.Node], and new: [UpgradePlan.Node]) -> [Obstacle] {
        guard state.plan.method == .bridge, !old.isEmpty, !new.isEmpty else { return [] }
        guard let (host, bridge) = activeBridges.first else { return [missingBridge] }
        guard activeBridges.count == 1 else {
            let hosts = Phrase.commaList(activeBridges.keys.sorted())
            return [Obstacle(.bridge, "bridges are active on \(hosts): stop \(NodePaths.bridgeUnit) on all but one")]
        }
        var problems = (old + new).filter { !bridge.bridged.contains($0.id) }.map { "\($0.name) has no proxy yet" }
        // A node that is away is among the bridge's own problems.
        if old.count + new.count == state.plan.nodes.count { problems += bridge.problems }
        if new.compactMap(state.bridgeHost).count > 1, !bridge.isStandbyReady, problems.isEmpty {
            problems.append("its standby is not ready")
        }
        return problems.map { Obstacle(.bridge, node: host, "the bridge: \($0)") }
    }

    var missingBridge: Obstacle {
        if let (host, standby) = survey.bridges.first, let problem = standby.problems.first {
            return Obstacle(.bridge, node: host, "no bridge is active, and the standby reports: \(problem)")
        }
        let text = "no bridge is active: read `journalctl -u \(NodePaths.bridgeUnit)` there"
        return Obstacle(.bridge, node: state.migration.bridgeHosts.first?.name, text)
    }

    /// The services that should run, and are not seen to.
    func stoppedServices(expendable: [String]) -> [Migration.Service] {
        let owners = owners
        let enabled = state.enabledServices
        return state.migration.services.filter {
            enabled.contains($0.name) && owners[$0.name] == nil
                && Set(expendable).isDisjoint(with: [$0.name, $0.group])
        }
    }
}
