import CmanConversion
import CmanTools
import Configuration
import DaemonQueries
import Masking
import UpgradeAgent
import UpgradeDriver

/// What the configuration says about a service. The survey of an old node begins with this.
struct RecordedService: Sendable {
    /// The fence devices count as a service that every node runs.
    static let fencing = "fencing"

    /// By type, the defaults of rgmanager's agents, and the state that only a running server would reveal.
    private static let defaultFiles = [
        "mysql": "/etc/my.cnf", "named": "/etc/named.conf", "openldap": "/etc/openldap/slapd.conf",
        "samba": "/etc/samba/smb.conf", "postgres-8": "/var/lib/pgsql/data/postgresql.conf",
        "tomcat-5": "/etc/tomcat5/tomcat5.conf", "tomcat-6": "/etc/tomcat6/tomcat6.conf",
    ]
    private static let state = ["samba": "/var/lib/samba", "smb": "/var/lib/samba"]
    /// These name no local file, account or host.
    private static let plainAttributes: Set = [
        "name", "domain", "device", "export", "mountpoint", "vg_name", "lv_name",
    ]
    private static let fenceAttributes = [
        "ipaddr", "ip", "hostname", "passwd_script", "password_script", "snmp_priv_passwd_script", "identity_file",
        "key_file",
    ]

    var name: String
    var nodes: [String]
    /// Those of rgmanager's resources, Pacemaker's agents and the file systems.
    var types: [String] = []
    var values: [String] = []
    var mounts: [String] = []
    var addresses: [String] = []
    var ports: [UInt16] = []
    var servesNFS = false
    /// Whether clients may use NFS version 3. They cannot if `plan` has reached the server, but not its rpcbind.
    var servesNFS3 = false
    /// The init scripts, by name.
    var scripts: [String] = []
    /// The paths at which Pacemaker and the bridge look for the fence agents.
    var fenceAgents: [String] = []
    /// What rgmanager has put into the environment of its processes.
    private var variables: [String] = []
    private var agents: [String] = []

    init(name: String, nodes: [String]) {
        self.name = name
        self.nodes = nodes
    }

    init(_ service: LegacyService, in plan: UpgradePlan) {
        self.init(name: service.name, nodes: service.nodes)
        let measured = plan.addresses.filter { $0.service == service.name }
        ports = measured.flatMap(\.ports).map(\.number)
        servesNFS = service.servesNFS
        let hasServer = ports.contains(ServiceAddress.Port.nfs)
        servesNFS3 = hasServer ? ports.contains(ServiceAddress.Port.rpcbind) : service.servesNFS
        // Clients may reach a port that the nodes do not probe.
        ports += measured.flatMap { $0.ignoredPorts ?? [] }
        addresses = service.resources.compactMap(\.address)
        mounts = service.resources.compactMap { $0["mountpoint"] }.map(ServiceFacts.normal)
        variables = ["OCF_RESKEY_service_name=\(service.resources.first?.name ?? "")"]
        for resource in service.resources where resource.type != .service && resource.storageRole == nil {
            let type = resource.use.name
            types += [type] + [resource["fstype"]].compactMap(\.self)
            guard ![.ip, .fs, .lvm, .nfsexport].contains(resource.type) else { continue }
            variables.append("OCF_RESOURCE_INSTANCE=\(type):\(resource.name ?? "")")
            if resource.type == nil, Self.defaultFiles[type] == nil {
                agents.append("\(AgentInstaller.oldAgents)/\(type).sh")
            }
            let attributes = service.wrapperParameters(of: resource).filter { !Self.isPlain($0.key) }
            values += attributes.sorted { $0.key < $1.key }.map { name, value in
                let text = Self.withoutSecrets(value, of: name)
                return name.contains("user") ? "user \(text)" : text
            }
            values += Self.impliedFiles(of: resource)
            if let script = resource.initScript { scripts.append(script) }
        }
    }

    /// `cib` has the fence devices, and the agents that only the new side needs.
    static func all(in plan: UpgradePlan, document: ClusterConfDocument, cib: CIBElement) -> [RecordedService] {
        let resources = ConfiguredResource.all(in: cib, on: "")
        var devices = RecordedService(name: fencing, nodes: plan.order)
        devices.types = resources.filter { $0.standard == "ocf" }.map(\.type)
        for device in resources where device.standard == "stonith" {
            devices.types.append(device.type)
            for name in fenceAttributes {
                guard let value = device[name] else { continue }
                // A command such as `echo WORD` has the password itself.
                let paths = value.split(separator: " ").filter { $0.hasPrefix("/") }.map(String.init)
                devices.values += name.hasSuffix("_script") ? paths : [value]
            }
            let path = "/usr/sbin/\(device.type)"
            devices.values += [path, "/sbin/\(device.type)"]
            if device.type != AgentInstaller.confirmingAgent, !devices.fenceAgents.contains(path) {
                devices.fenceAgents.append(path)
            }
        }
        return document.services.map { RecordedService($0, in: plan) } + [devices]
    }

    /// Whether a second node would work the entries at `path` off again.
    func isQueue(_ path: String) -> Bool { nodes.count > 1 && ServiceFacts.isPath(path, below: "/var/spool") }

    /// For old_survey.py. `earlier` is what the last survey of the same node has found.
    func arguments(isRunning: Bool, earlier: SystemSurvey.Service?) -> [String] {
        let lists: KeyValuePairs<String, [String]> = [
            "service": [name], "running": isRunning ? ["yes"] : [], "value": values, "mount": mounts,
            "address": addresses, "port": ports.map(String.init), "variable": variables, "agent": agents,
            "state": types.compactMap { Self.state[$0] }, "process": earlier?.processFacts ?? [],
            "owner": earlier?.ownerFacts ?? [],
        ]
        return lists.flatMap { key, values in values.map { "\(key)=\($0)" } }
    }

    /// Any user of the node can read the survey's arguments, so they have no password.
    private static func withoutSecrets(_ value: String, of attribute: String) -> String {
        Secrets.values(inParameter: attribute, value).isEmpty
            ? value
            : value.split(separator: " ").filter { $0.hasPrefix("/") && !$0.contains("=") }.joined(separator: " ")
    }

    private static func isPlain(_ attribute: String) -> Bool {
        plainAttributes.contains(attribute)
            || ["rgmanager_", "parent_", "service_"].contains(where: attribute.hasPrefix)
            || attribute.lowercased().contains("pass") && !attribute.contains("file")
    }

    private static func impliedFiles(of resource: LegacyService.Resource) -> [String] {
        let name = resource.name ?? ""
        switch resource.use.name {
        case "apache":
            let root = resource["server_root"] ?? "/etc/httpd"
            let file = resource["config_file"] ?? "conf/httpd.conf"
            return [root, file.hasPrefix("/") ? file : "\(root)/\(file)"]
        case "vm": return resource["xmlfile"] == nil ? ["/etc/libvirt/qemu/\(name).xml"] : []
        case "smb": return ["/etc/samba/smb.conf.\(name)"]
        case let type: return resource["config_file"] == nil ? [defaultFiles[type]].compactMap(\.self) : []
        }
    }
}

extension LegacyService {
    var servesNFS: Bool { resources.contains { [.nfsexport, .nfsserver].contains($0.type) } }
}
