import UpgradeModel

/// Whether a node that may have been reinstalled has all that it had at `plan`.
extension GateEvaluation {
    private static let dlmPort = FirewallZone.Ports.dlm.first

    func firewall(of node: UpgradePlan.Node) throws(DriverFinding) -> [DriverFinding] {
        let plan = snapshot.plan
        let peers = plan.peers(of: node)
        if let peer = peers.last, peers.allSatisfy({ snapshot.survey[$0.name] == nil }) {
            throw snapshot.silence(of: peer)
        }
        let usesDLM = peers.contains { snapshot.survey[$0.name].map { $0.observed.dlm != .absent } == true }
        let opened = gate.isForRollback ? [] : plan.relay.map { $0.temporaryPorts + $0.lastingPorts } ?? []
        let faults = try setup(of: node).faults(
            comparedTo: plan.setups[node.name],
            usesDLM: usesDLM,
            openedByDriver: opened
        )
        let findings = faults.map { incomplete(node, $0, .firewall) }
        guard usesDLM, findings.allSatisfy(options.accepted.covers) else { return findings }
        return try findings + closedDLMPort(of: node)
    }

    private func closedDLMPort(of node: UpgradePlan.Node) throws(DriverFinding) -> [DriverFinding] {
        guard let peer = snapshot.plan.peers(of: node).last(where: { snapshot.survey[$0.name] != nil }) else {
            return []
        }
        guard let address = node.addresses.first else {
            let text =
                "the plan lacks its ring address, so the DLM's port \(Self.dlmPort) cannot be probed: test it"
            return [incomplete(node, text, .firewall)]
        }
        let isOpen = try site.ask(.probePort(address: address, port: Self.dlmPort), on: peer.name, for: \.asFlag)
        let text = "\(peer.name) cannot reach the DLM's port \(Self.dlmPort) on \(address): open it in the firewall"
        return isOpen ? [] : [incomplete(node, text, .firewall)]
    }

    /// For hosts whose former firewall is no guide. `udpPorts` are by host.
    func firewalls(passing udpPorts: [String: [UInt16]], usesDLM: Bool) -> [DriverFinding] {
        site.ask(.readHostSetup, on: udpPorts.keys.sorted(), for: \.asHostSetup).flatMap { answer in
            [answer].findings { setup in
                let ports = udpPorts[answer.node] ?? []
                return setup.faults(comparedTo: nil, usesDLM: usesDLM, openedByDriver: [], udpPorts: ports)
                    .map { Self.incomplete(answer.node, $0, .firewall) }
            }
        }
    }

    func certificates(of node: UpgradePlan.Node) throws(DriverFinding) -> [DriverFinding] {
        let faults = try setup(of: node).certificateFaults(comparedTo: snapshot.plan.setups[node.name])
        return faults.map { incomplete(node, $0, .certificates) }
    }

    func hostSettings(of node: UpgradePlan.Node) throws(DriverFinding) -> [DriverFinding] {
        let faults = try setup(of: node).lostSettings(comparedTo: snapshot.plan.setups[node.name])
        return faults.map { incomplete(node, $0, .hostSettings) }
    }

    /// The packages that the upgrade has changed and the rollback has not restored. A reinstalled system may differ in
    /// other ways.
    func packages(of node: UpgradePlan.Node) throws(DriverFinding) -> [DriverFinding] {
        let history: PackageHistory = site.load()
        guard let before = history.before[node.name] else { return [] }
        let now = try site.ask(.readPackages, on: node.name, for: \.asPackages)
        let upgraded = history.latest[node.name] ?? now
        var kept = now.changes(since: before).filter { $0.to == upgraded.versions[$0.name] }.map(\.text)
        if now.sources != before.sources, now.sources == upgraded.sources { kept.insert("its package sources", at: 0) }
        guard let first = kept.first else { return [] }
        let others = kept.count > 1 ? " and \(kept.count - 1) more" : ""
        return [incomplete(node, "still has changes of the upgrade (\(first)\(others)): restore its system", .packages)]
    }

    private func setup(of node: UpgradePlan.Node) throws(DriverFinding) -> HostSetup {
        if let hostSetup { return hostSetup }
        let setup = try site.ask(.readHostSetup, on: node.name, for: \.asHostSetup)
        hostSetup = setup
        return setup
    }

    private func incomplete(_ node: UpgradePlan.Node, _ text: String, _ check: Check) -> DriverFinding {
        Self.incomplete(node.name, text, check)
    }

    private static func incomplete(_ node: String, _ text: String, _ check: Check) -> DriverFinding {
        // After a boot, ssh can be up before firewalld answers.
        let bootGrace = 20.0
        return DriverFinding(.wrongSystem, node: node, text).offering(check).lasting(bootGrace)
    }
}
