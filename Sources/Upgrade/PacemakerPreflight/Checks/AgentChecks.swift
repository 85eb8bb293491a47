import LinuxRuntime
import Reporting

/// Whether upgraded nodes have the agents that the resources need.
extension PacemakerUpgrade {
    /// Each provider costs a run of `crm_resource`.
    private static let providerLimit = 32

    var agents: [Finding] {
        let primitives = cib.resourcesWithHostAgents.filter(mayRunOnExaminedNode)
        // The agents that this host happens to have say nothing about a release.
        guard let tools = target.new, target.release == nil || tools.root != nil else {
            return agentsOfRelease(among: primitives)
        }
        let listed: [Finding] = target.release?.findings(forAgentsOf: primitives) ?? []
        // The system itself shows what the table of releases leaves open.
        return listed.filter { $0.omission == nil } + installedAgents(among: primitives, tools)
    }

    private func installedAgents(among primitives: [Resource], _ tools: PacemakerTools) -> [Finding] {
        let alerts = primitives.filter(\.isAlert)
        let resources = primitives.filter { !$0.isAlert }
        let groups = Dictionary(grouping: resources) { String($0.agent.dropLast($0.type.count + 1)) }.sorted {
            $0.key < $1.key
        }
        var missing = tools.root == nil ? alerts.filter { !FilePaths.isExecutable(String($0.type)) } : []
        var unchecked = tools.root == nil ? [] : alerts
        var asked = 0
        for (provider, resources) in groups {
            // Only a running systemd can list its units, and `service` may mean one.
            let needsSystemd = provider == "systemd" || provider == "service"
            guard !needsSystemd || tools.root == nil, asked < Self.providerLimit, !provider.hasPrefix("-") else {
                unchecked += resources
                continue
            }
            asked += 1
            do {
                let available = try tools.agents(of: provider)
                for resource in resources where !available.contains(String(resource.type)) {
                    // An init script can be named by its path, which no list has.
                    if resource.type.hasPrefix("/"), examinedNode != nil {
                        if !FilePaths.isExecutable(String(resource.type)) { missing.append(resource) }
                    } else if resource.type.hasPrefix("/") || (needsSystemd && available.isEmpty) {
                        unchecked.append(resource)
                    } else if !needsSystemd || !available.contains(Self.unit(resource.type)) {
                        missing.append(resource)
                    }
                }
            } catch {
                let summary = "the agents \(tools.location) could not be listed: \(error)"
                return [
                    .warn(nil, summary, remedy: "make sure that `crm_resource --list-agents \(provider)` works there")
                        .omitting(.unchecked("some agents"))
                ]
            }
        }
        var findings = missing.isEmpty ? [] : [finding(missing: missing, tools)]
        if !unchecked.isEmpty {
            let names = Phrase.shortList(Set(unchecked.map(\.agent)).sorted())
            findings.append(
                .note(
                    nil,
                    "not checked \(tools.location): \(names)",
                    remedy: "run `check` again on the first upgraded node"
                ).omitting(.unchecked("some agents"))
            )
        }
        return findings.isEmpty ? [.ok("every agent is installed \(tools.location)")] : findings
    }

    /// True if a rule decides, or if the node is unknown.
    private func mayRunOnExaminedNode(_ resource: Resource) -> Bool {
        guard let index = nodes.firstIndex(where: { $0.name == examinedNode }) else {
            // A remote node runs no alerts.
            return examinedNode == nil || !resource.isAlert
        }
        guard !uninstalledResources.contains(resource.id) else { return false }
        return resource.isAlert || !resource.isStopped && placement.permissions(of: resource)[index] != false
    }

    /// A unit as Pacemaker lists it: a service without its suffix, and an instance as its template.
    private static func unit(_ name: Substring) -> String {
        if let at = name.firstIndex(of: "@") { return String(name[...at]) }
        return String(name.dropLast(name.hasSuffix(".service") ? ".service".count : 0))
    }

    private func finding(missing: [Resource], _ tools: PacemakerTools) -> Finding {
        // A root directory may just lack a package that the nodes will get, and an agent may be needed on other nodes
        // only.
        let hasRemoteNodes = cib.resources.contains { $0.isRemoteNode || $0.isGuestNode }
        let isNeededHere =
            tools.root == nil && !hasRemoteNodes
            && missing.contains {
                !$0.isAlert && !$0.isStopped && placement.permissions(of: $0).allSatisfy { $0 == true }
            }
        return Finding(
            isNeededHere || examinedNode != nil ? .critical : .warning,
            at: missing.first?.place,
            "agents are missing \(tools.location): \(Phrase.shortList(Set(missing.map(\.agent)).sorted()))",
            remedy: "install them there and on every upgraded node, or change the resources to other agents first",
            details: missing.map { "\($0.place): \($0.label)" }
        )
    }
}
