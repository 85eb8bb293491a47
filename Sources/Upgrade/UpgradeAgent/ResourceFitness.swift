import CmanTools
import Reporting
import UpgradeDriver

/// Compares this node with what a service has on the node that runs it, while its storage is still there.
///
/// These are the faults that a test start cannot show, because it has neither the disks nor the real data.
struct ResourceFitness {
    typealias Mismatch = ProbeResult.Mismatch

    private static let postgresPrograms = [
        "/usr/bin/pg_ctl", "/usr/lib/postgresql/*/bin/pg_ctl", "/usr/pgsql-*/bin/pg_ctl",
        "/usr/lib/postgresql*/bin/pg_ctl", "/usr/local/pgsql/bin/pg_ctl",
    ]
    /// The first labels all files, and the second those without a label. `fscontext` and `rootcontext` label none below
    /// the root.
    private static let labelOptions = (all: "context=", missing: "defcontext=")
    private static let lockFencer = "/usr/sbin/dlm_stonith"
    private static let libraryDirectories = ["/usr/lib*", "/usr/lib/*-linux-gnu*"]

    let system: NodeSystem
    let storage: AbsentStorage
    let facts: ServiceFacts
    /// The members of the service's group.
    let members: [ConfiguredResource]

    /// Those of the whole service come with its first member.
    func mismatches(of resource: ConfiguredResource) -> [Mismatch] {
        let own: [Mismatch] =
            switch resource.type {
            case "LVM-activate": volumeIdentity(of: resource)
            case "Filesystem": deviceIdentity(of: resource)
            case "pgsql": postgresData(of: resource)
            case "mysql": mysqlData(of: resource)
            case "apache": documentRoot(of: resource)
            default: []
            }
        return own + labels(of: resource) + (resource.needsLocks ? lockRecovery : [])
            + (resource == members.first ? owners + unmanagedDatabases : [])
    }

    // MARK: Storage

