import DaemonQueries
import UpgradeEngine

/// Reads and changes the live CIB with Pacemaker's own tools, which never raise its schema. Names are always values of options.
enum CIBTools {
    static func query(scope: String? = nil) throws -> String {
        try Tool.run("cibadmin", ["--query"] + (scope.map { ["--scope=\($0)"] } ?? []), isParsed: true)
    }

    /// The value that the object itself has, without what it inherits.
    static func value(of setting: CIBSetting) throws -> String? {
        let scope =
            switch setting {
            case .property: "crm_config"
            case .standby: "nodes"
            case .parameter, .meta: "resources"
            }
        return value(of: setting, in: try CIBElement(try query(scope: scope)))
    }

    static func value(of setting: CIBSetting, in section: CIBElement) -> String? {
        switch setting {
        case .property(let name): section.value(of: name, in: "cluster_property_set")
        case .standby(let node): section.first { $0.name == "node" && $0["uname"] == node }?.value(of: "standby", in: "instance_attributes")
        case .parameter(let id, let name): section.first { $0["id"] == id }?.value(of: name, in: "instance_attributes")
        case .meta(let id, let name): section.first { $0["id"] == id }?.value(of: name, in: "meta_attributes")
        }
    }

    static func make(_ change: CIBChange) throws {
        guard try value(of: change.setting) != change.value else { return }
        let update = change.value.map { "--update=\($0)" } ?? "--delete"
        func resource(_ id: String, _ name: String) -> [String] {
            ["--resource=\(id)"]
                + (change.value.map { ["--set-parameter=\(name)", "--parameter-value=\($0)"] } ?? ["--delete-parameter=\(name)"])
        }
        switch change.setting {
        case .property(let name): try Tool.run("crm_attribute", ["--type=crm_config", "--name=\(name)", update])
        case .standby(let node): try Tool.run("crm_attribute", ["--node=\(node)", "--lifetime=forever", "--name=standby", update])
        case .parameter(let id, let name): try Tool.run("crm_resource", resource(id, name))
        // Without --force the tool would change the parent or a child, if that has the attribute.
        case .meta(let id, let name): try Tool.run("crm_resource", resource(id, name) + ["--meta", "--force"])
        }
    }

    /// The node's element, with its permanent attributes.
    static func definition(of node: String) throws -> String {
        guard let element = try nodes(named: node).first else { throw Obstacle(.stepFailed, "the CIB has no node \(node)") }
        return element.text
    }

    /// Replaces a node that is down by one with the same name and attributes, and the id `id`.
    static func renumber(_ node: String, to id: UInt32, definition: String) throws {
        if try nodes(named: node).contains(where: { $0["id"] != "\(id)" }) { try Tool.run("crm_node", ["--force", "--remove=\(node)"]) }
        // A node without a state has never been seen, and would be fenced for that.
        if try CIBElement(try query(scope: "status")).first(where: { $0.name == "node_state" && $0["id"] == "\(id)" }) == nil {
            let down = ["id": "\(id)", "uname": node, "in_ccm": "false", "crmd": "offline", "join": "down", "expected": "down"]
            try create(CIBElement(name: "node_state", attributes: down), in: "status")
        }
        var element = try CIBElement(definition)
        element.attributes["id"] = "\(id)"
        try create(element, in: "nodes")
    }

    private static func create(_ element: CIBElement, in scope: String) throws {
        try Tool.run("cibadmin", ["--modify", "--allow-create", "--scope=\(scope)", "--xml-text=\(element.text)"])
    }

    private static func nodes(named name: String) throws -> [CIBElement] {
        try CIBElement(try query(scope: "nodes")).children.filter { $0["uname"] == name }
    }
}
