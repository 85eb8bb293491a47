import UpgradeModel

/// The conditions of all gates, on one survey. An empty list of obstacles opens a gate, and whatever is unknown is an obstacle.
struct Gates {
    let plan: Rollout
    let progress: RolloutProgress
    let survey: ClusterSurvey

    /// Why `node` gave no report.
    func silence(of node: Rollout.Node) -> Obstacle {
        var obstacle = survey.failures[node.name] ?? Obstacle(.unreachable, "did not answer")
        obstacle.node = node.name
        return obstacle.isOf(.hostKey) ? obstacle.final : obstacle
    }

    /// A step that a killed driver has left running.
    func activity(on node: Rollout.Node) -> [Obstacle] {
        survey[node.name]?.isBusy == true ? [Obstacle(.busy, node: node.name, "an earlier step is still running: wait for it")] : []
    }

    /// The cluster nodes besides `node` on which Pacemaker has a DC, the one that is upgraded last first.
    func witnesses(besides node: Rollout.Node? = nil) -> [(node: Rollout.Node, report: NodeReport, pacemaker: PacemakerState)] {
        plan.clusterNodes.reversed().compactMap { other in
            guard other.name != node?.name, let report = survey[other.name], let pacemaker = report.observed.pacemaker.value,
                pacemaker.dc != nil, report.observed.corosync.value?.quorum?.isQuorate != false || pacemaker.ignoresQuorum
            else { return nil }
            return (other, report, pacemaker)
        }
    }

    /// What Pacemaker on another node says of `node`.
    func state(of node: Rollout.Node) -> PacemakerState.NodeState? {
        witnesses(besides: node).first?.pacemaker.nodes.first { $0.name == node.name }?.state
    }

    /// What is wrong with the cluster, apart from the state of `excused`.
    func health(excusing excused: Rollout.Node? = nil) -> [Obstacle] {
        var obstacles: [Obstacle] = []
        for node in plan.nodes where node.name != excused?.name {
            guard let report = survey[node.name] else {
                obstacles.append(silence(of: node))
                continue
            }
            obstacles += activity(on: node)
            obstacles += node.kind == .cluster ? faults(of: node, report, excusing: excused) : connection(of: node)
        }
        // All nodes see most problems, and one of them is enough.
        var seen: Set<String> = []
        return obstacles.filter { $0.isOf(.unreachable) || $0.isOf(problem: .corosyncStopped) || seen.insert($0.text).inserted }
    }

    private func faults(of node: Rollout.Node, _ report: NodeReport, excusing excused: Rollout.Node?) -> [Obstacle] {
        let expected = plan.clusterNodes.filter { $0.name != excused?.name }
        var observation = report.observed
        if let excused { observation.forget(Set([excused.id, progress.id(of: excused)]), named: excused.name) }
        // The plan knows who belongs to the ring, also without a nodelist.
        var problems = Assessment.faults(observation).filter { $0.kind != .nodeMissing }
        if let members = observation.corosync.value?.members.map(\.id) {
            let missing = expected.filter { !members.contains(progress.id(of: $0)) }.map(\.name)
            if !missing.isEmpty { problems.insert(Problem(.nodeMissing, "not in the ring: \(Problem.list(missing))"), at: 0) }
            if let stranger = members.first(where: { id in !expected.contains { progress.id(of: $0) == id } }) {
                problems.append(Problem(.unknown, "node id \(stranger) is in the ring, but not in the plan: plan the upgrade again"))
            }
            if plan.hasPacemaker, observation.pacemaker == .absent {
                problems.append(Problem(.pacemakerStopped, "Pacemaker does not run on \(node.name): start it"))
            }
        }
        var relay = report.relayProblems
        let isUpgraded = progress.upgraded.contains(node.name) && progress.visit?.node != node.name
        let needsRelay = plan.method == .relay && isUpgraded && !progress.hasStarted(.detach)
        if needsRelay, report.relay == nil, relay.isEmpty, observation.corosync != .absent {
            relay = [Obstacle(Problem(.relay, "no relay runs on \(node.name): start ringbridge-relay"))]
        }
        // The guard may have stopped corosync, and then only its remedy is safe.
        if !relay.isEmpty, let index = problems.firstIndex(where: { $0.kind == .corosyncStopped }) {
            problems[index] = Problem(.corosyncStopped, "corosync does not run on this node")
        }
        if lockedOut.contains(where: { $0.name == node.name }) {
            let text = "the point of no return has passed, so \(node.name) cannot rejoin before it is upgraded"
            problems = problems.map { [.corosyncStopped, .pacemakerStopped].contains($0.kind) ? Problem($0.kind, text) : $0 }
        }
        // The relays notice that the excused node is silent.
        if excused?.kind == .cluster { relay.removeAll { $0.isOf(problem: .relay) && report.relay != nil } }
        return (problems.map { Obstacle($0) } + relay).map { obstacle in
            var obstacle = obstacle
            obstacle.node = node.name
            return obstacle
        }
    }

