import PacemakerPreflight
import Reporting
import UpgradeDriver
import UpgradeModel

/// Chooses the method, and runs its checks.
extension Planner {
    func chooseMethod() throws {
        guard let method = request.method ?? defaultMethod() else { return }
        plan.method = method
        plan.system = method == .reload ? nil : request.system
        if method != .rolling { requireEqualFiles() }
        if hasFailed { return }
        guard method != .reload else { return try planReload() }
        checkRelease()
        try planOrder()
        plan.noteUpgradedNodes(in: survey)
        try planHooks()
        if hasFailed { return }
        try consultHooks()
        if method == .relay { try planRelay() } else { planRolling() }
        recordHostSetups()
        try checkNeededPackages()
        checkReplicas()
        try measureResourcePorts()
        simulateSteps()
        try checkCollations()
    }

    /// One file is written for all nodes, which would lose what sets one of them apart.
    private func requireEqualFiles() {
        func meaning(_ text: String) -> [String] {
            text.split(whereSeparator: \.isNewline).map { $0.filter { !$0.isWhitespace } }.filter {
                !$0.isEmpty && !$0.hasPrefix("#")
            }
        }
        let nodes = plan.clusterNodes
        for (node, text) in zip(nodes, texts).dropFirst() where meaning(text) != meaning(texts[0]) {
            fail(
                "files",
                "corosync.conf differs between \(nodes[0].name) and \(node.name)",
                remedy: "give all nodes the same file"
            )
        }
        if Set(nodes.map { $0.files.first(where: \.isSecret)?.digest }).count > 1 {
            fail(
                "key",
                "the nodes have different key files, or only some have one",
                remedy: "copy one authkey to all nodes"
            )
        }
    }

    /// The cluster as the Pacemaker checks see it.
    var pacemakerUpgrade: PacemakerUpgrade? {
        guard let cib else { return nil }
        let members = plan.clusterNodes.map { PacemakerUpgrade.Member(id: $0.id, name: $0.name, place: cib.place) }
        var tools = PacemakerTarget(version: target.pacemaker.flatMap { PacemakerVersion($0) })
        tools.release = targetRelease
        var upgrade = PacemakerUpgrade(
            cib: cib,
            members: members,
            clusterName: plan.cluster.isEmpty ? nil : plan.cluster,
            target: tools
        )
        upgrade.isTwoNode = survey[plan.nodes[0].name]?.observed.corosync.value?.quorumOptions["two_node"] == "1"
        upgrade.voters = Set(plan.clusterNodes.filter { $0.onlyVotes == true }.map(\.id))
        return upgrade
    }

    private func planRolling() {
        adopt(pacemakerUpgrade?.findings() ?? [], mayRaiseFeatureSet: newPacemaker != nil)
        guard plan.usesUDP, plan.system != nil, !plan.isPatchRun else { return }
        note(
            "transport",
            "the ring stays on udp or udpu, so the new systems need the same major version of corosync, built with them"
        )
    }

    /// Adopts the findings of `check`, except those that `apply` handles automatically.
    func adopt(_ found: [Finding], mayRaiseFeatureSet: Bool) {
        let isRaceRelevant = plan.system != nil
        if isRaceRelevant, found.contains(where: { $0.section == .fenceRace && $0.severity == .warning }) {
            plan.fenceDelays = (pacemakerUpgrade?.fenceDelayChanges ?? []).map { change in
                CIBChange(
                    change.device.map { .parameter(resource: $0, name: change.name) } ?? .property(name: change.name),
                    change.value
                )
            }
        }
        findings += found.compactMap { finding in
            switch finding.section {
            case .fenceRace where !plan.fenceDelays.isEmpty:
                let text =
                    "`apply` changes the fence delays so that \(plan.clusterNodes[1].name) wins a fence race, "
                    + "and restores them before that node stops"
                return Finding(.notice, about: finding.subject, text)
            case .fenceRace where !isRaceRelevant: return nil
            case .fenceRace where !mayRaiseFeatureSet:
                // With the same Pacemaker, the unchanged node could rejoin, but it is the rollback.
                var finding = finding
                finding.summary.replace(" and could not rejoin", with: " to the updated one")
                return finding
            case .twoNodeGuard: return nil
            case .pacemaker where !plan.hasPacemaker: return nil
            case .scheduler where finding.severity == .notice:
                return Finding(
                    .notice,
                    about: finding.subject,
                    "`apply` asks the new scheduler before the point of no return"
                )
            case .sbd where finding.severity == .notice, .dlm where finding.severity == .notice:
                return Finding(
                    .notice,
                    about: finding.subject,
                    finding.summary,
                    remedy: "a reinstalled node needs its configuration"
                )
            case .agents where plan.isPatchRun: return nil
            case .agents where finding.severity == .critical:
                var finding = finding
                // Nodes that already have this release got the agent from elsewhere.
                if request.accepted.contains(.agents) || keepsMajorRelease {
                    finding.severity = .warning
                } else {
                    finding.remedy = "\(finding.remedy ?? ""); if you supply their agents, pass --accept agents"
                }
                return finding
            case .fencing, .twoNodeFencing: return Self.fencingFinding(finding, for: plan)
            default: return finding
            }
        }
    }

    /// Without fencing, the method `rolling` is as safe as patching by hand. The relay's guard needs it.
    static func fencingFinding(_ finding: Finding, for plan: UpgradePlan) -> Finding {
        guard finding.severity == .critical, plan.method == .rolling else { return finding }
        let waiver = Waiver(.fencing, saying: finding.summary)
        let isAccepted = plan.accepts(waiver)
        let override = isAccepted ? "you have overridden this with" : "to override this, pass"
        let remedy = [finding.remedy, "\(override) \(waiver.option)"].compactMap(\.self).joined(separator: "; ")
        return Finding(
            isAccepted ? .warning : .critical,
            about: finding.subject,
            at: finding.place,
            finding.summary,
            remedy: remedy,
            details: finding.details
        )
    }
}
