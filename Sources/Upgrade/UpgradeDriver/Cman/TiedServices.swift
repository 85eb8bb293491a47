import CmanTools
import Reporting

/// A service whose restricted domain leaves it no node on its side is down until one arrives.
extension CmanState {
    /// Nodes that are fenced count, because their services are missed.
    func hasOldNode(_ service: CmanPlan.Service) -> Bool {
        let (upgraded, away) = (progress.upgraded, progress.visit?.node)
        return service.nodes.contains { !upgraded.contains($0) && $0 != away }
    }

    func hasNewNode(_ service: CmanPlan.Service) -> Bool {
        let (upgraded, away) = (progress.upgraded, progress.visit?.node)
        return service.nodes.contains { upgraded.contains($0) && $0 != away }
    }

    func isStranded(_ service: CmanPlan.Service, of handover: Int) -> Bool {
        manager(of: handover) == .pacemaker ? !hasNewNode(service) : !hasOldNode(service)
    }

    /// After the loss of an old node, the services that only their handover may bring back: those that are next, and
    /// those without another old node.
    var servicesAwaitingRescue: [CmanPlan.Service] {
        guard hasLostOldNode || journal.cancelledReturn != nil else { return [] }
        return services(of: nextHandover.map { [$0] } ?? []) + oldServices.filter(isOrphaned)
    }

    var hasLostOldNode: Bool { !journal.fencedNodes.isSubset(of: progress.upgraded) }

    /// Whether all old nodes that were left to `service` are fenced.
    func isOrphaned(_ service: CmanPlan.Service) -> Bool {
        hasOldNode(service) && !oldNodes.contains { service.nodes.contains($0.name) }
    }

    func lacksOldNode(_ service: CmanPlan.Service) -> Bool { !hasOldNode(service) || isOrphaned(service) }

    /// Whether a service is down that this handover would bring back now.
    func awaitsRecovery(_ handover: Int) -> Bool {
        !journal.released.contains(handover)
            && services(of: [handover]).contains {
                lacksOldNode($0) && hasNewNode($0) && enabledServices.contains($0.name)
            }
            && (cman.handovers[handover].position <= progress.upgraded.count || needsRescue(handover))
    }

    /// Whether a handover only brings services back, and stops none.
    func isRecovery(_ handover: Int) -> Bool {
        awaitsRecovery(handover) && !storage(of: handover).hasLocks && services(of: [handover]).allSatisfy(lacksOldNode)
    }

    /// Whether a handover comes early, because a service would have no old node during the next visit.
    func needsRescue(_ handover: Int) -> Bool {
        // Beside the bridge, the ring needs a majority of all nodes.
        let hasQuorum = plan.method == .cutover || 2 * (oldNodes + newNodes).count > plan.nodes.count
        guard hasLostOldNode, hasQuorum else { return false }
        let staying = Set(oldNodes.filter { $0 != nextNode }.map(\.name))
        return services(of: [handover]).contains { service in
            hasNewNode(service) && staying.isDisjoint(with: service.nodes)
                && !journal.fencedNodes.isDisjoint(with: service.nodes)
        }
    }

    /// A reinstallation can take hours. Meanwhile the visited node runs neither stack, so it has no part in a handover.
    var mayRescueDuringVisit: Bool {
        guard let visit = progress.visit, visit.purpose == .upgrade, oldNodes.isEmpty else { return false }
        return visit.hasDone(.stop) && !visit.hasStarted(.startCorosync)
    }

    /// Whether cluster.conf has lost all of its nodes. With central processing, rgmanager would start it on any other.
    func hasEmptyDomain(_ service: CmanPlan.Service) -> Bool { journal.removedNodes.isSuperset(of: service.nodes) }

    /// The stranded services that `node` can run again, on the side that the visit takes it to.
    func services(awaiting node: UpgradePlan.Node, _ purpose: VisitPurpose) -> [CmanPlan.Service] {
        let owner: ServiceStatus.Manager = purpose == .upgrade ? .pacemaker : .rgmanager
        return cman.handovers.indices.filter { manager(of: $0) == owner }.flatMap { index in
            cman.handovers[index].services.filter {
                $0.nodes.contains(node.name) && isStranded($0, of: index)
            }
        }
    }
}

extension CmanSnapshot {
    func unresumedServices(on node: UpgradePlan.Node, _ purpose: VisitPurpose, expendable: [String]) -> [DriverFinding]
    {
        let owners = owners
        let enabled = state.enabledServices
        return state.services(awaiting: node, purpose).filter {
            enabled.contains($0.name) && owners[$0.name] == nil
                && Set(expendable).isDisjoint(with: [$0.name, $0.group])
        }.map {
            let text = "has not started \($0.name): start it, or pass --allow-stop \(Shell.word($0.group))"
            return DriverFinding(.outage, node: node.name, text)
        }
    }
}
