import CmanTools
import UpgradeModel

/// Decides at run time whether an action of a move from cman applies.
enum CmanCondition: Sendable, Equatable {
    // These five are about rgmanager.
    case runs(String, on: String)
    case isEnabled(String)
    case isStopped(String)
    case hasFailed(String)
    /// It is enabled, and no node could start it.
    case hasNotStarted(String)
    case expectsMore(than: Int)
    case agentAnswers(String)
    case isInCman(String, Bool)
    case hasActiveBridge(String)
    case awaitsFence(UpgradePlan.Node, by: String)
    case pacemakerHasFailures

    var text: String {
        switch self {
        case .runs(let service, let node): "\(service) runs on \(node)"
        case .isEnabled(let service): "\(service) is enabled"
        case .isStopped(let service): "\(service) is stopped"
        case .hasFailed(let service): "\(service) has failed"
        case .hasNotStarted(let service): "no node has started \(service)"
        case .expectsMore: "cman still expects the node's votes"
        case .agentAnswers(let node): "\(node) answers"
        case .isInCman(let node, let isIn): "cman \(isIn ? "still runs" : "has stopped") on \(node)"
        case .hasActiveBridge(let node): "\(node) has the active bridge"
        case .awaitsFence(let node, _): "its bridge waits to fence \(node.name)"
        case .pacemakerHasFailures: "an action has failed"
        }
    }
}

/// One survey of both sides.
struct CmanSnapshot {
    let state: CmanState
    let cluster: ClusterSnapshot

    init(_ cluster: ClusterSnapshot, _ cman: CmanPlan) {
        state = CmanState(plan: cluster.plan, cman: cman, progress: cluster.progress)
        self.cluster = cluster
    }

    var survey: ClusterSurvey { cluster.survey }

    /// rgmanager's view, which all quorate members share.
    var rgmanager: [String: CmanReport.Service] { rgmanagerList ?? [:] }

    /// Nil if no quorate member has given one.
    var rgmanagerList: [String: CmanReport.Service]? {
        let reports = state.plan.order.reversed().lazy.compactMap { [survey] in survey.cman[$0] }
        return reports.first { $0.membership?.isQuorate == true && $0.services != nil }?.services
    }

    var activeBridges: [String: BridgeReport] { survey.bridges.filter(\.value.isActive) }

    var isUnbridged: Bool { state.plan.method == .bridge && activeBridges.isEmpty }

    func holds(_ condition: CmanCondition) -> Bool {
        switch condition {
        case .runs(let service, let node): oldOwner(of: service) == node
        case .isEnabled(let service): rgmanager[service].map { $0.state != .disabled } == true
        case .isStopped(let service): [.stopped, .disabled, .failed].contains(rgmanager[service]?.state)
        case .hasFailed(let service): rgmanager[service]?.state == .failed
        case .hasNotStarted(let service): rgmanager[service]?.state == .stopped
        case .expectsMore(let votes): !excessQuorum(over: votes).isEmpty
        case .agentAnswers(let node): survey[node] != nil
        case .isInCman(let node, let isIn): (survey.cman[node]?.membership?.members[node] != nil) == isIn
        case .hasActiveBridge(let node): activeBridges[node] != nil
        case .awaitsFence(let node, let host): activeBridges[host]?.unfenced.contains(node.id) == true
        case .pacemakerHasFailures: cluster.nodesWithDC().first?.pacemaker.failures.isEmpty == false
        }
    }

    /// rgmanager lists a lost node as the owner until that has been fenced.
    func oldOwner(of service: String) -> String? {
        guard let found = rgmanager[service], found.state == .started, let owner = found.owner else { return nil }
        return survey.cman.values.contains { $0.membership?.members[owner] != nil } ? owner : nil
    }

    /// By service, the node on which all of its resources run.
    var owners: [String: String] {
        let unclean = cluster.uncleanNodes
        let running = (cluster.instances ?? []).filter { $0.isRunning && !unclean.contains($0.node) }
        let nodes = Dictionary(running.map { ($0.resource, $0.node) }) { first, _ in first }
        var owners: [String: String] = [:]
        for service in state.cman.services {
            let found = service.resources.compactMap { nodes[$0] }
            owners[service.name] = found.count == service.resources.count ? found.first : oldOwner(of: service.name)
        }
        return owners
    }

