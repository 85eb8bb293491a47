import Reporting
import UpgradeModel

/// Holds the loss of a node against its update, until the administrator decides otherwise.
extension PacemakerMethod {
    static func command(afterLossOf names: some Sequence<String>) -> String {
        let waivers = names.sorted().map { " \(Waiver(.lostNode, of: $0).option)" }
        return "`ringbridge upgrade apply\(waivers.joined())`"
    }

    /// Journals new losses, and lets them explain the nodes that ssh does not reach.
    func notingLosses(in survey: ClusterSurvey) -> ClusterSurvey {
        let snapshot = ClusterSnapshot(plan: plan, progress: progress, survey: survey)
        var losses = progress.losses.open
        for node in plan.clusterNodes {
            guard let loss = loss(of: node, on: snapshot) else { continue }
            // A node drops out first, and is fenced afterwards.
            if let known = losses[node.name], known.kind == .fenced || loss.kind != .fenced { continue }
            losses[node.name] = loss
            var entry = JournalEntry(time: site.now, step: .lose, state: .done)
            entry.loss = loss
            // A full disk fails the next entry of the journal.
            if driver.isDriving { try? driver.record(entry, "\(node.name) \(text(of: loss))") }
            if driver.isDriving, loss.kind == .left { winFenceRace(against: node, on: snapshot) }
        }
        var survey = survey
        survey.losses = losses.mapValues(text)
        for (name, failure) in survey.failures where failure.isOf(.unreachable) {
            let fencing = progress.history.first.flatMap { snapshot.fencing(of: name, since: $0.time) }
            guard let event = survey.losses[name] ?? fencing.map({ "was fenced at \(site.clock($0))" }) else {
                continue
            }
            survey.failures[name]?.text = "\(event), and does not answer"
        }
        return survey
    }

    /// Whether an updated node and an unchanged one can try to fence each other.
    var hasFenceRace: Bool {
        plan.clusterNodes.count == 2 && plan.hasPacemaker && plan.system != nil
    }

    /// Pacemaker asks for a fence only once its running actions have ended, and a demotion can outlast any fence delay.
    private func winFenceRace(against node: UpgradePlan.Node, on snapshot: ClusterSnapshot) {
        guard hasFenceRace, snapshot.state(of: node) == .unclean,
            let (peer, report, pacemaker) = snapshot.nodesWithDC(besides: node).first,
            !progress.updated.contains(peer.name)
        else { return }
        // Pacemaker would then fence nobody, and the administrator relies on that.
        guard !pacemaker.isInMaintenance else { return }
        // crm_mon does not show each action of a move, or its node.
        let isMoving = [.switchover, .moveServices, .standby].contains(driver.currentStep?.step)
        guard isMoving || report.pendingActions.contains(where: { $0.node != node.name }) else { return }
        let text = "fencing \(node.name) now, because Pacemaker would first wait for its actions on \(peer.name)"
        site.report(DriverEvent(event: .waiting, time: site.now, text: text))
        // After a failure, Pacemaker still makes its own attempt, and the gates wait for that.
        for failure in site.make(.hastenFencing(node: node.name), on: [peer.name]) {
            let text = "the early fencing of \(node.name) has failed, so Pacemaker must do it (\(failure.sentence))"
            site.report(DriverEvent(event: .waiting, time: site.now, text: text))
        }
    }

    /// `--accept lost-node` speaks of the past, so a further loss counts again.
    func acceptLosses() throws {
        let accepted = driver.options.accepted.take(.lostNode)
        guard !accepted.all.isEmpty else { return }
        let names = driver.surveyCluster().survey.losses.keys.sorted().filter {
            accepted.covers(Waiver(.lostNode, of: $0))
        }
        guard !names.isEmpty else { return }
        var entry = JournalEntry(time: site.now, step: .trust, state: .done)
        entry.suspects = names
        try driver.record(entry, "go on despite the loss of \(Phrase.commaList(names))")
        sightings = [:]
        bootsBeforeJoin = [:]
    }

    /// A retreat has put the node into standby, and a cleanup does not clear that.
    func refuseAfterLoss() throws {
        guard progress.losses.open.keys.contains(where: progress.withdrawn.contains) else { return }
        var outcome = DriverOutcome(.failed, "The update may be harmful, so the run does not go on:")
        outcome.seen = driver.surveyCluster().lossReports
        outcome.node = outcome.seen.first?.node
        outcome.remedy = adviceAfterRetreat
        throw outcome
    }

