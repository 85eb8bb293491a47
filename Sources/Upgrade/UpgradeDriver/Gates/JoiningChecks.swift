import Reporting
import UpgradeModel

/// The checks of a node that rejoins the cluster.
extension ClusterSnapshot {
    private var hasChangedSystem: Bool {
        [.upgradeSystem, .restoreSystem].contains { progress.visit?.hasStarted($0) == true }
    }

    private var announcedReboot: Bool? {
        progress.visit?.entries.last { $0.step == .upgradeSystem || $0.step == .restoreSystem }?.reboots
    }

    /// A hook that reports nothing may have scheduled a reboot.
    var assumesReboot: Bool { plan.system?.reboot == .ifNeeded && announcedReboot == nil }

    private var needsReboot: Bool { announcedReboot == true || plan.system?.reboot == .always || assumesReboot }

    var expectsReboot: Bool {
        hasChangedSystem && needsReboot && progress.visit?.hasStarted(.stage) == false
    }

    /// Whether the node has the system that its visit should have left it with. Any system answers ssh, also an
    /// installer.
    func wrongSystem(on node: UpgradePlan.Node) -> [DriverFinding] {
        guard let report = survey[node.name] else { return [silence(of: node)] }
        guard !report.isBusy else { return activity(on: node) }
        guard let change = plan.system, let visit = progress.visit, hasChangedSystem else { return [] }
        if needsReboot, report.system.bootID == visit.departure?.system.bootID {
            return [
                DriverFinding(.wrongBoot, node: node.name, "has not been rebooted since it left the cluster: reboot it")
            ]
        }
        let wanted = visit.purpose == .rollback ? progress.originals[node.name]?.system.release : change.release
        guard let wanted, !report.system.isRelease(wanted) else { return [] }
        let alternative = isPastPointOfNoReturn ? "" : ", or roll this node back"
        let correction = "pass --release \(report.system.release) if that is what you want"
        let remedy =
            visit.purpose == .rollback ? "restore its system" : "complete its upgrade, or \(correction)\(alternative)"
        return [
            DriverFinding(.wrongRelease, node: node.name, "runs \(report.system.release), not \(wanted): \(remedy)")
        ]
    }

    /// Whether that system can rejoin as the same node.
    func missingPrerequisites(on node: UpgradePlan.Node, for purpose: VisitPurpose) -> [DriverFinding] {
        guard let report = survey[node.name] else { return [silence(of: node)] }
        guard let original = progress.originals[node.name] else {
            return [
                DriverFinding(.stepFailed, node: node.name, "the journal lacks its original state: restore it").final
            ]
        }
        let now = report.system
        let before = original.system
        var faults: [String] = []
        if now.host != before.host { faults.append("is called \(now.host), not \(before.host): restore its host name") }
        let missing = Set(original.active + original.enabled).filter { !report[$0].isInstalled }.map(\.rawValue)
            .sorted()
        if !missing.isEmpty { faults.append("lacks \(Phrase.commaList(missing)): install the packages") }
        if let device = before.sbdDevice, now.sbdDevice != device {
            faults.append("has SBD_DEVICE=\(now.sbdDevice ?? ""), not \(device): restore the configuration of sbd")
        }
        let isUpgraded = purpose == .upgrade || purpose == .restart && progress.upgraded.contains(node.name)
        if node.kind == .cluster, missing.isEmpty { faults += wireFaults(now, before: before, isUpgraded: isUpgraded) }
        var findings = faults.map { DriverFinding(.wrongSystem, node: node.name, $0).final }
        // After a boot, ssh can be up before the cluster network.
        let absent = node.addresses.filter { !report.addresses.contains($0) }
        if !absent.isEmpty {
            findings.append(
                DriverFinding(
                    .wrongSystem,
                    node: node.name,
                    "lacks the address \(Phrase.commaList(absent)): restore its network"
                )
            )
        }
        if state(of: node) == .unclean {
            findings.append(
                DriverFinding(
                    Problem(.pacemakerNode, "Pacemaker reports \(node.name) as unclean: wait until it is fenced")
                )
            )
        }
        return findings
    }

