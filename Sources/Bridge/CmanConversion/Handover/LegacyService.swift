import DaemonQueries
import Reporting

/// A service as rgmanager runs it. It may have resources that the administrator has converted by hand.
package struct LegacyService: Sendable {
    package struct Resource: Sendable {
        package var type: String
        var attributes: [String: String]

        /// Such as `ip 192.0.2.1`.
        package var label: String { "\(type) \(address ?? attributes["name"] ?? "")" }

        package var address: String? {
            type == "ip" ? attributes["address"].map { String($0.prefix { $0 != "/" }) } : nil
        }

        /// Exports end with their file system, and a nested service only contains others.
        package var needsProbe: Bool { !["service", "nfsexport", "nfsclient", "nfsserver"].contains(type) }

        /// A shell command that exits with 0 if the resource is active, 7 if it is not, and otherwise cannot tell.
        /// rgmanager's agents are not used: their status does not tell stopped from broken, and some restart.
        package var probe: String? {
            func search(_ listing: String, _ options: String, _ pattern: String) -> String {
                "list=$(\(listing)) || exit 1; printf '%s\\n' \"$list\" | grep -q\(options) -e \(pattern) || exit 7"
            }
            func value(_ name: String) -> String { attributes[name] ?? "" }
            switch type {
            case "ip": return search("ip -o addr", "iF", Shell.quoted(" \(address ?? "")/"))
            case "fs", "netfs", "clusterfs":
                let path = Shell.quoted(value("mountpoint"))
                let listed = #"" $({ readlink -f \#(path) || echo \#(path); } | sed 's/ /\\040/g') ""#
                return search("cat /proc/mounts", "F", listed)
            case "lvm":
                let name = [value("vg_name"), value("lv_name")].filter { !$0.isEmpty }.joined(separator: "/")
                return search("lvs --noheadings -o lv_attr \(Shell.quoted(name))", "E", "'^ *[^ ]{4}[^- ]'")
            case "script":
                let script = Shell.quoted(value("file"))
                let variables = "OCF_RESKEY_name=\(Shell.quoted(value("name"))) OCF_RESKEY_file=\(script)"
                return "\(variables) \(script) status; s=$?; [ $s = 0 -o $s -ge 126 ] && exit $s; exit 7"
            case "vm": return search("virsh list", "F", Shell.quoted(" \(value("name")) "))
            case "apache", "mysql", "postgres-8":
                // generate_name_for_pid_file in rgmanager's utils/config-utils.sh.
                let file = Shell.quoted("/var/run/cluster/\(type)/\(type):\(value("name")).pid")
                return "[ -s \(file) ] && kill -0 \"$(head -n 1 \(file))\" || exit 7"
            default: return nil
            }
        }

        var storage: SharedStorage? {
            type == "lvm"
                ? attributes["vg_name"].map { .volumeGroup($0) } : attributes["device"].map { .init(device: $0) }
        }
    }

    /// Such as `service:db`.
    package var name: String
    package var resources: [Resource]
    /// The nodes that may run it.
    package var nodes: [String]
    var dependency: String?
    var isExclusive: Bool
    /// Whether its domain moves it to a better node that joins.
    var failsBack: Bool

    /// Whether more than the absence of an address can show that it has stopped.
    package var hasProbedStorageOrScript: Bool {
        resources.contains { [.lvm, .fs, .netfs, .script].contains(ResourceType(rawValue: $0.type)) }
    }
}

extension ClusterConfDocument {
    package var services: [LegacyService] {
        var shared: [[String]: CIBElement] = [:]
        for entry in root.elements("rm", "resources").flatMap(\.children).reversed() {
            for key in ResourceType(rawValue: entry.name)?.uniqueAttributes ?? ["name"] {
                if let value = entry[key] { shared[[entry.name, value]] = entry }
            }
        }
        func definition(_ use: CIBElement) -> CIBElement? { use["ref"].map { shared[[use.name, $0]] } ?? use }
        func resources(_ use: CIBElement) -> [LegacyService.Resource] {
            guard use.name != "action", let found = definition(use) else { return [] }
            return [.init(type: use.name, attributes: found.attributes)] + use.children.flatMap(resources)
        }
        let domains = Dictionary(grouping: root.elements("rm", "failoverdomains", "failoverdomain")) {
            $0["name"]?.lowercased() ?? ""
        }
        let nodes = nodeNames
        return root.elements("rm").flatMap(\.children).compactMap { use in
            guard let name = Self.serviceName(use), let service = definition(use) else { return nil }
            let domain = service["domain"].flatMap { domains[$0.lowercased()]?.first }
            let members = Set(domain?.children.compactMap { $0["name"] } ?? [])
            return LegacyService(
                name: name,
                resources: resources(use),
                nodes: RgmanagerValue.number(domain?["restricted"]) == 0 ? nodes : nodes.filter(members.contains),
                dependency: service["depend"],
                isExclusive: service["exclusive"] == "yes" || RgmanagerValue.number(service["exclusive"]) != 0,
                failsBack: domain != nil && RgmanagerValue.number(domain?["nofailback"]) == 0
            )
        }
    }
}
