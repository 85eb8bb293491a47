import Reporting

/// The name `CLUSTER:NAME` in the superblock of a GFS2. Both generations refuse to mount that of another cluster
/// (group/gfs_controld/main.c:727 in RHEL 6, and `new_lockspace` in Linux's fs/dlm/lockspace.c).
package struct LockTable: Codable, Sendable, Equatable {
    package static let hasTool = ShellProbe(["has_program", "tunegfs2", "gfs2_tool"])

    package var old: String
    package var new: String
    /// The first releases of GFS2 wrote none.
    package var uuid: String?
    /// As an old node names it.
    package var device: String
    /// Nil outside a clustered volume group.
    package var volume: ServiceStorage.Volume?

    package init(_ old: String, in cluster: String, on device: String) {
        self.old = old
        new = "\(cluster):\(Self.fileSystem(of: old))"
        self.device = device
    }

    /// The part after the cluster's name.
    package static func fileSystem(of table: String) -> String { String(table.split(separator: ":").last ?? "") }

    /// For the side that takes the storage, since the other may be lost. A node without the disk has nothing to do.
    /// The volume group is an ordinary one by then.
    func change(isReturning: Bool) -> ShellCommand {
        let former = isReturning ? new : old
        let wanted = isReturning ? old : new
        let search = ShellCommand(python: EmbeddedFiles.devices_py, ["find", former, wanted, uuid ?? "-"])
        let locking = isReturning ? "global{locking_type=0} " : ""
        let activation = volume.map { [$0.path, "\(locking)activation{volume_list=[\"\($0.group)\"]}"] } ?? []
        return ShellCommand(
            .storageChanges,
            ["change_lock_table", search.script, wanted] + activation,
            text: Shell.line(["tunegfs2", "-o", "locktable=\(wanted)", device])
        )
    }
}
