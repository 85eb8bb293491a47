import Applications
import Reporting
import UpgradeModel

extension UpgradePlan {
    /// Derives the cluster nodes and their order from the answers of one node's daemons. `destination` returns a node's
    /// ssh destination.
    package mutating func arrange(by observation: ClusterObservation, destination: (String) -> String) {
        guard let corosync = observation.corosync.value else { return }
        cluster = corosync.cluster ?? ""
        hasPacemaker = observation.pacemaker != .absent
        let partition = corosync.partition
        var waiting = corosync.nodes
        nodes = []
        while let next = UpgradeOrder.next(of: waiting, canSpare: { partition?.stopping($0.id).isSafe != false })
            ?? waiting.last
        {
            let name = observation.pacemaker.value?.nodes.first { $0.id == next.id }?.name ?? next.name
            var node = Node(name: name, destination: destination(name))
            node.id = next.id
            nodes.append(node)
            waiting.removeAll { $0.id == next.id }
        }
    }

    /// A node on which Pacemaker is only stopped is a fault instead.
    package mutating func noteVoters(in survey: ClusterSurvey) {
        for (index, node) in nodes.enumerated() where hasPacemaker && node.kind == .cluster {
            guard let report = survey[node.name], report.observed.pacemaker == .absent else { continue }
            if !report[.pacemaker].isInstalled { nodes[index].onlyVotes = true }
        }
    }

    /// Leaves out the nodes that an earlier plan or the administrator has upgraded, unless all have the release.
    package mutating func noteUpgradedNodes(in survey: ClusterSurvey) {
        guard method == .rolling, !isPatchRun, let release = system?.release else { return }
        let upgraded = order.filter { survey[$0]?.system.isRelease(release) == true }
        if !upgraded.isEmpty, upgraded.count < nodes.count { idleNodes = upgraded }
    }

    /// Why the cluster is not healthy and idle.
    package func faults(in survey: ClusterSurvey) -> [DriverFinding] {
        let snapshot = snapshot(of: survey)
        return snapshot.health() + snapshot.units()
    }

    /// Everything that would stop the first node, or any later one, from leaving this cluster.
    package func findings(in survey: ClusterSurvey) -> [Finding] {
        let faults = faults(in: survey)
        guard faults.isEmpty else { return faults.map { Finding(.critical, about: "cluster", $0.sentence) } }
        let margins = method == .reload ? [] : clusterNodes.flatMap { snapshot(of: survey).margin(without: $0) }
        return [.ok("all \(nodes.count) nodes answer, and their daemons report no problem", about: "cluster")]
            + margins.map { Finding(.critical, about: "margin", $0.text) } + earlierUpgrade(in: survey)
    }

    func snapshot(of survey: ClusterSurvey) -> ClusterSnapshot {
        ClusterSnapshot(plan: self, progress: UpgradeProgress(), survey: survey)
    }

    package func dc(in survey: ClusterSurvey) -> String? { snapshot(of: survey).dc?.name }

    /// Notes where the services run, for `--failback`. No constraint can name what a bundle creates.
    package mutating func recordHomes(in survey: ClusterSurvey, catalog: ResourceCatalog) {
        homes = snapshot(of: survey).instances?.filter { instance in
            let isSwitchable = replicated.contains { $0.resource == instance.resource && $0.primary != nil }
            let isPlain = !instance.isClone && catalog.primitives[instance.resource] != nil
            return instance.isService && instance.isRunning && (isPlain || isSwitchable)
        }
    }

    /// The nodes with the oldest Pacemaker, in the plan's order; empty if all have the same.
    private func outdatedNodes(in survey: ClusterSurvey) -> [String] {
        let systems = pacemakerNodes.compactMap { survey[$0.name]?.system }
        guard let oldest = systems.min(by: { $1.isNewer(than: $0) == true }) else { return [] }
        let names = pacemakerNodes.map(\.name).filter { survey[$0]?.system.isNewer(than: oldest) != true }
        return names.count == pacemakerNodes.count ? [] : names
    }

