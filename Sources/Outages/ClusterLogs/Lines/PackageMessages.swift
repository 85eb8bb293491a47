extension MessageRule {
    /// dpkg.log, dnf.rpm.log, yum.log and zypper's history.
    static let packages: [MessageRule] = [
        MessageRule("upgrade {}:{} {} {}") { package($0[0], $0.word(3), replacing: $0[2]) },
        MessageRule("install {}:{} {} {}") { package($0[0], $0.word(3)) },
        MessageRule("|install|{}|{}|") { package($0[0], $0[1]) },
        MessageRule("SUBDEBUG Upgrade: {}", rpm),
        MessageRule("SUBDEBUG Downgrade: {}", rpm),
        MessageRule("SUBDEBUG Installed: {}", rpm),
        MessageRule("Updated: {}", rpm),
    ]

    private static let clusterPackages: Set<String> = [
        "corosync", "corosync-qdevice", "pacemaker", "libknet1", "libknet1t64", "libqb", "libqb0", "libqb100", "sbd",
        "resource-agents", "resource-agents-base", "resource-agents-extra", "resource-agents-paf", "fence-agents",
        "fence-agents-common", "cman", "openais", "rgmanager", "ringbridge",
    ]

    private static func package(_ name: String, _ version: String, replacing old: String? = nil) -> LogEvent.Kind? {
        clusterPackages.contains(name) ? .version(of: name, version, replacing: old) : nil
    }

    /// `NAME-VERSION-RELEASE.ARCHITECTURE`
    @Sendable private static func rpm(_ values: Values) -> LogEvent.Kind? {
        let file = values.word(0)
        let parts = file[..<(file.lastIndex(of: ".") ?? file.endIndex)].split(separator: "-")
        return package(parts.dropLast(2).joined(separator: "-"), parts.suffix(2).joined(separator: "-"))
    }
}