    /// The silence of each of `nodes`, or a step that still runs there, or else what `examine` finds.
    func findings(on nodes: [UpgradePlan.Node], _ examine: (CmanReport) -> [DriverFinding] = { _ in [] })
        -> [DriverFinding]
    {
        nodes.flatMap { node -> [DriverFinding] in
            guard let report = survey.cman[node.name] else { return [cluster.silence(of: node)] }
            return (report.isBusy ? [.earlierStep] : examine(report)).map { $0.on(node.name) }
        }
    }

    /// The administrator may have started or disabled a service since `plan`.
    func enabledServices(of handover: Int) -> [String] {
        let enabled = state.enabledServices
        return state.services(of: [handover]).filter { service in
            // The driver itself has disabled a service whose last node has left.
            let isDisabled =
                rgmanager[service.name]?.state == .disabled && state.hasOldNode(service)
                && state.journal.cancelledReturn != handover
            return oldOwner(of: service.name) != nil || enabled.contains(service.name) && !isDisabled
        }.map(\.name)
    }

    /// Adds what the journal must keep because it cannot be observed later.
    func addObservations(to entry: inout JournalEntry) {
        if [.prepare, .begin, .validate, .handBack].contains(entry.step) {
            let versions = state.oldNodes.compactMap { survey.cman[$0.name]?.file?.version }
            entry.configVersion = max(versions.max() ?? 0, state.revision.version)
        }
        if entry.step == .validate, let index = entry.stage { entry.services = enabledServices(of: index) }
        guard let node = entry.node else { return }
        if entry.step == .begin, let bootID = survey.cman[node]?.bootID ?? survey[node]?.system.bootID {
            entry.system = NodeReport.System()
            entry.system?.bootID = bootID
        }
        guard entry.step == .stage, let addresses = survey[node]?.addresses, let own = state.cman.nodes[node],
            let old = own.oldAddress, let new = own.newAddress
        else { return }
        var changes: [String] = []
        if addresses.contains(old.host) || !addresses.contains(new.host) {
            changes.append("replace \(old.text) with \(new.text)")
        }
        if let second = own.secondAddress, !addresses.contains(second.host) { changes.append("add \(second.text)") }
        guard !changes.isEmpty else { return }
        entry.warnings = changes.map { "Before \(node) reboots, \($0) in its network configuration." }
    }
}

extension ClusterSnapshot {
    var cman: CmanSnapshot? { plan.cman.map { CmanSnapshot(self, $0) } }
}

extension UpgradeSite {
    /// Asks each node in the way that its system permits. With `onlyOld`, no time is spent on the upgraded nodes.
    func survey(_ state: CmanState, withVisited: Bool = true, onlyOld: Bool = false) -> ClusterSurvey {
        var survey = ClusterSurvey()
        survey.oldNodes = Set(state.plan.order).subtracting(state.progress.changedSystems).union(
            state.journal.fencedNodes
        )
        survey.asksOnlyOldNodes = onlyOld
        func collect<Value>(_ query: NodeQuery, _ names: [String], _ value: (AgentReply) -> Value?) -> [String: Value] {
            var values: [String: Value] = [:]
            for answer in ask(query, on: names, for: value) {
                switch answer.result {
                case .success(let found): values[answer.node] = found
                case .failure(let finding): survey.failures[answer.node] = finding
                }
            }
            return values
        }
        // It may be off, and the wait for it must not age the other reports.
        let visited = withVisited ? [state.visited].compactMap(\.self) : []
        let own = collect(.observeCman, visited.map(\.name), \.asCman)
        survey.time = now
        let others = collect(.observeCman, state.oldNodes.map(\.name), \.asCman)
        survey.cman = own.merging(others) { first, _ in first }
        guard !onlyOld else { return survey }
        let mayBeNew = visited.filter {
            state.progress.changedSystems.contains($0.name) && own[$0.name]?.hasSystemd == true
                && state.progress.visit?.hasStarted(.restoreSystem) == false
        }
        let nodes = state.newNodes + mayBeNew
        let query = NodeQuery.observe(paths: [UpgradePlan.configurationPath], links: false)
        let reports = collect(query, nodes.map(\.name), \.asReport)
        survey.reports = reports
        let hosts = nodes.compactMap(state.bridgeHost).map(\.name).filter { survey.failures[$0] == nil }
        for answer in ask(.readBridge, on: hosts, for: \.asBridge) {
            switch answer.result {
            case .success(let report): survey.bridges[answer.node] = report
            case .failure(let finding): survey.silentBridges[answer.node] = finding
            }
        }
        return survey
    }
}
