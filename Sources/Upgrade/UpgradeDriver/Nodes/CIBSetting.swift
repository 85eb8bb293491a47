import Reporting

/// A value in the CIB that the driver changes for a while.
package enum CIBSetting: Codable, Sendable, Hashable {
    case property(name: String)
    case standby(node: String)
    case parameter(resource: String, name: String)
    case meta(resource: String, name: String)
    /// A location constraint of our own. Its value is the score.
    case location(resource: String, node: String, role: String?)

    /// Nil unless it is a constraint.
    package var constraintID: String? {
        guard case .location(let resource, let node, let role) = self else { return nil }
        let name = "ringbridge-\(resource)-\(role == nil ? "" : "promoted-")on-\(node)"
        return String(name.map { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) ? $0 : "." })
    }
}

/// A setting with its value, or without one.
package struct CIBChange: Codable, Sendable, Hashable {
    package var setting: CIBSetting
    package var value: String?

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
        case .location(let id, let node, let role):
            let content = [("rsc", id), ("role", role), ("node", node), ("score", value)]
            let pairs = [("id", setting.constraintID)] + (value == nil ? [] : content)
            let attributes = pairs.compactMap { name, text in text.map { " \(name)=\"\(PageText.html($0))\"" } }
            let edit = value == nil ? ["--delete"] : ["--modify", "--allow-create"]
            return ["cibadmin"] + edit + ["--scope=constraints", "--xml-text=<rsc_location\(attributes.joined())/>"]
        }
    }
}
