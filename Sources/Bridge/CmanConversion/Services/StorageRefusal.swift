/// A layout that cannot move as it is.
package struct StorageRefusal: Hashable {
    package var summary: String
    package var remedy: String

    package init(_ summary: String, remedy: String) {
        self.summary = summary
        self.remedy = remedy
    }

    package static func bindMount(of source: String, at directory: String) -> StorageRefusal {
        StorageRefusal(
            "\(directory) is a bind mount of \(source), which would not move to Pacemaker with that file system",
            remedy: "unmount it, remove it from /etc/fstab, and put a symbolic link in its place"
        )
    }
}

extension HostStorage {
    /// `mounts` are entries of /etc/fstab or /proc/mounts, and `moving` the mount points that change sides.
    package static func refusals(of mounts: [Mount], beside moving: Set<String>) -> [StorageRefusal] {
        let all = mounts.compactMap { mount -> StorageRefusal? in
            if mount.type == "ocfs2" {
                let summary = "\(mount.directory) is OCFS2, whose locks the two sides may not share"
                return StorageRefusal(
                    summary,
                    remedy: "unmount it and remove it from /etc/fstab until after the upgrade"
                )
            }
            if mount.isBind {
                let source = normal(mount.device)
                let isMoving = moving.contains { "\(source)/".hasPrefix("\($0)/") }
                return isMoving ? .bindMount(of: source, at: mount.directory) : nil
            }
            guard mount.isAutomatic && moving.contains(mount.directory) || mount.isSeenAsGFS2 else { return nil }
            return StorageRefusal(
                "/etc/fstab mounts \(mount.directory) with the type \(mount.type), which the handover does not disable",
                remedy: "for GFS2, give that line the type gfs2; remove the line of any other file system of a service"
            )
        }
        var seen: Set<StorageRefusal> = []
        return all.filter { seen.insert($0).inserted }
    }
}
