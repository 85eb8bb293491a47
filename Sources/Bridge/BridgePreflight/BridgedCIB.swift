import Configuration
import DaemonQueries
import Reporting

/// The parts of a CIB that matter beside a bridge. Rules are not evaluated: every value that could apply counts.
public struct BridgedCIB {
    /// A primitive that is not a fence device.
    struct Primitive {
        /// Its id, followed by those of the group, clone or bundle around it.
        var ids: [String]
        /// The values of the meta attribute `rgmanager-name`, which `ringbridge convert` sets.
        var formerNames: [String]
        var agentClass: String
        var type: String
        var parameters: [String: [String]]
        /// Whether `target-role` is Stopped under all conditions.
        var isDisabled: Bool
    }

    /// The values that the attribute sets of one element give to a name.
    private struct Setting {
        var values: [String] = []
        /// Whether a set without a rule has a value, so that none is inherited.
        var isUnconditional = false
    }

    private typealias Settings = [String: Setting]

    /// The file or command that it came from.
    let source: String
    private(set) var primitives: [Primitive] = []
    private(set) var hasFenceDevice = false
    private let configuration: CIBElement
    private let nodeStates: [CIBElement]
    private var elementsByID: [String: CIBElement] = [:]

    private static let sizeLimit = 64 << 20
    private static let remedy = "pass the output of `cibadmin --query`"

    package init(contentsOf path: String) throws(ConfigurationError) {
        let text = try ConfigurationFile.text(of: path, limit: Self.sizeLimit, ifLarger: Self.remedy)
        try self.init(text: text, source: path)
    }

    public init(text: String, source: String) throws(ConfigurationError) {
        guard let root = try? CIBElement(text), let configuration = root.first(where: { $0.name == "configuration" })
        else {
            throw ConfigurationError(ConfigurationPlace(file: source), "is not a CIB in XML", remedy: Self.remedy)
        }
        self.source = source
        self.configuration = configuration
        nodeStates = root.children.filter { $0.name == "status" }.flatMap(\.children)
        index(configuration)
        let defaults = sections("rsc_defaults").map { settings("meta_attributes", of: $0) }
        for resource in sections("resources").flatMap(\.children) { collect(resource, ids: [], meta: defaults) }
    }

    var nodes: [CIBElement] { sections("nodes").flatMap(\.children) }

    /// False if the CIB lists nodes, but none of `names`. Domains are ignored.
    func isOfCluster(with names: [String]) -> Bool {
        func host(_ name: String) -> String { name.prefix { $0 != "." }.lowercased() }
        return nodes.isEmpty || !Set(names.map(host)).isDisjoint(with: nodes.compactMap { $0["uname"].map(host) })
    }

    /// Whether this is a running cluster's CIB, and not only its configuration.
    var hasStatus: Bool { !nodeStates.isEmpty }

    /// Since Pacemaker 2.1.7, `crmd` is the time at which the controller came online, or 0.
    func isOnline(_ id: UInt32) -> Bool {
        guard let controller = nodeStates.first(where: { $0["id"] == String(id) })?["crmd"] else { return false }
        return controller == "online" || (Int64(controller) ?? 0) > 0
    }

    /// The possible values of a cluster property, in lower case.
    func property(_ name: String) -> [String] {
        sections("crm_config").flatMap { settings("cluster_property_set", of: $0)[name]?.values ?? [] }
            .map { $0.lowercased() }
    }

    /// The ids of the constraints that keep all resources and their probes off `node`.
    func bans(of node: String) -> [String] {
        let wanted = ["rsc-pattern": ".*", "score": "-INFINITY", "resource-discovery": "never"]
        return sections("constraints").flatMap(\.children).filter { constraint in
            constraint.name == "rsc_location" && constraint["node"]?.lowercased() == node.lowercased()
                && wanted.allSatisfy { constraint[$0.key] == $0.value }
                && [nil, "Started"].contains(constraint["role"])
        }.compactMap { $0["id"] }
    }

    private func sections(_ name: String) -> [CIBElement] { configuration.children.filter { $0.name == name } }

    private mutating func index(_ element: CIBElement) {
        // In these elements, `id` names something else.
        if let id = element["id"], !["resource_ref", "obj_ref", "node"].contains(element.name) {
            elementsByID[id] = element
        }
        for child in element.children { index(child) }
    }

    private func resolved(_ element: CIBElement) -> CIBElement {
        element["id-ref"].flatMap { elementsByID[$0] } ?? element
    }

    private func settings(_ kind: String, of element: CIBElement) -> Settings {
        var result = Settings()
        for set in element.children.filter({ $0.name == kind }).map(resolved) {
            let hasRule = set.children.contains { $0.name == "rule" }
            for pair in set.children where pair.name == "nvpair" {
                guard let name = pair["name"] ?? resolved(pair)["name"], let value = resolved(pair)["value"] else {
                    continue
                }
                result[name, default: Setting()].values.append(value)
                if !hasRule { result[name]?.isUnconditional = true }
            }
        }
        return result
    }

    /// `ids` and `meta` belong to the enclosing resources, innermost first.
    private mutating func collect(_ resource: CIBElement, ids: [String], meta: [Settings]) {
        guard ["primitive", "group", "clone", "master", "bundle"].contains(resource.name) else { return }
        let template = resource["template"].flatMap { elementsByID[$0] }
        var merged = resource
        merged.children += template?.children ?? []
        let ids = [resource["id"] ?? ""] + ids
        let meta = [settings("meta_attributes", of: merged)] + meta
        guard resource.name == "primitive" else {
            for child in resource.children { collect(child, ids: ids, meta: meta) }
            return
        }
        let agent = template ?? resource
        guard agent["class"] != "stonith" else {
            if !Self.isDisabled(meta) { hasFenceDevice = true }
            return
        }
        primitives.append(
            Primitive(
                ids: ids,
                formerNames: meta.flatMap { $0["rgmanager-name"]?.values ?? [] },
                agentClass: agent["class"] ?? "",
                type: agent["type"] ?? "",
                parameters: settings("instance_attributes", of: merged).mapValues(\.values),
                isDisabled: Self.isDisabled(meta)
            )
        )
    }

    private static func isDisabled(_ meta: [Settings]) -> Bool {
        for role in meta.compactMap({ $0["target-role"] }) {
            guard role.values.allSatisfy({ $0.lowercased() == "stopped" }) else { return false }
            if role.isUnconditional { return true }
        }
        return false
    }
}
