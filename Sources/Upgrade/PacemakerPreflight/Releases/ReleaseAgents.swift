import Reporting

/// Whether a release has the agents of a cluster. `plan`, `convert` and `check` all ask here.
extension SystemRelease {
    private enum Support: Hashable {
        case shipped
        /// The distribution has given it up, so that any kind of upgrade removes it.
        case lacking
        /// It comes from the site or from a vendor, so that a reinstallation erases it.
        case foreign
        /// No list covers it, and the release before lacks it.
        case doubtful
        case unconfirmed
        /// A systemd unit belongs to its application.
        case unit
    }

    static let saveAgents =
        "save these agents from an old node before it is erased, and install them on the new systems"
    private static let lvmlockd = "use lvmlockd and LVM-activate, which needs downtime"
    private static let replacements: [String: String] = [
        "lsb:clvmd": lvmlockd,
        "ocf:heartbeat:IPaddr": "use IPaddr2",
        "ocf:heartbeat:IPv6addr": "use IPaddr2",
        "ocf:heartbeat:LVM": "use LVM-activate, which restarts its group",
        "ocf:heartbeat:ClusterMon": "use ocf:pacemaker:ClusterMon",
        "ocf:heartbeat:Stateful": "use ocf:pacemaker:Stateful",
        "ocf:heartbeat:SysInfo": "use ocf:pacemaker:SysInfo",
        "ocf:heartbeat:anything": "use a systemd unit",
        "ocf:heartbeat:clvm": lvmlockd,
        "ocf:heartbeat:docker": "use podman",
        "ocf:heartbeat:drbd": "use ocf:linbit:drbd, from DRBD's own packages",
        "ocf:heartbeat:pingd": "use ocf:pacemaker:ping",
        "ocf:heartbeat:rkt": "use podman",
        "ocf:lvm2:clvmd": lvmlockd,
        "ocf:lvm2:cmirrord": "remove it: lvmlockd has no such daemon",
        "ocf:ocfs2:o2cb": "remove it: OCFS2 needs only ocf:pacemaker:controld",
        "ocf:pacemaker:pingd": "use ocf:pacemaker:ping",
        "stonith:external/ipmi": "use fence_ipmilan",
        "stonith:external/sbd": "use fence_sbd",
        "stonith:fence_drac": "use fence_drac5 or fence_idrac",
        "stonith:fence_pcmk": "use the agent of the real fence device",
        "stonith:fence_vmware": "use fence_vmware_rest or fence_vmware_soap",
    ]

    /// The agents of the cluster's own projects, as far as any release has or had them.
    fileprivate static let stockAgents: Set<String> = {
        var names = AgentList.droppedFromSLES16.names.union(replacements.keys)
        for release in table { names.formUnion(release.agents?.names ?? []) }
        // These have packages of their own, which most lists do not cover.
        return names.filter { !$0.hasPrefix("ocf:linbit:") && !$0.contains("booth") }
    }()

    /// Never empty, and the worst comes first. The findings have no subject.
    func findings(forAgentsOf primitives: [Resource]) -> [Finding] {
        let groups: [Support: [Resource]] = Dictionary(grouping: primitives) { support(of: $0) }
        func listed(_ resources: [Resource]) -> String { Phrase.shortList(Set(resources.map(\.agent)).sorted()) }
        let furtherCheck: String? = name == Self.sles16.name ? "run `crm cluster health sles16`" : nil
        var findings: [Finding] = []
        if let resources = groups[.lacking] {
            let further: String = furtherCheck.map { ", and \($0)" } ?? ""
            let finding = Finding.fail(
                resources[0].place,
                "\(name) does not support \(Phrase.shortList(Set(resources.map(lackingPart)).sorted()))",
                remedy: "change the CIB before an upgrade to it\(further)"
            )
            findings.append(finding.listing(resources.map { "\($0.place): \($0.label): \(remedy(for: $0))" }))
        }
        if let resources = groups[.foreign] {
            let finding = Finding.warn(
                resources[0].place,
                "\(name) is not known to ship \(listed(resources))",
                remedy: Self.saveAgents
            )
            findings.append(finding.listing(Set(resources.map { "\($0.agent): \($0.source)" }).sorted()))
        }
        if let resources = groups[.doubtful], let earlier = predecessor {
            let finding = Finding.warn(
                resources[0].place,
                "\(earlier.name) does not support \(listed(resources)), so \(name) is unlikely to",
                remedy: "look for them on a new system, or change the CIB before the upgrade"
            )
            findings.append(finding.listing(resources.map { "\($0.place): \($0.label): \(remedy(for: $0))" }))
        }
        findings += self.findings(forPackagesOf: groups[.shipped, default: []] + groups[.unconfirmed, default: []])
        if let resources = groups[.unconfirmed] {
            let summary = "not checked: whether \(name) ships \(listed(resources))"
            let finding = Finding.note(nil, summary, remedy: furtherCheck ?? "look for them on a new system")
                .omitting(.unchecked("some agents"))
            findings.append(finding.listing(Set(resources.map { "\($0.agent): \($0.agentPath)" }).sorted()))
        }
        if let resources = groups[.unit] {
            let remedy = "save those that no package installs, from /etc/systemd/system or /etc/init.d"
            let finding = Finding.note(nil, "not checked: the services \(listed(resources))", remedy: remedy)
            findings.append(finding.omitting(.unchecked("some agents")))
        }
        return findings.isEmpty ? [.ok("\(name) ships every agent that the cluster needs from it")] : findings
    }

