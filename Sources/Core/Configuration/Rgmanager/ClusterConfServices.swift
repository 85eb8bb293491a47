import Reporting

/// What rgmanager makes of `<rm>`. This is its only interpretation: `check`, `status`, `plan` and `convert` all use it.
///
/// It accepts any agent and refuses nothing, because cman runs with a broken `<rm>` too.
package struct ClusterConfServices: Sendable, Hashable {
    /// A `<failoverdomain>` (fo_domain.c:110@rg3).
    package struct Domain: Sendable, Hashable {
        package let element: SourceElement

        /// Its `<failoverdomainnode>` elements.
        package var members: [SourceElement] { element.elements("failoverdomainnode") }
        package var isRestricted: Bool { RgmanagerValue.number(element.value(of: "restricted")) != 0 }
        package var isOrdered: Bool { RgmanagerValue.number(element.value(of: "ordered")) != 0 }
        /// Whether it moves a service to a better node that joins.
        package var failsBack: Bool { RgmanagerValue.number(element.value(of: "nofailback")) == 0 }

        /// The lowest wins. Nil for a node that is not a member.
        package func priority(of node: String) -> Int? {
            guard let member = members.first(where: { $0.value(of: "name") == node }) else { return nil }
            let priority = RgmanagerValue.number(member.value(of: "priority"))
            return isOrdered && (1...100).contains(priority) ? priority : 0
        }
    }

    /// A `<service>`, a `<vm>`, or a `<resourcegroup>` of early RHEL 4.
    package struct Service: Sendable, Hashable {
        package let root: RgmanagerResource
        package let name: String
        /// The name that clustat and `depend` use, such as `service:db`.
        package let qualifiedName: String
        /// Nil if it names none, or an unknown one. It then runs on any node.
        package let domain: Domain?
        package let place: ConfigurationPlace

        /// `root` and all that rgmanager may start below it, in start order.
        package var resources: [RgmanagerResource] { root.runnable }
        /// The qualified name of the service that must run first.
        package var dependency: String? { root["depend"] }
        package var isExclusive: Bool { root["exclusive"] == "yes" || RgmanagerValue.number(root["exclusive"]) != 0 }
    }

    /// The children of `<rm>` that are not resources.
    private static let sections: Set = ["failoverdomains", "resources", "events", "resource-defaults"]

    /// The resources directly below `<rm>`, in the file's order, whether they are services or not.
    package private(set) var roots: [RgmanagerResource] = []
    /// In the file's order.
    package private(set) var all: [Service] = []
    /// The entries of `<resources>` that nothing refers to.
    package private(set) var unusedEntries: [SourceElement] = []

    init() {}

    /// `cluster` is the outermost element of `file`.
    package init(of cluster: SourceElement, file: String) {
        var resolver = ResourceResolver(
            entries: cluster.elements("rm", "resources").flatMap(\.children),
            defaults: cluster.elements("rm", "resource-defaults").flatMap(\.children)
        )
        for manager in cluster.elements("rm") {
            roots += manager.children.filter { !Self.sections.contains($0.name) }.map {
                resolver.resource($0, in: manager)
            }
        }
        unusedEntries = resolver.unusedEntries
        // The case of a domain's name does not matter, and the first one keeps it (fo_domain.c:124,490@rg3).
        let domains = Dictionary(grouping: cluster.elements("rm", "failoverdomains", "failoverdomain")) {
            $0.value(of: "name")?.lowercased()
        }
        all = roots.compactMap { root in
            if case .unknownReference = root.fault { return nil }
            guard let type = root.type, type == .service || type == .vm, let name = root.name else { return nil }
            return Service(
                root: root,
                name: name,
                qualifiedName: "\(type.rawValue):\(name)",
                domain: root["domain"].flatMap { domains[$0.lowercased()]?.first }.map { Domain(element: $0) },
                place: ConfigurationPlace(file: file, line: root.use.line)
            )
        }
    }
}
