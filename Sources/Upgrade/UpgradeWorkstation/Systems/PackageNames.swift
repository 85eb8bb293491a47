import BridgeConfiguration
import CmanConversion

/// What today's distributions call the software of an old node. In a list, `a,b` is the first that a system can get.
enum PackageNames {
    struct Software {
        /// Types of resources, agents and file systems, and the names of old packages and programs.
        var signs: [String]
        var apt: [String]
        var dnf: [String]
        /// Those that would start it at boot.
        var units: [String]

        init(_ signs: String, apt: String, dnf: String? = nil, units: String = "") {
            func words(_ text: String) -> [String] { text.split(separator: " ").map(String.init) }
            self.signs = words(signs)
            self.apt = words(apt)
            self.dnf = words(dnf ?? apt)
            self.units = words(units)
        }
    }

    /// The cluster, and the tools of its agents, the driver's probes and the test start.
    static let stack = Software(
        "",
        apt: "corosync pacemaker pacemaker-cli-utils resource-agents gawk psmisc procps iputils-arping "
            + "libxml2-utils python3 util-linux iproute2 tar strace",
        dnf: "corosync pacemaker resource-agents psmisc procps-ng iputils libxml2 python3 util-linux iproute "
            + "tar strace"
    )

    private static let table = [
        Software("script wrapper", apt: "", dnf: "initscripts chkconfig"),
        Software("lvm LVM-activate", apt: "lvm2"),
        Software("lvmlockd", apt: "lvm2-lockd", units: "lvmlockd lvmlocks"),
        Software("controld", apt: "dlm-controld gfs2-utils", dnf: "dlm gfs2-utils", units: "dlm"),
        Software("drbd", apt: "drbd-utils", dnf: "drbd-utils,drbd9x-utils", units: "drbd"),
        Software("qdevice", apt: "corosync-qdevice"),
        Software("fs", apt: "e2fsprogs"),
        Software("xfs", apt: "xfsprogs"),
        Software("quota", apt: "quota"),
        Software("ping iputils", apt: "iputils-ping", dnf: "iputils"),
        Software("netfs", apt: "nfs-common", dnf: "nfs-utils"),
        Software("cifs", apt: "cifs-utils"),
        Software("nfsserver nfs-utils", apt: "nfs-kernel-server", dnf: "nfs-utils", units: "nfs-server"),
        Software("exportfs", apt: "nfs-kernel-server", dnf: "nfs-utils"),
        Software("vm libvirt", apt: "libvirt-daemon-system libvirt-clients qemu-system-x86", dnf: "libvirt qemu-kvm"),
        Software(
            "apache httpd httpd.worker apache2 apache2-bin",
            apt: "apache2 curl",
            dnf: "httpd curl",
            units: "apache2 apache-htcacheclean httpd"
        ),
        Software("mod_ssl", apt: "", dnf: "mod_ssl"),
        Software("php", apt: "libapache2-mod-php", dnf: "php"),
        Software(
            "mysqld mariadbd mysql-server MySQL-server mariadb-server MariaDB-server mariadb-server-core",
            apt: "mariadb-server,mysql-server,mysql-community-server",
            units: "mariadb mysql mysqld"
        ),
        Software(
            "mysql mariadb mariadb-client mariadb-client-core",
            apt: "mariadb-client,mysql-client,mysql-community-client",
            dnf: "mariadb,mysql"
        ),
        Software("mysql-libs mysql-common", apt: "libmariadb3", dnf: "mariadb-connector-c"),
        Software("MySQL-python", apt: "python3-mysqldb", dnf: "python3-mysqlclient,python3-PyMySQL"),
        Software(
            "postgres-8 postgres postmaster postgresql-server",
            apt: "postgresql",
            dnf: "postgresql-server postgresql-contrib",
            units: "postgresql"
        ),
        Software("postgresql postgresql-libs postgresql-client-common", apt: "postgresql-client", dnf: "postgresql"),
        Software("samba samba3x samba4 smb smbd", apt: "samba", units: "smbd nmbd samba-ad-dc smb nmb"),
        Software("named bind bind9", apt: "bind9", dnf: "bind", units: "named"),
        Software("openldap-servers slapd", apt: "slapd", dnf: "openldap-servers", units: "slapd"),
        Software("tomcat5 tomcat6", apt: "tomcat10,tomcat9", dnf: "tomcat", units: "tomcat tomcat9 tomcat10"),
        Software("java", apt: "default-jre-headless", dnf: "java-headless"),
        Software("redis redis-server", apt: "redis-server", dnf: "redis,valkey", units: "redis-server redis valkey"),
        Software("dhcp dhcpd", apt: "isc-dhcp-server", dnf: "dhcp-server", units: "isc-dhcp-server dhcpd"),
        Software("dovecot", apt: "dovecot-imapd dovecot-pop3d", dnf: "dovecot", units: "dovecot"),
        Software("exim", apt: "exim4", dnf: "exim", units: "exim4 exim"),
        Software("openssh-clients", apt: "openssh-client", dnf: "openssh-clients"),
        Software("nc", apt: "netcat-openbsd", dnf: "nmap-ncat"),
        Software("libaio", apt: "libaio1t64,libaio1", dnf: "libaio"),
    ]
    private static let bySign = Dictionary(uniqueKeysWithValues: table.flatMap { row in row.signs.map { ($0, row) } })
    /// As packages, these names mean the clients.
    private static let serversOfTypes = ["mysql": "mysqld", "openldap": "slapd"]
    /// The agents that are in the package of another.
    private static let fenceFamilies = [
        "idrac": "ipmilan", "ilo3": "ipmilan", "ilo4": "ipmilan", "ilo5": "ipmilan", "imm": "ipmilan", "ilo": "ilo2",
    ]
    private static let programs = [
        "httpd": "apache2", "httpd.worker": "apache2", "postmaster": "postgres", "mysqld": "mariadbd",
        "mysqld_safe": "mariadbd-safe", "mysql": "mariadb", "mysqladmin": "mariadb-admin",
    ]
    private static let accounts = ["apache": "www-data", "named": "bind", "ldap": "openldap", "nfsnobody": "nobody"]

