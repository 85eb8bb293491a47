import Reporting

/// Adds the result of a conversion to its report, with the steps that put it to use.
struct ConversionSummary {
    let cib: PacemakerConfiguration
    let services: [ConvertedService]
    let bridgeObstacle: String?
    let canBridgeFence: Bool
    let isDriven: Bool
    let log: ConversionLog

    func write() {
        describeResult()
        describeAgents()
        if cib.isBridged, !canBridgeFence {
            log.note(.task, nil, "the bridge has no usable fence device, so its fencing is manual; consider a hook")
        }
        guard !isDriven else { return }
        log.note(.task, nil, "`ringbridge upgrade plan` with --converted takes care of the steps below", covering: .all)
        log.note(
            .task,
            nil,
            "run `corosync-keygen` once, and copy /etc/corosync/authkey to each upgraded node",
            covering: .all
        )
        describeBridge()
        describeHandover()
        log.note(
            .task,
            nil,
            "load the result as \(Documentation.path("docs/upgrade/convert-cluster-conf.md")) describes",
            covering: .all
        )
    }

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
        let confirms = agents.remove(FencingTranslation.confirmingAgent) != nil
        let wraps = cib.groups.contains { $0.members.contains { $0.agent == WrapperTranslation.agent } }
        if wraps {
            log.note(
                .task,
                nil,
                "copy \(AgentInstaller.oldAgents) from an old node to each upgraded one, "
                    + "before the last old system is gone",
                covering: .all
            )
        }
        if wraps || confirms { log.note(.task, nil, "run `sh \(installer)` on each upgraded node", covering: .all) }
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
            log.note(
                .task,
                nil,
                "upgrade \(first) first, and load cib.xml there: it excludes all other nodes",
                covering: .all
            )
            log.note(
                .task,
                nil,
                "copy the key to the bridge's host, set the interfaces and manageAddresses in bridge.yaml, "
                    + "and run `ringbridge check --config bridge.yaml --cib cib.xml --first \(first)`",
                covering: .all
            )
        } else {
            let reason = bridgeObstacle ?? "for kernel cman, pass --new-address for each node to get one"
            log.note(.task, nil, "there is no bridge.yaml: \(reason)", covering: .all)
            log.note(
                .task,
                nil,
                "stop cman on all nodes before you load cib.xml: Pacemaker fences the nodes that it cannot see",
                covering: .all
            )
        }
    }

    private func describeHandover() {
        guard !services.isEmpty else { return }
        for set in ConvertedService.handoverSets(of: services) where set.count > 1 {
            log.note(
                .task,
                nil,
                "hand over \(Phrase.list(set.map(\.name))) together: they share storage, a program or a dependency",
                covering: .all
            )
        }
        log.note(
            .task,
            nil,
            "all services are held; once a service is stopped and removed from cluster.conf on every node, "
                + "start it, and any clone of its storage, with `pcs resource meta ID target-role=Started`",
            covering: .all
        )
    }
}
