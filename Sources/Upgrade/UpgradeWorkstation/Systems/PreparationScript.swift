import CmanTools
import Reporting
import UpgradeDriver
import WireFormat

/// Writes prepare.sh for one node. Its steps are the functions of Scripts/prepare_*.sh.
///
/// Every word from a node is an argument in quotes. One that a tool could take for more than a name is left out.
struct PreparationScript {
    static let libraries = [
        "prepare_steps.sh": EmbeddedFiles.prepare_steps_sh, "prepare_accounts.sh": EmbeddedFiles.prepare_accounts_sh,
        "prepare_packages.sh": EmbeddedFiles.prepare_packages_sh, "new_files.py": EmbeddedFiles.new_files_py,
        "node_text.py": EmbeddedFiles.node_text_py, "path_kinds.py": EmbeddedFiles.path_kinds_py,
        "new_logins.py": EmbeddedFiles.new_logins_py, "new_copies.py": EmbeddedFiles.new_copies_py,
    ]
    private static let width = 110
    private static let lockManagerPort = 21064

    private let node: UpgradePlan.Node
    private let plan: UpgradePlan
    private let records: [String: SystemRecord]
    /// Of the services that the node may run.
    let needs: [NodeNeeds]
    /// Of all services, because Pacemaker probes each on every node.
    private let mounts: [String]
    private let openings: PortOpenings
    /// Those that mention a service which the node may run.
    private let unrestored: [UnrestoredFiles.File]
    /// The services' addresses, which are not a node's own.
    private let floating: Set<String>
    private var lines: [String] = []
    private var omitted: Set<String> = []

    var text: String { lines.joined(separator: "\n") + "\n" }
    /// The nodes whose archives it reads.
    var sources: [String] { Set(needs.flatMap(\.copies).map(\.source)).sorted() }

    init(for node: UpgradePlan.Node, in plan: UpgradePlan, services: [RecordedService], records: [String: SystemRecord])
    {
        self.node = node
        self.plan = plan
        self.records = records
        needs = services.filter { $0.nodes.contains(node.name) }.map {
            NodeNeeds(of: $0, on: node.name, records: records)
        }
        mounts = Set(services.flatMap(\.mounts)).sorted()
        openings = PortOpenings(
            of: node.name,
            in: plan,
            services: services,
            firewall: records[node.name]?.survey.firewall
        )
        unrestored = UnrestoredFiles(of: services, order: plan.order, records: records).all.filter {
            $0.service != nil && $0.users.contains(node.name)
        }
        floating = Set(services.flatMap(\.addresses))
        lines = [
            """
            #!/bin/sh
            # Prepares a new system for the services of its cluster. Read it, and run it there as root. It can be
            # repeated, and keeps what it replaces in /var/lib/cluster-preparation. The driver writes it again with each
            # record, so put your own steps into site.sh in the plan's directory. This directory holds secrets: delete
            # the copy afterwards.
            here=$(cd -- "$(dirname -- "$0")" && pwd) || exit
            for part in steps accounts packages; do . "$here/prepare_$part.sh"; done
            """
        ]
        addNames()
        addStorage()
        addAccounts()
        addSoftware()
        addFiles()
        addFirewall()
        addEnd()
    }

    /// The name of the archive of `source` in this node's directory, without its extension.
    func archive(of source: String) -> String {
        source == node.name ? "files" : "files-of-\(RecordStore.fileName(of: source))"
    }

    // MARK: Sections

    private mutating func addNames() {
        let host = node.host ?? node.name
        let own = plan.cman?.nodes[node.name]
        let addresses = ((own?.addresses ?? []) + [own?.newAddress?.host].compactMap(\.self)).filter {
            IPAddress($0)?.isLoopback == false && !floating.contains($0) && !$0.hasPrefix("fe80:")
        }
        add("begin", [host] + addresses)
        section("Names")
        add("host_name", plain([host]))
        let names = [host, node.name].flatMap { [$0, String($0.prefix { $0 != "." })] }
        add("not_on_loopback", plain(names.distinct(by: \.self)))
        let hosts = ([node.name] + plan.order).flatMap { records[$0]?.survey.hosts ?? [] }
        for row in hosts.distinct(by: \.self) {
            guard let address = row.first, IPAddress(address)?.isLoopback == false else { continue }
            add("host", [address], plain(row.dropFirst().filter { !$0.hasPrefix("ip6-") }))
        }
    }

