import CmanConversion
import Configuration
import Reporting

/// Asks an old node's shell whether a resource is active.
extension LegacyService.Resource {
    /// The values that turn `no_unmount` on (resource-agents, rgmanager/src/resources/utils/fs-lib.sh.in).
    private static let onValues: Set = ["1", "yes", "YES", "true", "TRUE", "on", "ON"]
    /// A service may have stopped it. Xen answers without it.
    private static let lacksLibvirtd =
        "[ -d /var/run/libvirt/qemu ] && [ ! -d /proc/xen ] && { pidof libvirtd; [ $? = 1 ]; }"
    /// qemu outlives libvirtd, and only that knows whose process it is. So any guest leaves the answer open.
    private static let hasNoGuest =
        "list=$(ps -eo comm) || exit 1; printf '%s\\n' \"$list\" | grep -qE '^(qemu|kvm$)'; "
        + "[ $? = 1 ] || exit 1; exit 7"

    /// Whether its state shows that its service has stopped.
    package var needsProbe: Bool {
        // GFS2 and clvmd outlast their services, and have checks of their own.
        guard storageRole == nil || storageRole == .replica || type == .fs else { return false }
        return switch type {
        // Exports end with their file system, and a service only contains other resources.
        case .service, .nfsexport, .nfsclient, .nfsserver: false
        // With no_unmount, the share stays mounted on each node that has ever run the service.
        case .netfs: !Self.onValues.contains(value("no_unmount"))
        default: true
        }
    }

    /// A shell command that exits with 0 if the resource is active, 7 if it is not, and otherwise cannot tell.
    /// Nil if only its agent knows. An agent's status does not tell stopped from broken, and some restart.
    package var probe: String? {
        guard needsProbe else { return nil }
        switch type {
        case .ip: return Self.search("ip -o addr", "iF", Shell.quoted(" \(address ?? "")/"))
        case .fs, .netfs:
            let path = Shell.quoted(value("mountpoint"))
            let listed = #"" $({ readlink -f \#(path) || echo \#(path); } | sed 's/ /\\040/g') ""#
            return Self.search("cat /proc/mounts", "F", listed)
        case .lvm:
            let name = [self["vg_name"], self["lv_name"]].compactMap(\.self).joined(separator: "/")
            return Self.search("lvs --noheadings -o lv_attr \(Shell.quoted(name))", "E", "'^ *[^ ]{4}[^- ]'")
        case .script:
            let script = Shell.quoted(value("file"))
            let variables = "OCF_RESKEY_name=\(Shell.quoted(value("name"))) OCF_RESKEY_file=\(script)"
            return "\(variables) \(script) status; s=$?; [ $s = 3 ] && exit 7; exit $s"
        case .vm:
            return "if \(Self.lacksLibvirtd); then \(Self.hasNoGuest); fi; "
                + Self.search("virsh list", "F", Shell.quoted(" \(value("name")) "))
        case .apache, .mysql, .postgres:
            // generate_name_for_pid_file in rgmanager's utils/config-utils.sh.
            let file = Shell.quoted("/var/run/cluster/\(use.name)/\(use.name):\(value("name")).pid")
            return "[ -s \(file) ] && kill -0 \"$(head -n 1 \(file))\" || exit 7"
        default: return stockProbe
        }
    }

    fileprivate var probeLabel: String { name == nil ? "\(use.name) \(identity ?? "in line \(use.line)")" : label }

    /// Nil for addresses, virtual machines and block storage, which nothing excuses from having stopped.
    fileprivate var subject: String? { type == .netfs ? "netfs \(ServiceFacts.normal(value("mountpoint")))" : program }

    /// Oracle's agents may restart what they miss, so these look for the processes that they do.
    private var stockProbe: String? {
        func process(_ name: String, _ options: String) -> String {
            Self.search(
                "ps -eo args | awk '{ sub(\".*/\", \"\", $1); print $1; print $1, $2 }' | grep .",
                options,
                Shell.quoted(name)
            )
        }
        return switch use.name {
        case "drbd": StorageProbe.isPrimary(value("resource"))
        case "oracledb", "orainstance", "oradg": process("ora_pmon_\(value("name"))", "xF")
        case "oralistener": process("tnslsnr \(value("name"))", "ixF")
        default: nil
        }
    }

    private func value(_ attribute: String) -> String { self[attribute] ?? "" }

    private static func search(_ listing: String, _ options: String, _ pattern: String) -> String {
        "list=$(\(listing)) || exit 1; printf '%s\\n' \"$list\" | grep -q\(options) -e \(pattern); "
            + "s=$?; [ $s = 1 ] && exit 7; exit $s"
    }
}

extension LegacyService {
    /// The variable from which a probe takes the text of the wrapper, so that a plan has no copy for each.
    private static let wrapper = "ringbridge_wrapper"

    /// By a label for the resource. What belongs to the `storage` of the nodes has checks of its own.
    package func probes(besides storage: HostStorage = HostStorage()) -> [String: String] {
        // A shared script may tell its services apart by this.
        let service = "export OCF_RESKEY_service_name=\(Shell.quoted(resources.first?.name ?? "")); "
        var probes: [String: String] = [:]
        for resource in resources where resource.needsProbe {
            if resource.type == .lvm, storage.clusteredGroups.contains(resource["vg_name"] ?? "") { continue }
            if resource.storageRole == .replica, storage.isDualPrimary(resource["resource"]) { continue }
            let variables = resource.type == .script ? service : ""
            probes[resource.probeLabel] = variables + (resource.probe ?? status(of: resource))
        }
        return probes
    }

    /// By the same labels, what each resource controls, if another service may control it too.
    package var subjects: [String: String] {
        let pairs = resources.filter(\.needsProbe).compactMap { resource in
            resource.subject.map { (resource.probeLabel, $0) }
        }
        return Dictionary(pairs) { first, _ in first }
    }

    /// The script for one of `probes`.
    package static func script(ofProbe probe: String) -> String {
        guard probe.contains("$\(wrapper)") else { return probe }
        return "\(wrapper)=\(Shell.quoted(String(decoding: AgentInstaller.wrapper.bytes, as: UTF8.self))); \(probe)"
    }

    /// The shell's own `export` keeps passwords out of the list of processes, but takes only plain names.
    private func status(of resource: Resource) -> String {
        let plain = wrapperParameters(of: resource).filter {
            $0.key.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
        }
        let variables = plain.sorted { $0.key < $1.key }.map { "OCF_RESKEY_\($0.key)=\(Shell.quoted($0.value))" }
        return "export \(variables.joined(separator: " ")); bash -c \"$\(Self.wrapper)\" wrapper status"
    }
}
