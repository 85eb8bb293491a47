import CmanConversion
import Configuration
import WireFormat

/// Asks whether a resource of rgmanager is active. The status of a stock agent does not tell stopped from broken, and
/// some restart what they miss, so most are not called.
extension ShellProbe {
    /// The values that turn `no_unmount` on (resource-agents, rgmanager/src/resources/utils/fs-lib.sh.in).
    fileprivate static let onValues: Set = ["1", "yes", "YES", "true", "TRUE", "on", "ON"]

    /// `parameters` are those that the wrapper gets. Nil for a share that stays mounted after its stop.
    package init?(ofResource parameters: [String: String]) {
        func value(_ name: String) -> String { parameters[name] ?? "" }
        let type = value("rgmanager_type")
        let name = value("name")
        switch type {
        case "ip":
            let address = String(value("address").prefix { $0 != "/" })
            self.init(["has_address", IPAddress(address)?.description ?? address])
        case "netfs" where Self.onValues.contains(value("no_unmount")): return nil
        case "fs", "netfs", "bind-mount": self.init(["is_mounted", value("mountpoint")])
        case "lvm":
            let path = [value("vg_name"), value("lv_name")].filter { !$0.isEmpty }.joined(separator: "/")
            self.init(["is_volume_active", path])
        case "drbd": self = StorageProbe.isPrimary(value("resource"))
        case "script": self.init([Self.scriptFunction, value("file"), name, value("rgmanager_service")])
        case "vm": self.init(["guest_runs", name])
        // generate_name_for_pid_file and generate_name_for_pid_dir in utils/config-utils.sh.
        case "apache", "mysql", "named", "openldap", "postgres-8", "samba", "tomcat-5", "tomcat-6":
            self.init([Self.daemonFunction, "/var/run/cluster/\(type)/\(type):\(name)"])
        case "oracledb", "orainstance", "oradg": self.init(["process_runs", "ora_pmon_\(name) *"])
        case "oralistener":
            let anyCase = name.map { $0.isLetter ? "[\($0.lowercased())\($0.uppercased())]" : "\($0)" }.joined()
            self.init(["process_runs", "tnslsnr \(anyCase) *"])
        default:
            // The shell exports only plain names.
            let plain = parameters.filter {
                $0.key.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
            }
            let variables = plain.map { "OCF_RESKEY_\($0.key)=\($0.value)" }.sorted()
            self.init([Self.agentFunction, Self.processes(of: type, value) ?? ""] + variables)
        }
    }

    /// A pattern for `process_runs` that rather matches too much.
    private static func processes(of type: String, _ value: (String) -> String) -> String? {
        switch (type, value("DBTYPE").uppercased()) {
        case ("ASEHAagent", _): "dataserver *"
        case ("db2", _), ("SAPDatabase", "DB6"): "db2sysc *"
        case ("SAPDatabase", "ADA"): "kernel *"
        case ("SAPDatabase", "ORA"): "ora_pmon_\(value("SID").uppercased())*"
        // An instance's name is SID_INSTANCE_HOST, and its processes are called like `ms.sapSID_INSTANCE`.
        case ("SAPInstance", _): "*.sap\(value("InstanceName").split(separator: "_").prefix(2).joined(separator: "_"))*"
        case ("smb", _): "[sn]mbd *smb.conf.\(value("name"))*"
        default: nil
        }
    }
}

extension LegacyService.Resource {
    /// Whether its state shows that its service has stopped.
    package var needsProbe: Bool {
        // GFS2 and clvmd outlast their services, and have checks of their own.
        guard storageRole == nil || storageRole == .replica || type == .fs else { return false }
        return switch type {
        // Exports end with their file system, and a service only contains other resources.
        case .service, .nfsexport, .nfsclient, .nfsserver: false
        // With no_unmount, the share stays mounted on each node that has ever run the service.
        case .netfs: !ShellProbe.onValues.contains(value("no_unmount"))
        default: true
        }
    }

    fileprivate var probeLabel: String { name == nil ? "\(use.name) \(identity ?? "in line \(use.line)")" : label }

    /// Nil for addresses, virtual machines and block storage, which nothing excuses from having stopped.
    fileprivate var subject: String? { type == .netfs ? "netfs \(ServiceFacts.normal(value("mountpoint")))" : program }

    fileprivate func value(_ attribute: String) -> String { self[attribute] ?? "" }
}

extension LegacyService {
    /// By a label for the resource. What belongs to the `storage` of the nodes has checks of its own.
    package func probes(besides storage: HostStorage = HostStorage(), stoppedStatuses: [String: Int32] = [:])
        -> [String: ShellProbe]
    {
        var probes: [String: ShellProbe] = [:]
        for resource in resources where resource.needsProbe {
            if resource.type == .lvm, storage.clusteredGroups.contains(resource["vg_name"] ?? "") { continue }
            if resource.storageRole == .replica, storage.isDualPrimary(resource["resource"]) { continue }
            probes[resource.probeLabel] = ShellProbe(ofResource: wrapperParameters(of: resource))?
                .taking(stoppedStatuses[resource.value("file")])
        }
        return probes
    }

    /// By the same labels, the file of each script.
    package var scriptFiles: [String: String] {
        let scripts = resources.filter { $0.needsProbe && $0.type == .script }
        return Dictionary(scripts.map { ($0.probeLabel, $0.value("file")) }) { first, _ in first }
    }

    /// By the same labels, what each resource controls, if another service may control it too.
    package var subjects: [String: String] {
        let pairs = resources.filter(\.needsProbe).compactMap { resource in
            resource.subject.map { (resource.probeLabel, $0) }
        }
        return Dictionary(pairs) { first, _ in first }
    }
}