    private mutating func addStorage() {
        section("Shared storage, which only the cluster may activate")
        add("mount_points", paths(mounts))
        addVolumeGroups()
    }

    private mutating func addVolumeGroups() {
        let clustered = Set((plan.cman?.handovers ?? []).flatMap { $0.storage?.volumeGroups ?? [] })
        let used = Set((plan.cman?.services ?? []).flatMap { $0.storage?.volumes ?? [] }.map(\.group))
        let lists = [used.subtracting(clustered), clustered].map { plain($0.sorted()).joined(separator: " ") }
        if !lists[0].isEmpty { add("shared_groups", lists) }
    }

    /// The fixed ids come first, so that no other account takes one.
    private mutating func addAccounts() {
        var groups: [(group: SystemSurvey.Group, isFixed: Bool)] = []
        var users: [(user: SystemSurvey.User, isFixed: Bool)] = []
        for need in needs {
            for survey in need.surveys {
                groups += survey.groups.map { ($0, $0.sharedFile != nil || need.hasUnknownOwners) }
                users += survey.users.map { ($0, $0.sharedFile != nil || need.hasUnknownOwners) }
            }
        }
        users = (users.filter(\.isFixed) + users).distinct(by: \.user.name)
        let members = Dictionary(groups.map { ($0.group.name, $0.group.members) }, uniquingKeysWith: +)
        groups = (groups.filter(\.isFixed) + groups).distinct(by: \.group.name)
        let remote = users.filter { !$0.user.isLocal }.map(\.user.name)
        users.removeAll { !$0.user.isLocal || !mayCreate($0.user.name, id: $0.user.id) }
        groups.removeAll { !$0.group.isLocal || !mayCreate($0.group.name, id: $0.group.id) }

        section("Accounts, before the packages would create them with other ids")
        for (group, isFixed) in groups { add("group", [group.name, "\(group.id)", isFixed ? "fixed" : "preferred"]) }
        for (user, isFixed) in users {
            let rest = [
                plain([user.group]).first ?? "users", Self.isPath(user.home) ? user.home : "/",
                Self.isPath(user.shell) ? user.shell : "/sbin/nologin",
            ]
            add("user", [user.name, "\(user.id)", isFixed ? "fixed" : "preferred"] + rest)
        }
        // An account that the new system already has may have another primary group.
        let created = Set(users.map(\.user.name))
        for name in groups.map(\.group.name) {
            add("members", [name], Set(members[name] ?? []).intersection(created).sorted())
        }
        lines.append("stop_if_blocked")
        note(remote) { "a directory service had the accounts \($0): connect this system to it" }
    }

