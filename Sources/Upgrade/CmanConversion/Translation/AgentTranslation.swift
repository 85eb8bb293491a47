import Configuration
import WireFormat

/// Finds the Pacemaker agent and parameters for an rgmanager resource, except for NFS servers and exports.
struct AgentTranslation {
    struct Result {
        var agent: PacemakerConfiguration.Agent
        var parameters: PacemakerConfiguration.Attributes

        init(_ agent: PacemakerConfiguration.Agent, _ parameters: [String: String?] = [:]) {
            self.agent = agent
            self.parameters = parameters.compactMapValues(\.self)
        }
    }

    /// The options of mysqld that the native agent sets itself, and its parameters for them.
    private static let mysqlParameters = [
        "--datadir": "datadir", "--socket": "socket", "--user": "user", "--pid-file": "pid", "--log-error": "log",
    ]
    /// mount's notations that Filesystem writes as options.
    private static let deviceOptions = ["LABEL=": "-L ", "UUID=": "-U "]
    /// By type, what netfs.sh mounts with if it is given no options. Filesystem has no such defaults.
    private static let networkOptions = ["nfs": "sync,soft,noac", "nfs4": "sync,soft,noac", "cifs": "guest"]

    let element: ConfElement
    let log: ConversionLog

    func address() -> Result {
        let parts = required("address").split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        let address = String(parts[0])
        let prefix = parts.dropFirst().first.map(String.init)
        let longestPrefix = address.contains(":") ? 128 : 32
        let hasValidPrefix = prefix.map { (1...longestPrefix).contains(Int($0) ?? 0) } ?? true
        if IPAddress(address) == nil || !hasValidPrefix {
            log.refuse(
                element.line,
                "the address of <ip> is not valid",
                remedy: "write it like 192.0.2.1 or 192.0.2.1/24"
            )
        }
        element.accept("family")
        return Result(
            .heartbeat("IPaddr2"),
            ["ip": address, "cidr_netmask": prefix, "nic": element.take("prefer_interface")]
        )
    }

    func fileSystem() -> Result {
        let device = required("device")
        // Only exports use it.
        element.accept("fsid")
        let type = element.take("fstype")
        if type == nil {
            note(.task, "add an fstype; without one, Filesystem runs fsck at each start, and pcs needs --force")
        }
        var result = mount(device, type: type)
        if ["1", "yes"].contains(element.take("force_fsck")) { result.parameters["run_fsck"] = "force" }
        return result
    }

    func networkFileSystem() -> Result {
        let type = element.take("fstype") ?? "nfs"
        let host = required("host")
        let export = required("export")
        var result = mount(type == "cifs" ? "//\(host)/\(export.drop { $0 == "/" })" : "\(host):\(export)", type: type)
        if result.parameters["options"] == nil { result.parameters["options"] = Self.networkOptions[type] }
        return result
    }

    /// `isClustered` means that clvmd has managed the group.
    func volumeGroup(isClustered: Bool) -> Result {
        guard !isClustered else {
            return Self.lockedVolume(
                LogicalVolume(group: required("vg_name"), name: element.take("lv_name")),
                isShared: false
            )
        }
        note(
            .task,
            "LVM-activate tags a volume group with \"pacemaker\" instead of a node name; on upgraded nodes, set "
                + "volume_list in lvm.conf to the local volume groups only, and rebuild the initramfs",
            covering: .allBut("that the initramfs has the volume_list of lvm.conf")
        )
        return Result(
            .heartbeat("LVM-activate"),
            [
                "vgname": required("vg_name"), "lvname": element.take("lv_name"), "vg_access_mode": "tagging",
                "tag": "pacemaker",
            ]
        )
    }

    static func lockedVolume(_ volume: LogicalVolume, isShared: Bool) -> Result {
        Result(
            .heartbeat("LVM-activate"),
            [
                "vgname": volume.group, "lvname": volume.name, "vg_access_mode": "lvmlockd",
                "activation_mode": isShared ? "shared" : "exclusive",
            ]
        )
    }

    /// On the new system, `name` may be a systemd unit.
    func initScript(_ name: String) -> Result {
        element.accept("file")
        note(
            .task,
            "check that `status` of the script returns 3 when it is stopped, "
                + "and that it needs no OCF_RESKEY variable; otherwise convert with --wrap script",
            covering: .all
        )
        return Result(PacemakerConfiguration.Agent(standard: "service", type: name))
    }

    static func apacheFile(of element: ConfElement) -> String {
        let file = element.peek("config_file") ?? "conf/httpd.conf"
        return file.hasPrefix("/") ? file : "\(element.peek("server_root") ?? "/etc/httpd")/\(file)"
    }

    func apache() -> Result {
        let root = element.take("server_root") ?? "/etc/httpd"
        element.accept("config_file")
        note(
            .task,
            "rgmanager replaced Listen and PidFile in a copy of httpd.conf; set them in the file itself, "
                + "and enable server-status",
            covering: .allBut("PidFile and server-status in httpd.conf, which only Apache's trial shows")
        )
        // rgmanager defines the resource's name, which <IfDefine> may ask for.
        let name = element.peek("name") ?? ""
        if !Identifiers.isPlain(name) {
            note(.task, "rgmanager passed the resource's name with -D; replace any <IfDefine> that asks for it")
        }
        return Result(
            .heartbeat("apache"),
            [
                "configfile": Self.apacheFile(of: element),
                "httpd": element.take("httpd"),
                "options": Self.joined([
                    Identifiers.isPlain(name) ? "-D \(name)" : nil, "-d \(root)", element.take("httpd_options"),
                ]),
            ]
        )
    }

