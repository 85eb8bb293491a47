import Configuration
import PacemakerPreflight
import RelayConfiguration
import Reporting
import TotemWire

/// The objections of `convert` and `check` to one corosync.conf, including those that a running relay tolerates.
extension CorosyncConf {
    /// Why a rolling upgrade cannot start from, or lead to, this file.
    var obstacles: [ConfigurationError] {
        var all = unread + addressesWithComments
        if let gap = missingAddresses { all.append(gap) }
        return all + inlineKeys + misplacedKeys + duplicateNames
    }

    /// Copies of the file go to every node, where all users can read them. A key that is misplaced or unused is as
    /// secret as one that works.
    package var inlineKeys: [ConfigurationError] {
        func keys(in section: CorosyncSection) -> [Entry] {
            section.entries.filter { ["key", "totem.key"].contains($0.key.lowercased()) }
                + section.sections.flatMap { keys(in: $0) }
        }
        return keys(in: root).map { refusal(ofInlineKey: $0) }
    }

    /// Lines that corosync interprets differently from how they read.
    private var misplacedKeys: [ConfigurationError] {
        var errors = root.entries.filter { $0.key.contains(".") && $0.key.lowercased() != "totem.key" }.map {
            ConfigurationError(
                $0.place,
                "\($0.key) is outside its section, where corosync applies only some values",
                remedy: "move it into the section"
            )
        }
        if generation < .corosync3, self["totem.transport"] == nil,
            let entry = entries.first(where: { $0.key.lowercased() == "totem.transport" })?.value
        {
            let problem = "corosync ignores \(entry.line) (keys are case-sensitive), so running nodes use multicast"
            errors.append(
                ConfigurationError(entry.place, problem, remedy: "write transport: udp, which is what they use")
            )
        }
        return errors
    }

    /// corosync starts with them, but Pacemaker, which ignores case in names, cannot tell the nodes apart.
    private var duplicateNames: [ConfigurationError] {
        var seen: [String: Node] = [:]
        return nodes.compactMap { node in
            guard let name = node.pacemakerName, let other = seen.updateValue(node, forKey: name.lowercased()),
                other.address != node.address
            else { return nil }
            let problem = "nodes \(other.id) and \(node.id) are both named \(name)"
            return ConfigurationError(
                node.place,
                problem,
                remedy: "give each node the name that `crm_node -l` shows for its id"
            )
        }
    }

    /// Why corosync 3 would not start with these nodes over knet. corosync 2 derives large ids from addresses.
    var idsTooLargeForKnet: [ConfigurationError] {
        let large = nodes.filter { $0.id > KnetSettings.largestNodeID }
        guard let first = large.first else { return [] }
        return [
            ConfigurationError(
                first.place,
                """
                knet accepts node ids up to \(KnetSettings.largestNodeID), \
                but \(first.name) has \(first.id) (too large: \(large.count) of \(nodes.count) nodes)
                """,
                remedy:
                    "use `ringbridge upgrade`, which renumbers the nodes first; or convert with --udpu, "
                    + "which keeps the ids but has no "
                    + "encryption and no second ring"
            )
        ]
    }

    /// The nodes in the file's order, with the names that Pacemaker knows them by where the file has none.
    func nodes(namedBy cib: PacemakerCIB?) -> [Node] {
        let names = cib?.namesByID ?? [:]
        return nodes.map { node in
            guard node.givenName == nil, let name = names[node.id] else { return node }
            var node = node
            node.name = name
            node.givenName = name
            return node
        }
    }
}

extension PacemakerCIB {
    var namesByID: [UInt32: String] { Dictionary(nodes.map { ($0.id, $0.name) }) { first, _ in first } }

    var idsByName: [String: UInt32] { Dictionary(nodes.map { ($0.name, $0.id) }) { first, _ in first } }
}
