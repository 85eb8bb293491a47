import CmanTools
import Reporting
import UpgradeModel

/// The checks of a node that changes sides.
extension CmanSnapshot {
    /// How many seconds cman's own init script allows for a join.
    private static let joinTime = 60.0
    /// For how many seconds a system that answers ssh may still be waiting for its name, as from DHCP.
    private static let namingTime = 30.0

    /// Without a bridge, a node lowers the quorum when it leaves.
    func margin(without node: UpgradePlan.Node, onRing: Bool = true) -> [DriverFinding] {
        guard state.plan.method == .bridge else { return [] }
        let votes = state.cman[node].votes
        let others = state.plan.nodes.filter { $0 != node }.reduce(0) { $0 + state.cman[$1].votes }
        let absence = votes >= others ? "give it fewer votes than the other nodes have" : "bring all other nodes back"
        let remedy = isUnbridged && !state.newNodes.isEmpty ? "start the bridge" : absence
        let loss = DriverFinding(Problem(.noMargin, "would lose quorum without \(node.name): \(remedy)"))
        let old = findings(on: state.oldNodes.filter { $0 != node }) { report in
            guard let cman = report.membership, cman.members[node.name] != nil else { return [] }
            return cman.votes - cman.votesByID[node.id, default: votes] < cman.quorum ? [loss] : []
        }
        guard onRing else { return old }
        return old
            + cluster.findings(on: state.newNodes.filter { $0 != node }) { _, report in
                if let reason = report.observed.corosync.reason { return [.unknown("corosync", because: reason)] }
                guard let ring = report.observed.corosync.value, let quorum = ring.quorum else { return [loss] }
                let own = ring.members.first { $0.id == node.id }?.votes ?? 0
                return quorum.total < quorum.needed + UInt64(own) ? [loss] : []
            }
    }

    /// Why the stop of `node` would leave upgraded nodes without a bridge.
    func bridgeDependence(on node: UpgradePlan.Node) -> [DriverFinding] {
        guard state.plan.method == .bridge, !state.newNodes.isEmpty else { return [] }
        guard let (host, bridge) = activeBridges.first else { return [missingBridge] }
        guard host == node.name, !bridge.isStandbyReady else { return [] }
        let text = "has the only bridge: start \(NodePaths.bridgeUnit) on \(state.newNodes[0].name)"
        return [DriverFinding(.bridge, node: node.name, text)]
    }

    /// Why `node` may still be in either cluster. Its own silence is no evidence, so the other nodes are asked too.
    func presence(of node: UpgradePlan.Node) -> [DriverFinding] {
        let remains = DriverFinding(.notMoved, "still lists \(node.name) as a member")
        var found = findings(on: state.oldNodes) { $0.membership?.members[node.name] == nil ? [] : [remains] }
        found += cluster.findings(on: state.newNodes) { _, report in
            if let reason = report.observed.corosync.reason { return [.unknown("corosync", because: reason)] }
            let isListed = report.observed.corosync.value?.members.contains { $0.id == node.id } != false
            return isListed ? [remains] : []
        }
        if cluster.state(of: node) == .unclean {
            found.append(DriverFinding(Problem(.pacemakerNode, "\(node.name) is unclean: wait until it is fenced")))
        }
        // A node that can be reached must show that its cman has stopped, unless its system has been replaced.
        if let failure = survey.failures[node.name], !failure.isOf(.unreachable), !failure.isOf(.hostKey),
            !state.progress.changedSystems.contains(node.name)
        {
            found.append(failure)
        }
        if survey.cman[node.name]?.membership != nil {
            found.append(DriverFinding(.cman, node: node.name, "cman still runs: stop it"))
        }
        for (host, bridge) in activeBridges where bridge.proxied.contains(node.id) {
            found.append(DriverFinding(.bridge, node: host, "the bridge still has a proxy for \(node.name)"))
        }
        return found
    }

    func remainingServices(on node: UpgradePlan.Node) -> [DriverFinding] {
        owners.filter { $0.value == node.name }.keys.sorted().map {
            DriverFinding(.notMoved, node: node.name, "still runs \($0): read rgmanager's log")
        }
    }

    /// Whether another node lists `node` as a member of its own side.
    func isMember(_ node: UpgradePlan.Node) -> Bool {
        guard state.progress.upgraded.contains(node.name) else {
            return survey.cman.values.contains { $0.membership?.members[node.name] != nil }
        }
        return survey.reports.values.contains {
            $0.observed.corosync.value?.members.contains { $0.id == node.id } == true
        }
    }

