import CmanTools
import Reporting
import UpgradeModel
import WireFormat

/// Whether a new system is harmless to the services, and whether it can run them.
struct SystemChecks {
    let snapshot: CmanSnapshot
    let site: any UpgradeSite
    let accepted: Waivers

    private var state: CmanState { snapshot.state }

    /// Before Pacemaker starts on `node`. It probes every resource there, and stops what it finds: that takes the tag
    /// from a volume group that an old node has mounted, and restarts a service that runs on an upgraded one.
    func harm(from node: UpgradePlan.Node) throws(DriverFinding) -> [DriverFinding] {
        let services = state.resources(of: state.cman.handovers.indices)
        guard !services.isEmpty, let source = try configuration(for: node) else { return [] }
        let request = GroupProbe(services.map { group(of: $0, with: nil) }, .boot, in: source)
        let results = try site.ask(.probeGroups(request), on: node.name, for: \.asProbes)
        let faults = services.flatMap { service in
            service.faults(in: results) { resource, result in
                (result.bootStarts ?? []) + Self.surprise(from: resource, result, mayFail: state.newNodes.isEmpty)
            }
        }
        var findings = faults.map { DriverFinding(.wrongSystem, node: node.name, $0).final.offering(.inactive) }
        findings += services.filter { $0.nodes.contains(node.name) }.flatMap {
            $0.uncheckedParts(in: results, on: node.name, of: .inactive) + $0.doubts(in: results, on: node.name)
        }
        for service in services where service.nodes.contains(node.name) {
            for resource in service.resources where results[resource]?.isInstalled == false {
                let text = "the agent or script of \(resource) is missing, so it may be active unnoticed: install it"
                findings.append(DriverFinding(.wrongSystem, node: node.name, text).final.offering(.inactive))
            }
        }
        guard findings.allSatisfy(accepted.covers) else { return findings }
        // These can move or fail over to the node as soon as it has joined.
        return try findings + unfitness(ofJoining: node, for: state.journal.released.sorted(), hooks: [])
    }

    /// The CIB that `node` will get; nil if a resumed run finds that Pacemaker may have given the node its services.
    func configuration(for node: UpgradePlan.Node) throws(DriverFinding) -> GroupProbe.Source? {
        let peer = state.newNodes.last
        let hasCIB = peer != nil || state.progress.visit?.hasDone(.loadCIB) == true
        guard !hasCIB || snapshot.survey[node.name]?[.pacemaker].isActive != true else { return nil }
        guard let peer else { return state.cman.cib.map { .planned($0) } }
        return .text(try site.ask(.readCIB, on: peer.name, for: \.asText))
    }

    /// With `convert-data` among the `hooks`, data that has yet to move need not fit.
    func unfitness(ofJoining node: UpgradePlan.Node, for handovers: [Int], hooks: Set<Hook>) throws(DriverFinding)
        -> [DriverFinding]
    {
        guard !handovers.isEmpty, let source = try configuration(for: node) else { return [] }
        var findings: [DriverFinding] = []
        for index in handovers {
            let willConvert = !state.journal.released.contains(index) && state.convertsData(in: index, hooks: hooks)
            for service in state.resources(of: [index]) where service.nodes.contains(node.name) {
                let facts = try facts(of: service, on: snapshot.owners[service.name])
                findings += unfitness(of: [node.name], for: service, with: facts, in: source).filter {
                    !willConvert || $0.check != .data
                }
            }
        }
        return findings
    }

    /// The last corosync.conf has the names of all nodes.
    func wrongRingAddresses(on node: UpgradePlan.Node) throws(DriverFinding) -> [DriverFinding] {
        guard let file = state.cman.rings.last?.first else { return [] }
        let kept = state.plan.method == .cutover ? state.plan.nodes : []
        let former = Dictionary(grouping: kept, by: \.name).compactMapValues { $0[0].addresses.first }
        return try site.ask(.checkRingNames(file, former: former), on: node.name, for: \.asFaults).map {
            DriverFinding(.wrongSystem, node: node.name, $0).lasting(HandoverChecks.lag).offering(.ringAddress)
        }
    }

    /// Without an `owner`, they are those of `plan`.
    func facts(of service: CmanPlan.Service, on owner: String?) throws(DriverFinding) -> ServiceFacts? {
        guard let owner, let storage = service.storage, !storage.isEmpty else { return service.facts }
        return try site.ask(.readFacts(storage), on: owner, for: \.asFacts)
    }