    private func wireFaults(_ now: NodeReport.System, before: NodeReport.System, isUpgraded: Bool) -> [String] {
        guard let major = now.corosyncMajor, let version = now.corosync else {
            return ["`corosync -v` fails there: reinstall corosync"]
        }
        if plan.method == .relay, isUpgraded {
            return major >= 3
                ? [] : ["has corosync \(version), and the converted file needs corosync 3: complete its upgrade"]
        }
        let remedy = isUpgraded ? "roll this node back, and plan with --method relay" : "restore its system"
        if major != before.corosyncMajor {
            return [
                "has corosync \(version), which cannot share a ring with \(before.corosync ?? "the old one"): \(remedy)"
            ]
        }
        // The default of corosync's main branch since 65f94508.
        if plan.isUnencrypted, now.corosyncFeatures.contains("enforce_encryption") {
            let encryption = plan.usesUDP || !isUpgraded ? remedy : "roll this node back, and first plan with --encrypt"
            return ["has a corosync that refuses an unencrypted ring: \(encryption)"]
        }
        let lacksUDP = plan.usesUDP && now.corosyncFeatures.contains("without_udpu")
        return lacksUDP ? ["has a corosync that was built without udp and udpu: \(remedy)"] : []
    }

    /// Before anything starts above corosync: `node` and a node that has the CIB list each other.
    func ringMembership(of node: UpgradePlan.Node, for purpose: VisitPurpose) -> [DriverFinding] {
        guard let report = survey[node.name] else { return [silence(of: node)] }
        // A stack that already runs needs no peer. This node may be the only one left, and must then leave standby.
        let isRunning = progress.originals[node.name]?.active.allSatisfy { report[$0].isActive } == true
        if isRunning, report[.pacemaker].isActive, !report.isBusy { return [] }
        guard let ring = report.observed.corosync.value else {
            let started = progress.visit?.entries.last { $0.step == .startCorosync }?.system
            if let started, started.bootID != report.system.bootID, !report[.corosync].isActive {
                let text = "has rebooted since corosync was started: find out why, and repeat the command"
                return [DriverFinding(.wrongBoot, node: node.name, text).final]
            }
            let stopped = DriverFinding(
                .notJoined,
                node: node.name,
                "corosync does not run: read `journalctl -u corosync` there"
            )
            let unknown = Assessment.faults(report.observed).map { DriverFinding($0, node: node.name) }
            return (report.observed.corosync == .absent ? [stopped] : unknown) + report.relayProblems
        }
        let peers = plan.clusterNodes.filter { other in
            guard other.name != node.name, let theirs = survey[other.name]?.observed.corosync.value else {
                return false
            }
            return ring.members.contains { $0.id == progress.id(of: other) }
                && theirs.members.contains { $0.id == progress.id(of: node) }
                && !theirs.lacksVotes && !theirs.isGathering
        }
        guard !peers.isEmpty, !ring.lacksVotes else {
            let ports =
                plan.relay.map {
                    " (UDP \(Phrase.commaList(($0.temporaryPorts + $0.lastingPorts).sorted().map(String.init))))"
                } ?? ""
            let text = "has not joined the ring: check its firewall\(ports), and read `journalctl -u corosync` there"
            return [DriverFinding(.notJoined, node: node.name, text)] + report.relayProblems + health(excusing: node)
        }
        guard plan.isManaged(node) else { return [] }
        var holders = nodesWithDC(besides: node).map(\.node).filter { holder in
            peers.contains { $0.name == holder.name }
        }
        // A newer Pacemaker that becomes the DC lets none of the old nodes return.
        let old = plan.pacemakerPeers(of: node).filter { other in
            !progress.upgraded.contains(other.name) && knownSystem(of: other).flatMap(report.system.isNewer) != false
        }
        let needsOldNode = purpose == .upgrade && !old.isEmpty && !isPastPointOfNoReturn
        if needsOldNode { holders.removeAll { !old.contains($0) } }
        guard holders.isEmpty else { return [] }
        let names = Phrase.commaList((needsOldNode ? old : plan.pacemakerPeers(of: node)).map(\.name))
        return [
            DriverFinding(
                .noOldNode,
                node: node.name,
                "needs the CIB from a quorate Pacemaker on one of \(names): start it there"
            )
        ]
    }

    /// Before `node` leaves standby: Pacemaker has taken it in.
    func pacemakerMembership(of node: UpgradePlan.Node) -> [DriverFinding] {
        let state =
            state(of: node) ?? survey[node.name]?.observed.pacemaker.value?.nodes.first { $0.name == node.name }?.state
        guard state != .standby, state != .online else { return [] }
        if state == nil, let unknown = unknownPacemaker() { return [unknown] }
        let text =
            "Pacemaker reports \(node.name) as \(state?.rawValue ?? "unknown"): "
            + "read its log there and on the DC if that persists"
        return [DriverFinding(Problem(.pacemakerNode, text), node: node.name)]
    }
}
