import Configuration
import PacemakerConfiguration
import Reporting

/// The parts of a CIB that matter beside a bridge. Rules are not evaluated: every value that could apply counts.
public struct BridgedCIB {
    /// The cluster properties, meta attributes and parameters that the checks read.
    enum Name: String, CaseIterable {
        case stonithEnabled = "stonith-enabled"
        case fencingEnabled = "fencing-enabled"
        case startupFencing = "startup-fencing"
        case noQuorumPolicy = "no-quorum-policy"
        case haveWatchdog = "have-watchdog"
        case targetRole = "target-role"
        /// `ringbridge convert` sets it.
        case formerName = "rgmanager-name"
        case wrappedType = "rgmanager_type"
        case ip, ipv6addr, device, vgname, volgrpname, file
    }

    private static let selection = {
        var selection = CIBSelection(names: Set(Name.allCases.map(\.rawValue)))
        selection.namesWithCandidates = selection.names
        selection.acceptsFragments = true
        return selection
    }()

    private let cib: PacemakerCIB

    package init(contentsOf path: String) throws(ConfigurationError) {
        cib = try PacemakerCIB(contentsOf: path, keeping: Self.selection)
    }

    public init(text: String, source: String) throws(ConfigurationError) {
        cib = try PacemakerCIB(text: text, file: source, keeping: Self.selection)
    }

    /// The file or command that it came from.
    var source: String { cib.place.file }

    // MARK: Nodes

    /// False if the CIB lists nodes, but none of `names`. Domains are ignored.
    func isOfCluster(with names: [String]) -> Bool {
        func host(_ name: String) -> String { name.prefix { $0 != "." }.lowercased() }
        let own = cib.nodes.map(\.name) + cib.otherNodes.compactMap(\.name)
        return own.isEmpty || !Set(names.map(host)).isDisjoint(with: own.map(host))
    }

    func name(of id: UInt32) -> String? {
        cib.nodes.first { $0.id == id }?.name ?? cib.otherNodes.first { $0.id == String(id) }?.name
    }

    func isRemote(_ id: UInt32) -> Bool { cib.otherNodes.contains { $0.id == String(id) && $0.isRemote } }

    /// Whether this is a running cluster's CIB, and not only its configuration.
    var hasStatus: Bool { cib.hasStatus }

    func isOnline(_ id: UInt32) -> Bool { cib.nodeStates.first { $0.id == String(id) }?.hasController == true }

    /// The ids of the constraints that keep all resources and their probes off `node`.
    func bans(of node: String) -> [String] {
        cib.locations.filter { $0.pattern == ".*" && $0.excludedNode == node.lowercased() }.map(\.id)
    }

    // MARK: Properties and resources

    /// The possible values of a cluster property, in lower case.
    func property(_ name: Name) -> [String] { cib.properties.values(of: name).map { $0.lowercased() } }

    /// Those that are not fence devices.
    var primitives: [Resource] { cib.resources.filter { $0.kind == .primitive && !$0.isFenceDevice } }

    var hasFenceDevice: Bool { cib.resources.contains { $0.isFenceDevice && !$0.isAlwaysStopped } }

    /// `resource`, followed by the group, clone or bundle around it.
    func lineage(of resource: Resource) -> [Resource] { cib.lineage(of: resource) }
}

extension Attributes {
    /// The values that could apply, in a fixed order.
    func values(of name: BridgedCIB.Name) -> [String] { candidates[name.rawValue]?.values.sorted() ?? [] }
}

extension Resource {
    /// Whether `target-role` is Stopped under all conditions.
    var isAlwaysStopped: Bool {
        guard let roles = meta.candidates[BridgedCIB.Name.targetRole.rawValue] else { return false }
        return roles.isAlwaysSet && roles.values.allSatisfy { $0.lowercased() == "stopped" }
    }
}
