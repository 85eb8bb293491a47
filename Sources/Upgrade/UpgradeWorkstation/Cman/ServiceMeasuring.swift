import CmanConversion
import CmanTools
import Configuration
import DaemonQueries
import Reporting
import UpgradeAgent
import UpgradeDriver
import WireFormat

/// Measures each running service while rgmanager still has its storage mounted.
extension CmanPlanner {
    /// For how many seconds a start may run. After a clean stop, these agents need a few; any other may need minutes.
    private static let promptAgents: Set = [
        "IPaddr2", "LVM-activate", "Filesystem", "apache", "pgsql", "exportfs", CompanionAgent.link.rawValue,
    ]
    private static let promptStart = 25.0
    private static let slowStart = 300.0
    /// Filesystem runs fsck on any other type.
    private static let journallingTypes: Set = ["ext3", "ext4", "xfs", "nfs", "nfs4", "cifs"]

    /// Adds what the configuration of both sides says about the service's storage and its start.
    static func describe(_ service: inout CmanPlan.Service, _ legacy: LegacyService, _ members: [ConfiguredResource]) {
        var storage = ServiceStorage()
        for resource in legacy.resources {
            if resource.type == .lvm, let group = resource["vg_name"] {
                storage.volumes.append(.init(group: group, name: resource["lv_name"].flatMap { $0.isEmpty ? nil : $0 }))
            }
            if [.fs, .netfs].contains(resource.type), let mount = resource["mountpoint"] {
                storage.mounts.append(ServiceFacts.normal(mount))
            }
        }
        func shared(_ paths: [String?]) -> [String] {
            paths.compactMap(\.self).map(ServiceFacts.normal).filter { path in
                storage.mounts.contains { ServiceFacts.isPath(path, below: $0) }
            }
        }
        for member in members {
            let data = member.type == "pgsql" ? member.postgresData : nil
            storage.directories += shared([data, member["datadir"]])
            if let file = member["configfile"] { storage.files.append(ServiceFacts.normal(file)) }
        }
        service.storage = storage
        service.prerequisite = legacy.resources.first?["depend"]
        service.startLimits = startLimits(of: members)
        // In a nested service, an application can precede a later file system.
        let lastStorage = members.lastIndex { storageAgents.contains($0.type) } ?? -1
        let users = members.enumerated().filter { index, member in
            !storageAgents.contains(member.type) && CompanionAgent(rawValue: member.type) == nil
                && (index > lastStorage || member.type != "IPaddr2")
        }
        service.firstUser = users.first?.element.id
    }

    static func startLimits(of members: [ConfiguredResource]) -> [String: Double] {
        Dictionary(members.map { ($0.id, startLimit(of: $0)) }, uniquingKeysWith: max)
    }

    private static func startLimit(of member: ConfiguredResource) -> Double {
        let checksFileSystem =
            member.mount != nil && (member["run_fsck"] == "force" || !journallingTypes.contains(member["fstype"] ?? ""))
        return promptAgents.contains(member.type) && !checksFileSystem ? promptStart : slowStart
    }

    /// The native agent overrides my.cnf, so it needs the values of the running server.
    func measureMySQL() {
        guard request.cman.converted == nil, !request.cman.conversion.wrappedTypes.contains("mysql") else { return }
        let servers = document.services.flatMap { service in
            service.resources.filter { $0.type == .mysql }.map { (name: $0.name ?? "", node: owner(of: service.name)) }
        }
        for (index, (name, node)) in servers.enumerated() where mysqlServers[name] == nil {
            let answer = node.flatMap {
                try? planner.site.shellAgent(on: $0).shell.ask([MySQLServers.query(about: name)])[0]
            }
            guard var parameters = answer.flatMap(MySQLServers.parameters) else {
                let cause = node == nil ? "it does not run" : answer?.verdict.cause ?? "its paths are not plain"
                let remedy = "for the native agent, put --datadir, --socket and --user into its mysqld_options"
                planner.note("conversion", "not measured: <mysql> \(name) (\(cause))", remedy: remedy)
                continue
            }
            if servers.count > 1 {
                parameters["pid"] = "/var/run/mysqld-\(index + 1)/mysqld.pid"
                parameters["log"] = "/var/log/mysqld-\(index + 1).log"
            }
            mysqlServers[name] = parameters
        }
    }