    /// The parameters of the native agent that `mysqld_options` give.
    static func mysqlSettings(of element: ConfElement) -> [String: String] {
        var settings: [String: String] = [:]
        for option in (element.peek("mysqld_options") ?? "").split(separator: " ") {
            let parts = option.split(separator: "=", maxSplits: 1).map(String.init)
            if parts.count == 2, let name = mysqlParameters[parts[0]] { settings[name] = parts[1] }
        }
        return settings
    }

    /// rgmanager binds the server to `serviceAddress` by default.
    func mysql(serviceAddress: String?, measured: [String: String]?) -> Result {
        let address = element.take("listen_address") ?? serviceAddress
        if measured == nil {
            note(
                .task,
                "the mysql agent overrides my.cnf; set its parameters socket, pid and user to the server's values",
                covering: .allBut("the parameters socket and pid of the mysql agent")
            )
        }
        var result = Result(
            .heartbeat("mysql"),
            [
                "config": element.take("config_file") ?? "/etc/my.cnf",
                // The agent creates the file, but not the directory of Debian's default.
                "log": "/var/log/mysqld.log",
                "additional_parameters": Self.joined([
                    address.map { "--bind-address=\($0)" }, element.take("mysqld_options"),
                ]),
            ]
        )
        result.parameters.merge(measured ?? [:]) { $1 }
        result.parameters.merge(Self.mysqlSettings(of: element)) { $1 }
        return result
    }

    func postgres() -> Result {
        let options = PostgresOptions(element.take("postmaster_options"))
        if !options.directory.hasPrefix("/") {
            log.refuse(
                element.line,
                "-D in postmaster_options has no absolute path",
                remedy: "write one, without quotes"
            )
        }
        note(
            .task,
            "rgmanager replaced listen_addresses in a copy of postgresql.conf; set it in the file itself, "
                + "and install the same major version of PostgreSQL and its locales on upgraded nodes",
            covering: .all
        )
        // Every system with cman has an older glibc, and every one with corosync 3 this or a later one.
        note(
            .manualStep,
            "glibc 2.28 has changed the sort order, which corrupts text indexes; "
                + "unless the databases have the collation C, stop their clients before the handover, "
                + "and run REINDEX before you start them again"
        )
        return Result(
            .heartbeat("pgsql"),
            [
                "pgdata": options.directory,
                "config": element.take("config_file") ?? "/var/lib/pgsql/data/postgresql.conf",
                "pgdba": element.take("postmaster_user"),
                "pgport": options.port,
                "socketdir": options.socketDirectory,
                "start_opt": Self.joined(options.others),
            ]
        )
    }

    func virtualMachine() -> Result {
        element.accept("use_virsh")
        let uri = element.take("hypervisor_uri").flatMap { $0 == "auto" ? nil : $0 }
        return Result(
            .heartbeat("VirtualDomain"),
            [
                "config": element.take("xmlfile") ?? assumedDomainFile(),
                "hypervisor": uri,
                "migration_transport": "ssh",
                "snapshot": element.take("snapshot"),
            ]
        )
    }

    private func assumedDomainFile() -> String {
        let directory = element.take("path")?.split(separator: ":").first ?? "/etc/libvirt/qemu"
        let file = "\(directory)\(directory.hasSuffix("/") ? "" : "/")\(required("name")).xml"
        note(.task, "make sure that \(file) holds the libvirt definition of the virtual machine on each upgraded node")
        return file
    }

    private func mount(_ device: String, type: String?) -> Result {
        var result = Self.mount(device, at: required("mountpoint"), type: type, options: element.take("options"))
        // The two agents have opposite defaults.
        result.parameters["force_unmount"] = "\(RgmanagerValue.isOn(element.take("force_unmount")))"
        return result
    }

    static func mount(_ device: String, at directory: String, type: String?, options: String?) -> Result {
        let notation = deviceOptions.first { device.hasPrefix($0.key) }
        let name = notation.map { $0.value + device.dropFirst($0.key.count) } ?? device
        return Result(
            .heartbeat("Filesystem"),
            ["device": name, "directory": directory, "fstype": type, "options": options]
        )
    }

    /// Refuses the element if it lacks `attribute`.
    func required(_ attribute: String) -> String {
        if let value = element.take(attribute) { return value }
        log.refuse(
            element.line,
            "<\(element.name)> has no \(attribute)",
            remedy: "add it: Pacemaker's agent requires it"
        )
        return ""
    }

    private func note(_ topic: ConversionLog.Topic, _ text: String, covering coverage: ConversionLog.Coverage = .none) {
        log.note(topic, element.line, text, covering: coverage)
    }

    private static func joined(_ options: [String?]) -> String? {
        let text = options.compactMap(\.self).joined(separator: " ")
        return text.isEmpty ? nil : text
    }
}
