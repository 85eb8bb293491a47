import Reporting
import UpgradeModel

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
    package var problems: [DriverFinding]
    var next: String
    /// Nil if no node knows.
    var services: [ServiceStatus]?
    /// Whether the driver has changed the fence delays, and has yet to restore them.
    var changesFenceDelays: Bool?
    var shiftedVotes: ShiftedVotes?
    var missingSafeguards: [MissingSafeguard]?

    /// How many steps the text shows before the current one, and after it.
    private static let shownSteps = (before: 3, after: 5)

    /// `clock` formats seconds since 1970.
    package func text(clock: (Double) -> String) -> String {
        let nodeRows = nodes.map { node in
            let state = node.state + (node.step.map { " (\($0.title(in: method)))" } ?? "")
            return [node.name, state] + [node.release, node.corosync, node.pacemaker].map { $0 ?? "-" }
        }
        // The nodes of a plan that has ended are not asked for their versions.
        let nodeTable = ([["node", "state", "release", "corosync", "Pacemaker"]] + nodeRows).map {
            hasEnded ? Array($0.prefix(2)) : $0
        }
        let blocks = [
            outages.map { "\($0.text.visible)." },
            serviceLines,
            remarks(clock: clock).map(\.visible),
            ["Cluster \(cluster.visible), method \(method.rawValue)"],
            TextTable.lines(nodeTable),
            stepLines(clock: clock),
        ]
        return blocks.filter { !$0.isEmpty }.map { $0.joined(separator: "\n") + "\n" }.joined(separator: "\n")
    }

    private var serviceLines: [String] {
        guard let services, !services.isEmpty else { return [] }
        guard !method.leavesCman else {
            let rows = services.map { [$0.name, $0.manager.rawValue, $0.node ?? "-"] }
            return TextTable.lines([["service", "manager", "runs on"]] + rows)
        }
        let rows = Dictionary(grouping: services, by: \.place).values.map { group in
            (isReplicated: group[0].primaries != nil, cells: [Phrase.shortList(group.map(\.name)), group[0].place])
        }
        let sorted = rows.sorted { $0.isReplicated == $1.isReplicated ? $0.cells[1] < $1.cells[1] : $0.isReplicated }
        return TextTable.lines([["service", "runs on"]] + sorted.map(\.cells))
    }

    /// While a driver runs, a replica that starts or a transition is no problem of the reader's.
    private func remarks(clock: (Double) -> String) -> [String] {
        var lines = problems.filter { !$0.isOf(.outage) }.map { problem in
            let state = problem.isOf(problem: .pacemakerBusy) ? "Pacemaker has actions pending" : problem.passingState
            guard isRunning, let state else { return "Problem: \(problem.sentence)" }
            return "Waiting: \(state)"
        }
        for node in nodes {
            guard let since = node.outSince else { continue }
            lines.append(
                "\(node.name) has been out of the cluster since \(clock(since)) (\(elapsedTime(time - since)))."
            )
        }
        if changesFenceDelays == true {
            lines.append("The fence delays favour the unchanged node until it stops, or the run ends.")
        }
        if let shiftedVotes { lines.append("The votes are shifted: \(shiftedVotes.summary).") }
        return lines + (missingSafeguards ?? []).map(\.sentence) + [next]
    }

    private func stepLines(clock: (Double) -> String) -> [String] {
        let current = steps.firstIndex { $0.state != .done } ?? steps.count
        let shown = max(0, current - Self.shownSteps.before)..<min(steps.count, current + 1 + Self.shownSteps.after)
        let rows = steps[shown].map { step in
            let columns = [step.node ?? "cluster", step.step.title(in: method), step.state.rawValue]
            let isProblem = step.state == .failed && problems.contains { step.reason.map($0.text.contains) == true }
            let details = [step.time.map(clock), isProblem ? nil : step.reason].compactMap(\.self)
            return details.isEmpty ? columns : columns + [details.joined(separator: "  ")]
        }
        let table = TextTable.lines([["node", "step", "state", "details"]] + rows)
        guard shown.count < steps.count else { return table }
        return table + ["\(current) of \(steps.count) steps are done; --json lists them all."]
    }
}

/// A service in `ringbridge upgrade status`.
struct ServiceStatus: Encodable, Sendable {
    enum Manager: String, Encodable, Sendable {
        case rgmanager, pacemaker
        /// In the middle of a handover.
        case neither
    }

