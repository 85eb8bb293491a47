import UpgradeModel

/// The gates on a node's way out.
extension Gates {
    /// How long a service may stay down although Pacemaker is idle. A promotion score arrives with the next monitor operation.
    private static let idlePatience = 60.0

    /// Whether `node` runs no Pacemaker, or without Pacemaker no corosync, so that nothing has to move.
    func isOut(_ node: Rollout.Node) -> Bool {
        guard plan.hasPacemaker else {
            let other = plan.clusterNodes.lazy.filter { $0.name != node.name }.compactMap { survey[$0.name]?.observed.corosync.value }.first
            return other.map { ring in !ring.members.contains { $0.id == progress.id(of: node) } } ?? false
        }
        guard let witness = witnesses(besides: node).first else { return false }
        let state = witness.pacemaker.nodes.first { $0.name == node.name }?.state
        if node.kind != .cluster { return state == nil || state == .offline }
        return state != .unclean && witness.report.observed.corosync.value?.pacemakerNodes?.contains(progress.id(of: node)) == false
    }

    /// Before `node` goes into standby. With `isBroken`, the node's own faults are the reason why it leaves.
    func leaving(_ node: Rollout.Node, isBroken: Bool) -> [Obstacle] {
        let faults = isBroken ? health(excusing: node).filter { !$0.isOf(problem: .pacemakerFailure) } : health()
        return changedFiles(besides: isBroken ? node : nil) + (faults.isEmpty ? margin(without: node) : faults)
    }

    /// Once a visit has begun: why the others cannot do without `node`. If one of them is lost, the cluster needs `node` back at once.
    func others(sparing node: Rollout.Node, isBroken: Bool) -> [Obstacle] {
        // A node that has crashed does not answer, so in a cluster of two only `node` can tell that it has left the ring.
        let ring = survey[node.name]?.observed.corosync.value?.members.map(\.id)
        let lost = plan.clusterNodes.filter { ring?.contains(progress.id(of: $0)) == false }.map(\.name)
        return health(excusing: node).filter { !isBroken || !$0.isOf(problem: .pacemakerFailure) }.map { obstacle in
            let isLost = obstacle.isOf(.unreachable) && lost.contains { $0 == obstacle.node }
            return isLost || obstacle.isOf(problem: .nodeMissing, .noQuorum, .corosyncStopped, .pacemakerStopped)
                ? obstacle.final : obstacle
        }
    }

    /// Before the stack of `node` stops. `before` ran when it went into standby, and the resources in `expendable` need not run.
    func stopping(_ node: Rollout.Node, before: [ResourceInstance], expendable: [String], isBroken: Bool) -> [Obstacle] {
        guard let report = survey[node.name] else { return [silence(of: node)] }
        var obstacles = others(sparing: node, isBroken: isBroken) + activity(on: node)
        if plan.hasPacemaker { obstacles += moves(from: node, before: before.filter { !expendable.contains($0.resource) }) }
        if obstacles.isEmpty, let names = report.observed.dlm.value?.map(\.name), !names.isEmpty {
            let text = "still has the DLM lockspaces \(Problem.list(names)): unmount what Pacemaker does not manage"
            obstacles.append(Obstacle(Problem(.dlm, text), node: node.name).lasting(Self.idlePatience))
        }
        return obstacles.isEmpty ? margin(without: node) : obstacles
    }

    /// Before a hook may reboot `node`: nobody has brought it back since it was stopped.
    func absence(of node: Rollout.Node) -> [Obstacle] {
        guard survey[node.name]?[node.base].isActive != false, !isOut(node) else { return [] }
        let text = "runs the cluster stack again: put it into standby and stop the stack, or roll this node back"
        return [survey[node.name] == nil ? silence(of: node) : Obstacle(.notMoved, node: node.name, text).final]
    }

    private func moves(from node: Rollout.Node, before: [ResourceInstance]) -> [Obstacle] {
        guard let witness = witnesses(besides: node).first else { return [Obstacle(Problem(.pacemakerBusy, "no other node has a DC"))] }
        let now = witness.report.instances
        let left = now.filter { $0.node == node.name }.map(\.resource)
        let down = node.stranded(before, now: now)
        let text: String
        if !left.isEmpty {
            text = "still runs \(Problem.list(left))"
        } else if !down.isEmpty {
            let remedy = "see `crm_simulate --live-check --show-scores`, or pass --allow-stop for a resource that belongs to this node"
            text = "no other node has taken over \(Problem.list(down)): \(remedy)"
        } else {
            return []
        }
        let obstacle = Obstacle(.notMoved, node: node.name, text)
        return [witness.pacemaker.isIdle == true && witness.pacemaker.pending.isEmpty ? obstacle.lasting(Self.idlePatience) : obstacle]
    }
}

extension Rollout.Node {
    /// The resources that ran `before`, and `now` do not run in their role on any other node. A fence device need not run to work.
    func stranded(_ before: [ResourceInstance], now: [ResourceInstance]) -> [String] {
        let running = now.filter { $0.node != name && $0.isRunning }
        let (active, promoted) = (Set(running.map(\.resource)), Set(running.filter(\.isPromoted).map(\.resource)))
        return Set(before.filter { !$0.isFenceDevice && !($0.isPromoted ? promoted : active).contains($0.resource) }.map(\.resource))
            .sorted()
    }
}
