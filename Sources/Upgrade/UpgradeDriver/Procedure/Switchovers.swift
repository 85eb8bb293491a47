import Applications
import UpgradeModel

/// The constraints with which the driver moves services. The procedure sets them, and the forecast simulates them.
extension UpgradePlan {
    package var replicated: [ServiceBaseline] { services }

    /// The services whose primary may have to leave `node`.
    func switchable(on node: Node) -> [ServiceBaseline] {
        replicated.filter { $0.primary != nil && $0.replicaResource == nil && $0.nodes.contains(node.name) }
    }

    /// The services whose copy on `node` falls behind during a standby. A bundle may have one on any node.
    func singlePrimaries(for node: Node) -> [ServiceBaseline] {
        switchable(on: node) + replicated.filter { $0.isInBundle && $0.copies.count(where: \.isPrimary) == 1 }
    }

    /// Moves the primary away from `node`; nil if the node's standby is the way to do that.
    func eviction(of service: ServiceBaseline, from node: String) -> CIBChange? {
        switch service.kind.application.switchover {
        case .standby: olderReplica(of: service) == .follows ? ban(service, from: node, role: promotedRoleName) : nil
        case .roleBan: ban(service, from: node, role: promotedRoleName)
        case .cloneBan: ban(service, from: node, role: nil)
        }
    }

    /// The bans that would stop the copies on `node`.
    func cloneBans(from node: Node) -> [CIBSetting] {
        switchable(on: node).map { ban($0, from: node.name, role: nil).setting }
    }

    /// Keeps the primary off the nodes that are still `waiting`, from which it would have to move again.
    func steering(of service: ServiceBaseline, from node: String, waiting: [String]) -> [CIBChange] {
        let others = service.nodes.filter { $0 != node }
        guard service.kind.application.promotesAnyReplica, !others.allSatisfy(waiting.contains) else { return [] }
        return others.filter(waiting.contains).map { ban(service, from: $0, role: promotedRoleName) }
    }

    /// Returns the primary to its original node. A preference would outweigh the agent's verdict on that copy, so these
    /// are bans of the other nodes.
    func failbackBans(of service: ServiceBaseline) -> [PlannedChange] {
        guard let home = service.primary, service.replicaResource == nil else { return [] }
        let others = service.nodes.filter { $0 != home }
        return others.flatMap { current in
            // The bystanders come first, or one of them could be promoted in between.
            let bystanders = others.filter { $0 != current }.map { ban(service, from: $0, role: promotedRoleName) }
            let keepsRunning = service.kind.application.promotesAnyReplica
            let own =
                eviction(of: service, from: current)
                ?? ban(service, from: current, role: keepsRunning ? promotedRoleName : nil)
            return (bystanders + [own]).map { PlannedChange($0, ifPrimaryOf: service.resource, isOn: current) }
        }
    }

    /// Gives a replica that the gate has seen in sync the score to succeed the primary on `node`, if its agent does
    /// not. `candidates` are in the order of preference.
    func appointment(of service: ServiceBaseline, from node: String, among candidates: [String]) -> [Action] {
        guard service.kind.application.needsAppointedSuccessor,
            let successor = candidates.first(where: { $0 != node && service.nodes.contains($0) })
        else { return [] }
        let change = NodeChange.makePromotable(resource: service.resource, service.kind, node: successor)
        return [.when(.isPrimary([service.resource], on: node), .send(change, to: .nodes([successor])))]
    }

    /// The plain resources that `--failback` returns.
    var failbackPreferences: [(resource: String, node: String, change: CIBChange)] {
        (homes ?? []).filter { !$0.isClone }.map {
            ($0.resource, $0.node, CIBChange(.location(resource: $0.resource, node: $0.node, role: nil), "INFINITY"))
        }
    }

    func ban(_ service: ServiceBaseline, from node: String, role: String?) -> CIBChange {
        CIBChange(.location(resource: service.topLevel, node: node, role: role), "-INFINITY")
    }
}

/// A change to the CIB that may depend on where a primary is by then.
package struct PlannedChange: Codable, Sendable {
    package struct Primary: Codable, Sendable, Hashable {
        package var resource: String
        package var node: String

        package init(resource: String, node: String) {
            self.resource = resource
            self.node = node
        }
    }

    package var change: CIBChange
    package var condition: Primary?

    package init(_ change: CIBChange) { self.change = change }

    init(_ change: CIBChange, ifPrimaryOf resource: String, isOn node: String) {
        self.change = change.expiringIfSafe
        condition = Primary(resource: resource, node: node)
    }

    var action: Action { condition.map { .when(.isPrimary([$0.resource], on: $0.node), .set(change)) } ?? .set(change) }
}

extension VisitProcedure {
    var bans: [PlannedChange] { bans(avoiding: purpose == .upgrade ? plan.order.filter { !progress.isDone($0) } : []) }