    /// By package, the resources whose agent the new systems have only with that further package.
    package func furtherPackages(for cib: PacemakerCIB) -> [String: [String]] {
        var users: [String: [String]] = [:]
        for resource in cib.resourcesWithHostAgents where [.shipped, .unconfirmed].contains(support(of: resource)) {
            if let package = furtherPackage(for: resource.agent) { users[package, default: []].append(resource.id) }
        }
        return users
    }

    private func findings(forPackagesOf resources: [Resource]) -> [Finding] {
        let agents = Set(resources.map(\.agent)).sorted()
        func finding(_ severity: Finding.Severity, _ package: (String) -> String?, remedy: String) -> Finding? {
            let pairs = agents.compactMap { agent in package(agent).map { (agent: agent, package: $0) } }
            guard !pairs.isEmpty else { return nil }
            let summary = "on \(name), the cluster also needs \(Phrase.list(Set(pairs.map(\.package)).sorted()))"
            return Finding(severity, summary, remedy: remedy, details: pairs.map { "\($0.agent): \($0.package)" })
        }
        return [
            finding(.warning, furtherPackage, remedy: "install each with the upgrade, unless the new systems keep it"),
            finding(.notice, keptPackage, remedy: "an upgrade keeps each, so install it only after a reinstallation"),
        ].compactMap(\.self)
    }

    /// The last minor release of the major release before.
    private var predecessor: SystemRelease? { Self.table.last { $0.family == family && $0.version[0] < version[0] } }

    private func support(of resource: Resource) -> Support {
        let agent = resource.agent
        if resource.features.contains(where: { dropped[$0] != nil }) || droppedAgents.contains(agent) {
            return .lacking
        }
        if agents?.names.contains(agent) == true { return .shipped }
        if resource.standard == "systemd" || resource.standard == "service" { return .unit }
        if unlistedPrefixes.contains(where: { agent.hasPrefix($0) }) { return .unconfirmed }
        if resource.hasRgmanagerAgent || (resource.standard == "heartbeat" && pacemaker != "1.1") { return .lacking }
        guard Self.stockAgents.contains(agent) else { return .foreign }
        guard let agents else { return .unconfirmed }
        if agents.covers(agent) { return .lacking }
        return predecessor?.support(of: resource) == .lacking ? .doubtful : .unconfirmed
    }

    /// Agents that may be in packages whose contents are unknown.
    private var unlistedPrefixes: [String] {
        switch family {
        case .rhel: ["ocf:heartbeat:SAP", "ocf:booth:", "ocf:pacemaker:booth-site"]
        case .sles: ["ocf:suse:"]
        case .debian, .ubuntu: agents == nil || codename == "focal" ? [Resource.rgmanagerProvider] : []
        }
    }

    /// The agent, unless only its type of file system is gone.
    private func lackingPart(of resource: Resource) -> String {
        resource.fileSystem.flatMap { dropped[.fileSystem($0)] == nil ? nil : $0 } ?? resource.agent
    }

    private func remedy(for resource: Resource) -> String {
        if let known = Self.replacements[resource.agent] { return known }
        if let known = resource.features.compactMap({ dropped[$0] }).first { return known }
        if resource.hasRgmanagerAgent || resource.standard == "heartbeat" { return "use an agent of ocf:heartbeat" }
        return "use another agent, or save \(resource.agentPath) from an old node"
    }
}

extension PacemakerCIB {
    /// The resources whose agents run on the nodes. That of a bundle's primitive is in the container, which the bundle
    /// starts with an agent of its own. An alert counts as a resource whose agent is its script.
    var resourcesWithHostAgents: [Resource] {
        let hosted: [Resource] = resources.compactMap { resource in
            guard resource.kind == .bundle else {
                return resource.kind == .primitive && !resource.isInBundle ? resource : nil
            }
            var container = resource
            container.agent = "ocf:heartbeat:\(resource.agent)"
            return resource.agent.isEmpty ? nil : container
        }
        return hosted + alerts.map(Resource.script)
    }
}

extension Resource {
    fileprivate static var rgmanagerProvider: String { "ocf:redhat:" }

    fileprivate var hasRgmanagerAgent: Bool { agent.hasPrefix(Self.rgmanagerProvider) }

    private var needsClusterGlue: Bool {
        guard isFenceDevice, !agent.hasPrefix("stonith:fence_") else { return false }
        return agent.hasPrefix("stonith:external/") || SystemRelease.stockAgents.contains(agent)
    }

    fileprivate var features: [SystemRelease.Feature] {
        var features: [SystemRelease.Feature] = [.agent(agent), .standard(standard)]
        if let fileSystem { features.append(.fileSystem(fileSystem)) }
        if needsClusterGlue { features.append(.clusterGlue) }
        return features
    }

    /// Where a new system gets an agent that its distribution does not ship.
    fileprivate var source: String {
        agent.hasPrefix("ocf:linbit:") ? "\(agentPath), with the rest of DRBD from LINBIT or ELRepo" : agentPath
    }

    /// Where an old node has its agent.
    fileprivate var agentPath: String {
        let name = String(self.type)
        if name.hasPrefix("/") || isAlert { return name }
        switch String(standard) {
        case "ocf":
            let parts: [Substring] = agent.split(separator: ":")
            return "/usr/lib/ocf/resource.d/\(parts.dropFirst().joined(separator: "/"))"
        case "stonith" where needsClusterGlue:
            return "/usr/lib*/stonith/plugins/" + (name.contains("/") ? name : "stonith2/\(name).so")
        case "stonith": return "/usr/sbin/\(name)"
        case "nagios": return "/usr/lib*/nagios/plugins/\(name)"
        case "upstart": return "/etc/init/\(name).conf"
        default: return "/etc/init.d/\(name)"
        }
    }
}
