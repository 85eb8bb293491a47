import Reporting

/// Whether the cluster can move its resources off each node in turn.
extension PacemakerUpgrade {
    var state: [Finding] {
        let findings = health + maintenance + standby
        guard cib.hasStatus else {
            return findings + [
                .note(
                    cib.place,
                    "the CIB has no status section, so offline nodes, quorum and failed resources were not checked",
                    remedy: "run `check` on a node without --cib, or pass the output of `cibadmin --query`"
                ).omitting(.unchecked("the cluster's state"))
            ]
        }
        return findings.isEmpty
            ? [.ok("all nodes are online, none is in standby or maintenance, and no resource has failed")] : findings
    }

    func status(of node: PacemakerCIB.Node) -> PacemakerCIB.NodeState? {
        let name = node.name.lowercased()
        return cib.nodeStates.first { $0.name.lowercased() == name }
    }

    private var health: [Finding] {
        guard cib.hasStatus else { return [] }
        let offline = nodes.filter { status(of: $0)?.isOnline != true && !voters.contains($0.id) }
        var findings: [Finding] = offline.map { node in
            .fail(
                status(of: node)?.place ?? node.place,
                "\(node.name) is not online, so its vote and its capacity are missing while another node is upgraded",
                remedy: "start corosync and Pacemaker on \(node.name), and wait until `crm_mon -1` shows it online"
            )
        }
        if cib.hasQuorum == false, cib.noQuorumPolicy != "ignore" {
            findings.append(
                .fail(
                    cib.place,
                    "the cluster has no quorum",
                    remedy: "find the missing votes with `corosync-quorumtool`"
                )
            )
        }
        let failures = cib.nodeStates.flatMap { state in
            Set(state.failedResources).sorted().map { "\($0) on \(state.name)" }
        }
        if !failures.isEmpty {
            findings.append(
                .warn(
                    cib.place,
                    """
                    fail counts can keep resources off the nodes that they must move to: \(Phrase.shortList(failures))
                    """,
                    remedy: "fix the cause, then run `crm_resource --cleanup`"
                )
            )
        }
        return findings
    }

    private var maintenance: [Finding] {
        var findings: [Finding] = []
        if cib.properties[.maintenanceMode].boolean == true {
            findings.append(
                .fail(
                    cib.place,
                    """
                    maintenance-mode is true, so standby moves nothing, \
                    and resources die with the node that is upgraded
                    """,
                    remedy: "run `crm_attribute --name maintenance-mode --update false`"
                )
            )
        }
        for node in nodes where node.attributes[.maintenance].boolean == true {
            findings.append(
                .fail(
                    node.place,
                    "\(node.name) is in maintenance, so no resource moves to it or away from it",
                    remedy: "run `crm_attribute --node \(node.name) --name maintenance --delete`"
                )
            )
        }
        let unmanaged = cib.resources.filter {
            $0.isService && ($0.meta[.isManaged].boolean == false || $0.meta[.maintenance].boolean == true)
        }
        if let first = unmanaged.first {
            findings.append(
                .warn(
                    first.place,
                    """
                    unmanaged resources do not move when their node is upgraded: \
                    \(Phrase.shortList(unmanaged.map(\.id)))
                    """,
                    remedy:
                        """
                        remove is-managed=false and maintenance=true from them and from the defaults \
                        (is-managed-default), or stop them
                        """
                )
            )
        }
        let ruled =
            (cib.properties[.maintenanceMode] == .conditional ? ["the cluster"] : [])
            + nodes.filter { $0.attributes[.maintenance] == .conditional || $0.attributes[.standby] == .conditional }
            .map(\.name)
            + cib.resources.filter {
                $0.isService && ($0.meta[.isManaged] == .conditional || $0.meta[.maintenance] == .conditional)
            }.map(
                \.id
            )
        if !ruled.isEmpty {
            findings.append(
                .note(
                    cib.place,
                    "rules decide on standby or maintenance for \(Phrase.shortList(ruled)), and were not evaluated",
                    remedy: "make sure that none of them applies during the upgrade"
                )
            )
        }
        return findings
    }

