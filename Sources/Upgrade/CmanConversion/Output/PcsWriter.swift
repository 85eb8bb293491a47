import BridgeConfiguration
import Masking
import Reporting

/// Writes a configuration as a script of commands that both pcs 0.11 and 0.12 accept.
enum PcsWriter {
    private static let header = """
        #!/bin/sh
        # The configuration of cib.xml as pcs commands. They change only the file that you name, and contain the
        # passwords of the fence devices. Run them on a node that has all agents and scripts installed:
        #
        #     (umask 077 && pcs cluster cib new.xml)
        #     sh \(ClusterConversion.File.commands.rawValue) new.xml
        #     pcs cluster cib-push new.xml --config
        set -eu
        cib=${1:?name a file that pcs cluster cib has written}

        """

    static func text(of configuration: PacemakerConfiguration) -> String {
        var sections = [
            ("Cluster properties", [pcs(["property", "set"] + words(configuration.properties))]),
            ("Defaults, which hold the services", defaults(configuration.resourceDefaults)),
            ("Fence devices", configuration.fenceDevices.map { create("stonith", $0, agent: $0.agent.type) }),
            (
                "Fencing levels",
                configuration.fencingLevels.map {
                    pcs(["stonith", "level", "add", "\($0.index)", $0.node] + $0.devices)
                }
            ),
        ]
        sections += configuration.clones.map { ("Clone \($0.id)", commands($0)) }
        sections += configuration.groups.map { ("Group \($0.id)", commands($0)) }
        sections.append(("Where each service has run, for its failback", configuration.primitives.map(create)))
        sections.append(("Constraints", configuration.constraints.map(command)))
        sections.append(("Legacy nodes, for which pcs has no command", configuration.legacyNodes.map(markAsLegacy)))
        let members = configuration.clones.flatMap(\.members) + configuration.groups.flatMap(\.members)
        let all = configuration.fenceDevices + members + configuration.primitives
        sections.append(("Passwords, which any user could read in the arguments of pcs", all.flatMap(settingSecrets)))
        return header + sections.filter { !$1.isEmpty }.map { "\n# \($0)\n\($1.joined())" }.joined()
    }

    private static func defaults(_ values: PacemakerConfiguration.Attributes) -> [String] {
        values.isEmpty ? [] : [pcs(["resource", "defaults", "update"] + words(values))]
    }

    private static func commands(_ clone: PacemakerConfiguration.Clone) -> [String] {
        let grouping = clone.group.map { [pcs(["resource", "group", "add", $0] + clone.members.map(\.id))] } ?? []
        return clone.members.map(create) + grouping + [
            pcs(["resource", "clone", clone.group ?? clone.members[0].id, clone.id]),
            pcs(["resource", "meta", clone.id] + words(clone.meta)),
        ]
    }

    private static func commands(_ group: PacemakerConfiguration.Group) -> [String] {
        group.members.map(create) + [
            pcs(["resource", "group", "add", group.id] + group.members.map(\.id)),
            pcs(["resource", "meta", group.id] + words(group.meta)),
        ]
    }

    private static func create(_ primitive: PacemakerConfiguration.Primitive) -> String {
        create("resource", primitive, agent: primitive.agent.name)
    }

    private static func create(_ command: String, _ primitive: PacemakerConfiguration.Primitive, agent: String)
        -> String
    {
        // pcs still checks the names of these parameters, and may demand that their values are unique.
        let parameters = primitive.parameters.merging(secrets(of: primitive)) { _, _ in "set-later-\(primitive.id)" }
        var lines = [[command, "create", "--no-default-ops", primitive.id, agent] + words(parameters)]
        // The agent detects the type, although its metadata calls the parameter required.
        let lacksType = primitive.agent == .heartbeat("Filesystem") && primitive.parameters["fstype"] == nil
        // The wrapper's metadata cannot list the parameters of the agent that it runs.
        if lacksType || primitive.agent == WrapperTranslation.agent { lines[0].append("--force") }
        lines += primitive.operations.map { ["op", $0.name.rawValue] + words($0.attributes) }
        if !primitive.meta.isEmpty { lines.append(["meta"] + words(primitive.meta)) }
        return pcs(lines: lines)
    }

