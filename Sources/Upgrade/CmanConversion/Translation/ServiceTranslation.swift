import Configuration

/// Turns services into groups, and their policies into constraints and meta attributes.
struct ServiceTranslation {
    private let services: [RgmanagerService]
    private let target: ConversionTarget
    private let log: ConversionLog
    private var cib: PacemakerConfiguration

    static func add(
        _ services: [RgmanagerService],
        as groups: GroupTranslation,
        request: ConversionRequest,
        to cib: inout PacemakerConfiguration,
        log: ConversionLog
    ) -> [ConvertedService] {
        // Any service may use storage that the nodes set up at boot.
        let sharingLocks = request.storage.isInUse
        // rgmanager never moves a service to balance the load.
        if !services.isEmpty || sharingLocks {
            cib.resourceDefaults = ["target-role": "Stopped", "resource-stickiness": "1"]
        }
        guard !services.isEmpty else { return [] }
        var translation = ServiceTranslation(services: services, target: request.target, log: log, cib: cib)
        translation.translate(groups)
        cib = translation.cib
        let needs = UndeclaredNeeds(among: services.flatMap(\.resources).map(\.source))
        let nodes = cib.nodes.map(\.name)
        return zip(services, cib.groups).map { service, group in
            let resources = service.resources.map(\.source)
            let programs = SharedStorage.programs(in: resources, on: nodes.filter(service.mayRun))
            return ConvertedService(
                name: service.qualifiedName,
                group: group.id,
                resources: group.members.map(\.id),
                startsAutomatically: service.startsAutomatically,
                dependency: service.dependency?.service,
                storage: service.storage.union(programs).union(needs.links(of: resources))
                    .union(sharingLocks ? [.locks] : [])
            )
        }
    }

    /// Each group gets the index of its service.
    private mutating func translate(_ translation: GroupTranslation) {
        // Groups have the first choice of ids.
        let ids = services.map { cib.identifiers.make($0.tree.name) }
        var groups = translation
        for (service, id) in zip(services, ids) {
            let members = groups.members(of: service, group: id, identifiers: &cib.identifiers)
            var meta = ["rgmanager-name": service.qualifiedName]
            if !service.startsAutomatically { meta["target-role"] = "Stopped" }
            cib.groups.append(PacemakerConfiguration.Group(id: id, members: members, meta: meta))
        }
        addNFSServer()
        let nodes = cib.nodes.map(\.name)
        var essentialParts: [String: String] = [:]
        for (index, service) in services.enumerated() {
            PlacementTranslation(of: service, log: log)?.add(to: &cib, group: index)
            let recovery = RecoveryTranslation(of: service, nodes: nodes, target: target, log: log)
            recovery.apply(to: &cib.groups[index])
            essentialParts[service.qualifiedName] = recovery.essentialPart(of: cib.groups[index])
        }
        addDependencies(on: essentialParts)
        addExclusion()
        noteGeneralChanges()
    }

    private func noteGeneralChanges() {
        let timeouts =
            "a start or stop now fails after \(OperationTranslation.timeout) s, and a native agent's monitor after "
            + "\(OperationTranslation.monitorTimeout) s; it makes only the basic check"
        log.note(.behaviour, nil, timeouts)
        log.note(.behaviour, nil, "a restart affects the failed resource and those after it, not the whole service")
    }

    /// `ids` are by the name of their service.
    private mutating func addDependencies(on ids: [String: String]) {
        for (service, group) in zip(services, cib.groups) {
            guard let dependency = service.dependency, let first = ids[dependency.service] else { continue }
            cib.add(
                .order(first: first, then: group.id, isSymmetrical: !dependency.isSoft),
                named: "\(group.id)-after-\(first)"
            )
        }
    }

    /// Uses sets, because a constraint for each pair would grow quadratically.
    private mutating func addExclusion() {
        let exclusive = zip(services, cib.groups).filter { $0.0.isExclusive }.map { $0.1.id }
        let others = zip(services, cib.groups).filter { !$0.0.isExclusive }.map { $0.1.id }
        if exclusive.count > 1 { cib.add(.separate(exclusive), named: "exclusive-apart") }
        if !exclusive.isEmpty, !others.isEmpty {
            cib.add(.keepAway(resources: others, from: exclusive), named: "exclusive-alone")
        }
        for service in services where service.isExclusive && services.count > 1 {
            log.note(
                .downtime,
                service.line,
                "an exclusive service no longer waits for an empty node: other services move or stop to make room"
            )
        }
    }

    /// `<nfsexport>` starts the node's NFS server if necessary, but exportfs does not.
    private mutating func addNFSServer() {
        let hasServer = cib.groups.map { $0.members.contains { $0.agent == NFSTranslation.serverAgent } }
        let firstExports = cib.groups.map { $0.members.firstIndex { $0.agent == NFSTranslation.exportAgent } }
        let users = services.indices.filter { firstExports[$0] != nil && !hasServer[$0] }
        guard let user = users.first, let firstExport = firstExports[user] else { return }
        if let owner = hasServer.firstIndex(of: true) {
            return log.refuse(
                services[user].line,
                "\(services[user].qualifiedName) needs the NFS server "
                    + "that \(services[owner].qualifiedName) starts and stops",
                remedy: "use <nfsexport> in both, or merge the services"
            )
        }
        let server = PacemakerConfiguration.Primitive(
            id: cib.identifiers.make(users.count == 1 ? "\(cib.groups[user].id)-nfsserver" : "nfsserver"),
            agent: NFSTranslation.serverAgent,
            operations: OperationTranslation.defaults(for: .nfsserver),
            origin: cib.groups[user].members[firstExport].origin
        )
        for index in users {
            log.note(
                .task,
                services[index].line,
                "Pacemaker runs the NFS server as \(server.id); do not start it at boot",
                covering: .all
            )
        }
        guard users.count > 1 else { return cib.groups[user].members.insert(server, at: firstExport) }
        // The server owns no shared data, so it is not held.
        let clone = cib.identifiers.make("\(server.id)-clone")
        let meta = ["target-role": "Started", "failure-timeout": "\(RecoveryTranslation.shortestExpiry)s"]
        cib.clones.append(PacemakerConfiguration.Clone(id: clone, members: [server], meta: meta))
        for id in users.map({ cib.groups[$0].id }) {
            cib.add(.order(first: clone, then: id, isSymmetrical: true), named: "\(id)-after-\(clone)")
            cib.add(.colocate(resource: id, with: clone), named: "\(id)-with-\(clone)")
        }
    }
}
