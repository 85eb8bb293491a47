import Reporting

/// Writes a configuration as cib.xml.
final class CIBWriter {
    private typealias Attributes = PacemakerConfiguration.Attributes

    /// The schema and feature set of Pacemaker 2.0.0, which all later versions accept.
    private static let header = [
        "validate-with": "pacemaker-3.0", "crm_feature_set": "3.1.0", "admin_epoch": "0", "epoch": "1",
        "num_updates": "0",
    ]
    /// Those of Pacemaker 2.1.0, the first that has the role Promoted. Pacemaker 3 no longer has its former name.
    private static let promotableHeader = ["validate-with": "pacemaker-3.7", "crm_feature_set": "3.10.2"]
    private static let never = "-INFINITY"

    private var identifiers: Identifiers
    private var text = ""
    private var depth = 0

    private init(identifiers: Identifiers) { self.identifiers = identifiers }

    static func text(of configuration: PacemakerConfiguration) -> String {
        let writer = CIBWriter(identifiers: configuration.identifiers)
        // With an empty <status>, crm_verify would fail because all nodes are unclean.
        writer.element("cib", header.merging(configuration.hasPromotable ? promotableHeader : [:]) { $1 }) {
            writer.element("configuration") { writer.write(configuration) }
        }
        return writer.text
    }

    private func write(_ configuration: PacemakerConfiguration) {
        element("crm_config") {
            let ids = configuration.propertyIDs
            pairs("cluster_property_set", id: Identifiers.properties, configuration.properties, ids: ids)
        }
        element("nodes") {
            for node in configuration.nodes {
                var attributes = ["uname": node.name]
                // See `PacemakerExclusion`.
                if configuration.legacyNodes.contains(node) { attributes["type"] = "remote" }
                element("node", id: "\(node.id)", attributes)
            }
        }
        element("resources") {
            for device in configuration.fenceDevices { write(device) }
            for clone in configuration.clones { write(clone) }
            for group in configuration.groups { collective("group", id: group.id, group.meta, group.members) }
            for primitive in configuration.primitives { write(primitive) }
        }
        element("constraints") {
            for constraint in configuration.constraints { write(constraint) }
        }
        if !configuration.fencingLevels.isEmpty {
            element("fencing-topology") {
                for level in configuration.fencingLevels { write(level) }
            }
        }
        element("rsc_defaults") { meta(of: "rsc_defaults", configuration.resourceDefaults) }
    }

    private func write(_ clone: PacemakerConfiguration.Clone) {
        guard let group = clone.group else { return collective("clone", id: clone.id, clone.meta, clone.members) }
        element("clone", id: clone.id) {
            meta(of: clone.id, clone.meta)
            collective("group", id: group, [:], clone.members)
        }
    }

    private func collective(
        _ name: String,
        id: String,
        _ values: Attributes,
        _ members: [PacemakerConfiguration.Primitive]
    ) {
        element(name, id: id) {
            meta(of: id, values)
            for member in members { write(member) }
        }
    }

    private func write(_ primitive: PacemakerConfiguration.Primitive) {
        var agent = ["class": primitive.agent.standard, "type": primitive.agent.type]
        agent["provider"] = primitive.agent.provider
        element("primitive", id: primitive.id, agent) {
            pairs("instance_attributes", id: identifiers.make("\(primitive.id)-params"), primitive.parameters)
            meta(of: primitive.id, primitive.meta)
            element("operations") {
                for operation in primitive.operations {
                    var attributes = operation.attributes
                    attributes["name"] = operation.name.rawValue
                    element("op", id: identifiers.make("\(primitive.id)-\(operation.name.rawValue)"), attributes)
                }
            }
        }
    }

