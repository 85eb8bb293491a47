import Applications
import Reporting
import UpgradeModel

/// Whether the services survive on the nodes that have the update, and recover if they do not.
extension ClusterSnapshot {
    struct FailedAction {
        var resource: String
        var node: String
        var key: String
    }

    /// For how many seconds a service may stay down although Pacemaker is idle, before the administrator is asked.
    static let recoveryTimeout = 10.0

    /// The services that no unchanged node would run without `node`, and that have yet to prove themselves. One that is
    /// down is among them.
    func servicesOnTrial(without node: UpgradePlan.Node?) -> [String] {
        guard !progress.updated.isEmpty else { return [] }
        let services = missingInstances(excluding: progress.updated.union([node?.name].compactMap(\.self))).resources
        let tried = progress.visit?.tried ?? []
        return services.filter { !tried.contains($0) }
    }

    /// Those of them that `node` no longer provides, although it is still in service.
    func servicesOnTrial(beside node: UpgradePlan.Node) -> [String] {
        let hosts = Dictionary(grouping: (instances ?? []).filter(\.isService), by: \.resource)
        return servicesOnTrial(without: node).filter { hosts[$0]?.allSatisfy { $0.node == node.name } != true }
    }

    /// Those of them that a location constraint can move away from `node`.
    func movableServices(on node: UpgradePlan.Node) -> Set<String> {
        plainServices(on: node.name).intersection(servicesOnTrial(without: node))
    }

    func plainServices(on node: String) -> Set<String> {
        Set(
            (instances ?? []).filter { $0.node == node && !$0.isClone && !$0.isFenceDevice && $0.bundlePart == nil }
                .resources
        )
    }

    /// Those of the services and of the fence devices.
    var failedActions: [FailedAction] {
        let resources = (expectedInstances + progress.baseline.filter(\.isFenceDevice)).resources
        return (nodesWithDC().first?.pacemaker.failures ?? []).compactMap { text in
            // RESOURCE_ACTION_INTERVAL on NODE, and an id may have underscores of its own.
            let words = text.split(separator: " ").map(String.init)
            guard words.count == 3, words[1] == "on" else { return nil }
            let resource = resources.last { words[0].hasPrefix("\($0)_") || words[0].hasPrefix("\($0):") }
            return resource.map { FailedAction(resource: $0, node: words[2], key: words[0]) }
        }
    }

    /// What Pacemaker and the agent have said about `failure`, which is `RESOURCE_ACTION_INTERVAL on NODE`.
    func cause(ofFailure failure: String) -> String? {
        let reason = nodesWithDC().first?.report.exitReasons?[failure]
        let errors = failure.split(separator: " ").last.flatMap { survey[String($0)]?.agentErrors } ?? [:]
        let error = errors.filter { failure.hasPrefix("\($0.key)_") }.max { $0.key.count < $1.key.count }?.value
        guard let reason, let error else { return reason ?? error }
        return error.contains(reason) ? error : "\(reason); \(error)"
    }

    /// Adds the causes of the failures that `finding` lists.
    func explaining(_ finding: DriverFinding) -> DriverFinding {
        guard finding.isOf(problem: .pacemakerFailure) else { return finding }
        var finding = finding
        for failure in nodesWithDC().first?.pacemaker.failures ?? [] {
            guard let cause = cause(ofFailure: failure) else { continue }
            finding.text.replace(failure, with: "\(failure) [\(cause)]", maxReplacements: 1)
        }
        return finding
    }

    /// What calls for a retreat.
    var harm: [DriverFinding] { lostNodes + failuresOnUpdatedNodes }

    /// The same while a hook changes the visited node, which is no refuge then.
    var harmDuringHook: [DriverFinding] {
        guard progress.absentNode != nil else { return harm }
        guard !onlineNodes.isSubset(of: progress.updated) else { return [] }
        return ClusterSnapshot(plan: plan, progress: progress.withoutVisit, survey: survey).harm
    }

    /// The updated nodes that have been lost, and that no retreat has dealt with. A node that the driver has stopped is
    /// brought back first, because the cluster needs it all the more.
    var lostNodes: [DriverFinding] {
        lossReports.filter { finding in
            guard let name = finding.node, progress.absentNode ?? name == name else { return false }
            return !progress.withdrawn.contains(name) && !progress.retreatingFrom.contains(name)
        }
    }

