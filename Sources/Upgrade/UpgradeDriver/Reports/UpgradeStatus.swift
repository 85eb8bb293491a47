import Reporting

/// The output of `ringbridge upgrade status`.
package struct UpgradeStatus: Encodable, Sendable {
    package struct Node: Encodable, Sendable {
        var name: String
        /// `old`, `upgraded`, or the purpose of the visit that is under way.
        var state: String
        /// The latest step of that visit.
        var step: UpgradeStep?
        /// When the driver stopped it, if it has not rejoined yet.
        var outSince: Double?
        var release: String?
        var corosync: String?
        var pacemaker: String?
    }

    var cluster: String
    var method: UpgradePlan.Method
    var time: Double
    var isRunning: Bool
    var hasEnded: Bool
    var nodes: [Node]
    package var steps: [StepStatus]
    /// They are among the problems too.
    var outages: [Outage]
    package var problems: [Obstacle]
    var next: String
    /// Only in a migration.
    var services: [ServiceStatus]?

    /// `clock` formats seconds since 1970.
    package func text(clock: (Double) -> String) -> String {
        let stepRows = steps.map { step in
            let columns = [step.node ?? "cluster", step.step.rawValue, step.state.rawValue]
            let isProblem = step.state == .failed && problems.contains { step.reason.map($0.text.contains) == true }
            let details = [step.time.map(clock), isProblem ? nil : step.reason].compactMap(\.self)
            return details.isEmpty ? columns : columns + [details.joined(separator: "  ")]
        }
        let nodeRows = nodes.map { node in
            let state = node.state + (node.step.map { " (\($0.rawValue))" } ?? "")
            return [node.name, state] + [node.release, node.corosync, node.pacemaker].map { $0 ?? "-" }
        }
        var lines = outages.isEmpty ? [] : outages.map { "\($0.text.visible)." } + [""]
        lines += ["Cluster \(cluster.visible), method \(method.rawValue)", ""]
        lines += TextTable.lines([["node", "step", "state", "details"]] + stepRows) + [""]
        lines += TextTable.lines([["node", "state", "release", "corosync", "Pacemaker"]] + nodeRows) + [""]
        if let rows = services?.map({ [$0.name, $0.manager.rawValue, $0.node ?? "-"] }), !rows.isEmpty {
            lines += TextTable.lines([["service", "manager", "runs on"]] + rows) + [""]
        }
        for node in nodes {
            guard let since = node.outSince else { continue }
            let duration = elapsedTime(time - since)
            lines.append("\(node.name.visible) has been out of the cluster since \(clock(since)) (\(duration)).")
        }
        lines += problems.map { "Problem: \($0.sentence.visible)" }
        return (lines + [next.visible, ""]).joined(separator: "\n")
    }
}

