import Applications
import Reporting

/// Which copies can replicate from an updated primary, and so keep the cluster able to fail over during a trial.
extension UpgradePlan {
    func olderReplica(of service: ServiceBaseline) -> OlderReplica {
        if service.isInBundle, service.copies.count(where: \.isPrimary) == 1 {
            return .cannotFollow(reason: "no constraint moves the primary of a bundle")
        }
        let known = service.kind.application.olderReplica
        return known == .unknown && accepts(Waiver(.follow, of: service.resource)) ? .follows : known
    }

    /// The services whose copy on `node` must not start beside a newer primary.
    func fragileCopies(on node: Node) -> [ServiceBaseline] {
        system == nil ? [] : switchable(on: node).filter { olderReplica(of: $0) == .unknown }
    }

    /// The services that make the trial wait for a standby. One with several primaries has none to switch over.
    fileprivate var copiesThatSitOut: [ServiceBaseline] {
        replicated.filter { $0.copies.count(where: \.isPrimary) == 1 && olderReplica(of: $0) != .follows }
    }

    func preferences(awayFrom node: Node) -> [CIBSetting] {
        resourceHosts(besides: node).sorted().map { .preference(node: $0) }
    }

    /// For `plan`.
    package var findingsOnTrial: [Finding] {
        guard system != nil else { return [] }
        return copiesThatSitOut.map { service in
            let cost =
                "so the unchanged node waits in standby during the trial, and \(service.resource) cannot fail over"
            guard case .cannotFollow(let reason) = olderReplica(of: service) else {
                let summary = "an updated primary might damage an older copy of \(service.resource), \(cost)"
                let waiver = Waiver(.follow, of: service.resource)
                let remedy = "if the old version can replicate from the new one, pass \(waiver.option)"
                return .warn(summary, remedy: remedy, about: "trial")
            }
            let summary = "an older copy of \(service.resource) cannot follow an updated primary (\(reason)), \(cost)"
            return Finding(.notice, about: "trial", summary)
        }
    }
}

extension VisitProcedure {
    /// Whether the services prove themselves on the updated nodes before this node's standby.
    var triesInService: Bool {
        mayHarmServices && node.kind == .cluster
            && !plan.copiesThatSitOut.contains { $0.isInBundle || $0.nodes.contains(node.name) }
    }

    /// The node gives its services away, but keeps its replicas, and Pacemaker may fail over to it.
    var trial: [Step] {
        guard triesInService else { return [] }
        let settled: [Check] = [.servicesSurvive, .nodeAnswers, .othersHealthy, .servicesRun]
        var following = gateInService(settled + ports + replicas)
        // PAF marks the former primary as unfit until a monitor has seen it connected.
        following.isUrgent = true
        var trial = gateInService(settled + ports + replicas + servingHook)
        trial.duration = .trial
        let moving: [Action] = [.moveServices, .wait(gateInService(settled)), .loosenConstraints(preferences)]
        let steps = [
            Step(.moveServices, if: .hasServicesToMove, gates: [leaveGate()], actions: moving),
            Step(.trial, if: .hasServicesToTry, gates: [trial], first: [.recordTrial]),
        ]
        guard !bans.isEmpty else { return steps }
        let lifting = Action.loosenConstraints(bans.map(\.change.setting))
        return [Step(.follow, if: .hasServicesToTry, gates: [following], actions: [lifting])] + steps
    }

    /// The constraints with which `moveServices` may draw the services away.
    var preferences: [CIBSetting] { triesInService ? plan.preferences(awayFrom: node) : [] }

    /// With `--accept primary`: whatever the agents have noted about this node's copies no longer counts.
    var promotionOfStaleCopies: [Action] {
        let givenUp = plan.switchable(on: node).filter {
            plan.accepts(ReturningCopy(resource: $0.resource, node: node.name).waiver(of: .primaryRuns))
        }
        return givenUp.map { service in
            let change = NodeChange.makePromotable(resource: service.resource, service.kind, node: node.name)
            return .when(.hasNoPrimary(service.resource), .send(change, to: .node(node)))
        }
    }

    private func gateInService(_ checks: [Check]) -> GateDefinition {
        var gate = gate(.trial, checks)
        gate.keepsNode = true
        return gate
    }
}
