import Configuration

/// Finds primitives of different services that control the same thing. rgmanager checks a resource only where its
/// service runs, but Pacemaker probes every permitted node, and would take one for the other.
struct SharedResourceCheck {
    private struct Identity: Hashable {
        var agent: PacemakerConfiguration.Agent
        var parameters: [String?]
        /// Nil for a resource that must be unique in the cluster.
        var node: String?
    }

    private let nodes: [String]
    private let log: ConversionLog
    private var lastUsers: [Identity: String] = [:]

    init(nodes: [String], log: ConversionLog) {
        self.nodes = nodes
        self.log = log
    }

    mutating func check(
        _ primitive: PacemakerConfiguration.Primitive,
        madeFrom resource: ResourceTree,
        in service: RgmanagerService
    ) {
        guard let keys = Self.identifyingParameters(of: resource.type),
            primitive.parameters["vg_access_mode"] != "lvmlockd"
        else { return }
        let name = service.qualifiedName
        let parameters = keys.map { primitive.parameters[$0] }
        let scopes: [String?] = resource.type == .lvm ? [nil] : nodes.filter(service.mayRun)
        let users = scopes.compactMap {
            lastUsers.updateValue(name, forKey: Identity(agent: primitive.agent, parameters: parameters, node: $0))
        }
        guard let other = users.first(where: { $0 != name }) else { return }
        if resource.type == .lvm {
            log.refuse(
                resource.use.line,
                "\(name) and \(other) share a volume group, but LVM-activate tags the group as a whole",
                remedy: "merge the services, or give each a volume group of its own with vgsplit; "
                    + "if clvmd manages the group, pass it to `convert` with --shared-vg"
            )
        } else {
            log.note(
                .task,
                resource.use.line,
                "\(name) and \(other) can run the same <\(resource.use.name)> on one node, where a probe for one would "
                    + "stop that of the other; give each its own, or replace them with a clone"
            )
        }
    }

    /// The parameters by which the new agent tells its instances apart; nil if rgmanager forbids sharing, or the
    /// wrapper allows it.
    private static func identifyingParameters(of type: ResourceType?) -> [String]? {
        switch type {
        case .nfsserver: []
        case .lvm: ["vgname"]
        case .nfsclient: ["directory", "clientspec"]
        default: nil
        }
    }
}
