import Applications
import Reporting
import UpgradeModel

/// `ringbridge upgrade apply --fence` and `--confirm-fenced`: one of two nodes is lost while the other is out.
extension PacemakerMethod {
    func startAlone(without name: String) throws -> DriverOutcome {
        let snapshot = driver.surveyCluster()
        guard let visit = procedure.currentVisit, let peer = snapshot.lostPeer, peer.name == name else {
            let summary =
                "--fence and --confirm-fenced need two nodes: "
                + "one that the driver has stopped, and \(name), which does not answer."
            return DriverOutcome(.unusable, summary, remedy: "See `ringbridge upgrade status`.")
        }
        let node = visit.node
        let loss = lostWrites(on: node)
        if let loss, !options.accepted.contains(.primaryRuns) {
            let command = survivorCommand(without: name, givingUpWrites: true)
            let remedy = "Recover \(name) if you can. To give those writes up, run `\(command)`."
            return DriverOutcome(.failed, loss, node: node.name, remedy: remedy)
        }
        // A hook that is still running decides which Pacemaker the node has.
        try completeUpdate(visit, without: name)
        try checkOwnStack(of: node, without: peer)
        try driver.run(visit.startingAlone(without: peer, fences: options.fences))
        let summary = "\(node.name) runs the services alone.\(loss.map { " \($0)" } ?? "")"
        let rebuild = loss == nil ? "" : ", and rebuild its copies from \(node.name) before its Pacemaker starts"
        let command = Self.command(afterLossOf: progress.losses.updatedAt[name] == nil ? [] : [name])
        let remedy =
            "Repair \(name)\(rebuild). Once it has rejoined, run \(command).\n"
            + "Until then, \(node.name) does not start the cluster stack at boot."
        return .held(.alone, summary, node: node.name, remedy: remedy)
    }

    private func completeUpdate(_ visit: VisitProcedure, without name: String) throws {
        do { try driver.run(visit.systemChange) } catch var outcome as DriverOutcome {
            guard driver.currentStep?.step == .upgradeSystem, outcome.seen.contains(where: { $0.isOf(.hookFailed) })
            else {
                throw outcome
            }
            let command = survivorCommand(without: name, givingUpWrites: options.accepted.contains(.primaryRuns))
            let reboot = plan.system?.reboot == .always ? "reboot it, and " : ""
            outcome.remedy =
                "Fix the cause, then repeat the command.\n"
                + "To start \(visit.node.name) as it is, \(reboot)run `\(command) --system-done`. "
                + "You must then complete its update by hand."
            throw outcome
        }
    }

    private func survivorCommand(without name: String, givingUpWrites: Bool) -> String {
        var words = ["ringbridge", "upgrade", "apply", options.fences ? "--fence" : "--confirm-fenced", name]
        if givingUpWrites { words += ["--accept", Check.primaryRuns.name] }
        if options.passesPointOfNoReturn { words.append("--past-point-of-no-return") }
        if options.isSystemDone { words.append("--system-done") }
        return Shell.line(words)
    }

    /// Nil if no data is replicated.
    private func lostWrites(on node: UpgradePlan.Node) -> String? {
        let names = plan.replicated.map(\.resource) + plan.drbd.keys.sorted()
        guard !names.isEmpty, let visit = progress.visit else { return nil }
        let since = visit.leftServiceAt ?? visit.period.lowerBound
        return "\(node.name) lacks the writes to \(Phrase.commaList(names)) since \(site.clock(since))."
    }

    private func checkOwnStack(of node: UpgradePlan.Node, without peer: UpgradePlan.Node) throws {
        let snapshot = driver.surveyCluster()
        if snapshot.isLastOldNode(peer), !options.passesPointOfNoReturn {
            let summary =
                "\(node.name) has a newer Pacemaker, so \(peer.name) would have to be upgraded by hand to rejoin."
            let command = survivorCommand(without: peer.name, givingUpWrites: options.accepted.contains(.primaryRuns))
            let remedy = "To go on, run `\(command) --past-point-of-no-return`."
            throw DriverOutcome(.failed, summary, node: node.name, remedy: remedy)
        }
        let cib = try driver.require {
            try site.ask(.readFile(path: NodePaths.cib), on: node.name, for: \.asOptionalFile)
        }
        guard cib?.firstRange(of: "<primitive".utf8) == nil else { return }
        let remedy = "With Pacemaker stopped there, restore \(NodePaths.cib) from a backup, and repeat the command."
        throw DriverOutcome(.failed, "\(node.name) has no copy of the CIB.", node: node.name, remedy: remedy)
    }
}

extension ClusterSnapshot {
    /// The other one of two nodes, if it does not answer and the visited node cannot return without it.
    var lostPeer: UpgradePlan.Node? {
        guard plan.method == .rolling || plan.method == .relay, plan.hasPacemaker, let visit = progress.visit,
            visit.purpose == .upgrade,
            visit.hasDone(.stop), !visit.hasDone(.online)
        else { return nil }
        let peers = plan.peers(of: plan[visit.node])
        return peers.count == 1 && survey.failures[peers[0].name]?.isOf(.unreachable) == true ? peers[0] : nil
    }

    var lostPeerAdvice: String? {
        guard let name = lostPeer.map({ Shell.word($0.name) }), instances == nil || !uncleanNodes.isEmpty else {
            return nil
        }
        return "If \(name) cannot be recovered, interrupt any running driver, "
            + "and run `ringbridge upgrade apply --fence \(name)`. "
            + "If its fence device fails, switch it off, and run `ringbridge upgrade apply --confirm-fenced \(name)`."
    }

    /// A node that ssh does not reach may still run the services.
    func signsOfPeer(of node: UpgradePlan.Node) -> [DriverFinding] {
        findings(on: [node]) { _, report in
            guard let ring = report.observed.corosync.value, !ring.isGathering else {
                return [DriverFinding(.notJoined, "corosync has no ring: read `journalctl -u corosync` there")]
            }
            guard ring.members.count > 1 || lostPeer == nil else { return [] }
            return [DriverFinding(.stepFailed, "the other node is alive: omit --fence or --confirm-fenced").final]
        }
    }
}
