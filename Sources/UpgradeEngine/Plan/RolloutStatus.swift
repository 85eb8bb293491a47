import Reporting

/// What `ringbridge upgrade status` reports.
package struct RolloutStatus: Encodable, Sendable {
    package struct Node: Encodable, Sendable {
        var name: String
        /// `old`, `upgraded`, or the purpose of the visit that is under way.
        var state: String
        /// The latest step of that visit.
        var step: UpgradeStep?
        var release: String?
        var corosync: String?
        var pacemaker: String?
    }

    var cluster: String
    var method: Rollout.Method
    var isRunning: Bool
    var hasEnded: Bool
    var nodes: [Node]
    package var problems: [Obstacle]
    var next: String

    package var text: String {
        let rows = nodes.map {
            [$0.name, $0.state + ($0.step.map { " (\($0.rawValue))" } ?? ""), $0.release ?? "-", $0.corosync ?? "-", $0.pacemaker ?? "-"]
        }
        let table = TextTable.lines([["node", "state", "release", "corosync", "Pacemaker"]] + rows)
        let lines = ["Cluster \(cluster.visible), method \(method.rawValue)", ""] + table + [""]
        return (lines + problems.map { "Problem: \($0.sentence.visible)" } + [next.visible, ""]).joined(separator: "\n")
    }
}

extension Driver {
    /// Asks the nodes, unless the plan has ended. `isRunning` says that another process is applying it.
    package func status(isRunning: Bool) -> RolloutStatus {
        let gates = progress.hasEnded ? nil : look()
        // Until `apply` has begun, the nodes must stay as `plan` has left them.
        if !isRunning, !progress.hasStarted(.prepare) { _ = site.ask(requests(.release, to: plan.nodes)) }
        let away = progress.visit.flatMap { plan[$0.node] }
        let nodes = plan.nodes.map { node in
            let (system, visit) = (gates?.survey[node.name]?.system, node.name == away?.name ? progress.visit : nil)
            let isReloaded = plan.method == .reload && progress.verifiedStage == plan.stages.count - 1
            return RolloutStatus.Node(
                name: node.name,
                state: visit?.purpose.rawValue ?? (progress.upgraded.contains(node.name) || isReloaded ? "upgraded" : "old"),
                step: visit?.entries.last { $0.step != .remember }?.step,
                release: system?.release,
                corosync: system?.corosync,
                pacemaker: system?.pacemaker
            )
        }
        let lockedOut = next.flatMap { $0.purpose == .upgrade && gates?.isLockedOut($0.node) == true ? $0.node : nil }
        let problems = gates?.health(excusing: away ?? lockedOut) ?? []
        let warning = lockedOut.map { "The point of no return has passed, so \($0.name) cannot rejoin before it is upgraded. " } ?? ""
        let advice =
            "\(away == nil ? warning : "")\(nextStep(gates, lead: problems.isEmpty ? "Next:" : "Next: fix these problems, then run"))"
        return RolloutStatus(
            cluster: plan.cluster,
            method: plan.method,
            isRunning: isRunning,
            hasEnded: progress.hasEnded,
            nodes: nodes,
            problems: problems,
            next: ending?.summary ?? (isRunning ? "A driver is running." : advice)
        )
    }

    private func nextStep(_ gates: Gates?, lead: String) -> String {
        guard plan.method != .reload else {
            return "\(progress.verifiedStage) of \(plan.stages.count - 1) steps are done. \(lead) `ringbridge upgrade apply`."
        }
        guard let (node, purpose) = next, !progress.hasStarted(.detach) else { return "\(lead) `ringbridge upgrade finish`." }
        if purpose == .rollback { return "\(lead) `ringbridge upgrade rollback`, for \(node.name)." }
        let isLast = progress.visit == nil && gates?.isPointOfNoReturn(node) == true
        return "\(lead) `ringbridge upgrade apply\(isLast ? " --no-way-back" : "")`, for \(node.name)."
    }
}