    /// Why `service` would not start on one of `nodes`.
    func unfitness(
        of nodes: [String],
        for service: CmanPlan.Service,
        with facts: ServiceFacts?,
        in source: GroupProbe.Source = .live
    ) -> [DriverFinding] {
        let query = NodeQuery.probeGroups(GroupProbe([group(of: service, with: facts)], .fitness, in: source))
        let faults = site.ask(query, on: nodes, for: \.asProbes).flatMap { answer in
            [answer].findings { unfitness(of: answer.node, for: service, $0) }
        }
        let addresses =
            accepted.contains(.firewall) ? [] : state.plan.addresses.filter { $0.service == service.name }
        let blocked = nodes.flatMap { node in addresses.flatMap { blockedPorts(of: $0, on: node) } }
        guard !nodes.isEmpty else { return [] }
        let nameless = (facts?.unidentifiedMounts ?? []).map {
            service.gap("the UUID of \($0)").offering(.devicesKnown, of: $0, ", or pass")
        }
        return (faults + blocked + service.gaps(in: facts) + nameless).map { $0.about(service.name) }
    }

    private func unfitness(of node: String, for service: CmanPlan.Service, _ results: [String: ProbeResult])
        -> [DriverFinding]
    {
        func finding(_ text: String, of check: Check, lasting seconds: Double = 0) -> DriverFinding {
            DriverFinding(.resource, node: node, text).lasting(seconds).offering(check)
        }
        let invalid = service.faults(in: results) { Self.invalidity(of: $0, in: service, $1) }
        var faults = invalid.map { finding($0, of: .validation, lasting: HandoverChecks.lag) }
        faults += service.doubts(in: results, on: node)
        for resource in service.resources {
            guard let result = results[resource] else { continue }
            if result.isActive {
                let text = "\(resource) is already active: stop and disable it"
                faults.append(finding(text, of: .inactive, lasting: HandoverChecks.lag))
            }
            faults += (result.bootStarts ?? []).map { finding($0, of: .inactive) }
            faults += (result.mismatches ?? []).map { finding($0.text, of: $0.kind.check) }
        }
        guard faults.allSatisfy({ accepted.covers($0) || $0.check == .data }) else { return faults }
        return faults + service.uncheckedParts(in: results, on: node, of: .data)
    }

    /// Nothing listens on `node` yet, so a reset shows that its firewall passes a port. That counts only if the present
    /// owner's firewall passes the port on its own address too, and not just on the service's.
    private func blockedPorts(of service: ServiceAddress, on node: String) -> [DriverFinding] {
        let ports = service.ports.map(\.number)
        guard !ports.isEmpty, let owner = snapshot.owners[service.service] else { return [] }
        guard let own = address(of: node, beside: service.address),
            let other = address(of: owner, beside: service.address)
        else {
            let text =
                "its firewall is not checked, because it or \(owner) has no address like \(service.address): "
                + "test the ports of \(service.service)"
            return [
                DriverFinding(Problem(.unknown, text), node: node).lasting(HandoverChecks.lag).offering(
                    .firewall,
                    ", and pass"
                )
            ]
        }
        func silent(_ ports: [UInt16], at address: String, from observer: String) throws(DriverFinding) -> [UInt16] {
            let query = NodeQuery.probePorts(ports.map { PortTarget(Endpoint(address, port: $0)) })
            let rounds = try site.ask(query, on: observer, for: \.asRounds)
            return ports.filter { port in
                rounds.allSatisfy { $0.results[Endpoint(address, port: port)]?.answer == .silent }
            }
        }
        let blocked: [UInt16]
        let usual: [UInt16]
        do throws(DriverFinding) {
            blocked = try silent(ports, at: own, from: owner)
            usual = blocked.isEmpty ? [] : try silent(blocked, at: other, from: node)
        } catch {
            let text = "its firewall cannot be probed (\(error.sentence)): fix that"
            return [DriverFinding(Problem(.unknown, text), node: node).offering(.firewall, ", or pass")]
        }
        return blocked.filter { !usual.contains($0) }.map { port in
            let text =
                "its firewall blocks TCP port \(port) of \(service.service), which that of \(owner) passes: open it"
            return DriverFinding(.port, node: node, text).lasting(HandoverChecks.lag).offering(
                .firewall,
                of: "\(port)@\(node)",
                ", or pass"
            )
        }
    }