    var name: String
    var manager: Manager
    /// Nil unless it was seen running.
    var node: String?
    /// Only for a promotable clone.
    var primaries: [String]?
    var replicas: [String]?

    fileprivate var place: String {
        guard let primaries, let replicas else { return node ?? "no node" }
        let primary = primaries.isEmpty ? "no primary" : "\(Phrase.commaList(primaries)) (primary)"
        return replicas.isEmpty ? primary : "\(primary), \(Phrase.commaList(replicas)) (replica)"
    }
}

extension Driver {
    /// Asks the nodes, unless the plan has ended. `isRunning` says that another process is applying it.
    package func status(isRunning: Bool, current: StepStatus? = nil) throws -> UpgradeStatus {
        let snapshot = progress.hasEnded ? nil : surveyCluster()
        let steps = try stepStatuses(on: snapshot, stored: current, isRunning: isRunning)
        let outages = snapshot == nil ? [] : outageRecord.outages
        var problems = outages.map { DriverFinding(.outage, $0.text) }
        if let snapshot { problems += method.problems(in: snapshot, isRunning: isRunning) }
        if progress.visit != nil || !method.undoesFailures, let failed = steps.first(where: { $0.state == .failed }) {
            let reason = failed.reason.map { " (\($0))" } ?? ""
            let text = "the step \"\(failed.step.title(in: plan.method))\" failed\(reason)"
            problems.append(DriverFinding(.stepFailed, node: failed.node, text))
        }
        let lead = problems.isEmpty ? "Next:" : "Next: fix these problems, then run"
        let command = [
            method.circumstance(in: snapshot), "\(lead) \(nextCommand(on: snapshot, after: current)).",
        ]
        let wayOut = method.adviceForLostNode(among: problems, on: snapshot)?.replacing("\n", with: " ")
        let advice = ((isRunning ? ["A driver is running."] : command) + [wayOut]).compactMap(\.self)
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
            next: progress.ending.map(finalOutcome)?.summary
                ?? options.completingCommands(in: advice.joined(separator: " ")),
            services: snapshot.flatMap(method.services),
            changesFenceDelays: changesFenceDelays ? true : nil,
            shiftedVotes: snapshot.flatMap(method.shiftedVotes),
            missingSafeguards: missingSafeguards
        )
    }

    private var changesFenceDelays: Bool {
        let last = plan.clusterNodes.last?.name
        let hasStopped = progress.history.contains { $0.step == .stop && $0.node == last || $0.step == .takeOver }
        return !plan.fenceDelays.isEmpty && progress.hasStarted(.prepare) && !hasStopped && !progress.hasDone(.restore)
    }

    private func status(of node: UpgradePlan.Node, system: NodeReport.System?) -> UpgradeStatus.Node {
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

    /// The journal lacks a rollback whose first gate has not opened.
    private func isRefusedRollback(_ current: StepStatus) -> Bool {
        if current.isRollback == true, current.state == .failed { return true }
        if current.step == .handBack { return progress.cman.handover == nil }
        guard current.step == .begin, let node = current.node, current.state == .failed else { return false }
        return progress.visit?.node == node || progress.upgraded.contains(node) && !progress.hasStarted(.detach)
    }

    private func nextCommand(on snapshot: ClusterSnapshot?, after current: StepStatus?) -> String {
        let isWaiting = current?.state == .waiting && current?.step.hook != nil
        guard !progress.isBeingAbandoned, current.map(isRefusedRollback) != true else {
            return "`ringbridge upgrade rollback`"
        }
        if let command = snapshot.flatMap(method.commandAfterHarm) { return command }
        guard let phase = method.nextPhase, !progress.hasStarted(.detach) else { return "`ringbridge upgrade finish`" }
        guard case .visit(let node, let purpose) = phase else {
            return "`ringbridge upgrade apply`, for \(method.nextTask)"
        }
        let command = "ringbridge upgrade \(purpose == .rollback ? "rollback" : "apply")"
        if isWaiting { return "`\(command) --system-done`, once \(node.name) has its system" }
        let isLast = purpose == .upgrade && method.needsConsent(toStop: node, on: snapshot)
        return "`\(command)\(isLast ? " --past-point-of-no-return" : "")`, for \(node.name)"
    }
}