    private var standby: [Finding] {
        let idle = nodes.filter { $0.attributes[.standby].boolean == true || status(of: $0)?.isInStandby == true }
        return idle.map { node in
            let lifetime = node.attributes[.standby].boolean == true ? "" : " --lifetime reboot"
            let remedy = "run `crm_standby --node \(node.name)\(lifetime) --delete`"
            guard let first = nodes.first, !idle.contains(first), idle.count == nodes.count - 1 else {
                return .warn(
                    node.place,
                    "\(node.name) is in standby, and takes no resources while another node is upgraded",
                    remedy: remedy
                )
            }
            return .fail(
                node.place,
                "\(node.name) is in standby, so no node runs resources while \(first.name) is upgraded",
                remedy: remedy
            )
        }
    }

    var bans: [Finding] {
        // Those resources can also run on nodes that corosync does not know.
        let hasRemoteNodes = cib.resources.contains { $0.isRemoteNode || $0.isGuestNode }
        var stranded: [String] = []
        var pinned: [String] = []
        for resource in cib.resources where resource.isService && nodes.count > 1 {
            let preferences = placement.preferences(of: resource)
            let allowed = nodes.indices.filter { placement.permits(preferences[$0]) != false }
            guard allowed.count == 1 else { continue }
            let line =
                """
                \(resource.id) can run only on \
                \(nodes[allowed[0]].name)\(hasRemoteNodes ? ", unless a remote node takes it" : "")
                """
            if preferences.contains(where: \.isBannedByCommand) { stranded.append(line) } else { pinned.append(line) }
        }
        var findings: [Finding] = []
        let leftovers = cib.locations.filter(\.isFromCommand)
        if let first = leftovers.first {
            let summary =
                """
                constraints are left over from `crm_resource --move` or `--ban`: \
                \(Phrase.shortList(leftovers.map(\.id)))
                """
            let remedy = "remove each with `crm_resource --clear --resource RESOURCE`"
            findings.append(
                stranded.isEmpty || hasRemoteNodes
                    ? .warn(first.place, summary, remedy: remedy).listing(stranded)
                    : .fail(
                        first.place,
                        "\(summary), and would stop \(Phrase.count(stranded.count, "resource"))",
                        remedy: remedy
                    ).listing(
                        stranded
                    )
            )
        }
        if !pinned.isEmpty, !hasRemoteNodes {
            let summary =
                """
                location constraints tie \(Phrase.count(pinned.count, "resource")) to one node, \
                whose upgrade means downtime for them
                """
            findings.append(.note(cib.place, summary).listing(pinned))
        }
        return findings
    }

    var stickiness: [Finding] {
        var loose: [Resource] = []
        var ruled: [String] = []
        var returning: [String] = []
        for resource in cib.resources where resource.isService {
            let setting = resource.meta[.stickiness]
            let score = setting.value.flatMap(CIBValue.score) ?? (resource.isInstance ? 1 : 0)
            if setting == .conditional {
                ruled.append(resource.id)
            } else if score <= 0 {
                loose.append(resource)
            } else if !resource.isInstance, !cib.locations.isEmpty {
                let scores = placement.preferences(of: resource).filter { placement.permits($0) != false }.map {
                    $0.score ?? 0
                }
                if let best = scores.max(), let worst = scores.min(), best > CIBValue.sum(worst, score) {
                    returning.append(resource.id)
                }
            }
        }
        var findings: [Finding] = []
        if let first = loose.first {
            findings.append(
                .warn(
                    first.place,
                    """
                    resource-stickiness is not above 0 for \(Phrase.shortList(loose.map(\.id))), \
                    which may move between healthy nodes
                    """,
                    remedy:
                        """
                        run `crm_attribute --type rsc_defaults --name resource-stickiness --update 1`, \
                        and remove lower values from resources
                        """
                )
            )
        }
        if !ruled.isEmpty {
            findings.append(
                .note(cib.place, "rules decide the stickiness of \(Phrase.shortList(ruled)), and were not evaluated")
            )
        }
        if !returning.isEmpty {
            let summary =
                """
                location scores outweigh the stickiness of \(Phrase.shortList(returning)), \
                which may move back after a node's upgrade
                """
            findings.append(.note(cib.place, summary))
        }
        return findings.isEmpty ? [.ok("no resource lacks a positive resource-stickiness")] : findings
    }
}