    private func write(_ constraint: PacemakerConfiguration.Constraint) {
        let id = constraint.id
        switch constraint.rule {
        case .prefer(let resource, let node, let score):
            element("rsc_location", id: id, ["rsc": resource, "node": node, "score": "\(score)"])
        case .ban(let resource, let node):
            element(
                "rsc_location",
                id: id,
                ["rsc": resource, "node": node, "score": Self.never, "resource-discovery": "never"]
            )
        case .banAll(let node):
            element(
                "rsc_location",
                id: id,
                ["rsc-pattern": ".*", "node": node, "score": Self.never, "resource-discovery": "never"]
            )
        case .order(let first, let then, let isSymmetrical):
            element(
                "rsc_order",
                id: id,
                ["first": first, "then": then, "kind": "Mandatory", "symmetrical": "\(isSymmetrical)"]
            )
        case .colocate(let resource, let primary):
            element("rsc_colocation", id: id, ["rsc": resource, "with-rsc": primary, "score": "INFINITY"])
        case .startAfterPromotion(let first, let then):
            element(
                "rsc_order",
                id: id,
                ["first": first, "first-action": "promote", "then": then, "then-action": "start"]
            )
        case .colocateWithPromoted(let resource, let primary):
            element(
                "rsc_colocation",
                id: id,
                ["rsc": resource, "with-rsc": primary, "with-rsc-role": "Promoted", "score": "INFINITY"]
            )
        case .promoteAfterStart(let first, let then):
            element(
                "rsc_order",
                id: id,
                ["first": first, "first-action": "start", "then": then, "then-action": "promote"]
            )
        case .score(let score, let resource, let tests):
            element("rsc_location", id: id, ["rsc": resource]) { rule(of: id, score: score, tests) }
        case .separate(let resources): antiColocation(id: id, sets: [resources], isSequential: true)
        case .keepAway(let resources, let primaries):
            antiColocation(id: id, sets: [resources, primaries], isSequential: false)
        }
    }

    private func rule(of constraint: String, score: String, _ tests: [PacemakerConfiguration.Expression]) {
        var attributes = ["score": score]
        if tests.count > 1 { attributes["boolean-op"] = "and" }
        element("rule", id: identifiers.make("\(constraint)-rule"), attributes) {
            for test in tests {
                var expression = ["attribute": test.attribute, "operation": test.comparison.rawValue]
                expression["value"] = test.value
                element("expression", id: identifiers.make("\(constraint)-test"), expression)
            }
        }
    }

    private func antiColocation(id: String, sets: [[String]], isSequential: Bool) {
        element("rsc_colocation", id: id, ["score": Self.never]) {
            for resources in sets {
                element("resource_set", id: identifiers.make("\(id)-set"), ["sequential": "\(isSequential)"]) {
                    for resource in resources { element("resource_ref", id: resource) }
                }
            }
        }
    }

    private func write(_ level: PacemakerConfiguration.FencingLevel) {
        element(
            "fencing-level",
            id: identifiers.make("fl-\(level.node)-\(level.index)"),
            ["target": level.node, "index": "\(level.index)", "devices": level.devices.joined(separator: ",")]
        )
    }

    private func meta(of owner: String, _ values: Attributes) {
        if !values.isEmpty { pairs("meta_attributes", id: identifiers.make("\(owner)-meta"), values) }
    }

    private func pairs(_ name: String, id: String, _ values: Attributes, ids: Attributes = [:]) {
        guard !values.isEmpty else { return }
        element(name, id: id) {
            for (key, value) in values.sortedByKey {
                element("nvpair", id: identifiers.make(ids[key] ?? "\(id)-\(key)"), ["name": key, "value": value])
            }
        }
    }

    private func element(_ name: String, id: String? = nil, _ attributes: Attributes = [:]) {
        line("<\(tag(name, id, attributes))/>")
    }

    private func element(_ name: String, id: String? = nil, _ attributes: Attributes = [:], content: () -> Void) {
        line("<\(tag(name, id, attributes))>")
        depth += 1
        content()
        depth -= 1
        line("</\(name)>")
    }

    private func tag(_ name: String, _ id: String?, _ attributes: Attributes) -> String {
        var tag = id.map { "\(name) id=\"\($0)\"" } ?? name
        for (key, value) in attributes.sortedByKey { tag += " \(key)=\"\(XMLText.attribute(value))\"" }
        return tag
    }

    private func line(_ content: String) { text += "\(String(repeating: "  ", count: depth))\(content)\n" }
}
