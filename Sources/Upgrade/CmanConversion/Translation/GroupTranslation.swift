import Configuration

/// Flattens the resources of each service into the members of a group.
struct GroupTranslation {
    typealias Primitive = PacemakerConfiguration.Primitive

    /// What a resource takes from its service.
    private struct Context {
        var service: RgmanagerService
        var group: String
        var firstAddress: String?
    }

    private let log: ConversionLog
    private let storage: StorageTranslation
    private let mysqlServers: [String: [String: String]]
    private var wrapper: WrapperTranslation
    private var nfs: NFSTranslation
    private var sharing: SharedResourceCheck
    /// By the index of a definition, which may have thousands of references and of actions.
    private var operations: [Int: [PacemakerConfiguration.Operation]] = [:]

    init(
        services: [RgmanagerService],
        nodes: [String],
        storage: StorageTranslation,
        request: ConversionRequest,
        log: ConversionLog
    ) {
        self.storage = storage
        mysqlServers = request.mysqlServers
        wrapper = WrapperTranslation(services: services, nodes: nodes, request: request, log: log)
        self.log = log
        nfs = NFSTranslation(resources: services.flatMap(\.resources), target: request.target, log: log)
        sharing = SharedResourceCheck(nodes: nodes, log: log)
    }

    mutating func members(of service: RgmanagerService, group: String, identifiers: inout Identifiers) -> [Primitive] {
        let address = service.tree.children.first { $0.type == .ip }.map { String($0.name.prefix { $0 != "/" }) }
        let context = Context(service: service, group: group, firstAddress: address)
        var members = primitives(of: service.tree, below: nil, NFSTranslation.Inheritance(), context, &identifiers)
        if members.isEmpty {
            log.note(
                .changed,
                service.line,
                "a service without resources gets a Dummy, because a group cannot be empty"
            )
            let agent = PacemakerConfiguration.Agent(standard: "ocf", provider: "pacemaker", type: "Dummy")
            let operations = OperationTranslation.defaults(for: .service)
            members = [Primitive(id: identifiers.make("\(group)-dummy"), agent: agent, operations: operations)]
        } else if service.tree.type == .vm, members.count == 1, members[0].agent != WrapperTranslation.agent {
            if service.tree.definition.peek("migrate") == "live" { service.tree.definition.accept("migrate") }
            members[0].meta["allow-migrate"] = "true"
            members[0].operations += [.migrateTo, .migrateFrom].map {
                PacemakerConfiguration.Operation(name: $0, timeout: OperationTranslation.timeout)
            }
        }
        return members
    }

    private mutating func primitives(
        of resource: ResourceTree,
        below parent: ResourceTree?,
        _ inherited: NFSTranslation.Inheritance,
        _ context: Context,
        _ identifiers: inout Identifiers
    ) -> [Primitive] {
        let values = inherited.passed(through: resource)
        var result: [Primitive] = []
        if let translated = translate(resource, below: parent, values, context) {
            let name = resource.type == .ip ? translated.parameters["ip", default: ""] : resource.name
            let primitive = Primitive(
                id: identifiers.make("\(context.group)-\(resource.use.name)-\(name)"),
                agent: translated.agent,
                parameters: translated.parameters,
                operations: operations(of: resource, isWrapped: translated.agent == WrapperTranslation.agent),
                origin: resource.origin
            )
            sharing.check(primitive, madeFrom: resource, in: context.service)
            result.append(primitive)
            if let companion = CompanionAgent(of: resource) {
                result.append(companion.primitive(after: primitive, identifiers: &identifiers))
            }
        }
        for child in resource.children {
            result += primitives(of: child, below: resource, values, context, &identifiers)
        }
        return result
    }

    private mutating func operations(of resource: ResourceTree, isWrapped: Bool) -> [PacemakerConfiguration.Operation] {
        let index = resource.definition.source.index
        let isUsual = resource.use.peek("__enforce_timeouts") == nil
        if isUsual, let known = operations[index] { return known }
        let result = OperationTranslation.operations(of: resource, isWrapped: isWrapped, log: log)
        if isUsual { operations[index] = result }
        return result
    }

    /// Nil for a resource that only contains others, or becomes a clone.
    private mutating func translate(
        _ resource: ResourceTree,
        below parent: ResourceTree?,
        _ values: NFSTranslation.Inheritance,
        _ context: Context
    ) -> AgentTranslation.Result? {
        guard !storage.replaces(resource) else { return nil }
        if let wrapped = wrapper.translate(resource, below: parent, in: context.service) { return wrapped }
        let agent = AgentTranslation(element: resource.definition, log: log)
        return switch resource.type {
        case .service, .nfsexport, .clusterfs, nil: nil
        case .ip: agent.address()
        case .fs: agent.fileSystem()
        case .netfs: agent.networkFileSystem()
        case .lvm: agent.volumeGroup(isClustered: storage.isClustered(group: resource.source["vg_name"]))
        case .script: resource.source.initScript.map(agent.initScript)
        case .apache: agent.apache()
        case .mysql: agent.mysql(serviceAddress: context.firstAddress, measured: mysqlServers[resource.name])
        case .postgres: agent.postgres()
        case .vm: agent.virtualMachine()
        case .nfsserver: nfs.server(resource.definition, values)
        case .nfsclient: nfs.export(resource.definition, values)
        }
    }
}