    func measureServices() {
        for (index, handover) in cman.handovers.enumerated() {
            cman.handovers[index].services = handover.services.map(measured)
        }
        learnStoppedStatuses()
        refuseHiddenSharing()
        let tenants = document.services.compactMap(tenant)
        let addresses = document.services.flatMap { service in
            let own = service.resources.compactMap { $0.address.flatMap { IPAddress($0) } }
            return own.map { ServiceAddress(of: service.name, address: $0.description) }
        }
        planner.measurePorts(at: addresses, of: tenants)
        for service in document.services where !addresses.contains(where: { $0.service == service.name }) {
            let summary = "not checked: \(service.name) has no address, so only its monitors count"
            planner.note("ports", summary, remedy: planner.requestToTest("it"))
        }
    }

    /// What was measured, and what follows from it for the pause and the rollback.
    var limitsOfStarts: [String] {
        cman.services.filter(\.wasRunning).compactMap { service in limits(of: service).map { "\(service.name): \($0)." }
        }
    }

    var measurementOutlook: [String] {
        let lines = cman.services.filter(\.wasRunning).compactMap { service in
            conversion(of: service).map { "\(service.name): \($0)." }
        }
        let databases = (cman.handovers.flatMap { $0.storage?.clones ?? [] } + cman.services).filter(
            \.hasMySQL
        )
        let warning =
            "another major version of MySQL or MariaDB changes the data when it starts. The service then no longer "
            + "returns to rgmanager automatically, even if that start fails, so back the data up before the handover"
        return limitsOfStarts + lines + databases.map { "\($0.name): \(warning)." }
    }

    private func measured(_ planned: CmanPlan.Service) -> CmanPlan.Service {
        guard let storage = planned.storage, !storage.isEmpty else { return planned }
        guard let owner = owner(of: planned.name) else {
            planner.note("storage", "not measured: the storage of \(planned.name), which does not run")
            return planned
        }
        planner.progress("measuring \(planned.name)")
        var service = planned
        do {
            let facts = try planner.site.ask(.readFacts(storage), on: owner, for: \.asFacts)
            service.facts = facts
            service.measuredOn = owner
            planner.findings += Self.descriptions(of: facts).map { .ok("\(service.name): \($0)", about: "storage") }
            for mount in facts.partlySearched ?? [] {
                let summary =
                    "\(service.name): \(mount) has too many directories to search them all, "
                    + "so the checks may miss a database that is not running, or the owner of a private directory"
                let remedy = "compare their versions and uids with the new systems yourself"
                planner.findings.append(.warn(summary, remedy: remedy, about: "storage"))
            }
            // The handover would stop at these, when a node is already erased.
            for gap in service.gaps(in: facts) {
                let isWaived = request.accepted.covers(gap)
                planner.findings.append(Finding(isWaived ? .warning : .critical, about: "storage", gap.sentence))
            }
            for database in facts.databases where database.kind == .mysql {
                let summary = "not checked: whether the new MySQL can read \(database.directory.path)"
                planner.note("storage", summary, remedy: "if it cannot, add the hook convert-data")
            }
        } catch {
            planner.fail("storage", "\(service.name) cannot be measured (\(error.sentence))", remedy: "fix that")
        }
        return service
    }

