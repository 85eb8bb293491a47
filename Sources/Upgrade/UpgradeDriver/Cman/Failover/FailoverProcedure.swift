/// The steps that take one service to its other nodes, and back.
///
/// A constraint only draws a service to a node, so Pacemaker can always recover it elsewhere. Each one expires, in case
/// the driver never returns.
struct FailoverProcedure {
    let state: CmanState
    let service: CmanPlan.Service
    /// See `FailoverMove.homes`.
    let homes: [String: String]
    let hooks: Set<Hook>
    let settle: Double

    var home: String { homes[service.name] ?? "" }

    func tour(of targets: [String]) -> [Step] {
        let moves = zip([nil] + targets.map(Optional.some), targets).map { previous, node in
            // In the other order, the service could start towards a third node in between.
            let changes = [drawing(service, to: node)] + (previous.map { [releasing(service, from: $0)] } ?? [])
            let harmless = Check.harmlessMove(of: service, to: node, by: changes)
            var step = step(.testFailover, "move to \(node)", to: node)
            step.gates = [GateDefinition(.failover, [.bothSidesHealthy] + state.baseline + [harmless])]
            step.actions = changes.map(Action.set) + [.wait(arrival(.failover, at: [service.name: node]))]
            return step
        }
        var back = returning(from: targets.suffix(1))
        back.actions.append(.wait(arrival(.failback, at: homes)))
        return moves + [back, clearing]
    }

    /// The return after a failure or an interruption. `obstacles` name the starts that have exceeded their limits.
    func recovery(after obstacles: [Obstacle]) -> Step {
        var step = returning(from: otherNodes)
        for obstacle in obstacles {
            guard let resource = obstacle.starting, let node = obstacle.node,
                let owner = affected.first(where: { $0.resources.contains(resource) })
            else { continue }
            step.actions += [Action.send(.cman(.endStarts(group: owner.group)), to: .nodes([node]))]
                .when(.agentAnswers(node))
        }
        // A failure can keep a service stopped on all nodes. Only that of a stop must not be forgotten.
        step.actions.append(.wait(GateDefinition(.failback, [.restingWithoutFailedStop])))
        step.actions += affected.map { Action.forgetFailures(group: $0.group) }.when(.pacemakerHasFailures)
        step.actions.append(.wait(arrival(.failback, at: homes, followsCleanup: true)))
        return step
    }

    /// Removes every constraint that the test can have set.
    var clearing: Step {
        var step = step(.clearMoves, UpgradeStep.clearMoves.title, to: home)
        step.actions = otherNodes.map { .set(releasing(service, from: $0)) }
        step.actions += affected.compactMap { each in homes[each.name].map { .set(releasing(each, from: $0)) } }
        return step
    }

    /// Opens once the services run anywhere.
    var endOfStarts: GateDefinition { GateDefinition(.failover, [.arrival(of: affected, at: [:])]) }

    private var affected: [CmanPlan.Service] { state.cman.services.filter { homes[$0.name] != nil } }
    private var otherNodes: [String] { service.nodes.filter { $0 != home } }

    private func returning(from nodes: [String]) -> Step {
        var step = step(.returnService, "move back to \(home)", to: home)
        step.actions = affected.compactMap { each in homes[each.name].map { .set(drawing(each, to: $0)) } }
        step.actions += nodes.map { .set(releasing(service, from: $0)) }
        return step
    }

    private func arrival(_ name: Gate, at places: [String: String], followsCleanup: Bool = false) -> GateDefinition {
        var checks = [Check.arrival(of: affected, at: places, followsCleanup: followsCleanup)]
        if state.plan.hasPorts { checks.append(.portsAfterMove) }
        if hooks.contains(.serving), let node = places[service.name].flatMap({ state.plan[$0] }) {
            checks.append(.servingAfterMove(to: node))
        }
        return GateDefinition(name, checks, duration: .settle)
    }

    private func drawing(_ service: CmanPlan.Service, to node: String) -> CIBChange {
        var change = service.preference(for: node)
        change.expires = true
        change.extraLifetime = settle + (state.plan.startLimit ?? 0)
        return change
    }

    private func releasing(_ service: CmanPlan.Service, from node: String) -> CIBChange {
        CIBChange(service.preference(for: node).setting, nil)
    }

    private func step(_ id: UpgradeStep, _ title: String, to node: String) -> Step {
        var step = Step(id, "\(service.name): \(title)", completedBy: [])
        step.move = FailoverMove(service: service.name, node: node, homes: homes)
        return step
    }
}

extension CmanPlan.Service {
    func preference(for node: String) -> CIBChange {
        CIBChange(.location(resource: group, node: node, role: nil), "INFINITY")
    }
}
