import Configuration

/// Turns services into groups, and their policies into constraints and meta attributes.
struct ServiceTranslation {
    /// The distance between the scores of two priorities. It outweighs the stickiness of the largest group.
    private static let scoreStep = 2 * ConversionLimits.resourcesPerService

    private let services: [RgmanagerService]
    private let log: ConversionLog
    private var cib: PacemakerConfiguration

    /// With `sharingLocks`, any service may use storage that the nodes set up at boot.
    static func add(
        _ services: [RgmanagerService],
        as groups: GroupTranslation,
        sharingLocks: Bool,
        to cib: inout PacemakerConfiguration,
        log: ConversionLog
    ) -> [ConvertedService] {
        // rgmanager never moves a service to balance the load.
        if !services.isEmpty || sharingLocks {
            cib.resourceDefaults = ["target-role": "Stopped", "resource-stickiness": "1"]
        }
        guard !services.isEmpty else { return [] }
        var translation = ServiceTranslation(services: services, log: log, cib: cib)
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
        noteGeneralChanges()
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
        for index in services.indices {
            addPlacement(index)
            addRecovery(index)
        }
        addDependencies()
        addExclusion()
    }

    private func noteGeneralChanges() {
        log.note(
            .changed,
            nil,
            "a start or stop now fails after \(OperationTranslation.timeout) s, and a native agent's monitor after "
                + "\(OperationTranslation.monitorTimeout) s; it makes only the basic check"
        )
        log.note(
            .changed,
            nil,
            "a restart affects the failed resource and those that start after it, not the whole service"
        )
        log.note(.changed, nil, "after a failed start, a service avoids that node until you run `pcs resource cleanup`")
    }

    private mutating func addPlacement(_ index: Int) {
        guard let domain = services[index].domain else { return }
        let id = cib.groups[index].id
        let ranking = Set(domain.priorities.values).sorted(by: >)
        let hasPreference = ranking.count > 1 || !domain.isRestricted && domain.priorities.count < cib.nodes.count
        for node in cib.nodes.map(\.name) {
            if !services[index].mayRun(on: node) {
                cib.add(.ban(resource: id, node: node), named: "\(id)-avoids-\(node)")
            } else if hasPreference, let priority = domain.priorities[node], let rank = ranking.firstIndex(of: priority)
            {
                cib.add(
                    .prefer(resource: id, node: node, score: (rank + 1) * Self.scoreStep),
                    named: "\(id)-prefers-\(node)"
                )
            }
        }
        if !domain.failsBack {
            cib.groups[index].meta["resource-stickiness"] = "\((ranking.count + 1) * Self.scoreStep)"
        }
    }

    private mutating func addRecovery(_ index: Int) {
        let service = services[index]
        switch service.recovery {
        case .restart, .restartThenDisable:
            if service.recovery == .restartThenDisable {
                log.note(
                    .changed,
                    service.line,
                    "restart-disable has no equivalent: the service moves where rgmanager disabled it"
                )
            }
            if let restarts = service.maximumRestarts {
                log.note(.changed, service.line, "max_restarts now counts for each resource separately")
                return moveGroup(index, atFailure: restarts + 1, expiry: service.restartExpiry)
            }
        case .relocate: moveGroup(index, atFailure: 1, expiry: nil)
        case .disable:
            for member in cib.groups[index].members.indices {
                guard
                    let monitor = cib.groups[index].members[member].operations.firstIndex(where: { $0.name == .monitor }
                    )
                else { continue }
                cib.groups[index].members[member].operations[monitor].onFail = .stop
            }
            if cib.groups[index].members.count > 1 {
                log.note(
                    .changed,
                    service.line,
                    "recovery=\"disable\" may leave the resources before the failed one running"
                )
            }
        }
        if service.maximumRestarts != nil || service.restartExpiry != nil {
            log.note(.omitted, service.line, "the limit on restarts, which had no effect on this service")
        }
    }

    private mutating func moveGroup(_ index: Int, atFailure threshold: Int, expiry: Int?) {
        cib.groups[index].meta["migration-threshold"] = "\(threshold)"
        cib.groups[index].meta["failure-timeout"] = expiry.map { "\($0)s" }
        let end =
            expiry == nil ? "you run `pcs resource cleanup`" : "restart_expire_time has passed, and may then fail back"
        log.note(
            .changed,
            services[index].line,
            "a service that a failure moves off a node cannot return to it until \(end)"
        )
    }

    private mutating func addDependencies() {
        let ids = Dictionary(zip(services.map(\.qualifiedName), cib.groups.map(\.id))) { first, _ in first }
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
                .changed,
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
            operations: OperationTranslation.defaults(for: .nfsserver)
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
        cib.clones.append(PacemakerConfiguration.Clone(id: clone, members: [server], meta: ["target-role": "Started"]))
        for id in users.map({ cib.groups[$0].id }) {
            cib.add(.order(first: clone, then: id, isSymmetrical: true), named: "\(id)-after-\(clone)")
            cib.add(.colocate(resource: id, with: clone), named: "\(id)-with-\(clone)")
        }
    }
}