    private mutating func addSoftware() {
        let surveys = needs.flatMap(\.surveys)
        let services = (plan.cman?.services ?? []).filter { $0.nodes.contains(node.name) }
        let facts = services.compactMap(\.facts)
        var types = needs.flatMap(\.service.types) + facts.flatMap(\.fileSystems).compactMap(\.type)
        if plan.cman?.startsQuorumDevice == true { types.append("qdevice") }
        let packages = Dictionary(surveys.flatMap { $0.packages.map { ($0.key, $0.value) } }) { $0 || $1 }
        let names = plain(packages.keys.sorted())
        let daemons = names.filter { packages[$0] == true }
        let servers =
            types.compactMap(PackageNames.software(forType:))
            + (surveys.flatMap(\.servers) + daemons).compactMap(PackageNames.software(named:))
        let known = [PackageNames.stack] + servers + names.compactMap(PackageNames.software(named:))
        let saved = Set(needs.flatMap(\.copies).map { Self.lastPart(of: $0.tree.path) })
        let fencing = plain(types.filter { !saved.contains($0) }).compactMap(PackageNames.fenceAgent)
        let guesses = names.filter { PackageNames.software(named: $0) == nil }.compactMap(PackageNames.guess)
        // Only the same major version of PostgreSQL can read the data.
        let versions = plain(facts.flatMap(\.databases).filter { $0.kind == .postgresql }.compactMap(\.version))
        let apt = known.flatMap(\.apt).map { name in
            name == "postgresql" ? (versions.map { "postgresql-\($0)" } + [name]).joined(separator: ",") : name
        }

        section("Packages. No service starts, and those of the cluster are disabled")
        add("packages", ["apt"], apt.distinct(by: \.self))
        add("packages", ["dnf"], known.flatMap(\.dnf).distinct(by: \.self))
        add("likely_packages", ["apt"], (fencing + guesses).flatMap(\.apt).distinct(by: \.self))
        add("likely_packages", ["dnf"], (fencing + guesses).flatMap(\.dnf).distinct(by: \.self))
        let scripts = plain(needs.flatMap(\.service.scripts)).filter { !["libvirtd", "sshd"].contains($0) }
        add("disable", (known.flatMap(\.units) + scripts).distinct(by: \.self))
        add("disable_packages", guesses.flatMap(\.signs).filter { packages[$0] == true })
        addVolumeGroups()
        for name in plain(Set(surveys.flatMap(\.locales)).sorted()) {
            let parts = name.split(separator: ".").map(String.init)
            guard parts.count == 2, plain(parts) == parts else { continue }
            add("language", [parts[0], parts[1].lowercased().hasPrefix("utf") ? "UTF-8" : parts[1]])
        }
        lines.append("stop_if_blocked")

        if needs.contains(where: { !$0.accounts.isEmpty }) {
            section("The accounts' passwords, with their age and expiry")
            lines.append("passwords")
        }

        section("The old paths of programs that have moved")
        let agents = types.contains("postgres-8") ? ["/usr/bin/pg_ctl"] : []
        for path in paths(Set(surveys.flatMap(\.programs) + agents).sorted()) where !path.contains("/fence_") {
            add("program", [path] + PackageNames.programs(for: Self.lastPart(of: path)))
        }
        if apt.contains("apache2") { add("link", ["/usr/lib64/httpd/modules", "/usr/lib/apache2/modules"]) }
        if types.contains("script") || types.contains("wrapper") { lines.append("init_scripts") }
    }

    private mutating func addFiles() {
        var done: Set<String> = []
        for need in needs {
            section("The files of \(need.service.name)")
            for place in need.surveys.flatMap(\.places).distinct(by: \.path).sorted(by: { $0.path < $1.path }) {
                if done.insert("place \(place.path)").inserted { add(place) }
            }
            let copies = need.copies.filter { !paths([$0.tree.path]).isEmpty && done.insert($0.tree.path).inserted }
            for (source, copies) in Dictionary(grouping: copies, by: \.source).sorted(by: { $0.key < $1.key }) {
                let shell = records[source]?.survey.hasBashAsShell == true ? ["--bash"] : []
                let rows = [["restore", archive(of: source)]] + copies.map { [$0.tree.path] } + shell.map { [$0] }
                lines.append(rows.map(Shell.line).joined(separator: " \\\n    "))
            }
            note(need.deviations) { "this node has its own version of \($0): compare it with the other nodes'" }
            note(need.queues.map(\.tree.path)) { "\($0) may be a queue, so it arrives only with its service" }
            if need.surveys.isEmpty { note([need.service.name]) { "no node has a record of \($0)" } }
        }
    }

    private mutating func addFirewall() {
        section("The firewall. Each port is open to the nodes, and to the clients that the old system has admitted")
        add("nodes", plan.addressesOfAllNodes.filter { IPAddress($0) != nil && !floating.contains($0) })
        let ports = plan.cman?.ports ?? .usual
        let hasBridge = plan.cman?.bridgeHosts.contains { $0.name == node.name } == true
        let hasLocks = plan.cman?.handovers.contains { $0.storage?.hasLocks == true } == true
        for port in ports.ring + (hasBridge ? ports.bridge : []) { add("open_port", ["\(port)/udp"]) }
        if hasLocks { add("open_port", ["\(Self.lockManagerPort)/tcp"]) }
        for opening in openings.all {
            add(opening.setting.isEmpty ? "open_port" : "nfs_port", opening.setting + [opening.name] + opening.sources)
        }
        if let port = openings.outgoingPort { add("nfs_setting", ["statd", "outgoing-port", "\(port)"]) }
        let inexact = openings.inexact
        add("needs_firewall", openings.restricted)
        guard !inexact.isEmpty else { return }
        let subject = "the old firewall's rules for \(inexact.joined(separator: " "))"
        add("gap", ["\(subject) are not carried over in full: admit the services' other clients yourself"])
    }

