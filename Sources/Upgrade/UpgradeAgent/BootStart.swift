import CmanTools
import Reporting

/// Finds what would start a resource when this node boots. Pacemaker would then find it active beside the running
/// service, and stop both.
struct BootStart {
    /// By agent, the units with which the distributions start the same program.
    private static let units: [String: [String]] = [
        "apache": ["apache2", "httpd"], "nginx": ["nginx"], "haproxy": ["haproxy"], "nfsserver": ["nfs-server"],
        "mysql": ["mariadb", "mysql", "mysqld"], "galera": ["mariadb", "mysql", "mysqld"],
        "redis": ["redis", "redis-server"], "pgsql": ["postgresql"], "pgsqlms": ["postgresql"],
        "samba": ["smbd", "nmbd", "smb", "nmb"], "smb": ["smbd", "nmbd", "smb", "nmb"], "named": ["named"],
        "openldap": ["slapd"], "slapd": ["slapd"],
    ]
    /// By agent, the programs with which a site's own unit would start it.
    private static let programs: [String: Set<Substring>] = [
        "apache": ["httpd", "apache2", "apachectl", "apache2ctl"], "nginx": ["nginx"], "haproxy": ["haproxy"],
        "mysql": ["mysqld", "mysqld_safe", "mariadbd"], "redis": ["redis-server"],
        "pgsql": ["pg_ctl", "postgres", "postmaster"], "pgsqlms": ["pg_ctl", "postgres", "postmaster"],
    ]
    /// What `systemctl is-enabled` can answer.
    private static let unitStates: Set<Substring> = [
        "enabled", "enabled-runtime", "linked", "linked-runtime", "alias", "masked", "masked-runtime", "static",
        "indirect", "disabled", "generated", "transient", "not-found",
    ]
    private static let lvmConfiguration = "/etc/lvm/lvm.conf"

    private let system: NodeSystem
    /// The volume groups that the cluster activates.
    private let sharedGroups: Set<String>
    /// The words of each enabled unit and of rc.local, by path.
    private let startups: [(path: String, words: [Substring])]

    init(system: NodeSystem, sharedGroups: Set<String>) {
        self.system = system
        self.sharedGroups = sharedGroups
        let paths = system.paths("/etc/systemd/system/*.wants/*.service") + ["/etc/rc.local", "/etc/rc.d/rc.local"]
        startups = paths.map { path in
            let lines = Self.rows(system.text(path) ?? "").filter { !$0[0].hasPrefix("Description=") }
            return (path, lines.joined().flatMap { $0.split { "='\";".contains($0) } })
        }
    }

    /// Each names its remedy.
    func causes(for configured: ConfiguredResource) -> [String] {
        let resource = configured.unwrapped
        let volumes = resource.taggedGroup.flatMap { activation(of: $0, tag: resource["tag"] ?? "pacemaker") }
        let units = enabledUnits(of: resource)
        return [volumes, resource.mount.flatMap(fstabEntry)].compactMap(\.self)
            + (units.isEmpty ? ownStartups(of: resource) : units)
    }

    /// A file counts if it names both the program and the resource's own data or configuration.
    private func ownStartups(of resource: ConfiguredResource) -> [String] {
        let isPostgres = ["pgsql", "pgsqlms"].contains(resource.type)
        let named =
            [isPostgres ? resource.postgresData : nil]
            + ["config", "configfile", "conffile", "datadir"].map { resource[$0] }
        let paths = Set(named.compactMap(\.self).map(ServiceFacts.normal))
        let script = resource.type.hasPrefix("/") ? resource.type : "/etc/init.d/\(resource.type)"
        return startups.filter { _, words in
            guard resource.standard == "ocf" else {
                return zip(words, words.dropFirst()).contains { $0 == script && $1 == "start" }
            }
            let programs = words.filter { $0.contains("/") || $0 != "postgres" }.compactMap {
                $0.split(separator: "/").last
            }
            return Self.programs[resource.type]?.isDisjoint(with: programs) == false
                && words.contains { paths.contains(ServiceFacts.normal($0.drop { $0 != "/" })) }
        }.map { path, _ in
            let name = String(path.split(separator: "/").last ?? "")
            return name.hasSuffix(".service")
                ? Self.cause(unit: name, of: resource) : "\(path) would start \(resource.id) at boot: remove that line"
        }
    }

    private static func cause(unit: String, of resource: ConfiguredResource) -> String {
        "the unit \(unit) would start \(resource.id) at boot: "
            + "run `\(Shell.line(["systemctl", "disable", "--now", unit]))`"
    }

