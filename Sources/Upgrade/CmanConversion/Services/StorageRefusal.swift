/// A layout that cannot move as it is.
package struct StorageRefusal: Hashable {
    package var summary: String
    package var remedy: String

    package init(_ summary: String, remedy: String) {
        self.summary = summary
        self.remedy = remedy
    }

    static func ocfs2(at directory: String) -> StorageRefusal {
        StorageRefusal(
            "\(directory) is OCFS2, whose locks the two sides may not share",
            remedy: "unmount it, and remove it from cluster.conf and /etc/fstab until after the upgrade"
        )
    }

    package static func bindMount(of source: String, at directory: String) -> StorageRefusal {
        StorageRefusal(
            "\(directory) is a bind mount of \(source), which would not move to Pacemaker with that file system",
            remedy: "unmount it, remove its entry, and put a symbolic link in its place"
        )
    }
}

extension HostStorage {
    /// `mounts` are entries of /etc/fstab or /proc/mounts, and `moving` the mount points that change sides.
    package static func refusals(of mounts: [Mount], beside moving: Set<String>) -> [StorageRefusal] {
        let all = mounts.compactMap { mount -> StorageRefusal? in
            func holder(of path: String) -> String? { moving.filter { "\(normal(path))/".hasPrefix("\($0)/") }.max() }
            if mount.type == "ocfs2" { return .ocfs2(at: mount.directory) }
            if mount.isBind, holder(of: mount.device) != nil {
                return .bindMount(of: normal(mount.device), at: mount.directory)
            }
            let isImage = mount.options.contains("loop")
            let outer = holder(of: mount.directory) ?? (isImage ? holder(of: mount.device) : nil)
            if mount.isAutomatic, let outer, outer != mount.directory {
                return StorageRefusal(
                    "the mount of \(mount.directory) in /etc/fstab needs \(outer), which then cannot be unmounted",
                    remedy: "unmount it, and remove it from /etc/fstab until after the upgrade"
                )
            }
            let mayBeShared = mount.isSeenAsGFS2 || mount.type.split(separator: ",").contains("gfs2")
            guard mayBeShared || mount.isAutomatic && outer != nil else { return nil }
            return StorageRefusal(
                "/etc/fstab mounts \(mount.directory) with the type \(mount.type), which the handover does not disable",
                remedy: "for GFS2, give that line the type gfs2; remove the line of any other file system of a service"
            )
        }
        var seen: Set<StorageRefusal> = []
        return all.filter { seen.insert($0).inserted }
    }
}
