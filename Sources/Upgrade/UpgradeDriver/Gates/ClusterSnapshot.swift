import Applications
import UpgradeModel

/// One survey of the cluster, with the plan and the journal that say what it should look like.
///
/// Its checks return their findings. Whatever is unknown is a finding, so only an empty list is a pass.
struct ClusterSnapshot {
    typealias ManagedNode = (node: UpgradePlan.Node, report: NodeReport, pacemaker: PacemakerState)

    let plan: UpgradePlan
    let progress: UpgradeProgress
    let survey: ClusterSurvey
    private let managed: [ManagedNode]

    init(plan: UpgradePlan, progress: UpgradeProgress, survey: ClusterSurvey) {
        self.plan = plan
        self.progress = progress
        self.survey = survey
        // A ring that has lost only the bridge has no quorum, but there is no other Pacemaker either.
        let isUnbridged = plan.method == .bridge && !survey.bridges.values.contains(where: \.isActive)
        let absent = progress.cman.fencedNodes.union([progress.visit?.node].compactMap(\.self))
        let upgraded = plan.nodes.filter { progress.upgraded.contains($0.name) && !absent.contains($0.name) }
        func isWhole(_ ring: CorosyncState) -> Bool {
            isUnbridged && upgraded.allSatisfy { node in ring.members.contains { $0.id == node.id } }
        }
        managed = plan.clusterNodes.reversed().compactMap { node in
            guard let report = survey[node.name], let pacemaker = report.observed.pacemaker.value, pacemaker.dc != nil,
                report.observed.corosync.value?.quorum?.isQuorate != false || pacemaker.ignoresQuorum
                    || report.observed.corosync.value.map(isWhole) == true
            else { return nil }
            return (node, report, pacemaker)
        }
    }

    /// Why `node` gave no report.
    func silence(of node: UpgradePlan.Node) -> DriverFinding {
        var finding = survey.failures[node.name] ?? DriverFinding(.unreachable, "did not answer")
        finding.node = node.name
        return finding.isOf(.hostKey) ? finding.final : finding
    }

    func silence(among nodes: [UpgradePlan.Node]) -> [DriverFinding] { findings(on: nodes) { _, _ in [] } }

    func unavailability(of nodes: [UpgradePlan.Node]) -> [DriverFinding] {
        findings(on: nodes) { node, _ in activity(on: node) }
    }

    /// The silence of each of `nodes`, or else what `examine` finds in its report.
    func findings(on nodes: [UpgradePlan.Node], _ examine: (UpgradePlan.Node, NodeReport) -> [DriverFinding])
        -> [DriverFinding]
    {
        nodes.flatMap { node in
            survey[node.name].map { examine(node, $0).map { $0.on(node.name) } } ?? [silence(of: node)]
        }
    }

    /// A step that a killed driver has left running.
    func activity(on node: UpgradePlan.Node) -> [DriverFinding] {
        survey[node.name]?.isBusy == true ? [.earlierStep.on(node.name)] : []
    }

    /// The cluster nodes besides `node` on which Pacemaker has a DC, the one that is upgraded last first.
    func nodesWithDC(besides node: UpgradePlan.Node? = nil) -> [ManagedNode] {
        node == nil ? managed : managed.filter { $0.node.name != node?.name }
    }

    /// Why `nodesWithDC` is empty.
    var noDC: DriverFinding {
        unknownPacemaker() ?? DriverFinding(Problem(.pacemakerStopped, "no node has a Pacemaker with a DC: start it"))
    }

    /// A node that has not answered has not said that there is no DC. One that the driver has stopped does not count.
    func unknownPacemaker(besides excluded: UpgradePlan.Node? = nil) -> DriverFinding? {
        let absent = progress.visit?.absentSince == nil ? nil : progress.visit?.node
        for node in plan.peers(of: excluded) where node.name != absent && !survey.oldNodes.contains(node.name) {
            if let failure = survey.failures[node.name] {
                return DriverFinding(
                    Problem(.unknown, "the state of Pacemaker is unknown: \(failure.text)"),
                    node: node.name
                )
            }
            if let reason = survey[node.name]?.observed.pacemaker.reason {
                return .unknown("Pacemaker", because: reason).on(node.name)
            }
        }
        return nil
    }

    /// The state of `node` according to Pacemaker on another node.
    func state(of node: UpgradePlan.Node) -> PacemakerState.NodeState? {
        nodesWithDC(besides: node).first?.pacemaker.nodes.first { $0.name == node.name }?.state
    }

    var dc: UpgradePlan.Node? { nodesWithDC().first?.pacemaker.dc.flatMap { plan[$0] } }

    /// Where the resources are active; nil if no node knows.
    var instances: [ResourceInstance]? { nodesWithDC().first?.report.instances }

    /// Only the DC reads the history.
    var reportWithHistory: NodeReport? { nodesWithDC().first { $0.report.operations != nil }?.report }

    /// The actions that Pacemaker names; nil unless it is known to be in a transition.
    var transition: [PendingAction]? {
        guard let peer = nodesWithDC().first else { return nil }
        let actions = peer.report.pendingActions
        return peer.pacemaker.isIdle == false || !actions.isEmpty ? actions : nil
    }

    /// A node that can read and write the CIB, if possible another than `node`.
    func cibNode(besides node: UpgradePlan.Node?) throws(DriverFinding) -> String {
        if let found = (nodesWithDC(besides: node) + nodesWithDC()).first { return found.node.name }
        // Without quorum the CIB can still be changed.
        let found = plan.clusterNodes.last { survey[$0.name]?.observed.pacemaker.value?.dc != nil }
        guard let found else { throw noDC }
        return found.name
    }

    func oneMemberOfEachRing() throws(DriverFinding) -> [String] {
        var rings: Set<[UInt32]> = []
        let names = plan.clusterNodes.map(\.name).filter { name in
            guard let ring = survey[name]?.observed.corosync.value else { return false }
            return rings.insert(ring.members.map(\.id)).inserted
        }
        guard !names.isEmpty else {
            throw DriverFinding(Problem(.corosyncStopped, "corosync answers on no node: start it"))
        }
        return names
    }

    /// The nodes on which csync2 could copy one node's corosync.conf over another's.
    var csyncNodes: [String] {
        guard plan.method != .rolling else { return [] }
        return progress.csyncNodes ?? plan.clusterNodes.map(\.name).filter { survey[$0]?[.csync2].isActive == true }
    }

    /// Adds what the journal must keep because it cannot be observed later.
    func addObservations(to entry: inout JournalEntry) {
        if entry.step == .prepare {
            entry.names = csyncNodes
            entry.originals = survey.reports.mapValues { Departure($0, instances: []) }
        }
        if entry.step == .startCorosync { entry.system = entry.node.flatMap { survey[$0]?.system } }
        if entry.step == .begin, let report = entry.node.flatMap({ survey[$0] }) {
            // The gate has seen a DC, unless there is no Pacemaker or the node is already out.
            entry.departure = Departure(report, instances: instances?.filter(\.isRunning) ?? [])
            let replicated = Set(plan.replicated.map(\.resource))
            entry.departure?.operations = reportWithHistory?.operations?.filter { replicated.contains($0.resource) }
        }
    }
}
