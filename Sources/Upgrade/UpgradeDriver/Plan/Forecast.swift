import Applications
import Reporting
import UpgradeModel

/// The moves that crm_simulate predicts for every departure and return, each starting from the result of the one
/// before.
package struct Forecast: Sendable {
    package struct Phase: Codable, Sendable {
        package enum Kind: String, Codable, Sendable {
            case departure, `return`, failback
        }

        package var node: String?
        package var phase: Kind
        package var moves: [Move] = []

        package var title: String { node.map { "\($0) \(phase == .departure ? "leaves" : "returns")" } ?? "failback" }
    }

    package private(set) var phases: [Phase] = []
    /// The changes to the CIB before each simulated transition.
    package private(set) var script: [[PlannedChange]] = []
    package private(set) var findings: [Finding] = []
    /// The resources that run now, and would not at the end.
    private(set) var leftStopped: [String] = []

    private let plan: UpgradePlan
    private var instances: [ResourceInstance]

    /// `skipped` are the nodes that have nothing to install.
    package init(of plan: UpgradePlan, in survey: ClusterSurvey, skipped: Set<String> = []) {
        let snapshot = plan.snapshot(of: survey)
        self.plan = plan
        instances = snapshot.instances ?? []
        let visited = plan.nodes.filter { !skipped.contains($0.name) && $0.onlyVotes != true }
        for node in plan.nodes where node.newID != nil { addVisit(of: node, waiting: [], snapshot) }
        for (index, node) in visited.enumerated() {
            addVisit(of: node, waiting: visited[index...].map(\.name), snapshot)
        }
        guard plan.homes != nil, !visited.isEmpty else { return }
        let bans = plan.replicated.flatMap(plan.failbackBans)
        let preferences = plan.failbackPreferences.map { PlannedChange($0.change) }
        for changes in [bans, Self.removal(of: bans) + preferences, Self.removal(of: preferences)] {
            script.append(changes)
            phases.append(Phase(phase: .failback))
        }
    }

    /// `results` has, for each entry of `script`, the operations of each transition until the cluster was at rest.
    package mutating func evaluate(_ results: [[[ResourceOperation]]]) {
        let initial = instances.filter(\.isRunning)
        for (index, transitions) in zip(phases.indices, results) {
            let before = instances
            let node = phases[index].node.flatMap { plan[$0] }
            for operations in transitions { instances.apply(operations, like: initial + before) }
            let moves = Move.list(Array(transitions.joined()), of: before + instances, visiting: node?.name)
            phases[index].moves = withCandidates(moves, at: index)
            if let node, phases[index].phase == .departure { checkTakeover(from: node, before: before) }
        }
        let failback = phases.filter { $0.phase == .failback }.flatMap(\.moves)
        phases.removeAll { $0.phase == .failback }
        if !failback.isEmpty { phases.append(Phase(phase: .failback, moves: failback)) }
        checkInterruptions()
        leftStopped = initial.missing(from: instances).resources
        if !leftStopped.isEmpty, !findings.contains(where: { $0.severity == .critical }) {
            let summary = "\(Phrase.commaList(leftStopped)) would still be stopped at the end"
            let remedy = plan.homes == nil ? "pass --failback, or check the constraints" : "check the constraints"
            findings.append(.warn(summary, remedy: remedy, about: "forecast"))
        }
        guard findings.isEmpty else { return }
        findings = [.ok("crm_simulate finds a node for every resource at every step", about: "forecast")]
    }

    var lines: [String] {
        let rows = phases.flatMap { phase in
            phase.moves.enumerated().map { [$0 == 0 ? "  \(phase.title)" : "", $1.text] }
        }
        return (rows.isEmpty ? ["No service moves."] : ["Services:"] + TextTable.lines(rows)) + [""]
    }

    private mutating func addVisit(of node: UpgradePlan.Node, waiting: [String], _ snapshot: ClusterSnapshot) {
        // An eviction and the standby after it have the same result as the standby alone.
        let bans = plan.switchable(on: node).flatMap { service in
            plan.steering(of: service, from: node.name, waiting: waiting).map {
                PlannedChange($0, ifPrimaryOf: service.resource, isOn: node.name)
            }
        }
        let standby = CIBSetting.standby(node: node.name)
        let online = snapshot.state(of: node) == .standby ? [] : [PlannedChange(CIBChange(standby, "off"))]
        script += [bans + [PlannedChange(CIBChange(standby, "on"))], Self.removal(of: bans) + online]
        phases += [Phase(node: node.name, phase: .departure), Phase(node: node.name, phase: .return)]
    }

    private static func removal(of changes: [PlannedChange]) -> [PlannedChange] {
        changes.map { PlannedChange(CIBChange($0.change.setting, nil)) }
    }

    /// Among several replicas, the agent elects the one that is furthest ahead at that moment.
    private func withCandidates(_ moves: [Move], at index: Int) -> [Move] {
        var result = moves
        for switchover in moves where switchover.kind == .switchover && phases[index].phase == .departure {
            guard let service = plan.replicated.first(where: { $0.resource == switchover.resource }) else { continue }
            let candidates = service.nodes.filter { node in
                let ban = CIBSetting.location(resource: service.topLevel, node: node, role: plan.promotedRoleName)
                return node != switchover.from && !script[index].contains { $0.change.setting == ban }
            }
            for position in result.indices where candidates.count > 1 && result[position].to == switchover.to {
                if result[position].from == switchover.from { result[position].candidates = candidates }
            }
        }
        return result
    }

    private mutating func checkTakeover(from node: UpgradePlan.Node, before: [ResourceInstance]) {
        guard !plan.accepted.contains(.takeover) else { return }
        let required = before.filter { $0.isRunning && !plan.expendable.contains($0.resource) }
        let down = node.stranded(required, now: instances)
        guard !down.isEmpty else { return }
        let summary = "no other node would take over \(Phrase.commaList(down)) from \(node.name)"
        findings.append(.fail(summary, remedy: before.remedy(forStranded: down), about: "forecast"))
    }

    private mutating func checkInterruptions() {
        let moves = phases.filter { $0.phase != .failback }.flatMap(\.moves)
        for service in plan.replicated {
            let count = moves.count { $0.resource == service.resource && [.switchover, .move].contains($0.kind) }
            guard count > 1 else { continue }
            let remedy = "upgrade its primary's node last, and let its stickiness outweigh any preference for a node"
            findings.append(
                .warn("\(service.resource) switches over \(count) times", remedy: remedy, about: "forecast")
            )
        }
        let restarted = Set(moves.filter { $0.kind == .restart }.map(\.resource)).sorted()
        guard !restarted.isEmpty else { return }
        let summary = "resources restart on nodes that stay in service: \(Phrase.commaList(restarted))"
        findings.append(.warn(summary, remedy: "check their ordering constraints and interleave", about: "forecast"))
    }
}