    /// The node's own address that is closest to `target`, and so most likely on the interface that its clients use.
    private func address(of node: String, beside target: String) -> String? {
        guard let wanted = IPAddress(target) else { return nil }
        let floating = Set(state.plan.addresses.map(\.address))
        let all = snapshot.survey[node]?.addresses ?? state.cman.nodes[node]?.addresses ?? []
        func distance(_ address: IPAddress) -> [UInt8] { zip(address.networkBytes, wanted.networkBytes).map(^) }
        return all.compactMap { IPAddress($0) }
            .filter { $0.family == wanted.family && !$0.isLoopback && !floating.contains($0.description) }
            .min { distance($0).lexicographicallyPrecedes(distance($1)) }?.description
    }

    func group(of service: CmanPlan.Service, with facts: ServiceFacts?) -> GroupProbe.Group {
        var group = GroupProbe.Group(service.group)
        group.facts = facts
        group.stoppedStatuses = service.stoppedStatuses
        return group
    }

    /// With `mayFail`, Pacemaker runs no service yet, and a wrong parameter can be corrected once the CIB is loaded.
    private static func surprise(from resource: String, _ result: ProbeResult, mayFail: Bool) -> [String] {
        if result.isActive {
            return [
                "\(resource) is active outside the cluster, so Pacemaker would stop it under the running service: "
                    + "stop it on this node with the system's own tools (`vgchange -an` for a volume group), "
                    + "not with its agent, and keep it from starting at boot"
            ]
        }
        let isAnswered = [ProbeResult.notRunning, ProbeResult.notInstalled].contains(result.monitor)
        guard !isAnswered, result.isInstalled, !mayFail || !result.isMisconfigured else { return [] }
        return ["the probe of \(resource) fails\(result.quotedReason), so Pacemaker would stop it: repair that"]
    }

    private static func invalidity(of resource: String, in service: CmanPlan.Service, _ result: ProbeResult)
        -> [String]
    {
        guard result.isInstalled else {
            return ["the agent or script of \(resource) is missing: install it, and run `crm_resource --cleanup`"]
        }
        guard !service.hiddenVolumes.contains(resource) else { return [] }
        let needsStorage = service.needingStorage.contains(resource)
        // Only the exit reason tells a missing program from a file that is still on the other side.
        let isValid =
            result.validation == ProbeResult.success
            || result.validation != nil && needsStorage && result.lacksOnlyStorage != false
        if isValid {
            let isStopped =
                result.monitor == ProbeResult.notRunning || needsStorage && result.monitor == ProbeResult.notInstalled
            guard !isStopped, !result.isActive else { return [] }
            return [
                "the probe of \(resource) does not report it as stopped\(result.quotedReason): "
                    + "repair its agent, or let its script's `status` exit with 3"
            ]
        }
        let command = Shell.line(["crm_resource", "--validate", "--resource", resource])
        return [
            "\(resource) is not valid\(result.quotedReason): correct the system or its parameters "
                + "until `\(command)` passes, and then run `crm_resource --cleanup`"
        ]
    }
}

extension ProbeResult.Mismatch.Kind {
    fileprivate var check: Check {
        switch self {
        case .system: .validation
        case .data: .data
        case .disk: .devicesKnown
        }
    }
}

extension ProbeResult {
    func doubt(about resource: String, on node: String) -> DriverFinding? {
        guard let doubt else { return nil }
        let text =
            "\(resource) does not say whether it runs (\(doubt)): let its `status` exit with 3 once it has stopped"
        return DriverFinding(.resource, node: node, text).lasting(HandoverChecks.lag)
            .offering(Waiver(.stopKnown, saying: "\(resource) \(doubt)", on: node), "; to take that for stopped, pass")
    }
}

extension CmanPlan.Service {
    /// What was not measured has not been compared.
    package func gaps(in facts: ServiceFacts?) -> [DriverFinding] {
        (facts?.gaps ?? []).map { gap($0).offering(.data, ", or pass") }
    }

    fileprivate func gap(_ subject: String) -> DriverFinding {
        let text = "not measured on the node that runs \(name): \(subject): fix that"
        return DriverFinding(Problem(.unknown, text)).lasting(HandoverChecks.lag)
    }

    fileprivate func doubts(in results: [String: ProbeResult], on node: String) -> [DriverFinding] {
        resources.compactMap { results[$0]?.doubt(about: $0, on: node) }
    }

    /// `check` is the guard of data that the failed tools leave without an answer.
    func uncheckedParts(in results: [String: ProbeResult], on node: String, of check: Check) -> [DriverFinding] {
        let visible = resources.filter { !hiddenVolumes.contains($0) }
        return visible.flatMap { results[$0]?.uncheckedParts(of: $0) ?? [] }.map {
            DriverFinding(Problem(.unknown, $0), node: node).lasting(HandoverChecks.lag).offering(check, ", or pass")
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