    private static func descriptions(of facts: ServiceFacts) -> [String] {
        func owner(_ directory: ServiceFacts.Directory) -> String { "\(directory.user) (uid \(directory.uid))" }
        let volumes = facts.volumes.map { found in
            let tags = found.tags.isEmpty ? "no tag" : "the tag \(Phrase.list(found.tags))"
            return "\(found.volume.path) has \(tags), and its group the UUID \(found.uuid)"
        }
        let fileSystems = facts.fileSystems.map { found in
            let identity = [found.label.map { "LABEL=\($0)" }, found.uuid.map { "UUID=\($0)" }].compactMap(\.self)
            return "\(found.mount) is \(Phrase.commaList([found.device] + identity))"
        }
        let databases = facts.databases.map { found in
            let version = found.version.map { " \($0)" } ?? ""
            return
                "\(found.directory.path) has data of \(found.kind.name)\(version), owned by \(owner(found.directory))"
        }
        let others = facts.privateDirectories.filter { directory in
            !facts.databases.contains { $0.directory.uid == directory.uid }
        }
        let owners = others.isEmpty ? [] : ["has private directories of \(Phrase.shortList(others.map(owner)))"]
        return volumes + fileSystems + databases + owners
    }

    /// cluster.conf can name one file system by a label in one service, and by its device in another.
    private func refuseHiddenSharing() {
        let managed = Set(cman.services.flatMap { $0.storage?.volumes ?? [] }.map(\.group))
        var users: [String: (handover: Int, service: String)] = [:]
        for (index, handover) in cman.handovers.enumerated() {
            for service in handover.services {
                let fileSystems = service.facts?.fileSystems ?? []
                let groups = (service.storage?.volumes ?? []).map(\.group) + fileSystems.compactMap(\.volumeGroup)
                let keys =
                    fileSystems.compactMap { $0.uuid.map { "the file system \($0)" } }
                    + groups.filter(managed.contains).map { "the volume group \($0)" }
                for key in Set(keys).sorted() {
                    guard let other = users.updateValue((index, service.name), forKey: key), other.handover != index
                    else { continue }
                    let summary = "\(other.service) and \(service.name) share \(key), but would move separately"
                    planner.fail("storage", summary, remedy: "let one of them `depend` on the other")
                }
            }
        }
    }

    private func tenant(_ service: LegacyService) -> PortAttribution.Tenant? {
        guard let owner = owner(of: service.name) else { return nil }
        var tenant = PortAttribution.Tenant(service.name, on: [owner])
        let instances = service.resources.map { "\($0.use.name):\($0.name ?? "")" }
        tenant.aliases = Set(instances + [service.name, String(service.name.drop { $0 != ":" }.dropFirst())])
        tenant.mounts = Set(cman.services.first { $0.name == service.name }?.storage?.mounts ?? [])
        tenant.since = first.report.services?[service.name]?.since
        if service.servesNFS { tenant.ports = [ServiceAddress.Port.nfs, ServiceAddress.Port.rpcbind] }
        return tenant
    }

    private func limits(of service: CmanPlan.Service) -> String? {
        let limits = service.resources.compactMap { name in
            (plan.startLimit ?? service.startLimits[name]).map { (name: name, seconds: $0) }
        }
        guard let shortest = limits.map(\.seconds).min() else { return nil }
        let slow = limits.filter { $0.seconds > shortest }
        let exception = slow.first.map { ", or \(elapsedTime($0.seconds)) for \(Phrase.shortList(slow.map(\.name)))" }
        let handover = cman.handovers.first { $0.services.contains { $0.name == service.name } }
        let isBarred = plan.answers.oldProgramsMayOpenData != true && handover?.usersOfData.isEmpty == false
        let result = isBarred ? "stays down, and waits for your decision," : "returns to rgmanager"
        return "\(result) if the start of a resource takes more than \(elapsedTime(shortest))\(exception ?? "")"
    }

    private func conversion(of service: CmanPlan.Service) -> String? {
        guard let database = service.facts?.databases.first else { return nil }
        guard planner.site.hooks.contains(.convertData) else {
            guard database.kind == .postgresql, let version = database.version else { return nil }
            return "needs PostgreSQL \(version) on the new systems, or else the hook convert-data, "
                + "after which a rollback would lose the later writes"
        }
        return "stays down while the hook convert-data runs. Once it has started with the converted data, it no longer "
            + "returns to rgmanager automatically, and a rollback loses later writes unless you convert them back"
    }
}
