import Reporting

/// The services that rgmanager can start, as cluster.conf lists them under `<rm>`.
package struct ClusterConfServices: Sendable, Hashable {
    /// A resource, such as `<ip>` or `<fs>`.
    package struct Resource: Sendable, Hashable {
        /// The element's name.
        package var type: String
        package var attributes: [String: String]
        package var place: ConfigurationPlace
    }

    /// A `<service>`, a `<vm>`, or a `<resourcegroup>` of early RHEL 4.
    package struct Service: Sendable, Hashable {
        /// The element's name.
        package var type: String
        package var name: String
        /// Its resources at any depth, in the file's order, with references unresolved.
        var children: [Resource] = []
        package var place: ConfigurationPlace
    }

    private static let serviceTypes: Set = ["service", "vm", "resourcegroup"]

    /// In the file's order.
    package var all: [Service] = []
    /// The entries of `<resources>`, by type and then by the name that `ref` uses.
    private var shared: [String: [String: Resource]] = [:]

    /// The resources of `service`, with each reference replaced by the entry that it names, if that exists.
    package func resources(of service: Service) -> [Resource] {
        service.children.map { child in child.attributes["ref"].flatMap { shared[child.type]?[$0] } ?? child }
    }

    /// Reads the element at `path`, which starts below `<cluster>`.
    mutating func read(_ path: ArraySlice<String>, _ attributes: [String: String], at place: ConfigurationPlace) {
        guard path.first == "rm", let section = path.dropFirst().first, let type = path.last else { return }
        let resource = Resource(type: type, attributes: attributes, place: place)
        if section == "resources", let key = attributes[type == "ip" ? "address" : "name"] {
            shared[type, default: [:]][key] = resource
        } else if Self.serviceTypes.contains(section), path.count == 2 {
            all.append(Service(type: type, name: attributes["name"] ?? attributes["ref"] ?? "", place: place))
        } else if Self.serviceTypes.contains(section), let last = all.indices.last {
            all[last].children.append(resource)
        }
    }
}