    /// dlm_stonith loads Pacemaker's library only when a node fails, under a name that Debian 13 does not have.
    private var lockRecovery: [Mismatch] {
        let risk = "without which the DLM hangs for good when a node fails"
        let found = system.output("grep", "-ao", "libstonithd[.]so[.][0-9][0-9]*", Self.lockFencer)
        guard let name = found?.split(separator: "\n").first else {
            // `failedTools` would not do, because it is ignored for a volume group that this side cannot read yet.
            let text =
                "not checked: \(Self.lockFencer), \(risk), is missing or names no library of Pacemaker: "
                + "install the DLM's package, or test its fencing"
            return [Mismatch(.system, text)]
        }
        let installed = Self.libraryDirectories.flatMap { system.paths("\($0)/libstonithd.so.*") }
        // The loader finds a library in any other directory only through its cache.
        guard !installed.contains(where: { $0.hasSuffix("/\(name)") }),
            system.output("ldconfig", "-p")?.contains("\t\(name) ") != true
        else { return [] }
        let remedy = installed.min().map { other in
            let link = "/" + (other.split(separator: "/").dropLast() + [name]).joined(separator: "/")
            return "update the DLM's package, or run `\(Shell.line(["ln", "-s", other, link]))`"
        }
        return [Mismatch(.system, "dlm_stonith needs \(name), \(risk): \(remedy ?? "install Pacemaker's libraries")")]
    }

    private func volumeIdentity(of resource: ConfiguredResource) -> [Mismatch] {
        // The agent's validation objects to a group that is missing.
        guard let known = facts.volumes.first(where: { $0.volume.group == resource.volumeGroup }),
            let listing = system.answer(["lvm", "vgs", "--noheadings", "-o", "vg_uuid", known.volume.group]),
            !listing.contains(known.uuid)
        else { return [] }
        let text = "its group \(known.volume.group) is another one than the service's, whose UUID is \(known.uuid)"
        return [Mismatch(.disk, "\(text): check its disks")]
    }

    /// A device's name depends on the order in which the system has found the disks.
    private func deviceIdentity(of resource: ConfiguredResource) -> [Mismatch] {
        guard let uuid = facts.fileSystems.first(where: { $0.mount == resource.mount })?.uuid,
            let device = resource["device"]
        else { return [] }
        let tags = ["-L": "LABEL=", "-U": "UUID="]
        var search = tags[String(device.prefix(2))].map { ["-t", $0 + device.dropFirst(2).drop { $0 == " " }] }
        // GFS2 gets its new label only in the handover.
        if resource.needsLocks, device.hasPrefix("-L") { search = ["-t", "UUID=\(uuid)"] }
        let command = ["blkid", "-c", "/dev/null", "-s", "UUID", "-o", "value"] + (search ?? [device])
        let notFound: Int32 = 2
        guard let answer = system.answer(command, accepting: [0, notFound]) else { return [] }
        let found = Set(CmanOutput.rows(answer).filter { $0.count == 1 }.joined())
        // It appears only when its volume group is activated.
        guard found != [uuid], !found.isEmpty || !storage.hasVolumes else { return [] }
        let fault = found.isEmpty ? "has no file system" : "has the UUID \(Phrase.list(found.sorted()))"
        let text =
            "\(device) \(fault) there, and the service's file system has \(uuid): "
            + "check its disks, or run `\(Self.setting("device", to: "-U \(uuid)", of: resource))`"
        return [Mismatch(.disk, text)]
    }

    // MARK: Data

    /// Pacemaker's daemons are confined, unlike those of a test start, and then cannot read data without a label.
    /// Only a mount option also covers the files that the service will create on a node without SELinux.
    private func labels(of resource: ConfiguredResource) -> [Mismatch] {
        guard system.enforcesSELinux,
            let own = facts.fileSystems.first(where: { $0.mount == resource.mount ?? resource["mountpoint"] }),
            !own.isShare
        else { return [] }
        let options = resource["options"]?.split(separator: ",").map(String.init) ?? []
        let (all, missing) = Self.labelOptions
        func has(_ option: String) -> Bool { options.contains { $0.hasPrefix(option) } }
        // The kernel's NFS server reads files with any label.
        let servesNFS = members.contains { ["nfsserver", "exportfs"].contains($0.type) }
        let fault: String
        if has(all) {
            // The agent relabels its directory, and no file on such a mount can be relabelled (heartbeat/nfsserver:463
            // in resource-agents 4.10.0).
            let states = members.compactMap { $0.type == "nfsserver" ? $0["nfs_shared_infodir"] : nil }
            guard states.contains(where: { ServiceFacts.isPath($0, below: own.mount) }) else { return [] }
            fault = "\(all) keeps the NFS server from labelling its state in \(own.mount)"
        } else if has(missing), servesNFS || !own.isLabelled {
            return []
        } else if !own.isLabelled {
            fault = "\(own.mount) has no label"
        } else if own.labelsNewFiles != true {
            fault = "the node that has \(own.mount) mounted labels no new file"
        } else if own.enforcesLabels != true {
            fault = "the node that has \(own.mount) mounted is permissive, so nothing has tested its labels"
        } else {
            return []
        }
        let (option, example) = servesNFS ? (missing, "public_content_rw_t") : (all, "mysqld_db_t")
        let others = options.filter { !$0.hasPrefix(all) && !$0.hasPrefix(missing) }
        let labelling = (others + ["\(option)system_u:object_r:TYPE:s0"]).joined(separator: ",")
        let text =
            "SELinux is enforcing, and \(fault): run `\(Self.setting("options", to: labelling, of: resource))`, "
            + "where TYPE is the type of the server's data, such as \(example)"
        return [Mismatch(.system, text)]
    }

    private var owners: [Mismatch] {
        let managed = facts.databases.filter { isManaged($0.kind) }.map(\.directory.uid)
        return facts.privateDirectories.filter { !managed.contains($0.uid) }.flatMap { owner(of: $0, as: $0.user) }
    }

    /// A script starts these, so any installed version may be the one.
    private var unmanagedDatabases: [Mismatch] {
        guard !isManaged(.postgresql) else { return [] }
        let databases = facts.databases.filter { $0.kind == .postgresql }
        // A directory of an earlier version may have been left behind.
        let installed = databases.isEmpty ? [] : Self.postgresPrograms.flatMap(system.paths).compactMap(postgresVersion)
        guard !installed.isEmpty, !databases.contains(where: { installed.contains($0.version ?? "") }) else {
            return []
        }
        return databases.flatMap { version(of: $0, installed: installed) }
    }

    private func isManaged(_ kind: ServiceFacts.Database.Kind) -> Bool {
        members.contains { $0.type == (kind == .postgresql ? "pgsql" : "mysql") }
    }

    private func postgresData(of resource: ConfiguredResource) -> [Mismatch] {
        let installed = postgresVersion(of: resource["pgctl"] ?? "/usr/bin/pg_ctl")
        return data(.postgresql, at: resource.postgresData, named: "pgdata", of: resource) { database in
            owner(of: database.directory, as: resource["pgdba"] ?? "postgres")
                + version(of: database, installed: [installed].compactMap(\.self))
        }
    }

    private func mysqlData(of resource: ConfiguredResource) -> [Mismatch] {
        data(.mysql, at: resource["datadir"] ?? "/var/lib/mysql", named: "datadir", of: resource) {
            owner(of: $0.directory, as: resource["user"] ?? "mysql")
        }
    }

    private func data(
        _ kind: ServiceFacts.Database.Kind,
        at path: String,
        named parameter: String,
        of resource: ConfiguredResource,
        examine: (ServiceFacts.Database) -> [Mismatch]
    ) -> [Mismatch] {
        let databases = facts.databases.filter { $0.kind == kind }
        if let own = databases.first(where: { system.resolving($0.directory.path) == system.resolving(path) }) {
            return examine(own)
        }
        guard let other = databases.first?.directory.path else { return [] }
        let text =
            "\(resource.id) would use \(path), but the service's data is in \(other): "
            + "run `\(Self.setting(parameter, to: other, of: resource))`"
        return [Mismatch(.data, text)]
    }

    private func owner(of directory: ServiceFacts.Directory, as user: String) -> [Mismatch] {
        // find gives the number of an owner who has no account on the old node either.
        guard user != "\(directory.uid)" else { return [] }
        let fact = "\(directory.path) belongs to uid \(directory.uid)"
        func command(_ tool: String) -> String { Shell.line([tool, "-u", "\(directory.uid)", user]) }
        switch system.account(of: user) {
        case .unknown, .uid(0), .uid(directory.uid): return []
        case .absent: return [Mismatch(.data, "\(fact), but there is no user \(user): run `\(command("useradd"))`")]
        case .uid(let uid):
            let remedy = "run `\(command("usermod"))`, and give that user's local files the new uid"
            return [Mismatch(.data, "\(fact), but \(user) has uid \(uid) there: \(remedy)")]
        }
    }

    private func version(of database: ServiceFacts.Database, installed: [String]) -> [Mismatch] {
        guard let version = database.version, !installed.isEmpty, !installed.contains(version) else { return [] }
        let text =
            "\(database.directory.path) has data of PostgreSQL \(version), which version \(Phrase.list(installed)) "
            + "cannot read: install \(version), or add the hook convert-data"
        return [Mismatch(.data, text)]
    }

    /// As PG_VERSION has it: from version 10 on, the first number alone.
    private func postgresVersion(of program: String) -> String? {
        let command = [program, "--version"]
        guard let output = system.answer(command) else { return nil }
        let word = output.split(separator: "\n").last?.split(separator: " ").first { $0.first?.isNumber == true }
        let numbers = word?.split { !$0.isNumber }.compactMap { Int($0) } ?? []
        if numbers.isEmpty { system.noteFailure(of: command, status: 0) }
        return numbers.first.map { numbers.prefix($0 < 10 ? 2 : 1).map(String.init).joined(separator: ".") }
    }

    private static func setting(_ name: String, to value: String, of resource: ConfiguredResource) -> String {
        Shell.line(CIBChange(.parameter(resource: resource.id, name: name), value).command)
    }
}
