/// GFS2 with `lock_nolock` is safe on one node at a time, but the conversion mounts every GFS2 on all nodes.
package enum UnlockedGFS2 {
    package static let sharedProtocol = "lock_dlm"
    package static let problem = "does not use \(sharedProtocol), so mounting it on all nodes would destroy it"
    package static let remedy =
        "give it \(sharedProtocol), a lock table and a journal for each node, "
        + "or move its data to an <fs> with ext4 or XFS"

    /// For a file system whose superblock nobody has read. The option overrides the superblock, so the kernel either
    /// mounts it with locks, or refuses it for lack of a lock table (init_names in fs/gfs2/ops_fstype.c).
    static func requiringLocks(_ options: String?) -> String {
        let locks = "lockproto=\(sharedProtocol)"
        let given = (options ?? "").split(separator: ",").map(String.init)
        return (given.contains(locks) ? given : given + [locks]).joined(separator: ",")
    }

    /// The mount option that turns the DLM off, if any.
    package static func option(among options: String) -> String? {
        options.split { $0 == "," || $0.isWhitespace }.map(String.init).first {
            $0 == "lock_nolock" || $0.hasPrefix("lockproto=") && $0 != "lockproto=\(sharedProtocol)"
        }
    }
}
