import UpgradeModel

/// Packages and the change window.
extension Driver {
    /// The primary's node comes last, and also needs the switchover.
    private static let timeMargin = 1.25

    /// Asks again, all at once, the nodes on which `plan` found nothing to do.
    func skipIdleNodes() throws {
        let nodes = plan.nodes.filter { plan.idleNodes.contains($0.name) && !progress.isDone($0.name) }
        guard progress.visit == nil, !nodes.isEmpty else { return }
        if !plan.isPatchRun, let release = plan.system?.release {
            let survey = surveyCluster().survey
            for node in nodes where survey[node.name]?.system.isRelease(release) == true { try skip(node) }
        }
        guard plan.skipsIdleNodes, site.hooks.contains(.check) else { return }
        let results = site.consult(.check, about: nodes, services: [:], standby: nil, timeout: options.timeout)
        for (node, result) in zip(nodes, results) {
            if case .succeeded(let output) = result, plan.hasNothingToDo(output) {
                try skip(node, warnings: output.warnings)
            }
        }
    }

    func skip(_ node: UpgradePlan.Node, warnings: [String] = []) throws {
        var entry = JournalEntry(time: site.now, step: .skip, state: .done, node: node.name)
        if !warnings.isEmpty { entry.warnings = warnings }
        try record(entry, UpgradeStep.skip.title)
    }

    /// Returns whether the nodes have the packages and sources that they began with; nil if that was never known.
    @discardableResult
    func recordPackages(of names: [String]) throws -> Bool? {
        guard plan.system != nil else { return nil }
        var history: PackageHistory = site.load()
        for answer in site.ask(.readPackages, on: names, for: \.asPackages) {
            history.latest[answer.node] = try? answer.result.get()
            if !progress.changedSystems.contains(answer.node) {
                history.before[answer.node] = history.latest[answer.node]
            }
        }
        try site.store(history)
        guard names.allSatisfy({ history.before[$0] != nil }) else { return nil }
        return names.allSatisfy { history.before[$0] == history.latest[$0] }
    }

    /// Throws a hold if `node` is not expected to be back by the deadline.
    func checkDeadline(before node: UpgradePlan.Node) throws {
        guard let deadline = options.deadline, !isHalfWay(after: 0) else { return }
        let longest = progress.completed.filter { $0.purpose == .upgrade }.map(\.period).map {
            $0.upperBound - $0.lowerBound
        }.max()
        let perNode = options.nodeTime ?? longest.map { $0 * Self.timeMargin } ?? plan.assumedNodeTime
        // The run cannot hold half way, so the next node must fit too.
        let needed = perNode * (isHalfWay(after: 1) ? 2 : 1)
        guard site.now + needed > deadline else { return }
        let summary =
            "\(node.name) was not begun: it is expected to need \(elapsedTime(needed)), "
            + "and \(elapsedTime(deadline - site.now)) remain until the deadline."
        let remedy = "Run `ringbridge upgrade apply` in the next window, or give your own estimate with --node-time."
        throw DriverOutcome.held(.deadline, summary, node: node.name, remedy: remedy)
    }

    /// Whether, after so many more nodes, a partition between the old and the upgraded half would leave no majority.
    func isHalfWay(after count: Int) -> Bool {
        let size = plan.clusterNodes.count
        return plan.method == .relay && size > 2
            && UpgradeOrder.isHalfWay(upgraded: progress.upgraded.count + count, of: size)
    }
}
