import CmanTools
import Reporting
import UpgradeModel
import WireFormat

/// Whether a new system is harmless to the services, and whether it can run them.
struct SystemChecks {
    let snapshot: MigrationSnapshot
    let site: any UpgradeSite
    let accepted: [Check]

    private var state: MigrationState { snapshot.state }

    /// Before Pacemaker starts on `node`. It probes every resource there, and stops what it finds: that takes the tag
    /// from a volume group that an old node has mounted, and restarts a service that runs on an upgraded one.
    func harm(from node: UpgradePlan.Node) throws(Obstacle) -> [Obstacle] {
        let peer = state.newNodes.last
        let hasCIB = peer != nil || state.progress.visit?.hasDone(.loadCIB) == true
        let services = state.resources(of: state.migration.handovers.indices)
        guard let file = state.migration.cib, !services.isEmpty else { return [] }
        // A resumed run may find that Pacemaker has given the node its services.
        guard !hasCIB || snapshot.survey[node.name]?[.pacemaker].isActive != true else { return [] }
        var source = GroupProbe.Source.planned(file)
        if let peer { source = .text(try site.ask(.readCIB, on: peer.name, for: \.asText)) }
        let request = GroupProbe(services.map { .init($0.group) }, .boot, in: source)
        let results = try site.ask(.probeGroups(request), on: node.name, for: \.asProbes)
        let faults = services.flatMap { service in
            service.faults(in: results) { resource, result in
                (result.bootStarts ?? []) + Self.surprise(from: resource, result, mayFail: peer == nil)
            }
        }
        guard faults.isEmpty else { return faults.map { Obstacle(.wrongSystem, node: node.name, $0).final } }
        guard !accepted.contains(.validation) else { return [] }
        let unchecked = services.filter { $0.nodes.contains(node.name) }.flatMap { $0.uncheckedParts(in: results) }
        guard unchecked.isEmpty else { return unchecked.map { $0.on(node.name) } }
        // These can move or fail over to the node as soon as it has joined.
        var obstacles: [Obstacle] = []
        for service in state.resources(of: state.journal.released) where service.nodes.contains(node.name) {
            let facts = try facts(of: service, on: snapshot.owners[service.name])
            obstacles += unfitness(of: [node.name], for: service, with: facts, in: source)
        }
        return obstacles
    }

    /// Without an `owner`, they are those of `plan`.
    func facts(of service: Migration.Service, on owner: String?) throws(Obstacle) -> ServiceFacts? {
        guard let owner, let storage = service.storage, !storage.isEmpty else { return service.facts }
        return try site.ask(.readFacts(storage), on: owner, for: \.asFacts)
    }

    /// Why `service` would not start on one of `nodes`.
    func unfitness(
        of nodes: [String],
        for service: Migration.Service,
        with facts: ServiceFacts?,
        in source: GroupProbe.Source = .live
    ) -> [Obstacle] {
        let query = NodeQuery.probeGroups(GroupProbe([group(of: service, with: facts)], .fitness, in: source))
        let faults = site.ask(query, on: nodes, for: \.asProbes).obstacles { results in
            let invalid = service.faults(in: results) { Self.invalidity(of: $0, in: service, $1) }
            let unfit = service.faults(in: results) { _, result in
                let mismatches = (result.mismatches ?? []).filter { $0.kind != .data || !accepted.contains(.data) }
                return (result.bootStarts.flatMap { accepted.contains(.inactive) ? nil : $0 } ?? [])
                    + mismatches.map(\.text)
            }
            guard !invalid.isEmpty || !unfit.isEmpty else { return service.uncheckedParts(in: results) }
            return invalid.map { Obstacle(.resource, $0).lasting(HandoverChecks.lag) }
                + unfit.map { Obstacle(.resource, $0).final }
        }
        let addresses = accepted.contains(.firewall) ? [] : group(of: service, with: nil).addresses
        return faults + nodes.flatMap { node in addresses.flatMap { blockedPorts(of: $0, on: node) } }
    }

