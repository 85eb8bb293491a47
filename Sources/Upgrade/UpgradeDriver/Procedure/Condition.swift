import UpgradeModel

/// Decides at run time whether a step, a gate or an action applies to a node.
///
/// A condition on a step or a gate holds when its answer is unknown, so that no gate is skipped for lack of an answer.
enum Condition: Sendable, Equatable {
    case isMember
    case cman(CmanCondition)
    case isLastOldMember
    case runsResourceManager
    /// Before a rollback. Nothing is lost by bringing back a node that is already out, whatever else is wrong.
    case isNotYetOut
    case stackRuns
    case answeredAtBegin
    case stackStartedAtBoot
    case stackNeedsStart
    case unitIsStopped(ServiceUnit)
    case localCIBIsStale
    case relayIsBypassed(node: String)
    case systemDiffers
    case notStarted(UpgradeStep)
    /// Of any of these resources.
    case isPrimary([String], on: String)
    case hasBans
    case primaryIsAway
    case isAway(resource: String, from: String)
    case hasServicesOnTrial
    /// These two hold only before the node's standby.
    case hasServicesToMove
    case hasServicesToTry
    case hasNoPrimary(String)
    case wouldFollowUpdate(String)
    case wouldNotFollowUpdate(String)
    case promotionKeepsFailing(String)
    case hasPrimary(String, besides: String)
    case lacksPrimary(String, besides: String)
    case isInService(String)
    case runsPlainService(String)
    case noFurtherHarm
    case hasDependentUnits
    case canWaitInStandby
    /// It holds only if a Pacemaker with a DC says so, because no other can change the mode.
    case managesResources

    /// Completes "if".
    var text: String {
        switch self {
        case .isMember, .runsResourceManager, .isNotYetOut: "the node is in the cluster"
        case .cman(let condition): condition.text
        case .isLastOldMember: "every other node has a newer Pacemaker"
        case .stackRuns: "the cluster stack still runs"
        case .answeredAtBegin: "the node could be reached"
        case .stackStartedAtBoot: "the system has started the cluster stack at boot"
        case .stackNeedsStart: "the cluster stack is stopped"
        case .unitIsStopped(let unit): "\(unit.name) is stopped"
        case .localCIBIsStale: "Pacemaker's feature set or the node id has changed"
        case .relayIsBypassed: "the relay is bypassed"
        case .systemDiffers: "the node does not have its old system"
        case .notStarted(let step): "the step \(step.rawValue) has not started"
        case .isPrimary(let resources, let node): "\(node) has the primary of \(resources.joined(separator: " or "))"
        case .hasBans: "the driver has set a constraint"
        case .primaryIsAway: "a primary has moved"
        case .isAway(let resource, _): "\(resource) has moved"
        case .hasServicesOnTrial: "an untried service runs only on upgraded nodes, short of the point of no return"
        case .hasServicesToMove: "the node has a plain resource, and another node is upgraded"
        case .hasServicesToTry: "an untried service runs only on upgraded nodes"
        case .hasNoPrimary(let resource): "\(resource) has no primary"
        case .wouldFollowUpdate(let resource): "an upgraded node has the primary of \(resource)"
        case .wouldNotFollowUpdate(let resource): "no upgraded node has the primary of \(resource)"
        case .promotionKeepsFailing(let resource): "the promotion of \(resource) has failed"
        case .hasPrimary(let resource, _): "another node has the primary of \(resource)"
        case .lacksPrimary(let resource, _): "no other node has the primary of \(resource)"
        case .isInService(let name): "\(name) is not in standby"
        case .runsPlainService(let name): "\(name) has a plain resource"
        case .hasDependentUnits: "any has stopped with it"
        case .canWaitInStandby: "the other nodes run every service"
        case .managesResources: "it is not in maintenance mode"
        case .noFurtherHarm: "nothing fails on another upgraded node"
        }
    }
}