    static func software(named name: String) -> Software? { bySign[name] }
    static func software(forType type: String) -> Software? { bySign[serversOfTypes[type] ?? type] }
    static func programs(for name: String) -> [String] { [name] + [programs[name]].compactMap(\.self) }
    static func accounts(for name: String) -> [String] { [name] + [accounts[name]].compactMap(\.self) }

    /// Nil unless `type` is a fence agent that a distribution may have.
    static func fenceAgent(_ type: String) -> Software? {
        guard type.hasPrefix("fence_"), type != AgentInstaller.confirmingAgent else { return nil }
        let name = String(type.dropFirst("fence_".count))
        let family = fenceFamilies[name] ?? name.replacing("_", with: "-")
        // On Debian 13, this package installs every agent and a gigabyte of libraries, but not a site's own agent.
        let fallback = FenceAgents.isKnown(type) ? ",fence-agents" : ""
        let apt = ["xvm", "virt"].contains(name) ? "fence-virt" : "fence-agents-\(family)\(fallback)"
        return Software(type, apt: apt + (family == "ipmilan" ? " ipmitool" : ""), dnf: "/usr/sbin/\(type)")
    }

    /// For an old package that the table lacks, by the distributions' conventions. Nil for Python's own parts.
    static func guess(_ name: String) -> Software? {
        func rest(after prefix: String) -> String? {
            name.hasPrefix(prefix) ? String(name.dropFirst(prefix.count)) : nil
        }
        let isPython = ["python3.", "libpython", "python3-minimal", "python-libs"].contains(where: name.hasPrefix)
        guard !isPython, name != "python" else { return nil }
        if let module = rest(after: "python-") {
            return Software(name, apt: "python3-\(module.lowercased())", dnf: "python3-\(module)")
        }
        var apt = name.lowercased().replacing("_", with: "-")
        if let module = rest(after: "perl-"), module.first?.isUppercase == true {
            apt = "lib\(module.lowercased())-perl"
        }
        // Debian 13 has renamed many libraries for a time_t of 64 bits.
        if name.hasPrefix("lib"), name.last?.isNumber == true { apt = "\(apt)t64,\(apt)" }
        if name.hasPrefix("mod_") { apt = "libapache2-\(apt)" }
        return Software(name, apt: apt, dnf: name)
    }
}