    private func enabledUnits(of resource: ConfiguredResource) -> [String] {
        var names = resource.standard == "ocf" ? Self.units[resource.type] ?? [] : [resource.type]
        if names == ["postgresql"] { names = postgresUnits(of: resource) }
        // An alias counts as neither, so a unit is named once.
        return names.filter { !$0.contains("/") && isEnabled($0) }.map { Self.cause(unit: $0, of: resource) }
    }

    /// Before version 253, systemctl only fails for a unit that does not exist, so the files tell that from a fault.
    private func isEnabled(_ name: String) -> Bool {
        let unit = name.hasSuffix(".service") ? name : "\(name).service"
        if startups.contains(where: { $0.path.hasSuffix("/\(unit)") && !$0.words.isEmpty }) { return true }
        let command = ["systemctl", "is-enabled", "--", name]
        let result = system.run(command, false)
        if let state = result?.output.split(separator: "\n").last(where: Self.unitStates.contains) {
            return state == "enabled"
        }
        let files = ["/etc/init.d/\(name)"] + ["/etc", "/lib", "/usr/lib"].map { "\($0)/systemd/system/\(unit)" }
        if !files.flatMap(system.paths).isEmpty { system.noteFailure(of: command, status: result?.status) }
        return false
    }

    /// Debian's unit starts each database cluster whose start.conf allows it, and is harmless without one that has the
    /// resource's data or port.
    private func postgresUnits(of resource: ConfiguredResource) -> [String] {
        guard !system.paths("/etc/postgresql").isEmpty else {
            let versioned = system.paths("/etc/systemd/system/*.wants/postgresql-*.service")
            return ["postgresql"] + versioned.compactMap { $0.split(separator: "/").last.map(String.init) }
        }
        let collides = system.paths("/etc/postgresql/*/*/postgresql.conf").contains { path in
            let directory = path.dropLast("/postgresql.conf".count)
            let mode = system.text("\(directory)/start.conf").flatMap { Self.rows($0).first?.first }
            let settings = PostgresSettings(system.text(path) ?? "")
            let data = settings["data_directory"].map(ServiceFacts.normal)
            let isSame =
                [resource.postgresData, resource["datadir"]].contains(data ?? "")
                || settings["port"] ?? PostgresSettings.usualPort == resource["pgport"] ?? PostgresSettings.usualPort
            return mode ?? "auto" == "auto" && isSame
        }
        return collides ? ["postgresql"] : []
    }

    private func fstabEntry(for mount: String) -> String? {
        let isMounted = Self.rows(system.text("/etc/fstab") ?? "").contains { fields in
            guard fields.count > 1, ServiceFacts.normal(fields[1].replacing("\\040", with: " ")) == mount else {
                return false
            }
            let options = fields.dropFirst(3).first?.split(separator: ",") ?? []
            return !options.contains("noauto") || options.contains("x-systemd.automount")
        }
        guard isMounted else { return nil }
        return
            "/etc/fstab would mount \(mount) outside the cluster: remove that line, and run `systemctl daemon-reload`"
    }

    /// The conditions are those of `tagging_check` in LVM-activate, and the tags that the group or a volume has now.
    private func activation(of group: String, tag: String) -> String? {
        guard let tags = system.answer(["lvm", "lvs", "--noheadings", "-o", "vg_tags,lv_tags", group]) else {
            return nil
        }
        let present = tags.split { $0 == "," || $0.isWhitespace }.map { "@\($0)" }
        let setting = system.output("lvm", "dumpconfig", "activation/volume_list").flatMap { output in
            output.firstRange(of: "volume_list=").map { output[$0.upperBound...] }
        }
        let entries = setting.map {
            $0.split(separator: "\"").enumerated().filter { $0.offset % 2 == 1 }.map(\.element)
        }
        let isListed = entries?.contains {
            $0.prefix { $0 != "/" } == group || (present + ["@\(tag)"]).contains(String($0))
        }
        guard isListed != false else { return nil }
        let all = system.output("lvm", "vgs", "--noheadings", "-o", "vg_name")?.split(whereSeparator: \.isWhitespace)
        let local = (all ?? []).map(String.init).filter { !sharedGroups.contains($0) }.map { "\"\($0)\"" }
        let list = local.isEmpty ? "[ ]" : "[ \(local.joined(separator: ", ")) ]"
        let rebuild = system.paths("/usr/sbin/update-initramfs").isEmpty ? "dracut -f" : "update-initramfs -u"
        return "LVM would activate the shared group \(group) at boot: set `volume_list = \(list)` in the section "
            + "`activation` of \(Self.lvmConfiguration), then run `\(Shell.line(["vgchange", "-an", group]))` "
            + "and `\(rebuild)`"
    }

    private static func rows(_ text: String) -> [[Substring]] {
        text.split(whereSeparator: \.isNewline).map { $0.prefix { $0 != "#" }.split(whereSeparator: \.isWhitespace) }
            .filter { !$0.isEmpty }
    }
}
