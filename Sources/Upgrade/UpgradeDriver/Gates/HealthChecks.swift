import Reporting
import UpgradeModel

/// The checks of the whole cluster.
extension ClusterSnapshot {
    /// The cluster's problems, apart from the state of `excused`. If that is locked out, so may others be, and none of
    /// them can return before its visit.
    func health(excusing excused: UpgradePlan.Node? = nil, toleratingFailures: Bool = false) -> [DriverFinding] {
        let excused = excused.map { [$0] + (isLockedOut($0) ? lockedOut : []) } ?? []
        var findings: [DriverFinding] = []
        for node in plan.nodes where !excused.contains(where: { $0.name == node.name }) {
            guard let report = survey[node.name] else {
                findings.append(silence(of: node))
                continue
            }
            findings += activity(on: node)
            findings += node.kind == .cluster ? faults(of: node, report, excusing: excused) : connection(of: node)
        }
        if toleratingFailures { findings.removeAll { $0.isOf(problem: .pacemakerFailure) } }
        // A reload moves no resource, and maintenance-mode protects a node that misses a change of key.
        if plan.method == .reload { findings.removeAll { $0.isOf(problem: .maintenance) } }
        // All nodes see most problems, and one of them is enough.
        var seen: Set<String> = []
        return findings.filter {
            $0.isOf(.unreachable) || $0.isOf(problem: .corosyncStopped) || seen.insert($0.text).inserted
        }
    }

    private func faults(of node: UpgradePlan.Node, _ report: NodeReport, excusing excused: [UpgradePlan.Node])
        -> [DriverFinding]
    {
        let expected = plan.clusterNodes.filter { !excused.map(\.name).contains($0.name) }
        var observation = report.observed
        for absent in excused { observation.forget(Set([absent.id, progress.id(of: absent)]), named: absent.name) }
        for voter in plan.clusterNodes where voter.onlyVotes == true {
            observation.excuseFromPacemaker(progress.id(of: voter), named: voter.name)
        }
        // The plan knows who belongs to the ring, also without a nodelist.
        var problems = Assessment.faults(observation).filter { $0.kind != .nodeMissing }
        if let members = observation.corosync.value?.members.map(\.id) {
            let missing = expected.filter { !members.contains(progress.id(of: $0)) }.map(\.name)
            if !missing.isEmpty {
                problems.insert(Problem(.nodeMissing, "not in the ring: \(Phrase.commaList(missing))"), at: 0)
            }
            if let unplanned = members.first(where: { id in !expected.contains { progress.id(of: $0) == id } }) {
                problems.append(
                    Problem(
                        .unknown,
                        "node id \(unplanned) is in the ring, but not in the plan: plan the upgrade again"
                    )
                )
            }
            if plan.isManaged(node), observation.pacemaker == .absent {
                problems.append(Problem(.pacemakerStopped, "Pacemaker does not run on \(node.name): start it"))
            }
        }
        var relay = report.relayProblems
        let isUpgraded = progress.upgraded.contains(node.name) && progress.visit?.node != node.name
        let needsRelay = plan.method == .relay && isUpgraded && !progress.hasStarted(.detach)
        if needsRelay, report.relay == nil, relay.isEmpty, observation.corosync != .absent {
            relay = [DriverFinding(Problem(.relay, "no relay runs on \(node.name): start ringbridge-relay"))]
        }
        // The guard may have stopped corosync, and then only its remedy is safe.
        if !relay.isEmpty, let index = problems.firstIndex(where: { $0.kind == .corosyncStopped }) {
            problems[index] = Problem(.corosyncStopped, "corosync does not run on this node")
        }
        if lockedOut.contains(where: { $0.name == node.name }) {
            let text = "the point of no return has passed, so \(node.name) cannot rejoin before it is upgraded"
            problems = problems.map {
                [.corosyncStopped, .pacemakerStopped].contains($0.kind) ? Problem($0.kind, text) : $0
            }
        }
        // The relays notice that the excused node is silent.
        if excused.first?.kind == .cluster { relay.removeAll { $0.isOf(problem: .relay) && report.relay != nil } }
        return (problems.map { DriverFinding($0) } + relay).map { $0.on(node.name) }
    }

    private func connection(of node: UpgradePlan.Node) -> [DriverFinding] {
        let state = state(of: node)
        guard state != .online, state != .standby else { return [] }
        return [
            DriverFinding(
                Problem(
                    .pacemakerNode,
                    "Pacemaker reports \(node.name) as \(state?.rawValue ?? "unknown"): bring it online"
                )
            )
        ]
    }

    /// Daemons that systemd has not started cannot be stopped and started through it.
    func units() -> [DriverFinding] {
        plan.nodes.flatMap { node in
            let needed: [ServiceUnit] =
                node.kind != .cluster ? [.pacemakerRemote] : [.corosync] + (plan.isManaged(node) ? [.pacemaker] : [])
            return needed.filter { survey[node.name]?[$0].isActive == false }.map {
                DriverFinding(
                    .wrongSystem,
                    node: node.name,
                    "\($0.rawValue) is not active: start the cluster stack through systemd"
                )
            }
        }
    }

    /// Why the other nodes cannot spare `node`.
    func margin(without node: UpgradePlan.Node) -> [DriverFinding] {
        guard node.kind == .cluster else { return [] }
        let other = plan.clusterNodes.first { $0.name != node.name }
        guard let other else {
            return [DriverFinding(Problem(.noMargin, "\(node.name) is the only node: schedule downtime")).final]
        }
        guard let observation = survey[other.name]?.observed else { return [silence(of: other)] }
        return observation.problem(without: progress.id(of: node), called: node.name).map {
            [DriverFinding($0, node: node.name)]
        } ?? []
    }

    /// Files that were changed outside the plan. The driver would overwrite them, or a restart would pick them up.
    func changedFiles(besides excused: UpgradePlan.Node?) -> [DriverFinding] {
        findings(on: plan.nodes.filter { $0.name != excused?.name }) { node, report in
            progress.files(of: node, in: plan).filter { report.digests[$0.path] != $0.digest }.map {
                let remedy = "restore it from \($0.name) in the plan's directory, and pause whatever has changed it"
                return DriverFinding(.filesChanged, "\($0.path) differs from the plan: \(remedy)").final
            }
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
        forgetInPacemaker(name)
    }

    fileprivate mutating func excuseFromPacemaker(_ id: UInt32, named name: String) {
        if var state = corosync.value, state.pacemakerNodes?.isEmpty == false {
            state.pacemakerNodes?.append(id)
            corosync = .running(state)
        }
        forgetInPacemaker(name)
    }

    private mutating func forgetInPacemaker(_ name: String) {
        if var state = pacemaker.value {
            state.nodes.removeAll { $0.name == name && $0.state != .unclean }
            pacemaker = .running(state)
        }
    }
}
