import Applications
import Reporting
import UpgradeModel

/// The checks of the applications' data.
extension GateEvaluation {
    /// For how many seconds the other copies may be unready while a node waits in standby. HANA is monitored once a
    /// minute.
    private static let standbyReplicaTimeout = 150.0

    /// Checks the state that the agents have written to the CIB.
    func replicas() throws(DriverFinding) -> [DriverFinding] {
        let departed = snapshot.progress.visit?.departure?.instances.filter { $0.node == leavingNode } ?? []
        let faults = try protectedServices().flatMap { service in
            let hadCopy =
                service.isInBundle
                ? snapshot.progress.visit?.hasStarted(.standby) == true
                : departed.contains { [service.resource, service.replicaResource].contains($0.resource) }
            return service.faults(since: baseline(of: service), leaving: leavingNode, hadCopy: hadCopy).map {
                refusalToPromote($0, service) ?? finding(inCIB: $0, of: service)
            }
        }
        guard faults.isEmpty else { return faults }
        let banned = snapshot.progress.returningCopies.filter { $0.node != leavingNode && snapshot.runs($0) }
        let services = try liveServices()
        return banned.compactMap { copy in finding(onBanOf: copy, in: services.first { $0.resource == copy.resource }) }
    }

    private func finding(onBanOf copy: ReturningCopy, in service: ReplicatedService?) -> DriverFinding? {
        var state = "\(copy.resource) on \(copy.node) cannot be promoted yet"
        let proof = CopyProof(copy: copy, snapshot: snapshot, site: site, options: options)
        if snapshot.transition == nil, let session = proof.openSessions.first { return session }
        switch snapshot.transition == nil ? service.flatMap(proof.objection) : nil {
        case .switchover: return proof.request(because: "the end of its ban may move the primary there")
        case .hookFails(let text) where gate.name == .retreat: return proof.request(because: text)
        case .hookFails where gate.checks.contains(.applicationInRollback):
            // That check reports it, with its own waiver.
            return nil
        case .hookFails(let text): state += " (\(text))"
        case nil: break
        }
        let remedy =
            "a run lifts its ban once it is seen in sync; "
            + "if only you can verify that, pass \(copy.waiver(of: .caughtUp).option)"
        var ban = DriverFinding(.ban, node: copy.node, "\(state): \(remedy)")
        ban.passingState = state
        return ban
    }

    /// Asks the applications themselves.
    func replication() throws(DriverFinding) -> [DriverFinding] {
        var findings: [DriverFinding] = []
        for service in try protectedServices() {
            let speaksForItself = service.application.respondents == .everyCopy
            let names = service.respondents.filter { !speaksForItself || $0 != leavingNode }
            for answer in site.ask(
                .askApplication(service),
                on: names.filter(snapshot.plan.order.contains),
                for: \.asAnswer
            ) {
                switch answer.result {
                case .success(let own):
                    let staying = service.copies.map(\.node).filter { $0 != leavingNode }
                    var value = site.completing(own, about: service, from: staying.filter(snapshot.plan.order.contains))
                    commits[service.resource] = CommitTimes(
                        lastOfPredecessor: value.lastReplayedCommit,
                        possibleSince: value.commitQuorum?.age.map { site.now - max($0, 0) }
                    )
                    // The copy of a node that has just gone into standby streams until Pacemaker has stopped it.
                    for name in snapshot.progress.withdrawn { value.commitQuorum?.standbys[name.lowercased()] = nil }
                    let faults = service.faults(in: value, from: answer.node, leaving: leavingNode)
                    findings += faults.map { finding($0, in: service) }
                case .failure(let failure):
                    let lead = ", or rely on the CIB and a healthy hook with"
                    let text = "\(service.resource) cannot be asked about its replicas (\(failure.text)): fix that"
                    let silence = limited(DriverFinding(Problem(.replica, text), node: answer.node))
                    findings.append(silence.offering(.replication, of: service.resource, lead))
                }
            }
        }
        return findings + unmanagedDRBD()
    }

    private func unmanagedDRBD() -> [DriverFinding] {
        let planned = snapshot.plan.drbd
        guard !planned.isEmpty else { return [] }
        let answers = site.ask(.readDRBD(isExpected: true), on: Set(planned.values.joined()).sorted(), for: \.asDRBD)
        let silent = answers.filter { $0.node != leavingNode }.findings { _ in [] }
        guard silent.isEmpty else { return silent.map(limited) }
        return planned.sorted { $0.key < $1.key }.flatMap { name, nodes -> [DriverFinding] in
            var copies: [String: DRBDResource] = [:]
            for answer in answers { copies[answer.node] = (try? answer.result.get())?[name] }
            return DRBDResource.faults(of: name, on: nodes.filter { $0 != leavingNode }, copies: copies).map(finding)
        }
    }

    /// A start that is bound to fail would also need a cleanup, so the copy stays stopped until it is prepared.
    func manualSteps() throws(DriverFinding) -> [DriverFinding] {
        try liveServices().filter { $0.application.mayNeedOperator($0) }.flatMap { service in
            let stopped = (baseline(of: service)?.nodes ?? []).filter { name in
                gate.node.map { $0.name == name } != false && !service.copies.contains { $0.node == name }
            }
            return site.ask(.readManualStep(service), on: stopped, for: \.asManualStep).findings { step in
                guard let step else { return [] }
                var finding = DriverFinding(.manualStep, step.reason)
                finding.command = Shell.line(step.command)
                return [finding]
            }
        }
    }

    /// The node whose copies do not count.
    private var leavingNode: String? {
        gate.name == .next || gate.keepsNode ? snapshot.lockedOut.first?.name : gate.node?.name
    }

