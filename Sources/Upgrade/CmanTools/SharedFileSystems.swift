import CmanConversion
import Configuration

/// Judges whether the file systems of the old nodes can move without a risk to their data.
package struct SharedFileSystems {
    private let cluster: String
    private let surveys: [(node: String, survey: StorageSurvey)]
    /// Those of cluster.conf.
    private let resources: [LegacyService.Resource]

    /// `surveys` are by node.
    package init(of cluster: String, surveys: [String: StorageSurvey], resources: [LegacyService.Resource]) {
        self.cluster = cluster
        self.surveys = surveys.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
        self.resources = resources
    }

    /// The mount points of GFS2 in cluster.conf.
    package var configuredMounts: [String] { directories { $0.storageRole == .mount } }

    package var refusals: [StorageRefusal] {
        let ofNodes = surveys.flatMap { node, survey in
            let unlocked = unlocked(in: survey)
            let all = unmanaged(in: survey) + (unlocked.isEmpty ? unchangeable(in: survey) : unlocked)
            return all.map { StorageRefusal("\(node): \($0.summary)", remedy: $0.remedy) }
        }
        return ofNodes + unmounted
    }

    /// One for each mounted GFS2.
    package func lockTables(in newCluster: String) -> [LockTable] {
        var seen: Set<String> = []
        return surveys.flatMap(\.survey.superblocks).compactMap { found in
            guard let name = found.table, seen.insert(name).inserted else { return nil }
            var table = LockTable(name, in: newCluster, on: found.device)
            table.uuid = found.uuid
            if let volume = LogicalVolume(device: found.device), isClustered(volume.group) {
                table.volume = .init(group: volume.group, name: volume.name)
            }
            return table
        }
    }

    /// What is mounted in a way that Pacemaker would not take over.
    private func unmanaged(in survey: StorageSurvey) -> [StorageRefusal] {
        let known = Set(survey.configured.map(\.directory) + configuredMounts)
        let moving = known.union(directories { $0.type == .fs })
        var refusals = HostStorage.refusals(of: survey.otherMounts, beside: moving)
        refusals += survey.automounts.map { map in
            let remedy = "remove that entry, and mount GFS2 from /etc/fstab or a <clusterfs> instead"
            return StorageRefusal(
                "autofs mounts a cluster file system from \(map), outside any manager",
                remedy: remedy
            )
        }
        let explained = known.union(survey.otherMounts.map(\.directory))
        for mount in survey.mounted {
            if mount.type != "gfs2" {
                refusals.append(
                    StorageRefusal("has GFS 1 at \(mount.directory)", remedy: UnsupportedResource.gfsProcedure)
                )
            } else if !explained.contains(mount.directory) {
                let first = survey.mounted.first { $0.device == mount.device && known.contains($0.directory) }
                let summary = "has GFS2 at \(mount.directory), which neither cluster.conf nor its /etc/fstab has"
                let unknown = StorageRefusal(summary, remedy: "unmount it, or add it to /etc/fstab under that path")
                refusals.append(first.map { .bindMount(of: $0.directory, at: mount.directory) } ?? unknown)
            }
        }
        return refusals
    }

    /// The superblock can turn the locks off, which no configuration file shows.
    private func unlocked(in survey: StorageSurvey) -> [StorageRefusal] {
        if survey.usesDLM.isEmpty, survey.mounted.contains(where: { $0.type == "gfs2" }) {
            let summary = "not checked: whether GFS2 uses the DLM, because /sys/fs/gfs2 is empty"
            return [StorageRefusal(summary, remedy: "mount sysfs there")]
        }
        return survey.usesDLM.filter { !$0.value }.keys.sorted().map { name in
            StorageRefusal("GFS2 \(name) \(UnlockedGFS2.problem)", remedy: UnlockedGFS2.remedy)
        }
    }

    /// Why a lock table could not keep the other side out.
    private func unchangeable(in survey: StorageSurvey) -> [StorageRefusal] {
        survey.mounted.filter { $0.type == "gfs2" }.compactMap { mount in
            let subject = "GFS2 at \(mount.directory)"
            let superblock = survey.superblocks.first { $0.directory == mount.directory }
            guard let superblock, let table = superblock.table else {
                let summary = "neither tunegfs2 nor gfs2_tool shows the lock table of \(subject)"
                return StorageRefusal(summary, remedy: "install gfs2-utils, which a rollback needs")
            }
            guard survey.usesDLM[table] != nil, table.hasPrefix("\(cluster):") else {
                let summary = "\(subject) is not mounted under the lock table \(table) of its disk"
                return StorageRefusal(summary, remedy: ClusterRenaming.remedyForOption)
            }
            guard let group = LogicalVolume(device: superblock.device)?.group, !isClustered(group),
                resources.contains(where: { $0.type == .lvm && $0["vg_name"] == group })
            else { return nil }
            let summary = "\(subject) is in the group \(group), which an <lvm> activates on only one node"
            return StorageRefusal(summary, remedy: "let clvmd manage the group, or move the data to an <fs>")
        }
    }

    private var unmounted: [StorageRefusal] {
        let wanted =
            surveys.flatMap(\.survey.configured).filter { $0.type == "gfs2" }.map(\.directory) + configuredMounts
        return Set(wanted).subtracting(surveys.flatMap(\.survey.mounted).map(\.directory)).sorted().map { directory in
            StorageRefusal(
                "not checked: whether GFS2 at \(directory) uses the DLM, because no node has mounted it",
                remedy: "mount it on one node, or remove it from cluster.conf and /etc/fstab"
            )
        }
    }

    private func isClustered(_ group: String) -> Bool { surveys.contains { $0.survey.clusteredGroups.contains(group) } }

    private func directories(where test: (LegacyService.Resource) -> Bool) -> [String] {
        resources.filter(test).compactMap { $0["mountpoint"].map(HostStorage.normal) }
    }
}