    var lossReports: [DriverFinding] {
        survey.losses.sorted { $0.key < $1.key }.map { name, text in
            var finding = DriverFinding(.nodeLost, node: name, text)
            finding.check = .lostNode
            finding.callsForRetreat = true
            return finding
        }
    }

    /// An earlier gate saw none, so they are new.
    private var failuresOnUpdatedNodes: [DriverFinding] {
        var failures = failedActions
        if progress.nodeInStandby == nil {
            // The probe of a copy that has crashed fails with any version, and Pacemaker recovers the copy.
            let replicated = Set(plan.replicated.map(\.resource))
            failures.removeAll { replicated.contains($0.resource) && $0.key.hasSuffix("_monitor_0") }
        }
        let findings = failures.map { failure in
            let cause = self.cause(ofFailure: "\(failure.key) on \(failure.node)").map { ": \($0)" } ?? ""
            let text =
                "\(failure.resource) has failed on the new system (\(failure.key)\(cause)): read its agent's log there"
            var finding = DriverFinding(Problem(.pacemakerFailure, text), node: host(of: failure.node))
            finding.check = .servicesSurvive
            return blamingUpdate(finding)
        }.filter(\.callsForRetreat)
        let refuges = onlineNodes.subtracting(findings.compactMap(\.node))
        return refuges.isEmpty && progress.nodeInStandby == nil ? [] : findings
    }

    /// Marks `finding` if its node has the update, and the visited node is in a state to retreat from that.
    func blamingUpdate(_ finding: DriverFinding) -> DriverFinding {
        guard let name = finding.node, progress.updated.contains(name), onlineNodes.contains(name),
            !progress.retreatingFrom.contains(name)
        else { return finding }
        if let visit = progress.visit {
            let isMember = [.online, .standby].contains(plan[visit.node].flatMap(state))
            guard isMember, !visit.hasStarted(.stop) || visit.hasDone(.online) else { return finding }
        }
        var finding = finding
        finding.callsForRetreat = true
        return finding
    }

    /// Whether `resource` has lost its primary, and no successor has taken a write.
    func promotionKeepsFailing(of resource: String) -> Bool {
        let hasNewestCopy = progress.nodeInStandby == nil || progress.visit?.mayHaveNewestCopy(of: resource) == true
        return hasNewestCopy && haveOnlyPromotionsFailed && primaries(of: resource).isEmpty
    }

    /// Whether Pacemaker is replacing a lost primary, and has a copy for that besides the visited node's.
    var isFailingOverToThirdCopy: Bool {
        guard let visit = progress.visit, transition != nil, !haveOnlyPromotionsFailed,
            progress.retreatingFrom.allSatisfy(progress.losses.open.keys.contains)
        else { return false }
        let candidates = onlineNodes.subtracting(progress.retreatingFrom + [visit.node])
        let copies = (instances ?? []).filter { $0.isRunning && candidates.contains($0.node) }
        return plan.replicated.contains { service in
            primaries(of: service.resource).isEmpty && copies.contains { $0.resource == service.resource }
        }
    }

    /// Promotion scores do not show that a copy has the writes that it has just missed.
    func unverifiableCopies() -> [DriverFinding] {
        guard let visit = progress.visit, visit.hasStarted(.standby), let node = plan[visit.node] else { return [] }
        let unverifiable = plan.singlePrimaries(for: node).filter(plan.needsOutsideProof)
        return unverifiable.filter { !primaries(of: $0.resource).contains(node.name) }.map { service in
            let text =
                "Ringbridge cannot tell whether its copy of \(service.resource) has caught up"
            let copy = ReturningCopy(resource: service.resource, node: node.name)
            return DriverFinding(Problem(.replica, text), node: node.name).final.offering(
                .caughtUp,
                of: copy.name,
                ": verify that, then pass"
            )
        }
    }

    func unrecoveredServices(expendable: [String]) -> [DriverFinding] {
        guard instances != nil else { return [noDC] }
        let down = missingInstances(excluding: progress.withdrawn, expendable: expendable).resources
        guard !down.isEmpty else {
            return transition == nil ? [] : [DriverFinding(Problem(.pacemakerBusy, "Pacemaker has actions pending"))]
        }
        let finding = DriverFinding(.notMoved, "no node has taken over \(Phrase.commaList(down))")
        return [progress.isRetreating && transition == nil ? finding.lasting(Self.recoveryTimeout) : finding]
    }
}