    /// Moves the primaries away, if possible to other nodes than `avoided`.
    func bans(avoiding avoided: [String]) -> [PlannedChange] {
        plan.switchable(on: node).flatMap { service in
            // The steering comes first, because the eviction starts the switchover.
            let changes =
                plan.steering(of: service, from: node.name, waiting: avoided)
                + [plan.eviction(of: service, from: node.name)].compactMap(\.self)
            return changes.map { PlannedChange($0, ifPrimaryOf: service.resource, isOn: node.name) }
        }
    }

    /// Precedes the node's standby. An upgrade moves the primaries to the first nodes of the order, and a way back to
    /// the last.
    func appointments(goingBack: Bool) -> [Action] {
        let away = progress.withdrawn.union(progress.retreatingFrom + [progress.absentNode].compactMap(\.self))
        let candidates = (goingBack ? plan.order.reversed() : plan.order).filter { !away.contains($0) }
        return plan.switchable(on: node).flatMap { plan.appointment(of: $0, from: node.name, among: candidates) }
    }

    var switchover: [Step] {
        let resources = Set(bans.compactMap(\.condition?.resource)).sorted()
        guard !resources.isEmpty else { return [] }
        let actions = bans.map(\.action) + [.wait(gate(.stop, [.othersHealthy, .switchedOver]))]
        return [Step(.switchover, if: .isPrimary(resources, on: node.name), gates: [leaveGate()], actions: actions)]
    }

    /// The standby keeps the primary away from now on, and no ban may hinder a failover during the node's absence.
    var unbanning: [Step] {
        var actions = bans.map { Action.restore($0.change.setting) }
        // An abandoned retreat leaves its bans.
        let leftovers = plan.switchable(on: node).flatMap { service in
            [plan.promotedRoleName, nil].map { plan.ban(service, from: node.name, role: $0).setting }
        }
        let others = preferences + leftovers.filter { !bans.map(\.change.setting).contains($0) }
        if mayHarmServices, !others.isEmpty { actions.append(.removeConstraints(others)) }
        return actions.isEmpty ? [] : [Step(.unban, if: .hasBans, gates: [stopGate(if: .stackRuns)], actions: actions)]
    }
}

extension Procedure {
    /// The steps after the last node: the failback, and a final check of the replicas.
    var verification: [Step] {
        guard !progress.upgraded.isEmpty, progress.withdrawn.isEmpty, !progress.hasStarted(.detach) else { return [] }
        let gate = clusterGate(.next, [.clusterRecovered] + ports + [.replication, .replicas])
        let needsGate = plan.homes != nil || !plan.replicated.isEmpty
        let settle = Step(.settle, "verify the replicas", gates: [gate], completedBy: [.started(.release)])
        return failback + (needsGate ? [settle] : [])
    }

    /// Removes the constraints that the journal still has.
    func constraintRemoval(gates: [GateDefinition] = []) -> Step {
        Step(.unban, if: .hasBans, gates: gates, actions: progress.constraints.map(Action.restore), completedBy: [])
    }

    /// Holds a rollback until a former primary can start. After a failure, the return to service comes first instead.
    var formerPrimaryGates: [GateDefinition] {
        plan.replicated.contains(where: \.mayNeedOperator) ? [clusterGate(.online, [.replicaCanStart])] : []
    }

    private var failback: [Step] {
        guard plan.homes != nil else {
            return progress.constraints.isEmpty ? [] : [constraintRemoval(gates: formerPrimaryGates)]
        }
        let bans = plan.replicated.flatMap(plan.failbackBans)
        let preferences = plan.failbackPreferences
        let gate = clusterGate(.leave, [.clusterHealthy, .replication, .replicas, .switchover])
        let appointments = plan.replicated.flatMap { service in
            service.nodes.flatMap {
                plan.appointment(of: service, from: $0, among: [service.primary].compactMap(\.self))
            }
        }
        // The primaries go first, because the resources that are colocated with them follow.
        var primaries = Step(
            .switchover,
            "return the primaries to their nodes",
            if: .primaryIsAway,
            gates: [gate],
            actions: appointments + bans.map(\.action) + [
                .wait(clusterGate(.failback, [.clusterHealthy, .switchedOver]))
            ]
        )
        var release = Step(
            .unban,
            if: .hasBans,
            gates: [clusterGate(.online, [.clusterHealthy, .replicaCanStart])],
            actions: bans.map { .restore($0.change.setting) }
        )
        let moves = preferences.map { Action.when(.isAway(resource: $0.resource, from: $0.node), .set($0.change)) }
        let wait = Action.wait(clusterGate(.failback, [.clusterHealthy, .servicesHome]))
        let others = Step(
            .failback,
            gates: [gate],
            actions: moves + [wait] + preferences.map { .restore($0.change.setting) }
        )
        primaries.completedBy = [.done(.failback)]
        release.completedBy = [.done(.failback)]
        return ((bans.isEmpty ? [] : [primaries, release]) + [others]).map { step in
            var step = step
            step.undoing = .always
            return step
        }
    }

    var ports: [Check] { plan.hasPorts ? [.ports] : [] }

    func clusterGate(_ name: Gate, _ checks: [Check]) -> GateDefinition {
        GateDefinition(name: name, checks: checks, subject: .cluster)
    }
}
