import Applications

/// The steps after a service has failed on an updated node. Data comes first: the node that was in standby has missed
/// writes, so its copies return as replicas, and the failed node leaves only once they have caught up.
extension Procedure {
    private var suspects: [UpgradePlan.Node] { progress.retreatingFrom.compactMap { plan[$0] } }

    /// The unchanged node whose copies `--accept primary` promotes.
    var refuge: UpgradePlan.Node? {
        if progress.nodeInStandby != nil, progress.visit?.isInService == false { return currentVisit?.node }
        return plan.clusterNodes.last { !progress.updated.contains($0.name) }
    }

    /// Returns the unchanged node from standby, if it is there, and ends the promotions that fail.
    var recall: [Step] {
        guard progress.nodeInStandby != nil, progress.visit?.isInService == false, let visit = currentVisit,
            let suspect = suspects.first
        else {
            // What has kept the services away from the unchanged nodes would now hinder a failover.
            let holding = progress.constraints.filter { $0.bannedNode.map(progress.updated.contains) != true }
            let bans = suspects.flatMap { node in plan.switchable(on: node).map { promotionBan($0, from: node.name) } }
            let promotions = refuge.map { visit($0, .upgrade).promotionOfStaleCopies } ?? []
            let actions = holding.map(Action.restore) + bans + promotions
            return actions.isEmpty ? [] : [Step(.steer, actions: actions, completedBy: [])]
        }
        let name = visit.node.name
        let services = plan.switchable(on: visit.node)
        let online = Action.restore(.standby(node: name))
        var steering = bansOfOtherNodes.map(Action.restore)
        guard !visit.staleCopyChecks.isEmpty else {
            return visit.assigned([Step(.recall, "leave standby", actions: steering + [online])])
        }
        var guarding: [Action] = []
        var releasing: [Action] = []
        for service in services {
            // A promotion that is still being tried might succeed just as the old copy returns.
            steering += service.nodes.filter(progress.updated.contains).map { promotionBan(service, from: $0) }
            let ban = plan.ban(service, from: name, role: plan.promotedRoleName)
            guarding.append(.when(.hasPrimary(service.resource, besides: name), .set(ban)))
            guarding.append(.when(.lacksPrimary(service.resource, besides: name), .restore(ban.setting)))
            releasing.append(.restore(ban.setting))
        }
        let starting =
            services.flatMap { startingCopy(of: $0, on: visit.node) } + visit.promotionOfStaleCopies + [online]
        let checks = visit.fragileCopyChecks + [.caughtUp]
        let end: [Step.Milestone] = [.done(.resync)]
        return visit.assigned([
            Step(.steer, actions: steering, completedBy: end),
            Step(.recall, gates: [visit.onlineGate], actions: guarding + starting, completedBy: end),
        ]) + rescue(from: suspect)
            + visit.assigned([Step(.resync, gates: [gate(sparing: suspect, and: checks)], actions: releasing)])
    }

    /// The other services need the node back, so a ban of its own protects a copy that must stay stopped.
    private func startingCopy(of service: ServiceBaseline, on node: UpgradePlan.Node) -> [Action] {
        let ban = plan.ban(service, from: node.name, role: nil)
        guard plan.fragileCopies(on: node).contains(service) else { return [.restore(ban.setting)] }
        return [
            .when(.wouldFollowUpdate(service.resource), .set(ban)),
            .when(.wouldNotFollowUpdate(service.resource), .restore(ban.setting)),
        ]
    }

    /// For a recall that has to hold. Any copy but the stale one may then become the primary.
    var recallSuspension: [Step] {
        bansOfOtherNodes.isEmpty ? [] : [Step(.unban, actions: bansOfOtherNodes.map(Action.restore), completedBy: [])]
    }

    /// Takes the services from the failed nodes, and verifies that they run.
    var withdrawal: [Step] {
        var recovery = clusterGate(.recover, [.servicesRun] + ports)
        recovery.duration = .trial
        return suspects.flatMap(withdrawing) + [Step(.recover, if: .noFurtherHarm, gates: [recovery], completedBy: [])]
    }

    /// Lets the failed nodes try again, once the administrator has cleared their failures.
    var readmission: [Step] {
        plan.nodes.filter { progress.withdrawn.contains($0.name) }.map { node in
            var gate = visit(node, .upgrade).onlineGate
            gate.checks.insert(.clusterRecovered, at: 0)
            let online = Action.restore(.standby(node: node.name))
            var step = Step(
                .readmit,
                "end the standby of \(node.name)",
                gates: [gate],
                actions: [online],
                completedBy: []
            )
            step.suspects = [node.name]
            return step
        }
    }

    private func withdrawing(_ node: UpgradePlan.Node) -> [Step] {
        let failed = visit(node, .upgrade)
        let bans = failed.bans(avoiding: Array(progress.updated))
        let gates = [gate(sparing: node, and: [.switchover])]
        let switchover = Step(
            .switchover,
            "switch back from \(node.name)",
            if: .isPrimary(Set(bans.compactMap(\.condition?.resource)).sorted(), on: node.name),
            gates: gates,
            actions: bans.map(\.action) + [.wait(failed.gate(.retreat, [.switchedOver]))],
            completedBy: []
        )
        var standby = Step(
            .withdraw,
            "put \(node.name) into standby",
            if: .isInService(node.name),
            gates: gates,
            actions: failed.appointments(goingBack: true) + [.set(CIBChange(.standby(node: node.name), "on"))],
            completedBy: []
        )
        standby.suspects = [node.name]
        return rescue(from: node) + (bans.isEmpty ? [standby] : [switchover, standby])
    }

    /// The service that has failed must not wait for the replicas of a healthy database.
    private func rescue(from node: UpgradePlan.Node) -> [Step] {
        guard !plan.replicated.isEmpty else { return [] }
        let title = "move the services that need no primary off \(node.name)"
        return [
            Step(
                .rescue,
                title,
                if: .runsPlainService(node.name),
                actions: [.rescueServices(from: node)],
                completedBy: []
            )
        ]
    }

    private func promotionBan(_ service: ServiceBaseline, from node: String) -> Action {
        .when(
            .promotionKeepsFailing(service.resource),
            .set(plan.ban(service, from: node, role: plan.promotedRoleName))
        )
    }

    private func gate(sparing node: UpgradePlan.Node, and more: [Check] = []) -> GateDefinition {
        var gate = visit(node, .upgrade).gate(.retreat, [.replication, .replicas] + more)
        gate.isUrgent = true
        return gate
    }

    private var bansOfOtherNodes: [CIBSetting] {
        progress.constraints.filter { $0.bannedNode == nil || $0.bannedNode != progress.visit?.node }
    }
}