    /// The node whose stop would be the point of no return, also in a cluster that is already mixed.
    package func pointOfNoReturn(in survey: ClusterSurvey) -> String? {
        pointOfNoReturn.map { outdatedNodes(in: survey).last ?? $0 }
    }

    /// The traces of an upgrade that another plan or the administrator has begun.
    private func earlierUpgrade(in survey: ClusterSurvey) -> [Finding] {
        var findings = Set(survey.reports.values.compactMap(\.lockedBy)).sorted().map { owner in
            let remedy = "continue with that plan if you still have it: only it can roll back what it has changed"
            return Finding.warn("the plan at \(owner) has locked the cluster", remedy: remedy, about: "lock")
        }
        let outdated = outdatedNodes(in: survey)
        if !outdated.isEmpty {
            let summary = "the cluster is mixed: only \(Phrase.commaList(outdated)) can still run the old Pacemaker"
            let remedy = "a rollback of this plan does not downgrade the other nodes"
            findings.append(.warn(summary, remedy: remedy, about: "versions"))
        }
        return findings
    }

    /// The order of the nodes, and what may go wrong at each. `announcesVersion` says that the administrator
    /// has named a new release or a new Pacemaker.
    package func text(
        in survey: ClusterSurvey,
        announcesVersion: Bool = true,
        forecast: Forecast? = nil,
        updates: [String] = []
    ) -> String {
        var lines = ["Method: \(method.rawValue)", ""]
        guard method != .reload else {
            lines += stages.dropFirst().enumerated().map { "  \($0 + 1). \($1.text.visible)" }
            return
                (lines + [
                    "", "No node is stopped. Each step is verified on every node, and can be rolled back.", "",
                ])
                .joined(separator: "\n")
        }
        let renumbered = nodes.compactMap { node in
            node.newID.map { [node.name, "restarts with node id \($0) instead of \(node.id)"] }
        }
        let partition = clusterNodes.lazy.compactMap { survey[$0.name]?.observed.corosync.value?.partition }.first
        let steps = renumbered + nodes.map { [$0.name, risk(of: $0, partition)] }
        lines += TextTable.lines(steps.enumerated().map { ["  \($0 + 1)."] + $1 }) + [""]
        lines += updates + (forecast?.lines ?? [])
        if idleNodes.count == nodes.count {
            return (lines + ["No node has anything to install.", ""]).joined(separator: "\n")
        }
        if !isPatchRun, let first = order.first(where: { !idleNodes.contains($0) }) {
            lines.append("`apply` holds after \(first.visible), so that you can test it.")
        }
        if pointOfNoReturn != nil, !announcesVersion, outdatedNodes(in: survey).isEmpty {
            let holds = isPatchRun ? "`apply` holds" : "It holds again"
            lines.append("\(holds) before the last node only if the updates raise Pacemaker's feature set.")
        } else if let last = pointOfNoReturn(in: survey)?.visible {
            lines.append(
                "Point of no return: the stop of \(last), if Pacemaker's feature set rises. `apply` holds before it."
            )
        } else {
            lines.append("There is no point of no return: `rollback` works until the upgrade is finished.")
        }
        return (lines + [""]).joined(separator: "\n")
    }

    private func risk(of node: Node, _ partition: Partition?) -> String {
        guard !idleNodes.contains(node.name) else { return "has nothing to install, and stays in service" }
        guard node.kind == .cluster else { return "\(node.kind.rawValue) node" }
        let others = clusterNodes.filter { $0.name != node.name }
        let needed = others.filter { others.count == 1 || partition?.stopping(node.id).losing([$0.id]).isSafe == false }
            .map(\.name)
        return needed.isEmpty
            ? "one more node may fail meanwhile" : "\(Phrase.commaList(needed)) must stay up meanwhile"
    }
}
