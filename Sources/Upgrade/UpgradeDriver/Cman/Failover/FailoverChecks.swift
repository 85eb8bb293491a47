import Reporting
import UpgradeModel

/// The checks of the failover test.
extension Check {
    static let portsAfterMove = ports.variant { $0.snapshot.silentPorts { _ in true } }

    static let restingWithoutFailedStop = resourcesMoved.variant {
        guard $0.snapshot.instances != nil else { throw $0.snapshot.noDC }
        return $0.snapshot.transition == nil ? $0.snapshot.failedStops : [.moving]
    }

    static func stopped(_ services: [CmanPlan.Service]) -> Check {
        stoppedByPacemaker.variant {
            try HandoverChecks(snapshot: $0.sides, site: $0.site, services: services).activeOnNewNodes()
        }
    }

    /// While a service is held, a dead node must not keep it from Pacemaker for long.
    var impatient: Check {
        variant(parts: parts) { [self] evaluation in
            let silent = evaluation.snapshot.survey.failures.sorted { $0.key < $1.key }.map(\.value)
            return silent.isEmpty ? try evaluate(evaluation) : silent.map { $0.lasting(HandoverChecks.lag) }
        }
    }

    static func harmlessMove(of service: CmanPlan.Service, to node: String, by changes: [CIBChange]) -> Check {
        takeover.variant {
            let effect = try MoveEffect(of: changes, moving: service, to: node, on: $0.sides, site: $0.site)
            guard let objection = effect.objection else { return [] }
            return [DriverFinding(.preflight, "\(service.name) cannot move to \(node), because \(objection)").final]
        }
    }

    /// All of `services` must run, and those in `places` on these nodes.
    static func arrival(of services: [CmanPlan.Service], at places: [String: String], followsCleanup: Bool = false)
        -> Check
    {
        monitored.variant { evaluation in
            let sides = try evaluation.sides
            let unstarted = try HandoverChecks(snapshot: sides, site: evaluation.site, services: services).unmonitored()
            if let failure = unstarted.first(where: { $0.isOf(problem: .pacemakerFailure) }) {
                return [followsCleanup ? failure.lasting(HandoverChecks.lag) : failure]
            }
            let transition = sides.cluster.transition
            // The limit of a start does not apply to these.
            if transition?.contains(where: { [.stopping, .migrating].contains($0.kind) }) == true { return [.moving] }
            guard unstarted.isEmpty else { return unstarted }
            let owners = sides.owners
            return places.sorted { $0.key < $1.key }.filter { owners[$0.key] != $0.value }.map { service, node in
                let finding = DriverFinding(
                    .notMoved,
                    "Pacemaker has not moved \(service) to \(node): see `crm_mon -1rf`"
                )
                return transition == nil ? finding.lasting(HandoverChecks.lag) : finding
            }
        }
    }
}

extension DriverFinding {
    fileprivate static let moving = DriverFinding(.notMoved, "Pacemaker is still moving resources: see `crm_mon -1rf`")
}

extension ClusterSnapshot {
    /// The resources that Pacemaker starts nowhere else, because they may still be active.
    var failedStops: [DriverFinding] {
        let failures = Set(nodesWithDC().first?.pacemaker.failures ?? [])
        return (instances ?? []).filter { failures.contains("\($0.resource)_stop_0 on \($0.node)") }.map {
            HandoverChecks.failedStop(of: $0.resource, on: $0.node).on($0.node)
        }
    }
}
