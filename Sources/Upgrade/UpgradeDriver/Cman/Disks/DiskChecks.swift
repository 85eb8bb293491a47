import CmanTools
import Reporting

/// Whether a UUID, a lock table or a volume group leads to exactly one disk on each node that is to use it.
struct DiskChecks {
    let state: CmanState
    let index: Int
    /// By node.
    let reports: [String: DeviceReport]
    /// The names of the services that move without the rest of their handover.
    var selection: [String]?

    var services: [CmanPlan.Service] { state.services(of: [index]).filter { selection?.contains($0.name) != false } }
    var fileSystems: [ServiceFacts.FileSystem] { services.flatMap(state.fileSystems).filter { !$0.isShare } }
    var tables: [LockTable] { selection == nil ? state.storage(of: index).lockTables : [] }

    /// Nothing shows which of two such disks the other side has used, so this has no waiver.
    var copies: [DriverFinding] {
        reports.sorted { $0.key < $1.key }.flatMap { node, report in
            disks(in: report).filter { $0.paths.count > 1 }.map { disk in
                let text =
                    "finds \(disk.subject) on \(Phrase.list(disk.paths)), and could use the wrong one: "
                    + "if they are paths to one disk, set multipath up, and otherwise unmap the copy or the snapshot"
                return DriverFinding(.resource, node: node, text).final.found(by: .oneDisk)
            }
        }
    }

    /// A node that sees only a copy has no twin to show it. Arrays that mirror each other rightly have two WWIDs.
    var otherDisks: [DriverFinding] {
        identifiers.compactMap { subject, byNode in
            let known = byNode.values.filter { !$0.isEmpty }
            guard known.contains(where: { one in known.contains { Self.differ(one, $0) } }) else { return nil }
            let common = known.dropFirst().reduce(known.first ?? []) { $0.intersection($1) }
            let seen = Dictionary(grouping: byNode.keys.sorted()) { byNode[$0]?.subtracting(common).min() ?? "" }.filter
            { $0.key != "" }
            let disks = seen.map { "\($0) on \(Phrase.list($1))" }.sorted()
            let text =
                "\(subject) is on different disks, whose WWIDs are \(Phrase.list(disks)): map the same one to all"
            let waiver = Waiver(.devicesKnown, saying: "copy \(seen.keys.sorted().joined(separator: " "))")
            return DriverFinding(.resource, text).final.offering(waiver, "; if the arrays mirror each write, pass")
        }
    }

    /// A node may lack an identifier of some length. Sharing a short one is no excuse, because old releases of udev
    /// cut a WWID down to the part that all disks of an array have in common.
    private static func differ(_ one: Set<String>, _ other: Set<String>) -> Bool {
        let lengths = Set(one.map(\.count)).intersection(other.map(\.count))
        return one.isDisjoint(with: other)
            || lengths.contains { length in !one.contains { $0.count == length && other.contains($0) } }
    }

    /// Without its content, a handover could only say "not compared" once the services have stopped.
    func unreadable(on nodes: [String]) -> [DriverFinding] {
        views.flatMap { subject, byNode in
            nodes.compactMap { node -> DriverFinding? in
                guard let disk = byNode[node], !disk.isReplica, reports[node]?.contents[disk.paths[0]] == nil
                else { return nil }
                let text = "cannot read \(subject) on \(disk.paths[0]) past its cache: check that disk"
                return DriverFinding(.resource, node: node, text).lasting(HandoverChecks.lag)
                    .offering(.devicesKnown, of: disk.paths[0], ", or compare the disks yourself and pass")
            }
        }
    }

    func haveSameWWID(_ byNode: [String: Disk], on first: String, and second: String) -> Bool {
        let wwids = [first, second].compactMap { node in byNode[node].flatMap { reports[node]?.wwids[$0.paths[0]] } }
        return first != second && wwids.count == 2 && !Self.differ(wwids[0], wwids[1])
    }

    /// The WWIDs that each node gives for each disk. A logical volume has none, and DRBD has a disk on each node.
    private var identifiers: [(subject: String, byNode: [String: Set<String>])] {
        views.filter { !$0.byNode.values.contains(where: \.isReplica) }.map { subject, byNode in
            var wwids: [String: Set<String>] = [:]
            for (node, disk) in byNode {
                guard let report = reports[node], !report.volumes.contains(where: { $0.mayHave(disk.paths[0]) })
                else { continue }
                wwids[node] = report.wwids[disk.paths[0]] ?? []
            }
            return (subject, wwids)
        }
    }

