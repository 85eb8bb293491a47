import CmanConversion
import CmanTools
import Configuration
import UpgradeDriver

/// The cluster's storage, which an archive neither mounts nor reads.
struct ExcludedStorage: Sendable {
    var mounts: [String] = []
    /// Paths, `UUID=` and `LABEL=`.
    var devices: [String] = []
    /// `GROUP` or `GROUP/NAME`.
    var volumes: [String] = []

    /// For local_disks.py. On a new system, a name such as /dev/sdb may be that of a local disk.
    func arguments(for system: NodeArchive.Subject.System) -> [String] {
        func isUnstable(_ device: String) -> Bool {
            ["sd", "vd", "hd", "xvd", "dm-"].contains { device.hasPrefix("/dev/\($0)") }
                && device.count(where: { $0 == "/" }) == 2
        }
        let known = devices.filter { system == .old || !isUnstable($0) }
        return Set(mounts.map { "mount=\($0)" } + known.map { "device=\($0)" } + volumes.map { "volume=\($0)" })
            .sorted()
    }
}

extension ExcludedStorage {
    /// The plans of the first releases have no measurements, so it begins with cluster.conf.
    init(of cman: CmanPlan, document: ClusterConfDocument) {
        self.init()
        for resource in document.services.flatMap(\.resources) {
            if let mount = resource["mountpoint"] {
                mounts.append(ServiceFacts.normal(mount))
                devices += [resource["device"]].compactMap(\.self)
            }
            if let group = resource["vg_name"] {
                volumes.append([group, resource["lv_name"] ?? ""].filter { !$0.isEmpty }.joined(separator: "/"))
            }
        }
        devices += cman.services.flatMap { $0.facts?.fileSystems ?? [] }.compactMap(\.uuid).map { "UUID=\($0)" }
        volumes += cman.handovers.flatMap { $0.storage?.volumeGroups ?? [] }
    }
}
