import Configuration
import Reporting

/// The parts of Pacemaker's CIB that an upgrade depends on, with templates, `id-ref`s and inheritance resolved.
public struct PacemakerCIB: Sendable {
    /// A cluster node. Remote and guest nodes are not among them.
    public struct Node: Sendable, Hashable {
        /// Its node id in corosync.
        public var id: UInt32
        /// `uname`. A node that returns under another name is a new node to Pacemaker.
        public var name: String
        public var place: ConfigurationPlace
        /// Its permanent attributes.
        var attributes = Attributes()
    }

    /// A `<node_state>` of the status section.
    struct NodeState: Sendable {
        var name: String
        /// It is a member of the ring, and its controller has joined.
        var isOnline: Bool
        var place: ConfigurationPlace
        /// `standby` is set until the next reboot.
        var isInStandby = false
        /// The resources that have a fail count here.
        var failedResources: [String] = []
    }

    /// A `<fencing-level>`.
    struct FencingLevel: Sendable {
        enum Target: Sendable, Hashable {
            case node(String)
            case pattern(String)
            case attribute(name: String, value: String)
        }

        var target: Target
        var index: Int
        var devices: [String]
    }

    /// The cluster nodes, in the order of the file.
    public internal(set) var nodes: [Node] = []
    /// The file, or the command that printed the CIB.
    public let place: ConfigurationPlace

    var origin = Origin.file
    /// The whole XML, for `crm_simulate`. It can hold passwords: no message may quote it.
    let text: String
    /// `crm_feature_set`.
    var featureSet: String?
    /// `validate-with`.
    var schema: String?
    /// `have-quorum`.
    var hasQuorum: Bool?
    var properties = Attributes()
    /// Every parent precedes its children.
    var resources: [Resource] = []
    var locations: [Location] = []
    var mandatoryOrders: [Order] = []
    /// The two resources of each colocation without sets, whatever its score.
    var colocations: Set<Set<String>> = []
    var replication = ReplicationStatus()
    /// The ids that each tag stands for.
    var tags: [String: [String]] = [:]
    var fencingLevels: [FencingLevel] = []
    /// Each ticket that a constraint names, and where it is first named.
    var tickets: [String: ConfigurationPlace] = [:]
    /// Empty if there is no status section, as in cib.xml.
    var nodeStates: [NodeState] = []

    /// Parses cib.xml or the output of `cibadmin --query`. `file` is for messages.
    public init(text: String, file: String) throws(ConfigurationError) {
        self = try CIBParser(PacemakerCIB(unparsed: text, place: ConfigurationPlace(file: file))).parse()
    }

    private init(unparsed text: String, place: ConfigurationPlace) {
        self.text = text
        self.place = place
    }

    /// The version of Pacemaker on the DC, e.g. `2.1.5-a3f44794f94`.
    public var version: String? { properties[.dcVersion].value }

    /// `no-quorum-policy` in lower case, `stop` by default; nil if a rule decides.
    public var noQuorumPolicy: String? {
        let policy = property(.noQuorumPolicy, formerly: .noQuorumPolicy1)
        return policy == .conditional ? nil : policy.value?.lowercased() ?? "stop"
    }

    /// The first resource that starts the DLM or needs it; nil if there is none.
    public var whereDLMIs: ConfigurationPlace? { resources.first(where: \.needsDLM)?.place }

    /// The remote and guest nodes that are meant to run, each with the resource that provides it. Those of bundles come
    /// from images.
    package var remoteNodes: [(name: String, resource: String, isGuest: Bool)] {
        resources.filter { !$0.isStopped }.compactMap { resource in
            if resource.isRemoteNode { return (resource.id, resource.id, false) }
            return resource.isGuestNode ? resource.meta[.remoteNode].value.map { ($0, resource.id, true) } : nil
        }
    }

    package var fenceDevices: [String] { resources.filter(\.isFenceDevice).map(\.id) }

    var runningVersion: PacemakerVersion? { version.flatMap { PacemakerVersion($0) } }

    var hasStatus: Bool { !nodeStates.isEmpty }

    /// A cluster property that Pacemaker 1.1 also accepts under another name.
    func property(_ name: Attributes.Name, formerly former: Attributes.Name) -> Setting {
        runningVersion?.major == 1 ? properties[name].or(properties[former]) : properties[name]
    }
}
