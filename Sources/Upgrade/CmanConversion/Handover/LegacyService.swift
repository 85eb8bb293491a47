import Configuration

/// What the schedule of an upgrade must know about a service. It may have resources that `convert` refuses.
package struct LegacyService: Sendable {
    package typealias Resource = RgmanagerResource

    /// Such as `service:db`.
    package var name: String
    package var resources: [Resource]
    /// The nodes that may run it.
    package var nodes: [String]
    var dependency: String?
    var isExclusive: Bool
    package var domain: ClusterConfServices.Domain?

    /// Whether its domain moves it to a better node that joins.
    var failsBack: Bool { domain?.failsBack == true }

    /// Whether it has GFS, or the init script of clvmd or GFS.
    package var needsLocks: Bool { resources.contains { $0.storageRole?.needsLocks == true } }

    /// Whether it has the init script of DRBD, clvmd, GFS or libvirtd, and so prepares its node for other services.
    var preparesNode: Bool {
        resources.contains { $0.type == .script && $0.storageRole != nil || $0.isHypervisorScript }
    }

    /// What it cannot have on one side while another service has the same on the other.
    var sharedParts: Set<SharedStorage> {
        SharedStorage.all(in: resources).union(SharedStorage.programs(in: resources, on: nodes))
    }

    /// What the wrapper needs to call the agent of one of its `resources`.
    package func wrapperParameters(of resource: Resource) -> [String: String] {
        let parent = resources.first { $0.children.contains { $0.use.index == resource.use.index } }
        return WrapperTranslation.parameters(of: resource, below: parent, in: resources.first?.name ?? "")
    }

    /// `nodes` are those of the cluster.
    init(_ service: ClusterConfServices.Service, nodes: [String]) {
        name = service.qualifiedName
        resources = service.resources
        if let domain = service.domain, domain.isRestricted {
            self.nodes = nodes.filter(Set(domain.members.compactMap { $0.value(of: "name") }).contains)
        } else {
            self.nodes = nodes
        }
        dependency = service.dependency
        isExclusive = service.isExclusive
        domain = service.domain
    }
}
