import Reporting

/// Adds the result of a conversion to its report, with the steps that put it to use.
struct ConversionSummary {
    let cib: PacemakerConfiguration
    let services: [ConvertedService]
    let bridgeObstacle: String?
    let canBridgeFence: Bool
    let hasInstaller: Bool
    let isDriven: Bool
    let log: ConversionLog

    func write() {
        describeResult()
        describeAgents()
        if cib.isBridged, !canBridgeFence {
            log.note(.task, nil, "the bridge has no usable fence device, so its fencing is manual; consider a hook")
        }
        step("run `corosync-keygen` once, and copy /etc/corosync/authkey to each upgraded node")
        describeBridge()
        describeHandover()
        step("load the result as \(Documentation.path("docs/upgrade/convert-cluster-conf.md")) describes")
    }

    private func step(_ text: String) { log.note(.manualStep, nil, text) }

    private func describeResult() {
        let levels = Dictionary(grouping: cib.fencingLevels, by: \.node)
        for node in cib.nodes {
            let devices = levels[node.name, default: []].map { Phrase.list($0.devices) }
            let fencing = "fenced by \(devices.joined(separator: ", or else by "))"
            log.note(
                .converted,
                nil,
                "node \(node.name): id \(node.id), \(Phrase.count(Int(node.votes), "vote")), \(fencing)"
            )
        }
        for service in services {
            let group = "group \(service.group)\(service.startsAutomatically ? "" : " (no autostart)")"
            log.note(.converted, nil, "\(service.name): \(group) of \(service.resources.joined(separator: ", "))")
        }
    }

    private func describeAgents() {
        let installer = ClusterConversion.File.agents.rawValue
        var agents = Set(cib.fenceDevices.map(\.agent.type))
        agents.remove(AgentInstaller.confirmingAgent)
        if cib.uses(CompanionAgent.quota.agent) {
            log.note(.task, nil, "install the package quota on each upgraded node", covering: .all)
        }
        if cib.uses(WrapperTranslation.agent) {
            step(
                "copy \(AgentInstaller.oldAgents) from an old node to each upgraded one, "
                    + "before the last old system is gone"
            )
        }
        if hasInstaller { step("run `sh \(installer)` on each upgraded node") }
        guard !agents.isEmpty else { return }
        log.note(
            .task,
            nil,
            "install \(Phrase.list(agents.sorted())) in /usr/sbin on each upgraded node, and test fencing",
            covering: .allBut("that fencing switches a node off: the driver only asks for the status of each plug")
        )
    }

    private func describeBridge() {
        if cib.isBridged, let first = cib.nodes.first(where: { !cib.legacyNodes.contains($0) })?.name {
            step("upgrade \(first) first, and load cib.xml there: it excludes all other nodes")
            step(
                "copy the key to the bridge's host, set the interfaces and manageAddresses in bridge.yaml, "
                    + "and run `ringbridge check --config bridge.yaml --cib cib.xml --first \(first)`"
            )
        } else {
            let reason = bridgeObstacle ?? "for kernel cman, pass --new-address for each node to get one"
            if !isDriven { log.note(.converted, nil, "there is no bridge.yaml: \(reason)") }
            step("stop cman on all nodes before you load cib.xml: Pacemaker fences the nodes that it cannot see")
        }
    }

    private func describeHandover() {
        guard !services.isEmpty else { return }
        for set in ConvertedService.handoverSets(of: services) where set.count > 1 {
            step("hand over \(Phrase.list(set.map(\.name))) together: they share storage, a program or a dependency")
        }
        step(
            "all services are held; once a service is stopped and removed from cluster.conf on every node, "
                + "start it, and any clone of its storage, with `pcs resource meta ID target-role=Started`"
        )
    }
}
