import CmanTools
import DaemonQueries
import PacemakerPreflight

/// A primitive with the parameters that Pacemaker will give it on one node.
package struct ConfiguredResource: Equatable, Sendable {
    package var id: String
    package var standard: String
    package var type: String
    var parameters: [String: String] = [:]
    /// How many seconds after a start Pacemaker first monitors it.
    var monitorDelay = 0

    /// The primitives of `cib`, in its order.
    package static func all(in cib: CIBElement, on node: String) -> [ConfiguredResource] {
        let rules = NodeRules(for: node, in: cib)
        let templates = Dictionary(grouping: cib.descendants("template")) { $0["id"] }
        return cib.descendants("primitive").compactMap { primitive in
            let template = primitive["template"].flatMap { templates[$0]?.first }
            let agent = template ?? primitive
            guard let id = primitive["id"], let standard = agent["class"], let type = agent["type"] else { return nil }
            let parameters = rules.parameters(of: [primitive, template].compactMap(\.self))
            var resource = ConfiguredResource(id: id, standard: standard, type: type, parameters: parameters)
            let monitors = primitive.descendants("op").filter { $0["name"] == "monitor" }
            resource.monitorDelay = monitors.map { $0["start-delay"].flatMap(CIBValue.seconds) ?? 0 }.min() ?? 0
            return resource
        }
    }

    /// An empty value counts as none, as it does for the agents.
    package subscript(name: String) -> String? { parameters[name].flatMap { $0.isEmpty ? nil : $0 } }

    /// The group that it activates with a tag.
    var taggedGroup: String? { type == "LVM-activate" && self["vg_access_mode"] == "tagging" ? self["vgname"] : nil }

    /// The group that it activates in any way.
    var volumeGroup: String? { type == "LVM-activate" ? self["vgname"] : type == "LVM" ? self["volgrpname"] : nil }

    package var mount: String? { type == "Filesystem" ? self["directory"].map(ServiceFacts.normal) : nil }

    /// Whether it mounts GFS2, or activates a volume with lvmlockd.
    package var needsLocks: Bool { mount != nil && self["fstype"] == "gfs2" || self["vg_access_mode"] == "lvmlockd" }

    /// For a resource under ocf:rgmanager:wrapper, the native one that would run the same program or mount.
    package var unwrapped: ConfiguredResource {
        var native = self
        switch self["rgmanager_type"] {
        case "script":
            let file = self["file"] ?? ""
            native.standard = "service"
            native.type =
                file.split(separator: "/").dropLast().last == "init.d"
                ? String(file.split(separator: "/").last ?? "") : file
        case "netfs":
            native.type = "Filesystem"
            native.parameters["directory"] = self["mountpoint"]
        case "postgres-8": native.type = "pgsql"
        case let type?: native.type = type
        case nil: break
        }
        return native
    }

    /// With the defaults of its agent.
    package var postgresData: String { ServiceFacts.normal(self["pgdata"] ?? "/var/lib/pgsql/data") }
}
