import Reporting

/// A value in the CIB that the driver changes for a while.
package enum CIBSetting: Codable, Sendable, Hashable {
    case property(name: String)
    case standby(node: String)
    case parameter(resource: String, name: String)
    case meta(resource: String, name: String)
    /// A location constraint of our own. Its value is the score.
    case location(resource: String, node: String, role: String?)
    /// A constraint of our own that draws several resources to `node` in one transition. Its value lists them.
    case preference(node: String)
    /// The ban of a `ReturningCopy`. It has an id of its own, because it must outlast the bans of a switchover.
    case staleCopy(resource: String, node: String, role: String)
    /// Keeps a service off a node that may have a copy of its disk.
    case unprovedDisk(resource: String, node: String)
    /// Keeps a group where it runs. It has a set of its own, which overrides the group's stickiness and leaves it intact.
    case stickiness(group: String)

    /// Nil unless it is a constraint on one resource.
    package var placement: (resource: String, node: String, role: String?)? {
        switch self {
        case .location(let resource, let node, let role): (resource, node, role)
        case .staleCopy(let resource, let node, let role): (resource, node, role)
        case .unprovedDisk(let resource, let node): (resource, node, nil)
        case .property, .standby, .parameter, .meta, .preference, .stickiness: nil
        }
    }

    /// Nil unless it is a constraint.
    package var constraintID: String? { if case .stickiness = self { nil } else { elementID } }

    /// Nil unless it has an element of its own.
    package var elementID: String? {
        let name: String
        switch self {
        case .location(let resource, let node, let role):
            name = "ringbridge-\(resource)-\(role == nil ? "" : "promoted-")on-\(node)"
        case .staleCopy(let resource, let node, _): name = "ringbridge-\(resource)-stale-on-\(node)"
        case .unprovedDisk(let resource, let node): name = "ringbridge-\(resource)-unproved-on-\(node)"
        case .stickiness(let group): name = "ringbridge-\(group)-stays"
        case .preference(let node): name = "ringbridge-trial.\(node)"
        case .property, .standby, .parameter, .meta: return nil
        }
        return String(name.map { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) ? $0 : "." })
    }

    /// The node that it keeps a resource or its promoted role from, if it is a location constraint.
    package var bannedNode: String? { if case .location(_, let node, _) = self { node } else { nil } }
}

/// A setting with its value, or without one.
package struct CIBChange: Codable, Sendable, Hashable {
    package var setting: CIBSetting
    package var value: String?
    /// Whether a constraint expires, in case the driver dies.
    package var expires: Bool?
    /// For how many seconds longer than a switchover it lasts.
    package var extraLifetime: Double?

    /// The value of such a constraint in the CIB is this, followed by its end.
    package static let expiryPrefix = "until "

    package init(_ setting: CIBSetting, _ value: String?) {
        self.setting = setting
        self.value = value
    }
}

extension CIBChange {
    /// Pacemaker's own tools never raise the CIB's schema. Names are always values of options.
    package var command: [String] {
        let update = value.map { "--update=\($0)" } ?? "--delete"
        func resource(_ id: String, _ name: String) -> [String] {
            let edit = value.map { ["--set-parameter=\(name)", "--parameter-value=\($0)"] }
            return ["crm_resource", "--resource=\(id)"] + (edit ?? ["--delete-parameter=\(name)"])
        }
        switch setting {
        case .property(let name): return ["crm_attribute", "--type=crm_config", "--name=\(name)", update]
        case .standby(let node):
            return ["crm_attribute", "--node=\(node)", "--lifetime=forever", "--name=standby", update]
        case .parameter(let id, let name): return resource(id, name)
        // Without --force the tool would change the parent or a child, if that has the attribute.
        case .meta(let id, let name): return resource(id, name) + ["--meta", "--force"]
        // `crm_resource --ban` would replace, and `--clear` remove, the administrator's own constraints.
        case .location, .preference, .staleCopy, .unprovedDisk:
            return Self.constraintCommand(value == nil ? ["--delete"] : Self.creation, constraint)
        case .stickiness(let group):
            let id = setting.elementID ?? ""
            let pair = Self.element("nvpair", ["id": "\(id)-value", "name": "resource-stickiness", "value": value])
            let set = Self.element("meta_attributes", ["id": id, "score": "INFINITY"], around: pair)
            let (edit, xml) =
                value == nil
                ? ("--delete", Self.element("meta_attributes", ["id": id]))
                : ("--modify", Self.element("group", ["id": group], around: set))
            return ["cibadmin", edit, "--scope=resources", "--xml-text=\(xml)"]
        }
    }

    /// The same, expiring if that is safe. A copy that is only kept from being promoted goes on replicating, but one
    /// that a ban has stopped misses writes.
    var expiringIfSafe: CIBChange {
        guard case .location(_, _, .some) = setting else { return self }
        var change = self
        change.expires = true
        return change
    }

    /// Sets a constraint that ends at `end`, an ISO 8601 time.
    package func command(until end: String) -> [String] {
        guard let (resource, node, role) = setting.placement, let id = setting.constraintID else {
            return command
        }
        let place = Self.element(
            "expression",
            ["id": "\(id)-node", "attribute": "#uname", "operation": "eq", "value": node]
        )
        let time = Self.element("date_expression", ["id": "\(id)-end", "operation": "lt", "end": end])
        let rule = Self.element("rule", ["id": "\(id)-rule", "role": role, "score": value], around: place + time)
        let location = Self.element("rsc_location", ["id": id, "rsc": resource], around: rule)
        return Self.constraintCommand(Self.creation, location)
    }

    /// Makes an expiring constraint last, without a moment in which there is none.
    var replacementCommand: [String] { Self.constraintCommand(["--replace"], constraint) }

    private static let creation = ["--modify", "--allow-create"]

    private var constraint: String {
        let id = setting.constraintID
        if case .preference(let node) = setting, let id, let value {
            let references = value.split(separator: " ").map { Self.element("resource_ref", ["id": String($0)]) }
            let set = Self.element("resource_set", ["id": "\(id)-set"], around: references.joined())
            return Self.element("rsc_location", ["id": id, "node": node, "score": "INFINITY"], around: set)
        }
        guard let (resource, node, role) = setting.placement, let value else {
            return Self.element("rsc_location", ["id": id])
        }
        return Self.element("rsc_location", ["id": id, "rsc": resource, "role": role, "node": node, "score": value])
    }

    private static func constraintCommand(_ edit: [String], _ xml: String) -> [String] {
        ["cibadmin"] + edit + ["--scope=constraints", "--xml-text=\(xml)"]
    }

    private static func element(_ name: String, _ pairs: KeyValuePairs<String, String?>, around content: String = "")
        -> String
    {
        let attributes = pairs.compactMap { key, text in text.map { " \(key)=\"\(PageText.html($0))\"" } }.joined()
        return content.isEmpty ? "<\(name)\(attributes)/>" : "<\(name)\(attributes)>\(content)</\(name)>"
    }
}