    /// Adds what has become known since `outcome` was made.
    func completing(_ outcome: DriverOutcome, on present: ClusterSnapshot?) -> DriverOutcome {
        var outcome = outcome
        if let deferredOutcome {
            let seen = deferredOutcome.seen + outcome.seen
            if outcome.exitStatus == 0 { outcome = deferredOutcome }
            outcome.seen = seen
        }
        if let present {
            let losses = present.lossReports.filter { loss in
                !outcome.seen.contains { $0.isOf(.nodeLost) && $0.node == loss.node }
            }
            outcome.seen.removeAll(where: present.isExplainedByLoss)
            outcome.seen = losses + outcome.seen.map(present.updating)
            if outcome.seen.contains(where: { $0.check == .primaryRuns }) {
                outcome.seen += present.stoppedStacksOfLostNodes.filter { stack in
                    !outcome.seen.contains { $0.kind == stack.kind && $0.node == stack.node }
                }
            }
            if !losses.isEmpty, let command = commandAfterHarm(in: present), present.lostPeerAdvice == nil {
                outcome.remedy = "Deal with the above, then run \(command)."
            }
        }
        for (index, finding) in outcome.seen.enumerated() where finding.isOf(.nodeLost) {
            if let loss = finding.node.flatMap({ progress.losses.open[$0] }) {
                outcome.seen[index].text = text(of: loss)
            }
        }
        outcome.seen = outcome.seen.distinct
        return outcome
    }

    private func text(of loss: NodeLoss) -> String {
        let delay = progress.losses.updatedAt[loss.node].map { ", \(elapsedTime(loss.time - $0)) after its update" }
        return "\(loss.event) at \(site.clock(loss.time))\(delay ?? "")"
    }

    /// Between two runs, the administrator may have stopped or rebooted the node, so only a fence counts then.
    private func loss(of node: UpgradePlan.Node, on snapshot: ClusterSnapshot) -> NodeLoss? {
        let boot = snapshot.survey[node.name]?.system.bootID
        guard let since = progress.losses.watchedSince[node.name] else {
            sightings[node.name] = nil
            bootsBeforeJoin[node.name] = boot ?? bootsBeforeJoin[node.name]
            return nil
        }
        if let time = snapshot.fencing(of: node.name, since: since) {
            return NodeLoss(node: node.name, kind: .fenced, time: time)
        }
        let state = snapshot.state(of: node)
        let earlier = sightings[node.name]
        if state == .unclean || state == .offline && earlier != nil {
            return NodeLoss(node: node.name, kind: .left, time: snapshot.survey.time)
        }
        if let boot, let former = earlier ?? bootsBeforeJoin[node.name], boot != former {
            return NodeLoss(node: node.name, kind: .rebooted, time: snapshot.survey.time)
        }
        if state == .online || state == .standby { sightings[node.name] = boot ?? earlier }
        return nil
    }
}

extension ClusterSnapshot {
    /// Whether a tool gave no answer while its node was being lost.
    fileprivate func isExplainedByLoss(_ finding: DriverFinding) -> Bool {
        guard finding.isOf(problem: .unknown), let node = finding.node else { return false }
        return survey.losses[node] != nil && survey[node]?.observed.pacemaker.reason == nil
    }

    /// A fenced node often boots without its cluster stack, and may have the only current copy.
    fileprivate var stoppedStacksOfLostNodes: [DriverFinding] {
        health().filter {
            $0.isOf(problem: .corosyncStopped, .pacemakerStopped) && $0.node.flatMap { survey.losses[$0] } != nil
        }
    }

    /// Replaces the remedy for a node or a daemon that is back.
    fileprivate func updating(_ finding: DriverFinding) -> DriverFinding {
        guard finding.isOf(problem: .corosyncStopped, .pacemakerStopped, .nodeMissing, .noQuorum),
            [.clusterHealthy, .clusterRecovered, .othersHealthy].contains(finding.check),
            finding.node.flatMap({ survey[$0]?.observed.corosync.value }) != nil,
            !health().contains(where: { $0.kind == finding.kind || $0.isMissingAnswer })
        else { return finding }
        var past = finding
        past.text =
            finding.isOf(problem: .corosyncStopped, .pacemakerStopped)
            ? "its cluster stack had stopped, and runs again" : "the ring had lost a node, and is whole again"
        return past
    }

    /// When Pacemaker last fenced `name`, by the workstation's clock; nil unless that was after `time`.
    fileprivate func fencing(of name: String, since time: Double) -> Double? {
        let times = survey.reports.values.compactMap { report in
            report.fencings?[name].map { $0 - (report.clock ?? survey.time) + survey.time }
        }
        return times.max().flatMap { $0 > time ? $0 : nil }
    }
}
