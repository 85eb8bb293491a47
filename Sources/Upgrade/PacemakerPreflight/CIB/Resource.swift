import Reporting

/// A primitive, or a group, clone or bundle around primitives.
struct Resource: Sendable {
    enum Kind: Sendable {
        case primitive, group, clone, bundle
    }

    var id: String
    var kind: Kind
    var place: ConfigurationPlace
    /// The index of the enclosing resource.
    var parent: Int?
    var template: String?
    /// For a primitive, e.g. `ocf:heartbeat:IPaddr2` or `stonith:fence_sbd`. For a bundle, its kind of container, e.g.
    /// `podman`.
    var agent = ""
    /// Includes the values inherited from its parents and from `rsc_defaults`.
    var meta = Attributes()
    var parameters = Attributes()
    /// Its agent runs inside a container.
    var isInBundle = false
    /// It is part of a clone or a bundle, whose instances have a stickiness of 1 by default.
    var isInstance = false
    /// It is a `<master>`, or a bundle with promoted instances. A `<clone>` declares this in its meta attributes
    /// instead.
    var isPromotable = false

    /// The class of its agent, e.g. `ocf`.
    var standard: Substring { agent.prefix { $0 != ":" } }

    /// The name of its agent without class and provider. A systemd unit may have colons in its name.
    var type: Substring { agent.split(separator: ":", maxSplits: standard == "ocf" ? 2 : 1).last ?? "" }

    var isFenceDevice: Bool { agent.hasPrefix("stonith:") }

    var isStopped: Bool { meta[.targetRole].value?.lowercased() == "stopped" }

    /// A primitive that provides a service and is meant to run.
    var isService: Bool { kind == .primitive && !isFenceDevice && !isStopped }

    /// The connection to a remote node, which has the resource's id as its name.
    var isRemoteNode: Bool { agent == "ocf:pacemaker:remote" }

    var isGuestNode: Bool { kind == .primitive && meta[.remoteNode] != .unset }

    /// The type of file system that it mounts.
    var fileSystem: String? { agent == "ocf:heartbeat:Filesystem" ? parameters[.fstype].value : nil }

    var needsDLM: Bool { Self.dlmAgents.contains(agent) || fileSystem == "gfs2" }

    /// Its id and agent, for messages.
    var label: String { "\(id) (\(agent))" }

    private static let dlmAgents: Set = [
        "ocf:pacemaker:controld", "systemd:dlm", "systemd:dlm.service", "service:dlm", "lsb:dlm",
        "ocf:heartbeat:lvmlockd",
        "ocf:heartbeat:clvm", "ocf:lvm2:clvmd",
    ]
}

/// An `<rsc_order>`.
struct Order: Sendable {
    var place: ConfigurationPlace
    /// The resources of each stage start after those of the stage before.
    var stages: [[String]]
}

/// An `<rsc_location>`.
struct Location: Sendable {
    /// A rule, as far as it compares node names.
    struct Rule: Sendable {
        /// Nil if it comes from a node attribute.
        var score: Int?
        var isOr = false
        /// Each `#uname eq` or `#uname ne`, with the name in lower case.
        var comparisons: [(name: String, isEqual: Bool)] = []
        /// It also has conditions of other kinds.
        var hasOtherConditions = false

        /// Whether it holds for `node`; nil if the other conditions decide.
        func holds(for node: String) -> Bool? {
            if comparisons.contains(where: { (($0.name == node) == $0.isEqual) == isOr }) { return isOr }
            return hasOtherConditions ? nil : !isOr
        }
    }

    var id: String
    var place: ConfigurationPlace
    /// The ids of resources, templates or tags.
    var subjects: [String] = []
    /// `rsc-pattern`.
    var pattern: String?
    /// A plain `node` and `score` are held as a rule too.
    var rules: [Rule] = []
    /// It applies only to the promoted role, and so keeps no instance from running.
    var isForPromotedRole = false

    /// `crm_resource --ban` or `--move` created it.
    var isFromCommand: Bool { id.hasPrefix("cli-ban-") || id.hasPrefix("cli-prefer-") || id.hasPrefix("cli-standby-") }
}