    private mutating func addEnd() {
        section("The old ssh host keys")
        lines.append("host_keys")
        if records[node.name] == nil { note([node.name]) { "\($0) has no record, and so no host keys" } }
        section("The site's own script")
        add("site_script", [node.name])

        section("What is still missing")
        add("fence_agents", paths(needs.flatMap(\.service.fenceAgents)))
        lines += ["require_programs", "name_kept_files"]
        let archives = UnrestoredFiles.archives(of: unrestored, in: RecordStore.name)
        add(
            "lacking",
            ["which a service may need: see \(archives) in the plan's directory, and extend site.sh"],
            unrestored.map { "\($0.kind.rawValue)=\($0.path)" }.distinct(by: \.self)
        )
        add(
            "lacking",
            ["which only the old systems and their archives have: copy what the services need"],
            Set(records.values.flatMap(\.survey.omissions)).sorted().map { "added=\($0)" }
        )
        for cut in SystemRecord.cuts(in: records) { add("note", [cut]) }
        note(omitted.sorted()) { "this script has left out \($0), because of unusual characters" }
        lines.append("finish")
    }

    // MARK: Lines

    private mutating func add(_ place: SystemSurvey.Place) {
        guard !paths([place.path]).isEmpty, plain([place.user, place.group]).count == 2 else { return }
        let rest = [String(place.mode, radix: 8), place.user, place.group]
        let runtime = ["/run/": "/run/", "/var/run/": "/run/", "/var/lock/": "/run/lock/"]
        guard let (old, new) = runtime.first(where: { place.path.hasPrefix($0.key) }) else {
            return add(place.isFile ? "empty_file" : "directory", [place.path] + rest)
        }
        // tmpfiles.d has escapes and specifiers of its own.
        let parts = place.path.split(separator: "/").map(String.init)
        if plain(parts) == parts { add("directory_at_boot", [new + place.path.dropFirst(old.count)] + rest) }
    }

    /// The heading of an empty section makes way.
    private mutating func section(_ title: String) {
        if lines.last?.hasPrefix("\n#") == true { lines.removeLast() }
        lines.append("\n# \(title.visible)")
    }

    private mutating func add(_ step: String, _ words: [String]) { add(step, [], words) }

    /// Adds nothing without `words`.
    private mutating func add(_ step: String, _ fixed: [String], _ words: [String]) {
        guard !words.isEmpty else { return }
        var rows = [step]
        for word in (fixed + words).map({ Shell.word($0.visible) }) {
            let row = rows.removeLast()
            rows += row != step && row.count + word.count > Self.width ? [row, word] : ["\(row) \(word)"]
        }
        lines.append(rows.joined(separator: " \\\n    "))
    }

    private mutating func note(_ subjects: [String], _ text: (String) -> String) {
        if !subjects.isEmpty { add("note", [text(Phrase.shortList(subjects))]) }
    }

    // MARK: Words from a node

    /// Samba's machine accounts end with a dollar sign.
    private mutating func mayCreate(_ account: String, id: UInt32) -> Bool {
        guard id != 0, !NodeNeeds.isStandard(account: account), !account.allSatisfy(\.isNumber) else { return false }
        return !plain([account.hasSuffix("$") ? String(account.dropLast()) : account]).isEmpty
    }

    /// Those that no tool takes for an option or a pattern. A final hyphen would tell apt to remove a package.
    private mutating func plain(_ names: [String]) -> [String] {
        keeping(names) { name in
            !name.isEmpty && !name.hasPrefix("-") && !name.hasSuffix("-")
                && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._+-".contains($0)) }
        }
    }

    private mutating func paths(_ paths: [String]) -> [String] { keeping(paths, Self.isPath) }

    private mutating func keeping(_ words: [String], _ isFit: (String) -> Bool) -> [String] {
        omitted.formUnion(words.filter { !isFit($0) })
        return words.filter(isFit)
    }

    private static func isPath(_ path: String) -> Bool {
        let parts = path.utf8.split(separator: UInt8(ascii: "/"))
        return path.hasPrefix("/") && path == path.visible && !parts.contains { $0.elementsEqual("..".utf8) }
    }

    private static func lastPart(of path: String) -> String { String(path.split(separator: "/").last ?? "") }
}

extension Array {
    /// The first element with each key.
    fileprivate func distinct<Key: Hashable>(by key: (Element) -> Key) -> [Element] {
        var seen: Set<Key> = []
        return filter { seen.insert(key($0)).inserted }
    }
}
