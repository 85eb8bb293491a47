import CmanConversion
import Reporting

/// Judges whether the GFS2 file systems of the old nodes can move without a risk to their data.
package struct SharedFileSystems {
    package struct Refusal {
        package var summary: String
        package var remedy: String
    }

    /// By node.
    private let surveys: [String: StorageSurvey]
    /// By mount point, every name that cluster.conf, /etc/fstab or a kernel has for its device.
    private var devices: [String: Set<String>] = [:]

    /// `configured` are the mounts of cluster.conf.
    package init(surveys: [String: StorageSurvey], configured: [(directory: String, device: String)]) {
        self.surveys = surveys
        let found = surveys.values.flatMap { $0.configured + $0.mounted }.filter { $0.type == "gfs2" }
        for (directory, device) in configured + found.map({ ($0.directory, $0.device) }) {
            devices[directory, default: []].insert(device)
        }
    }

    package var refusals: [Refusal] { unprotected + unlocked + unmounted }

    /// Only the mark of clvmd or lvmlockd on a volume group keeps the other side from mounting.
    private var unprotected: [Refusal] {
        let groups = Set(surveys.values.flatMap(\.clusteredGroups))
        return devices.sorted { $0.key < $1.key }.compactMap { directory, names in
            let telling = names.filter { !LogicalVolume.mayHide(behind: $0) && !$0.hasPrefix("/dev/dm-") }
            guard !telling.isEmpty else {
                return Refusal(
                    summary: "not checked: whether GFS2 at \(directory) is in a clustered volume group",
                    remedy: "name its device as /dev/GROUP/VOLUME instead of \(Phrase.list(names.sorted()))"
                )
            }
            let outside = telling.filter { LogicalVolume(device: $0).map { groups.contains($0.group) } != true }
            return outside.min().map { device in
                Refusal(
                    summary: "GFS2 at \(directory) is on \(device), outside a clustered volume group, "
                        + "so both sides could mount it at once",
                    remedy: "move its data to a volume of clvmd, or shut the cluster down for the upgrade"
                )
            }
        }
    }

    /// The superblock can turn the locks off, which no configuration file shows.
    private var unlocked: [Refusal] {
        surveys.sorted { $0.key < $1.key }.flatMap { node, survey in
            if survey.usesDLM.isEmpty, survey.mounted.contains(where: { $0.type == "gfs2" }) {
                let summary = "not checked: whether GFS2 on \(node) uses the DLM, because /sys/fs/gfs2 is empty"
                return [Refusal(summary: summary, remedy: "mount sysfs there")]
            }
            return survey.usesDLM.filter { !$0.value }.keys.sorted().map { name in
                Refusal(summary: "GFS2 \(name) on \(node) \(UnlockedGFS2.problem)", remedy: UnlockedGFS2.remedy)
            }
        }
    }

    private var unmounted: [Refusal] {
        Set(devices.keys).subtracting(surveys.values.flatMap(\.mounted).map(\.directory)).sorted().map { directory in
            Refusal(
                summary: "not checked: whether GFS2 at \(directory) uses the DLM, because no node has mounted it",
                remedy: "mount it on one node, or remove it from cluster.conf and /etc/fstab"
            )
        }
    }
}
