import Configuration

/// Decides which resources keep their old agent, and gives them to the wrapper (Agents/wrapper.sh).
struct WrapperTranslation {
    /// What a native agent would control on a node.
    private struct Subject: Hashable {
        var type: ResourceType
        var name: String?
    }

    static let agent = PacemakerConfiguration.Agent(standard: "ocf", provider: "rgmanager", type: "wrapper")
    static let unwrappable: Set = [
        "service", "ip", "fs", "clusterfs", "lvm", "drbd", "nfsserver", "nfsexport", "nfsclient",
    ]
    /// What can later replace the stock agents that are always wrapped.
    private static let successors = [
        "ASEHAagent": "ocf:heartbeat:sybaseASE",
        "SAPDatabase": "ocf:heartbeat:SAPDatabase",
        "SAPInstance": "ocf:heartbeat:SAPInstance",
        "bind-mount": "ocf:heartbeat:Filesystem",
        "db2": "ocf:heartbeat:db2",
        "named": "ocf:heartbeat:named",
        "openldap": "ocf:heartbeat:slapd",
        "oracledb": "ocf:heartbeat:oracle and ocf:heartbeat:oralsnr",
        "oradg": "ocf:heartbeat:oracle",
        "orainstance": "ocf:heartbeat:oracle",
        "oralistener": "ocf:heartbeat:oralsnr",
        "samba": "Samba's systemd units",
        "smb": "Samba's systemd units",
        "tomcat-5": "ocf:heartbeat:tomcat",
        "tomcat-6": "ocf:heartbeat:tomcat",
    ]
    /// Their agents call the start scripts of exactly these versions.
    private static let obsolete: Set = ["tomcat-5", "tomcat-6"]

    private let request: ConversionRequest
    private let log: ConversionLog
    /// What two services can run on one node. Pacemaker's probe for the one would stop that of the other.
    private var shared: Set<Subject> = []
    /// By the index of a definition, which may have thousands of references and of actions.
    private var actions: [Int: [String: String]] = [:]

    init(services: [RgmanagerService], nodes: [String], request: ConversionRequest, log: ConversionLog) {
        self.request = request
        self.log = log
        for type in request.wrappedTypes.subtracting(services.flatMap(\.resources).map(\.use.name)).sorted() {
            log.note(.task, nil, "--wrap \(type) has no effect, because no service has that type: check its spelling")
        }
        var taken: [Subject: Set<Int>] = [:]
        for service in services {
            let permitted = nodes.indices.filter { service.mayRun(on: nodes[$0]) }
            for subject in Set(service.resources.compactMap(subject(of:))) where !shared.contains(subject) {
                if !taken[subject, default: []].isDisjoint(with: permitted) { shared.insert(subject) }
                taken[subject, default: []].formUnion(permitted)
            }
        }
    }

    /// Nil for a resource that gets a native agent. `parent` is the resource that contains it.
    mutating func translate(_ resource: ResourceTree, below parent: ResourceTree?, in service: RgmanagerService)
        -> AgentTranslation.Result?
    {
        guard let reason = reason(for: resource) else { return nil }
        let element = resource.definition
        log.note(.converted, element.line, "<\(element.name)> keeps its agent, under \(Self.agent.name): \(reason)")
        if Self.obsolete.contains(element.name), !request.wrappedTypes.contains(element.name) {
            log.refuse(
                element.line,
                "the agent of <\(element.name)> cannot start the Tomcat of any current system",
                remedy: "make it a <script> with the file /etc/init.d/UNIT, for the new Tomcat's systemd unit; "
                    + "or install the old Tomcat on the new systems, and pass --wrap \(element.name)"
            )
        }
        var parameters = Self.parameters(of: resource.source, below: parent?.source, in: service.tree.name)
        let own = actions[element.source.index] ?? OperationTranslation.wrapperParameters(of: element, log: log)
        actions[element.source.index] = own
        parameters.merge(own) { $1 }
        if resource.type == nil, element.actions["status"] == nil {
            let text =
                "the monitor runs every \(OperationTranslation.monitorInterval(of: nil)) s; "
                + "shorten that if the agent's metadata asks for more frequent checks"
            log.note(.behaviour, element.line, text)
        }
        if resource.type == .vm {
            log.note(.downtime, element.line, "a virtual machine under the wrapper is restarted instead of migrated")
        }
        element.acceptAllAttributes()
        return AgentTranslation.Result(Self.agent, parameters)
    }

    static func parameters(of resource: RgmanagerResource, below parent: RgmanagerResource?, in service: String)
        -> [String: String]
    {
        var parameters = resource.parameters
        // on-fail=fence replaces it, because the agent would reboot the node behind Pacemaker's back.
        if resource.type == .netfs { parameters["self_fence"] = nil }
        // Of the stock agents, only those of NFS inherit from their parent.
        if resource.type == nil, successors[resource.use.name] == nil, let parent, parent.type != .service {
            for (key, value) in parent.parameters { parameters["parent_\(key)"] = value }
        }
        parameters["rgmanager_type"] = resource.use.name
        parameters["rgmanager_service"] = service
        return parameters
    }

    private func reason(for resource: ResourceTree) -> String? {
        let element = resource.definition
        guard let type = resource.type else {
            return Self.successors[element.name].map { "you can replace it later with \($0)" } ?? "it is your own"
        }
        guard !Self.unwrappable.contains(type.rawValue) else { return nil }
        if request.wrappedTypes.contains(type.rawValue) { return "you asked for that" }
        if subject(of: resource).map(shared.contains) == true { return "two services can run it on one node" }
        switch type {
        case .script where resource.source.initScript == nil: return "it is no init script"
        case .script where !request.target.runsInitScripts: return "the new Pacemaker runs no init scripts"
        case .mysql where request.mysqlServers[resource.name] != nil: return nil
        case .mysql where AgentTranslation.mysqlSettings(of: element)["datadir"] == nil:
            return "ocf:heartbeat:mysql needs the data directory, from --datadir in mysqld_options, "
                + "or from `upgrade plan` while the server runs"
        case .vm where element.peek("use_virsh") == "0": return "it is managed with xm"
        default: return nil
        }
    }

    /// Nil if rgmanager already forbids sharing.
    private func subject(of resource: ResourceTree) -> Subject? {
        let source = resource.source
        guard let type = resource.type else { return nil }
        return switch type {
        case .script: Subject(type: type, name: source.initScript ?? source["file"])
        case .netfs: Subject(type: type, name: source["mountpoint"])
        case .apache: Subject(type: type, name: AgentTranslation.apacheFile(of: resource.definition))
        case .postgres: Subject(type: type, name: PostgresOptions(source["postmaster_options"]).directory)
        // By default, the native agent has one pid file for all.
        case .mysql: Subject(type: type, name: request.mysqlServers[resource.name]?["pid"])
        default: nil
        }
    }
}