    /// Why the side of a node that has been switched off may still be at work on its loss.
    func remains(of node: UpgradePlan.Node) -> [DriverFinding] {
        var found = pendingFencing(on: state.oldNodes.filter { $0 != node })
        found += cluster.silence(among: state.newNodes.filter { $0 != node })
        if isMember(node) || cluster.state(of: node) == .unclean {
            found.append(
                DriverFinding(.notMoved, node: node.name, "is still a member, or unclean: check its fence device")
            )
        }
        guard node != state.heavyOldNode else { return found }
        for (host, bridge) in activeBridges where bridge.proxied.union(bridge.unfenced).contains(node.id) {
            let text = "the bridge has not fenced \(node.name) yet: see `ringbridge status` there"
            found.append(DriverFinding(.bridge, node: host, text))
        }
        return found
    }

    /// Whether `node` has the system that its visit should have left it with.
    func wrongSystem(on node: UpgradePlan.Node) -> [DriverFinding] {
        findings(on: [node]) { report in
            guard let visit = state.progress.visit,
                let change = visit.entries.last(where: { $0.step == .upgradeSystem || $0.step == .restoreSystem })
            else { return [] }
            let formerBoot = visit.entries.first { $0.step == .begin }?.system?.bootID
            if change.reboots == true || state.plan.system?.needsReboot == true, report.bootID == formerBoot {
                return [
                    DriverFinding(
                        .wrongBoot,
                        "has not been rebooted since its \(visit.purpose.rawValue) began: reboot it"
                    )
                ]
            }
            if let host = node.host, report.host != host {
                let text = "is called \(report.host), not \(host): restore its host name"
                return [DriverFinding(.wrongSystem, text).lasting(Self.namingTime)]
            }
            return visit.purpose == .upgrade ? wrongNewSystem(on: node, report) : wrongOldSystem(report, in: visit)
        }
    }

    func missingPackages(on node: UpgradePlan.Node) -> [DriverFinding] {
        cluster.findings(on: [node]) { _, report in
            let isComplete = report.system.corosyncMajor ?? 0 >= 3 && report[.pacemaker].isInstalled
            return isComplete ? [] : [DriverFinding(.wrongSystem, "needs corosync 3 and Pacemaker: install them").final]
        }
    }

    func cmanMembership(of node: UpgradePlan.Node, site: any UpgradeSite) -> [DriverFinding] {
        let found = membership(of: state.oldNodes + [node])
        guard !found.isEmpty, let own = survey.cman[node.name]?.membership else { return found }
        let strangers = UnicastMembers(sides: self, site: site).findings(aboutLonely: node.name)
        guard strangers.isEmpty else { return strangers }
        guard own.members.count == 1, state.cman.generation == .corosync else { return found }
        let text = "its cman finds no other node, so it stays out of the fence domain: check its network and firewall"
        return [DriverFinding(.notJoined, node: node.name, text).lasting(Self.joinTime)]
    }

    func ringMembership(of node: UpgradePlan.Node) -> [DriverFinding] {
        let new = state.newNodes + [node]
        let expected = new + (state.plan.method == .bridge ? state.oldNodes : [])
        let found = cluster.findings(on: [node]) { _, report in
            if let reason = report.observed.corosync.reason { return [.unknown("corosync", because: reason)] }
            guard let ring = report.observed.corosync.value else {
                return [DriverFinding(.notJoined, "corosync does not run: read `journalctl -u corosync` there")]
            }
            let missing = expected.filter { other in !ring.members.contains { $0.id == other.id } }.map(\.name)
            guard !missing.isEmpty || ring.quorum?.isQuorate != true else { return [] }
            let lack = missing.isEmpty ? "quorum" : Phrase.commaList(missing)
            return [DriverFinding(.notJoined, "its ring lacks \(lack): check its firewall, and corosync's log")]
        }
        return found.isEmpty ? [] : found + bridgeHealth(between: state.oldNodes, and: new)
    }

    func pacemakerMembership(of node: UpgradePlan.Node) -> [DriverFinding] {
        guard cluster.nodesWithDC().isEmpty else { return cluster.pacemakerMembership(of: node) }
        let election = DriverFinding(
            Problem(.pacemakerBusy, "no quorate Pacemaker has a DC yet: wait for the election")
        )
        return [cluster.unknownPacemaker() ?? election]
    }

    private func wrongNewSystem(on node: UpgradePlan.Node, _ shell: CmanReport) -> [DriverFinding] {
        guard shell.hasSystemd else { return [DriverFinding(.wrongSystem, "has no systemd: complete its upgrade")] }
        return cluster.findings(on: [node]) { _, report in
            guard let wanted = state.plan.system?.release, !report.system.isRelease(wanted) else {
                return cluster.activity(on: node)
            }
            return [DriverFinding(.wrongRelease, "runs \(report.system.release), not \(wanted): complete its upgrade")]
        }
    }

    private func wrongOldSystem(_ report: CmanReport, in visit: Visit) -> [DriverFinding] {
        guard report.hasCmanTool else { return [DriverFinding(.wrongSystem, "has no cman_tool: restore its system")] }
        guard report.membership != nil, !visit.hasDone(.addNode) else { return [] }
        return [
            DriverFinding(.cman, "has started cman with an outdated cluster.conf: stop rgmanager and cman now").final
        ]
    }
}