extension Driver {
    /// Asks the nodes, unless the plan has ended. `isRunning` says that another process is applying it.
    package func status(isRunning: Bool, current: StepStatus? = nil) throws -> UpgradeStatus {
        if let migration { return try status(of: migration, isRunning: isRunning, current: current) }
        let snapshot = progress.hasEnded ? nil : surveyCluster()
        let steps = try stepStatuses(on: snapshot, stored: current, isRunning: isRunning)
        let away = procedure.currentVisit?.node
        let lockedOut = procedure.nextVisit.flatMap { snapshot?.isLockedOut($0.node) == true ? $0.node : nil }
        let isBack = progress.visit?.hasDone(.online) == true
        var problems = snapshot?.health(excusing: isBack ? nil : away ?? lockedOut) ?? []
        if let snapshot, problems.isEmpty, plan.hasPacemaker, plan.method != .reload {
            let checks = [Check.replication, .replicas].filter { !options.accepted.contains($0) }
            let gate =
                away.map { procedure.visit($0, .upgrade).gate(.leave, checks) }
                ?? GateDefinition(name: .next, checks: checks, subject: .cluster)
            problems = GateEvaluation(gate, on: snapshot, site: site, options: options).obstacles(to: checks)
        }
        if away != nil, let failed = steps.first(where: { $0.state == .failed }) {
            let reason = failed.reason.map { " (\($0))" } ?? ""
            problems.append(
                Obstacle(.stepFailed, node: failed.node, "the step \(failed.step.rawValue) failed\(reason)")
            )
        }
        for name in progress.withdrawn.sorted() where snapshot != nil {
            problems.append(Obstacle(.stepFailed, node: name, "is in standby, because a service has failed there"))
        }
        let outages = snapshot == nil ? [] : outageRecord.outages
        problems.insert(contentsOf: outages.map { Obstacle(.outage, $0.text) }, at: 0)
        if let snapshot, !isRunning { problems += leftoverBans(on: snapshot) }
        let lead = problems.isEmpty ? "Next:" : "Next: fix these problems, then run"
        var advice = nextCommand(
            on: snapshot,
            lead: lead,
            isWaiting: current?.state == .waiting && current?.step.hook != nil
        )
        if away == nil, let name = lockedOut?.name {
            advice = "The point of no return has passed, so \(name) cannot rejoin before it is upgraded. \(advice)"
        }
        if isRunning { advice = "A driver is running." }
        if let wayOut = snapshot?.lostPeerAdvice { advice += " \(wayOut)" }
        return UpgradeStatus(
            cluster: plan.cluster,
            method: plan.method,
            time: site.now,
            isRunning: isRunning,
            hasEnded: progress.hasEnded,
            nodes: plan.nodes.map { status(of: $0, system: snapshot?.survey[$0.name]?.system) },
            steps: steps,
            outages: outages,
            problems: problems,
            next: progress.ending.map(finalOutcome)?.summary ?? options.completingCommands(in: advice)
        )
    }

    /// The constraints of the journal, unless the CIB shows that they are gone.
    private func leftoverBans(on snapshot: ClusterSnapshot) -> [Obstacle] {
        progress.constraints.compactMap { setting in
            let found = try? site.ask(.readSetting(setting), on: snapshot.cibNode(besides: nil), for: \.asSetting)
            guard found == nil || found?.value != nil, let id = setting.constraintID else { return nil }
            let state = found == nil ? "may still be" : "is still"
            let end = found?.value.flatMap { $0.hasPrefix(CIBChange.expiryPrefix) ? " \($0)" : nil } ?? ""
            return Obstacle(
                .ban,
                "the constraint \(id) \(state) in the CIB, and can prevent a failover\(end): resume the run"
            )
        }
    }

    func status(of node: UpgradePlan.Node, system: NodeReport.System?) -> UpgradeStatus.Node {
        let visit = progress.visit?.node == node.name ? progress.visit : nil
        let isReloaded = plan.method == .reload && progress.verifiedStage == plan.stages.count - 1
        let isUpgraded = progress.isDone(node.name) || isReloaded
        return UpgradeStatus.Node(
            name: node.name,
            state: visit?.purpose.rawValue ?? (isUpgraded ? "upgraded" : "old"),
            step: visit?.entries.last { $0.step != .remember }?.step,
            outSince: visit?.absentSince,
            release: system?.release,
            corosync: system?.corosync,
            pacemaker: system?.pacemaker
        )
    }

    private func nextCommand(on snapshot: ClusterSnapshot?, lead: String, isWaiting: Bool) -> String {
        guard plan.method != .reload else {
            let done = "\(progress.verifiedStage) of \(plan.stages.count - 1) steps are done."
            return "\(done) \(lead) `ringbridge upgrade apply`."
        }
        guard let visit = procedure.nextVisit, !progress.hasStarted(.detach) else {
            return "\(lead) `ringbridge upgrade finish`."
        }
        var command = visit.purpose == .rollback ? "rollback" : "apply"
        if isWaiting {
            return "\(lead) `ringbridge upgrade \(command) --system-done`, once \(visit.node.name) has its system."
        }
        let isLast = visit.mayPassPointOfNoReturn && snapshot?.isLastOldNode(visit.node) == true
        if isLast, progress.visit?.hasDone(.stop) != true { command += " --past-point-of-no-return" }
        return "\(lead) `ringbridge upgrade \(command)`, for \(visit.node.name)."
    }
}