    /// Nothing listens on `node` yet, so a reset shows that its firewall passes a port. That counts only if the present
    /// owner's firewall passes the port on its own address too, and not just on the service's.
    private func blockedPorts(of service: ServiceAddress, on node: String) -> [Obstacle] {
        let ports = service.ports.map(\.number)
        guard !ports.isEmpty, let owner = snapshot.owners[service.service] else { return [] }
        guard let own = address(of: node, beside: service.address),
            let other = address(of: owner, beside: service.address)
        else {
            let text =
                "its firewall is not checked, because it or \(owner) has no address like \(service.address): "
                + "test the ports of \(service.service), and pass --accept firewall"
            return [Obstacle(Problem(.unknown, text), node: node).lasting(HandoverChecks.lag)]
        }
        func silent(_ ports: [UInt16], at address: String, from observer: String) throws(Obstacle) -> [UInt16] {
            let query = NodeQuery.probePorts(ports.map { PortTarget(Endpoint(address, port: $0)) })
            let rounds = try site.ask(query, on: observer, for: \.asRounds)
            return ports.filter { port in
                rounds.allSatisfy { $0.results[Endpoint(address, port: port)]?.answer == .silent }
            }
        }
        let blocked: [UInt16]
        let usual: [UInt16]
        do throws(Obstacle) {
            blocked = try silent(ports, at: own, from: owner)
            usual = blocked.isEmpty ? [] : try silent(blocked, at: other, from: node)
        } catch {
            let text = "its firewall cannot be probed (\(error.sentence)): fix that, or pass --accept firewall"
            return [Obstacle(Problem(.unknown, text), node: node)]
        }
        return blocked.filter { !usual.contains($0) }.map { port in
            let text =
                "its firewall blocks TCP port \(port) of \(service.service), which that of \(owner) passes: "
                + "open it, or pass --accept firewall"
            return Obstacle(.port, node: node, text).lasting(HandoverChecks.lag)
        }
    }

    /// The node's own address that is closest to `target`, and so most likely on the interface that its clients use.
    private func address(of node: String, beside target: String) -> String? {
        guard let wanted = IPAddress(target) else { return nil }
        let floating = Set(state.plan.serviceAddresses.map(\.address))
        let all = snapshot.survey[node]?.addresses ?? state.migration.nodes[node]?.addresses ?? []
        func distance(_ address: IPAddress) -> [UInt8] { zip(address.networkBytes, wanted.networkBytes).map(^) }
        return all.compactMap { IPAddress($0) }
            .filter { $0.family == wanted.family && !$0.isLoopback && !floating.contains($0.description) }
            .min { distance($0).lexicographicallyPrecedes(distance($1)) }?.description
    }

    func group(of service: Migration.Service, with facts: ServiceFacts?) -> GroupProbe.Group {
        var group = GroupProbe.Group(service.group)
        group.facts = facts
        if !accepted.contains(.ports) {
            group.addresses = state.plan.serviceAddresses.filter { $0.service == service.name }
        }
        return group
    }

    /// With `mayFail`, Pacemaker runs no service yet, and the CIB can be corrected once it is loaded.
    private static func surprise(from resource: String, _ result: ProbeResult, mayFail: Bool) -> [String] {
        if result.isActive {
            return [
                "\(resource) is active outside the cluster, so Pacemaker would stop it under the running service: "
                    + "stop it on this node with the system's own tools (`vgchange -an` for a volume group), "
                    + "not with its agent, and keep it from starting at boot"
            ]
        }
        let isAnswered = [ProbeResult.notRunning, ProbeResult.notInstalled].contains(result.monitor)
        guard !isAnswered, result.isInstalled, !mayFail || result.monitor == nil else { return [] }
        return ["the probe of \(resource) fails\(result.quotedReason), so Pacemaker would stop it: repair that"]
    }

    private static func invalidity(of resource: String, in service: Migration.Service, _ result: ProbeResult)
        -> [String]
    {
        guard result.isInstalled else {
            return ["the agent or script of \(resource) is missing: install it, and run `crm_resource --cleanup`"]
        }
        if result.isActive { return ["\(resource) is already active: stop and disable it"] }
        guard service.hiddenVolumes?.contains(resource) != true else { return [] }
        if service.needingStorage.contains(resource) {
            // Only the exit reason tells a missing program from a file that is still on the other side.
            guard result.lacksOnlyStorage == false else { return [] }
        } else if result.monitor != ProbeResult.notRunning, result.validation == ProbeResult.success {
            return [
                "the probe of \(resource) does not report it as stopped\(result.quotedReason): "
                    + "repair its agent or script"
            ]
        }
        guard result.validation != ProbeResult.success else { return [] }
        let command = Shell.line(["crm_resource", "--validate", "--resource", resource])
        return [
            "\(resource) is not valid\(result.quotedReason): correct the system or its parameters "
                + "until `\(command)` passes, and then run `crm_resource --cleanup`"
        ]
    }
}

extension Migration.Service {
    func uncheckedParts(in results: [String: ProbeResult]) -> [Obstacle] {
        let visible = resources.filter { hiddenVolumes?.contains($0) != true }
        return visible.flatMap { results[$0]?.uncheckedParts(of: $0) ?? [] }.map {
            Obstacle(Problem(.unknown, "\($0), or pass --accept validation")).lasting(HandoverChecks.lag)
        }
    }

    /// The members that `results` lacks, and what `examine` finds in the others.
    func faults(in results: [String: ProbeResult], _ examine: (String, ProbeResult) -> [String]) -> [String] {
        resources.flatMap { resource in
            results[resource].map { examine(resource, $0) } ?? [
                "the group \(group) lacks \(resource): restore it in the CIB"
            ]
        }
    }
}
