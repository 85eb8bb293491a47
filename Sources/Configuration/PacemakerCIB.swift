import Glibc
import Reporting

/// What Pacemaker's cib.xml says that matters when the ring below it changes.
public struct PacemakerCIB: Sendable, Hashable {
    /// A `<node>` that is a member of the ring; Pacemaker Remote nodes are none.
    public struct Node: Sendable, Hashable {
        /// `id`: its node id in corosync.
        public var id: UInt32
        /// `uname`: what Pacemaker calls it. A node that comes back with another name is a new node.
        public var name: String
        /// Where it stands.
        public var place: ConfigurationPlace
    }

    /// A primitive of class `stonith`.
    public struct FencingDevice: Sendable, Hashable {
        /// Its id, which the tools take.
        public var id: String
        /// Its agent, e.g. `fence_ipmilan`.
        public var agent: String
        /// Its instance attributes, e.g. `pcmk_host_list`.
        public var parameters: [String: String] = [:]
        /// `target-role` is Stopped, so that it fences nobody.
        public var isStopped = false
        /// Where it stands.
        public var place: ConfigurationPlace
    }

    /// `crm_feature_set` of `<cib>`: the oldest Pacemaker that may join must have at least this one.
    public var featureSet: String?
    /// The members, in the file's order.
    public var nodes: [Node] = []
    /// The cluster's properties (`crm_config`), e.g. `stonith-enabled`.
    public var properties: [String: String] = [:]
    /// What resources have that do not say otherwise (`rsc_defaults`).
    public var resourceDefaults: [String: String] = [:]
    /// The fencing devices, in the file's order.
    public var fencingDevices: [FencingDevice] = []
    /// The agents of all resources, e.g. `ocf:pacemaker:controld`, with the place where each stands first.
    public var agents: [String: ConfigurationPlace] = [:]
    /// The file.
    public var place: ConfigurationPlace

    /// Where Pacemaker keeps it. Only root and the user hacluster may read it.
    public static let standardPath = "/var/lib/pacemaker/cib/cib.xml"

    /// The version of the Pacemaker that leads the cluster, e.g. `2.1.5-a3f44794f94`.
    public var version: String? { properties["dc-version"] }

    /// How much a resource wants to stay where it is, as the file has it; nil where nothing is set.
    public var stickiness: String? { resourceDefaults["resource-stickiness"] ?? properties["default-resource-stickiness"] }

    /// `stonith-enabled`, which is on unless it is switched off.
    public var isFencingEnabled: Bool { !["false", "off", "no", "n", "0"].contains(properties["stonith-enabled"]?.lowercased() ?? "") }

    /// Reads the text of a cib.xml, or of what `cibadmin --query` prints; `file` is for messages.
    public init(text: String, file: String) throws(ConfigurationError) {
        self = try PacemakerCIBParser(file: file).parse(text)
    }

    /// Reads the file at `path`.
    public init(contentsOf path: String) throws(ConfigurationError) {
        try self.init(text: try ConfigurationFile.text(of: path), file: path)
    }

    /// Reads the file at `path`, which the operator named, or the one of this host; nil when this host has none that may be read.
    public static func named(_ path: String?) throws(ConfigurationError) -> PacemakerCIB? {
        if let path { return try PacemakerCIB(contentsOf: path) }
        return access(standardPath, R_OK) == 0 ? try PacemakerCIB(contentsOf: standardPath) : nil
    }

    init(place: ConfigurationPlace) { self.place = place }
}
