import CmanTools
import Reporting

enum ClusterSide: Sendable {
    case old, new

    var other: ClusterSide { self == .old ? .new : .old }
}

/// Something of a handover's storage that a node's kernel has.
struct StorageUse: Hashable {
    enum Kind {
        case fileSystem, volume
        /// All nodes of one side may have these two at once.
        case gfs2, clusteredVolume
    }

    var kind: Kind
    /// The same on both sides.
    var subject: String
    var device: String?
    /// Nil for the clustered storage.
    var service: String?

    var isMount: Bool { kind == .fileSystem || kind == .gfs2 }

    var text: String { "has \(subject) \(isMount ? "mounted" : "active")" }

    var remedy: String {
        guard isMount else { return "end its users, and run `\(Shell.line(["dmsetup", "remove", device ?? ""]))`" }
        let search = device.map { " (`\(Shell.line(["fuser", "-m", $0]))`)" } ?? ""
        return "unmount \(device ?? "it") at every path, and end any container or process that holds it\(search)"
    }
}

extension CmanState {
    func nodes(of side: ClusterSide) -> [UpgradePlan.Node] { side == .old ? oldNodes : newNodes }

    /// As they were last measured.
    func fileSystems(of service: CmanPlan.Service) -> [ServiceFacts.FileSystem] {
        journal.fileSystems[service.name] ?? service.facts?.fileSystems ?? []
    }

    func unidentifiedMounts(of service: CmanPlan.Service) -> [String] {
        let known = fileSystems(of: service).filter { $0.isShare || $0.identity != nil }.map(\.mount)
        let shares = Set(service.subjects.values)
        return (service.storage?.mounts ?? []).filter { !known.contains($0) && !shares.contains("netfs \($0)") }
    }

    func hasStorage(_ handover: Int) -> Bool {
        cman.handovers[handover].storage != nil
            || services(of: [handover]).contains { $0.storage?.isEmpty == false }
    }

    var handoversWithStorage: [Int] { cman.handovers.indices.filter(hasStorage) }

    func deviceQuery(for handovers: [Int]) -> DeviceQuery {
        let services = services(of: handovers)
        var query = DeviceQuery()
        query.fileSystems = Set(services.flatMap(fileSystems).compactMap(\.identity)).sorted()
        query.includesGFS2 = handovers.contains { storage(of: $0).hasLocks }
        query.includesMappings =
            handovers.contains { !storage(of: $0).volumeGroups.isEmpty }
            || services.contains { $0.storage?.volumes.isEmpty == false }
        return query
    }

    /// It also reads the labels of LVM, the disks' identifiers, and the blocks by which two nodes' disks are compared.
    func diskQuery(for handovers: [Int]) -> DeviceQuery {
        var query = deviceQuery(for: handovers)
        query.volumeGroups = Set(handovers.flatMap { volumeGroups(of: $0).keys }).sorted()
        query.identifiesDisks = !query.isEmpty
        return query
    }

    func uses(of handover: Int, in report: DeviceReport) -> [StorageUse] {
        let shared = storage(of: handover)
        func active(_ volume: ServiceStorage.Volume, as kind: StorageUse.Kind, for service: String?) -> [StorageUse] {
            report.mappings.filter(volume.isMapped).map {
                StorageUse(kind: kind, subject: "the volume \($0)", device: $0, service: service)
            }
        }
        var uses = shared.hasLocks ? report.gfs2Uses : []
        for service in services(of: [handover]) {
            for fileSystem in fileSystems(of: service) {
                // An <fs> can have GFS2, which is listed above.
                let busy = report.fileSystems.filter { device in
                    device.isBusy && device.name == fileSystem.identity
                        && !report.gfs2.contains { $0.path == device.path }
                }
                let subject = DiskChecks.subject(of: fileSystem)
                uses += busy.map {
                    StorageUse(kind: .fileSystem, subject: subject, device: $0.path, service: service.name)
                }
            }
            let own = (service.storage?.volumes ?? []).filter { !shared.volumeGroups.contains($0.group) }
            uses += own.flatMap { active($0, as: .volume, for: service.name) }
        }
        return uses
            + shared.volumeGroups.flatMap { active(.init(group: $0, name: nil), as: .clusteredVolume, for: nil) }
    }
}

extension DeviceReport {
    /// Any GFS2 counts, because only one side may use the DLM.
    fileprivate var gfs2Uses: [StorageUse] {
        let busy = gfs2.filter(\.isBusy)
        return Set((busy.map(\.name) + mountedTables).map(LockTable.fileSystem)).sorted().map { name in
            let device = busy.first { LockTable.fileSystem(of: $0.name) == name }
            return StorageUse(kind: .gfs2, subject: "GFS2 \(name)", device: device?.path)
        }
    }
}