    /// Each disk as the nodes see it that find it on exactly one device.
    var views: [(subject: String, byNode: [String: Disk])] {
        var views: [String: [String: Disk]] = [:]
        for (node, report) in reports {
            for disk in disks(in: report) where disk.paths.count == 1 && !disk.isGroup {
                views[disk.subject, default: [:]][node] = disk
            }
        }
        return views.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    /// What `receivers` lack of the disks that the other nodes see. One of them can change a lock table for all.
    func gaps(on receivers: [String]) -> [DriverFinding] {
        let own = receivers.compactMap { node in reports[node].map { (node: node, disks: disks(in: $0)) } }
        let others = reports.filter { !receivers.contains($0.key) }.values.flatMap(disks).filter(\.isDirect)
        let absent = own.flatMap { node, disks in
            others.filter { $0.users.contains(node) && !disks.map(\.subject).contains($0.subject) }.map { disk in
                DriverFinding(.resource, node: node, "has no disk with \(disk.subject): connect it")
                    .lasting(HandoverChecks.lag).offering(.devicesKnown, ", or pass")
            }
        }
        let blind = tables.filter { $0.volume == nil && !$0.device.hasPrefix(Self.replica) }.filter { table in
            !own.contains { $0.disks.map(\.subject).contains(Self.subject(of: table)) }
        }
        let unreachable = own.prefix(1).flatMap { node, _ in
            blind.map { table in
                DriverFinding(
                    .resource,
                    node: node,
                    "has no disk with the lock table \(table.old): connect or activate it"
                )
                .lasting(HandoverChecks.lag).found(by: .lockTables)
            }
        }
        return absent.distinct.sorted { $0.sentence < $1.sentence } + unreachable + receivers.flatMap(hiddenFromLVM)
    }

    struct Disk {
        var subject: String
        var paths: [String]
        /// The nodes that need it.
        var users: [String] = []
        /// Whether a node sees it even while another one uses it, unlike a logical volume or a device of DRBD.
        var isDirect: Bool
        /// A volume group has the path of any of its disks.
        var isGroup = false
        /// Empty for the clustered storage.
        var services: [String] = []
        /// That of a physical volume.
        var group: String?

        var isReplica: Bool { paths.contains { $0.hasPrefix(DiskChecks.replica) } }
    }

    static let replica = "/dev/drbd"

    static func subject(of table: LockTable) -> String { "GFS2 \(LockTable.fileSystem(of: table.old))" }
    static func subject(of fileSystem: ServiceFacts.FileSystem) -> String { "the file system of \(fileSystem.mount)" }

    private func disks(in report: DeviceReport) -> [Disk] {
        /// The paths below a multipath device are no copies if they are only used through that device.
        func distinct(_ paths: [String], usedThrough isUsed: (String) -> Bool) -> [String] {
            paths.first { report.multipaths.contains($0) && isUsed($0) }.map { [$0] } ?? paths
        }
        var disks = tables.map { table in
            let paths = report.gfs2.filter { [table.old, table.new].contains($0.name) }.map(\.path)
            return Disk(
                subject: Self.subject(of: table),
                paths: distinct(paths) { $0 == table.device },
                isDirect: false
            )
        }
        for service in services {
            for fileSystem in state.fileSystems(of: service) {
                let paths = distinct(report.fileSystems.filter { $0.name == fileSystem.uuid }.map(\.path)) {
                    $0 == fileSystem.device
                }
                let isStacked = paths.contains { path in
                    path.hasPrefix(Self.replica) || report.volumes.contains { $0.mayHave(path) }
                }
                var disk = Disk(subject: Self.subject(of: fileSystem), paths: paths, isDirect: !isStacked)
                (disk.users, disk.services) = (service.nodes, [service.name])
                disks.append(disk)
            }
        }
        for (group, users) in state.volumeGroups(of: index) {
            let volumes = report.volumes.filter { $0.group == group }
            let services = services.filter { state.volumeGroups(of: $0).contains(group) }
            guard selection == nil || !services.isEmpty else { continue }
            let namesakes = Dictionary(grouping: volumes, by: \.groupID).values.map { $0[0].path }
            disks.append(Disk(subject: "a volume group \(group)", paths: namesakes, isDirect: false, isGroup: true))
            disks += Dictionary(grouping: volumes, by: \.id).map { id, copies in
                // LVM chooses the device itself, and any of them leads to the same disk.
                let paths = distinct(copies.map(\.path)) { _ in true }
                let isDirect = !paths.contains { $0.hasPrefix(Self.replica) }
                return Disk(
                    subject: "the physical volume \(id) of \(group)",
                    paths: paths,
                    users: users,
                    isDirect: isDirect,
                    services: services.map(\.name),
                    group: group
                )
            }
        }
        for position in disks.indices { disks[position].paths = Set(disks[position].paths).sorted() }
        return disks.filter { !$0.paths.isEmpty }.sorted { $0.subject < $1.subject }
    }

    /// Unlike `vgimportdevices`, this command writes nothing to the disk, and accepts a group of clvmd.
    private func hiddenFromLVM(on node: String) -> [DriverFinding] {
        let groups = state.volumeGroups(of: index).filter { $0.value.contains(node) }
        return (reports[node]?.volumes ?? []).filter { $0.isHidden && groups[$0.group] != nil }.map { volume in
            let command = Shell.line(["lvmdevices", "--adddev", volume.path])
            let text = "LVM's devices file lacks \(volume.path) of \(volume.group): run `\(command)`"
            return DriverFinding(.wrongSystem, node: node, text).final.offering(.devicesKnown, ", or pass")
        }
    }
}

extension CmanState {
    /// By name, the nodes that may need each group. Some names only look like those of groups, and no disk has them.
    func volumeGroups(of index: Int) -> [String: [String]] {
        let shared = storage(of: index)
        let clients = shared.clones.flatMap(\.nodes)
        var users = Dictionary(shared.volumeGroups.map { ($0, clients) }, uniquingKeysWith: +)
        for service in services(of: [index]) {
            for group in volumeGroups(of: service) { users[group, default: []] += service.nodes }
        }
        return users
    }

    func volumeGroups(of service: CmanPlan.Service) -> [String] {
        (service.storage?.volumes ?? []).map(\.group) + fileSystems(of: service).compactMap(\.volumeGroup)
    }
}