    private func connection(of node: Rollout.Node) -> [Obstacle] {
        let state = state(of: node)
        guard state != .online, state != .standby else { return [] }
        return [Obstacle(Problem(.pacemakerNode, "Pacemaker reports \(node.name) as \(state?.rawValue ?? "unknown"): bring it online"))]
    }

    /// Daemons that systemd has not started cannot be stopped and started through it.
    func units() -> [Obstacle] {
        plan.nodes.flatMap { node in
            let needed: [ServiceUnit] = node.kind != .cluster ? [.pacemakerRemote] : [.corosync] + (plan.hasPacemaker ? [.pacemaker] : [])
            return needed.filter { survey[node.name]?[$0].isActive == false }.map {
                Obstacle(.wrongSystem, node: node.name, "\($0.rawValue) is not active: start the cluster stack through systemd")
            }
        }
    }

    /// Why the other nodes cannot spare `node`.
    func margin(without node: Rollout.Node) -> [Obstacle] {
        guard node.kind == .cluster else { return [] }
        let other = plan.clusterNodes.first { $0.name != node.name }
        guard let other else { return [Obstacle(Problem(.noMargin, "\(node.name) is the only node: schedule downtime")).final] }
        guard let observation = survey[other.name]?.observed else { return [silence(of: other)] }
        return observation.problem(without: progress.id(of: node), called: node.name).map { [Obstacle($0, node: node.name)] } ?? []
    }

    /// The files that `node` has while it is in the cluster.
    func files(of node: Rollout.Node) -> [Rollout.File] {
        guard let relay = plan.relay, node.kind == .cluster, progress.upgraded.contains(node.name) else { return oldFiles(of: node) }
        return progress.hasStarted(.retire) ? [relay.final] + relay.files.filter(\.isSecret) : relay.files
    }

    /// The files that `node` has while it is not upgraded.
    func oldFiles(of node: Rollout.Node) -> [Rollout.File] {
        guard plan.method == .relay, node.kind == .cluster, !progress.renumbered.isEmpty else { return node.files }
        return plan.stages[progress.renumbered.count - 1].files + node.files.filter(\.isSecret)
    }

    /// Files that somebody else has changed. The driver would overwrite them, or a restart would pick them up.
    func changedFiles(besides excused: Rollout.Node? = nil) -> [Obstacle] {
        plan.nodes.filter { $0.name != excused?.name }.flatMap { node in
            files(of: node).filter { file in survey[node.name].map { $0.digests[file.path] != file.digest } == true }.map {
                let remedy = "restore it from \($0.name) in the plan's directory, and pause whatever has changed it"
                return Obstacle(.filesChanged, node: node.name, "\($0.path) differs from the plan: \(remedy)").final
            }
        }
    }

    /// Whether a newer Pacemaker is the DC, and so lets no old one join.
    var isPastPointOfNoReturn: Bool {
        guard let dc = witnesses().first?.pacemaker.dc, let now = survey[dc]?.system, let before = progress.originals[dc]?.system else {
            return false
        }
        return now.isNewer(than: before) == true
    }

    /// Whether `node`, which is not upgraded yet, has left a cluster that it can no longer rejoin.
    func isLockedOut(_ node: Rollout.Node) -> Bool { isPastPointOfNoReturn && isOut(node) }

    /// The locked-out nodes that answer, and whose visit is still to come.
    var lockedOut: [Rollout.Node] {
        guard isPastPointOfNoReturn else { return [] }
        return plan.clusterNodes.filter {
            survey[$0.name] != nil && !progress.upgraded.contains($0.name) && progress.visit?.node != $0.name && isOut($0)
        }
    }

    /// Whether the stop of `node` is, or may be, the point of no return.
    func isPointOfNoReturn(_ node: Rollout.Node) -> Bool {
        let others = plan.clusterNodes.filter { $0.name != node.name }
        guard plan.pointOfNoReturn != nil, node.kind == .cluster, others.allSatisfy({ progress.upgraded.contains($0.name) }) else {
            return false
        }
        return others.contains { other in
            guard let now = survey[other.name]?.system, let old = progress.originals[other.name]?.system else { return true }
            return now.isNewer(than: old) ?? true
        }
    }
}

extension ClusterObservation {
    /// Leaves a node out, unless it still has to be fenced.
    fileprivate mutating func forget(_ ids: Set<UInt32>, named name: String) {
        if var state = corosync.value {
            state.members.removeAll { ids.contains($0.id) }
            corosync = .running(state)
        }
        if var state = pacemaker.value {
            state.nodes.removeAll { $0.name == name && $0.state != .unclean }
            pacemaker = .running(state)
        }
    }
}
