import CmanTools
import UpgradeModel

/// The quorum disk goes before the first node leaves, and returns at the end of a rollback. All nodes are members
/// then, and `plan` has checked that their votes alone keep the quorum.
extension CmanState {
    var hasQuorumDisk: Bool { cman.quorumDiskVotes != nil }

    var removingQuorumDisk: [Step] {
        guard hasQuorumDisk else { return [] }
        let gate = GateDefinition(.leave, [.cmanHealthy, .published])
        let actions = Action.shell(.stopQuorumDisk, on: oldNodes) + loweringQuorum.actions
        return [Step(.stopQuorumDisk, gates: [gate], actions: actions)]
    }

    var restoringQuorumDisk: [Step] {
        guard hasQuorumDisk else { return [] }
        var actions = oldNodes.flatMap { node in
            cman[node].quorumDaemon.map { Action.shell(.startQuorumDisk($0), on: [node]) } ?? []
        }
        if cman.quorumDiskVotes != 0 { actions.append(.wait(GateDefinition(.cman, [.quorumDisk]))) }
        var step = Step(.startQuorumDisk, actions: actions)
        step.purpose = .rollback
        return [step]
    }

    /// From the reload until the device votes, the quorum needs every node.
    func addingQuorumDevice(after reload: [Action]) -> Step {
        // An interrupted attempt may have left the device running on only some nodes, which counts as unhealthy.
        let ready = GateDefinition(
            .next,
            [.healthyBesidesQuorumDevice, .clusterConf, .quorumDeviceSetUp, .quorumServer]
        )
        let start = [.enable([.quorumDevice]), .start([.quorumDevice])].flatMap { Action.each($0, on: newNodes) }
        let voting = Action.wait(GateDefinition(.next, [.quorumDeviceVotes]))
        return Step(.write, "add the quorum device", gates: [ready], actions: reload + start + [voting])
    }
}

extension CmanSnapshot {
    /// With `master_wins`, only one node has the disk's votes.
    func missingDiskVotes() -> [DriverFinding] {
        let votes = state.oldNodes.compactMap { survey.cman[$0.name]?.membership?.votes }
        guard !votes.contains(where: { $0 > state.votesOfOldSide }) else { return [] }
        return [
            DriverFinding(Problem(.noMargin, "cman does not count the votes of the quorum disk: read qdiskd's log"))
        ]
    }

    func missingDeviceSetup(site: any UpgradeSite) -> [DriverFinding] {
        let missing = cluster.findings(on: state.newNodes) { _, report in
            report[.quorumDevice].isInstalled
                ? []
                : [DriverFinding(.wrongSystem, "has no corosync-qdevice: install it").final.found(by: .prerequisites)]
        }
        guard missing.isEmpty else { return missing }
        return site.ask(.readHostSetup, on: state.newNodes.map(\.name), for: \.asHostSetup).findings { setup in
            let text =
                "has no readable certificates for the quorum device in \(HostSetup.certificateDirectory): "
                + "create them with corosync-qdevice-net-certutil"
            return [.readable, .oldFormat].contains(setup.certificates) ? [] : [DriverFinding(.wrongSystem, text).final]
        }
    }

    func silentQuorumServer(site: any UpgradeSite) -> [DriverFinding] {
        guard let server = state.cman.quorumServer else { return [] }
        let nodes = state.newNodes.map(\.name)
        return site.ask(.probePorts([PortTarget(server)]), on: nodes, for: \.asRounds).findings { rounds in
            guard PortView(of: server, in: rounds).answer?.connects != true else { return [] }
            let text =
                "cannot reach corosync-qnetd on TCP port \(server.port) of \(server.address): "
                + "start it, and check the firewalls"
            return [DriverFinding(Problem(.quorumDevice, text)).lasting(HandoverChecks.lag)]
        }
    }

    func missingDeviceVotes() -> [DriverFinding] {
        cluster.findings(on: state.newNodes) { _, report in
            guard report.observed.corosync.value?.quorum?.total ?? 0 <= state.plan.nodes.count else { return [] }
            let text = "lacks the quorum device's votes, so no node may fail: see `corosync-qdevice-tool -s` there"
            return [DriverFinding(Problem(.quorumDevice, text))]
        }
    }
}