    private func baseline(of service: ReplicatedService) -> ServiceBaseline? {
        var baseline = snapshot.plan.replicated.first { $0.resource == service.resource }
        let waiting = snapshot.lockedOut.map(\.name).filter { $0 != leavingNode }
        if gate.name == .next { baseline?.copies.removeAll { waiting.contains($0.node) } }
        if gate.name == .retreat || gate.isForRollback {
            let progress = snapshot.progress
            let givenUp = progress.withdrawn.union(progress.retreatingFrom + [progress.absentNode].compactMap(\.self))
            baseline?.copies.removeAll { givenUp.contains($0.node) && $0.node != gate.node?.name }
        }
        return baseline
    }

    private func protectedServices() throws(DriverFinding) -> [ReplicatedService] {
        // A node without a running copy takes nothing away, and its rollback may be the repair.
        let isHarmless = gate.name != .next && gate.isForRollback
        return try liveServices().filter { service in
            guard baseline(of: service) != nil || service.isRedundant else { return false }
            return !isHarmless || service.isInBundle || service.copies.contains { $0.node == leavingNode }
        }
    }

    func liveServices() throws(DriverFinding) -> [ReplicatedService] {
        if let services { return services }
        guard let dc = snapshot.dc else { throw snapshot.noDC }
        let live = try site.ask(.readServices, on: dc.name, for: \.asServices)
        services = live
        return live
    }

    private func finding(_ fault: ReplicaFault, in service: ReplicatedService) -> DriverFinding {
        guard gate.name == .retreat, !fault.isCatchingUp, snapshot.transition == nil,
            let primary = snapshot.cutOffPrimary(of: service.resource), fault.node == primary.successor
        else { return finding(fault) }
        return DriverFinding(Problem(.replica, fault.summary), node: fault.node).lasting(CutOffPrimary.timeout)
    }

    /// An agent rates a replica that has just started as unfit until its next monitor.
    private func finding(inCIB fault: ReplicaFault, of service: ReplicatedService) -> DriverFinding {
        var finding = finding(fault)
        if let node = fault.node, node == snapshot.progress.visit?.node, !fault.isCatchingUp {
            finding.passingState = "the agent of \(service.resource) has yet to confirm the replica on \(node)"
        }
        return finding
    }

    private func refusalToPromote(_ fault: ReplicaFault, _ service: ReplicatedService) -> DriverFinding? {
        guard gate.name == .retreat, fault.lacksPrimary, snapshot.transition == nil, let failed = gate.node?.name else {
            return nil
        }
        let refuge = Procedure(plan: snapshot.plan, progress: snapshot.progress, hooks: []).refuge
        let waiver = refuge.map { ReturningCopy(resource: service.resource, node: $0.name).waiver(of: .primaryRuns) }
        let text =
            "\(fault.summary), because its agent takes the other copies for stale: "
            + "recover \(failed), or give up the writes that they lack with \((waiver ?? Waiver(.primaryRuns)).option)"
        return limited(DriverFinding(Problem(.replica, text)))
    }

    private func finding(_ fault: ReplicaFault) -> DriverFinding {
        var finding = DriverFinding(Problem(.replica, fault.text), node: fault.node)
        finding.passingState = fault.summary
        finding.progress = fault.isCatchingUp ? fault.summary : nil
        if gate.name == .retreat, fault.blocksCommits, snapshot.transition == nil {
            return finding.lasting(ClusterSnapshot.recoveryTimeout)
        }
        return gate.name == .retreat && fault.isCatchingUp ? finding : limited(finding)
    }

    private func limited(_ finding: DriverFinding) -> DriverFinding {
        snapshot.progress.nodeInStandby == nil ? finding : finding.lasting(Self.standbyReplicaTimeout)
    }
}

extension ClusterSnapshot {
    /// Why the primaries that were banned from `node` have not all been promoted elsewhere.
    func pendingSwitchovers(from node: UpgradePlan.Node) -> [DriverFinding] {
        guard let peer = nodesWithDC(besides: node).first else { return [noDC] }
        let evicted = plan.switchable(on: node).filter { plan.eviction(of: $0, from: node.name) != nil }
        let before = progress.visit == nil ? progress.baseline : progress.visit?.departure?.instances
        let pending = evicted.map(\.resource).filter { resource in
            let primaries = peer.report.instances.filter { $0.resource == resource && $0.isPromoted }
            let hadPrimary = before?.contains { $0.resource == resource && $0.isPromoted }
            let hasMoved = primaries.contains(where: \.isRunning) && !primaries.contains { $0.node == node.name }
            return hadPrimary == true && !hasMoved
        }
        let state = "no replica has taken over \(Phrase.commaList(pending))"
        var finding = DriverFinding(
            .notMoved,
            node: node.name,
            "\(state): read the agent's log, and repair the replica"
        )
        finding.passingState = state
        let goesBack = progress.visit?.purpose == .rollback || progress.isRetreating
        return pending.isEmpty ? [] : [stalled(finding, under: peer.pacemaker, toleratingFailures: goesBack)]
    }

    /// Why the primaries, or else the plain resources, are not where they were at `plan`.
    func strays(primaries: Bool) -> [DriverFinding] {
        guard let peer = nodesWithDC().first else { return [noDC] }
        let running = Set(peer.report.instances)
        return (plan.homes ?? []).filter { $0.isClone == primaries && !running.contains($0) }.map {
            let remedy = "see `crm_simulate --live-check --show-scores`, or pass --accept failback"
            return stalled(
                DriverFinding(.notMoved, "\($0.resource) is not back on \($0.node): \(remedy)"),
                under: peer.pacemaker
            )
        }
    }
}
