import DaemonQueries
import FoundationEssentials
import UpgradeDriver
import UpgradeModel

/// The live CIB, through cibadmin.
enum CIBTools {
    private static let failCountPath =
        "//transient_attributes//nvpair[starts-with(@name,'fail-count-') and @value!='0']"

    static func query(scope: String? = nil) throws -> String {
        try Tool.run("cibadmin", ["--query"] + (scope.map { ["--scope=\($0)"] } ?? []), isParsed: true)
    }

    /// Nil if nothing matches.
    static func query(xpath: String) throws -> String? {
        // No match is CRM_EX_NOSUCH, and ENXIO in Pacemaker 1.1.
        let noMatch: [Int32] = [105, 6]
        let options = ["--query", "--xpath=\(xpath)"]
        do {
            return try Tool.run("cibadmin", options, isParsed: true, seconds: 10)
        } catch let failure as Tool.Failure where noMatch.contains(failure.status) {
            return nil
        }
    }

    /// Pacemaker removes a recurring monitor from the history when its resource stops.
    static func passedMonitors() throws -> [ResourceInstance] {
        let xpath = "//lrm_rsc_op[@operation='monitor' and @interval!='0' and @rc-code='0' and @op-status='0']"
        guard let text = try query(xpath: xpath) else { return [] }
        let root = try CIBElement(text)
        return ([root] + root.children).compactMap { element in
            guard let key = element["operation_key"], let node = element["on_node"], let interval = element["interval"]
            else { return nil }
            return ResourceInstance(String(key.dropLast("_monitor_\(interval)".count)), on: node)
        }
    }

    static func failCounts() throws -> [String] {
        guard let text = try query(xpath: failCountPath) else { return [] }
        let root = try CIBElement(text)
        return ([root] + root.children).compactMap { $0["name"] }
    }

    /// Whether an action has failed, or a node has left the ring. Since Pacemaker 2.1.7, `in_ccm` is a time or 0.
    static func showsTrouble() throws -> Bool {
        try query(xpath: "\(failCountPath) | //node_state[@in_ccm='false' or @in_ccm='0']") != nil
    }

    /// The value that the object itself has, without what it inherits.
    static func value(of setting: CIBSetting) throws -> String? {
        let scope =
            switch setting {
            case .property: "crm_config"
            case .standby: "nodes"
            case .parameter, .meta, .stickiness: "resources"
            case .location, .preference, .staleCopy, .unprovedDisk: "constraints"
            }
        return value(of: setting, in: try CIBElement(try query(scope: scope)))
    }

    static func value(of setting: CIBSetting, in section: CIBElement) -> String? {
        switch setting {
        case .property(let name): section.value(of: name, in: "cluster_property_set")
        case .standby(let node):
            section.first { $0.name == "node" && $0["uname"] == node }?.value(of: "standby", in: "instance_attributes")
        case .parameter(let id, let name): section.first { $0["id"] == id }?.value(of: name, in: "instance_attributes")
        case .meta(let id, let name): section.first { $0["id"] == id }?.value(of: name, in: "meta_attributes")
        case .stickiness: section.first { $0["id"] == setting.elementID }?.children.first?["value"]
        case .location, .preference, .staleCopy, .unprovedDisk:
            section.first { $0.name == "rsc_location" && $0["id"] == setting.constraintID }.map { location in
                let end = location.descendants("date_expression").first?["end"]
                return location["score"] ?? CIBChange.expiryPrefix + (end ?? "")
            }
        }
    }

    /// The ban outlasts a demotion and a promotion that both take as long as they may.
    static func setExpiring(_ change: CIBChange) throws {
        guard let resource = change.setting.placement?.resource else { return }
        let margin = 60.0
        let catalog = try ResourceCatalog(cib: query(scope: "configuration"))
        let timeouts = (catalog.members[resource] ?? [resource]).compactMap { catalog.primitives[$0]?.timeout }
        let end = Date(timeIntervalSinceNow: 2 * timeouts.reduce(0, +) + margin + (change.extraLifetime ?? 0))
        let words = change.command(until: end.formatted(.iso8601))
        try Tool.run(words[0], Array(words.dropFirst()))
    }

    /// The node's element, with its permanent attributes.
    static func definition(of node: String) throws -> String {
        guard let element = try nodes(named: node).first else {
            throw DriverFinding(.stepFailed, "the CIB has no node \(node)")
        }
        return element.text
    }

    static func hasNode(named name: String, withIDOtherThan id: UInt32) throws -> Bool {
        try nodes(named: name).contains { $0["id"] != "\(id)" }
    }

    static func hasNodeState(id: UInt32) throws -> Bool {
        try CIBElement(try query(scope: "status")).first { $0.name == "node_state" && $0["id"] == "\(id)" } != nil
    }

    static func createNodeState(for node: String, id: UInt32) throws {
        let down = [
            "id": "\(id)", "uname": node, "in_ccm": "false", "crmd": "offline", "join": "down", "expected": "down",
        ]
        try create(CIBElement(name: "node_state", attributes: down), in: "status")
    }

    /// Whether the CIB `stored` has at least the configuration version of `live`. Only the root tags are parsed.
    static func isCurrent(_ stored: String, comparedTo live: String) -> Bool {
        func version(_ text: String) -> [Int]? {
            guard let start = text.firstRange(of: "<cib ")?.lowerBound, text.suffix(20).contains("</cib>"),
                let root = try? CIBElement(text[start...].prefix { $0 != ">" } + "/>")
            else { return nil }
            let numbers = [root["admin_epoch"], root["epoch"]].compactMap { $0.flatMap { Int($0) } }
            return numbers.count == 2 ? numbers : nil
        }
        guard let stored = version(stored), let live = version(live) else { return false }
        return !stored.lexicographicallyPrecedes(live)
    }

    static func createNode(from definition: String, id: UInt32) throws {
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