extension ClusterSnapshot {
    func holds(_ condition: Condition?, for node: UpgradePlan.Node?) -> Bool {
        switch condition {
        case .isPrimary(let resources, let name):
            let isThere = instances?.contains { $0.isPromoted && $0.node == name && resources.contains($0.resource) }
            return isThere != false && node.map(hasLeft) != true
        case .cman(let condition): return cman?.holds(condition) == true
        case .hasBans: return !progress.constraints.isEmpty
        case .primaryIsAway: return !strays(primaries: true).isEmpty
        case .isAway(let resource, let name):
            return instances?.contains { $0.resource == resource && $0.node == name } != true
        case .promotionKeepsFailing(let resource): return promotionKeepsFailing(of: resource)
        case .hasPrimary(let resource, let name):
            return instances == nil || primaries(of: resource).contains { $0 != name }
        case .lacksPrimary(let resource, let name): return !holds(.hasPrimary(resource, besides: name), for: node)
        case .hasNoPrimary(let resource): return instances != nil && primaries(of: resource, orOn: node).isEmpty
        case .wouldFollowUpdate(let resource): return wouldFollowUpdate(resource)
        case .wouldNotFollowUpdate(let resource): return !wouldFollowUpdate(resource)
        case .isInService(let name):
            // A node that was lost before its standby had ended has to stay there.
            let isLost = survey.losses[name] != nil && !progress.withdrawn.contains(name)
            // The administrator's standby, which the driver may have advised, withdraws the node too.
            let isForeign = progress.visit?.node != name && !progress.withdrawn.contains(name)
            return isLost || isForeign || plan[name].flatMap(state) != .standby
        case .runsPlainService(let name): return onlineNodes.contains(name) && !plainServices(on: name).isEmpty
        case .managesResources: return nodesWithDC().first?.pacemaker.isInMaintenance == false
        case .noFurtherHarm: return harm.isEmpty
        default: return holdsForVisit(condition, of: node)
        }
    }

    private func holdsForVisit(_ condition: Condition?, of node: UpgradePlan.Node?) -> Bool {
        guard let condition, let node else { return true }
        let report = survey[node.name]
        let isActive = report?[node.base].isActive
        let visit = progress.visit
        switch condition {
        case .isMember:
            let isDisconnected = visit?.hasStarted(.disconnect) == true && isOut(node)
            return !hasLeft(node) && !isDisconnected
        case .isLastOldMember: return isLastOldNode(node) && !hasLeft(node)
        case .runsResourceManager: return !isOut(node)
        case .isNotYetOut:
            guard let isActive else { return !isOut(node) }
            return isActive || state(of: node) == .unclean
        case .stackRuns:
            let hasStopped = hasLeft(node) && isActive == false && report?.isBusy == false
            return visit?.departure != nil && !hasStopped
        case .answeredAtBegin: return visit?.departure != nil
        case .stackStartedAtBoot: return isActive != false
        case .stackNeedsStart:
            let wasNeverStarted = visit?.hasDone(.stop) == true && visit?.hasStarted(.startCorosync) == false
            return isActive != true || wasNeverStarted
        case .unitIsStopped(let unit): return report?[unit].isActive == false
        case .localCIBIsStale:
            guard let report, !report[.pacemaker].isActive else { return false }
            return visit?.departure?.system.featureSet != report.system.featureSet || visit?.definition != nil
        case .relayIsBypassed(let name): return survey[name]?.relay?.isCommitted != false
        case .systemDiffers: return visit?.hasStarted(.restoreSystem) == true || !hasRevertedItself(node)
        case .notStarted(let step): return visit?.hasStarted(step) != true
        case .hasDependentUnits: return visit?.units?.dependents.isEmpty == false
        case .canWaitInStandby:
            let members = report?.observed.corosync.value?.members.count ?? .max
            guard members >= plan.clusterNodes.count, state(of: node) != .online else { return false }
            return instances == nil || missingInstances(expendable: plan.expendable).isEmpty
        case .hasServicesOnTrial:
            return !hasLeft(node) && !isLastOldNode(node) && !servicesOnTrial(without: node).isEmpty
        case .hasServicesToMove, .hasServicesToTry:
            guard !hasLeft(node), visit?.hasStarted(.standby) == false, state(of: node) != .standby else {
                return false
            }
            guard condition == .hasServicesToMove else { return !servicesOnTrial(beside: node).isEmpty }
            return !progress.updated.isEmpty && (instances == nil || !movableServices(on: node).isEmpty)
        case .cman, .isPrimary, .hasBans, .primaryIsAway, .isAway, .promotionKeepsFailing, .hasPrimary,
            .lacksPrimary, .isInService, .runsPlainService, .noFurtherHarm, .managesResources, .hasNoPrimary,
            .wouldFollowUpdate,
            .wouldNotFollowUpdate:
            return holds(condition, for: node)
        }
    }

    /// Whether a failed upgrade has changed nothing, or has brought the old system back automatically.
    private func hasRevertedItself(_ node: UpgradePlan.Node) -> Bool {
        guard let visit = progress.visit, let now = visit.departure?.system,
            let before = progress.originals[node.name]?.system,
            now.release == before.release, now.pacemaker == before.pacemaker
        else { return false }
        // Without a list of packages, only a release that should have changed is evidence.
        return visit.entries.lazy.compactMap(\.hasOriginalPackages).first
            ?? (plan.system?.release.map(before.isRelease) == false)
    }
}