    private static func secrets(of primitive: PacemakerConfiguration.Primitive) -> PacemakerConfiguration.Attributes {
        primitive.parameters.filter { !Secrets.values(inParameter: $0.key, $0.value).isEmpty }
    }

    /// printf is part of the shell, so no process has its arguments.
    private static func settingSecrets(of primitive: PacemakerConfiguration.Primitive) -> [String] {
        secrets(of: primitive).sortedByKey.map { name, value in
            let attributes = [("id", "\(primitive.id)-instance_attributes-\(name)"), ("name", name), ("value", value)]
            let pair = "<nvpair" + attributes.map { " \($0)=\"\(XMLText.attribute($1))\"" }.joined() + "/>"
            let path = "//primitive[@id=\"\(primitive.id)\"]/instance_attributes/nvpair[@name=\"\(name)\"]"
            let replace = Shell.line(["cibadmin", "--replace", "--xpath", path, "--xml-pipe"])
            return "printf %s \(Shell.quoted(pair)) |\n    CIB_file=$cib \(replace)\n"
        }
    }

    private static func command(_ constraint: PacemakerConfiguration.Constraint) -> String {
        let id = "id=\(constraint.id)"
        // `--` keeps a negative score from being read as an option.
        let location = ["--", "constraint", "location", "add", constraint.id]
        let ban = ["-INFINITY", "resource-discovery=never"]
        switch constraint.rule {
        case .prefer(let resource, let node, let score): return pcs(location + [resource, node, "\(score)"])
        case .ban(let resource, let node): return pcs(location + [resource, node] + ban)
        case .banAll(let node): return pcs(location + ["regexp%.*", node] + ban)
        case .order(let first, let then, let isSymmetrical):
            return pcs([
                "constraint", "order", first, "then", then, "kind=Mandatory", "symmetrical=\(isSymmetrical)", id,
            ])
        case .colocate(let resource, let primary):
            return pcs(["constraint", "colocation", "add", resource, "with", primary, id])
        case .startAfterPromotion(let first, let then):
            return pcs(["constraint", "order", "promote", first, "then", "start", then, id])
        case .colocateWithPromoted(let resource, let primary):
            return pcs(["constraint", "colocation", "add", resource, "with", "Promoted", primary, id])
        case .promoteAfterStart(let first, let then):
            return pcs(["constraint", "order", "start", first, "then", "promote", then, id])
        case .score(let score, let resource, let tests):
            let rule = Array(tests.map(words).joined(separator: ["and"]))
            return pcs(["constraint", "location", resource, "rule", "constraint-\(id)", "score=\(score)"] + rule)
        case .separate(let resources): return antiColocation(id, sets: [resources], isSequential: true)
        case .keepAway(let resources, let primaries):
            return antiColocation(id, sets: [resources, primaries], isSequential: false)
        }
    }

    private static func antiColocation(_ id: String, sets: [[String]], isSequential: Bool) -> String {
        let lines: [[String]] = sets.map { ["set"] + $0 + ["sequential=\(isSequential)"] }
        return pcs(lines: [["constraint", "colocation"]] + lines + [["setoptions", "score=-INFINITY", id]])
    }

    private static func markAsLegacy(_ node: ConvertedNode) -> String {
        "CIB_file=$cib \(node.exclusion.markRemote)\n"
    }

    private static func words(_ values: PacemakerConfiguration.Attributes) -> [String] {
        values.sortedByKey.map { "\($0.key)=\($0.value)" }
    }

    private static func words(of test: PacemakerConfiguration.Expression) -> [String] {
        guard let value = test.value else { return [test.comparison.rawValue, test.attribute] }
        return [test.attribute, test.comparison.rawValue, value]
    }

    private static func pcs(_ words: [String]) -> String { pcs(lines: [words]) }

    private static func pcs(lines: [[String]]) -> String {
        "pcs -f \"$cib\" \(lines.map(Shell.line).joined(separator: " \\\n    "))\n"
    }
}
