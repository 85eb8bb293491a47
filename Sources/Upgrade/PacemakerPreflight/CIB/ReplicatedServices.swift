import Applications

extension PacemakerCIB {
    /// The promotable clones that are meant to run, and SAP's pairs of ASCS and ERS.
    package var replicatedServices: [ReplicatedService] {
        let offline = Set(nodeStates.filter { !$0.isOnline }.map(\.name)).intersection(nodes.map(\.name))
        let constraints = Dictionary(grouping: locations, by: \.subjects.first).mapValues { $0.map(\.id) }
        let hanaAttributes = attributesByNode(named: replication.attributes.keys.filter { $0.hasPrefix("hana_") })
        var services: [ReplicatedService] = []
        for resource in resources where resource.isService {
            let top = topLevel(of: resource)
            guard let kind = kind(of: resource, in: top) else { continue }
            var service = ReplicatedService(kind, resource: resource.id, topLevel: top.id)
            service.isInBundle = resource.isInBundle
            service.cloneMax = resource.meta[named: CloneOption.cloneMax.rawValue].value.flatMap { Int($0) }
            service.constraints = constraints[top.id] ?? []
            service.scores = replication.attributes[service.scoreAttribute]?.compactMapValues(CIBValue.score) ?? [:]
            service.attributes = attributesByNode(named: ["\(resource.id)-status", "\(resource.id)-data-status"])
            if kind == .sapHANA {
                service.attributes = hanaAttributes
                service.properties = replication.properties
            }
            for name in service.application.parameterNames {
                let value = resource.parameters[named: name].or(top.parameters[named: name]).value
                if value?.isEmpty == false { service.parameters[name] = value }
            }
            service.ruleAttributes = replication.ruleAttributes
            let instances = (replication.operations[resource.id] ?? [:])
                .filter { $0.value.role != .stopped && !offline.contains($0.key) }
                .map { Copy(on: $0.key, isPrimary: $0.value.role == .promoted) }
                .sorted { $0.node < $1.node }
            service.copies = instances.filter { service.application.holdsData($0, of: service) }
            service.clients = instances.count - service.copies.count
            if resource.isInstance, !resource.isInBundle, instances.count < service.cloneMax ?? .max {
                service.vacantNodes = eligibleNodes(for: resource).filter { !instances.map(\.node).contains($0) }
            }
            services.append(service)
        }
        let instances = services.filter { $0.kind == .sapEnqueue }
        let pairs = SAPEnqueue.pairs(among: instances) { central, replica in
            [central.resource, central.topLevel].contains { own in
                [replica.resource, replica.topLevel].contains { colocations.contains([own, $0]) }
            }
        }
        return services.filter { $0.kind != .sapEnqueue } + pairs
    }

    /// The name of the promoted role in constraints. The schema has had the new one since version 3.7.
    package var promotedRole: String {
        let version = (schema ?? "").split { $0 == "-" || $0 == "." }.compactMap { Int($0) }
        let isOld = version.isEmpty ? runningVersion?.major ?? 0 < 3 : version.lexicographicallyPrecedes([3, 7])
        return isOld ? "Master" : "Promoted"
    }

    /// The nodes in service whose location constraints allow `resource`, not counting those of `crm_resource --ban`.
    private func eligibleNodes(for resource: Resource) -> [String] {
        let inService = nodes.filter { node in
            let state = nodeStates.first { $0.name == node.name }
            return state?.isOnline == true && state?.isInStandby == false && node.attributes[.standby].boolean != true
        }.map(\.name)
        let placement = Placement(self, nodes: inService)
        return zip(inService, placement.preferences(of: resource))
            .filter { placement.permits($1) == true || $1.isBannedByCommand }.map(\.0)
    }

    private func kind(of resource: Resource, in top: Resource) -> ApplicationKind? {
        let isPromotable = top.isPromotable || top.meta[named: CloneOption.promotable.rawValue].boolean == true
        guard isPromotable, resource.isInstance else {
            return resource.type == SAPEnqueue.agentType && !resource.isInstance ? .sapEnqueue : nil
        }
        let kind = ApplicationKind(promotableAgent: String(resource.type))
        // A container's attributes may belong to its host. Only Galera needs none.
        return resource.isInBundle && kind != .galera ? .other : kind
    }

    private func attributesByNode(named names: [String]) -> [String: [String: String]] {
        var byNode: [String: [String: String]] = [:]
        for name in names {
            for (node, value) in replication.attributes[name] ?? [:] { byNode[node, default: [:]][name] = value }
        }
        return byNode
    }
}

/// The meta attributes of clones that the checks read.
enum CloneOption: String, CaseIterable {
    case promotable, interleave
    case cloneMax = "clone-max"
}
