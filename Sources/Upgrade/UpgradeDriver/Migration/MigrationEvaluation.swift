import Reporting
import UpgradeModel

/// What each check means while the cluster has two sides.
extension GateEvaluation {
    func evaluate(_ check: Check, on sides: MigrationSnapshot) throws(Obstacle) -> [Obstacle] {
        let state = sides.state
        // At the last gate of its visit, a node belongs to a side again.
        let returned = gate.name == .next ? [gate.node].compactMap(\.self) : []
        let old = state.oldNodes + (gate.isForRollback ? returned : [])
        let new = state.newNodes + (gate.isForRollback ? [] : returned)
        switch check {
        case .cmanAnswers: return sides.membership(of: old)
        case .cmanHealthy: return sides.cmanHealth(of: old)
        case .clusterHealthy:
            return sides.pacemakerHealth(of: new) + sides.doubleOwners() + sides.bridgeHealth(between: old, and: new)
        // A failure may be the reason for the rollback.
        case .othersHealthy: return sides.pacemakerHealth(of: new).filter { !$0.isOf(problem: .pacemakerFailure) }
        case .clusterConf: return sides.foreignEdits()
        case .published: return sides.unpublished()
        case .servicesRun:
            // After the loss of an old node, the handover may be what brings a service back.
            guard gate.name != .handover || state.journal.fencedNodes.isEmpty else { return [] }
            return sides.stoppedServices(expendable: options.expendable).map {
                Obstacle(.outage, "\($0.name) does not run: start it, or pass --allow-stop \(Shell.word($0.group))")
            }
        default: break
        }
        guard case .stage(let index) = gate.subject else { return try evaluate(check, for: node, on: sides) }
        return try evaluate(check, HandoverChecks(snapshot: sides, site: site, services: state.services(of: [index])))
    }

    private func evaluate(_ check: Check, for node: UpgradePlan.Node, on sides: MigrationSnapshot) -> [Obstacle] {
        switch check {
        case .nodeAnswers: sides.state.journal.fencedNodes.contains(node.name) ? [] : sides.obstacles(on: [node])
        case .application: ask(.healthy, about: [node])
        case .quorumMargin: sides.margin(without: node)
        case .bridgeSpared: sides.bridgeDependence(on: node)
        case .resourcesMoved:
            sides.owners.filter { $0.value == node.name }.keys.sorted().map {
                Obstacle(.notMoved, node: node.name, "still runs \($0): read rgmanager's log")
            }
        case .stackStopped: sides.presence(of: node)
        case .system: sides.wrongSystem(on: node)
        case .prerequisites: sides.missingPackages(on: node)
        case .joinedRing: sides.ringMembership(of: node)
        case .joinedPacemaker: snapshot.nodesWithDC().isEmpty ? [Self.election] : snapshot.pacemakerMembership(of: node)
        case .joinedCman: sides.membership(of: sides.state.oldNodes + [node])
        default: [misplacedCheck]
        }
    }

    private func evaluate(_ check: Check, _ handover: HandoverChecks) throws(Obstacle) -> [Obstacle] {
        switch check {
        case .validation: handover.disagreements() + handover.invalidOnNewNodes()
        case .takeover: try handover.unplaced()
        case .stoppedByRgmanager: handover.activeOnOldNodes()
        case .monitored: try handover.unmonitored()
        case .serving: ask(.serving, about: handover.owners).map { $0.lasting(Self.servingTime) }
        case .stoppedByPacemaker: handover.activeOnNewNodes()
        case .startedByRgmanager: handover.notStartedByRgmanager()
        default: [misplacedCheck]
        }
    }

    /// For how many seconds a service that has started may refuse its clients.
    private static let servingTime = 60.0
    private static let election = Obstacle(Problem(.pacemakerBusy, "Pacemaker has no DC: wait for the election"))
}
