import Configuration

/// Explains why a resource is not converted.
package enum UnsupportedResource {
    /// gfs2-utils 3.6 no longer has gfs2_convert, and RHEL 4 has no GFS2.
    package static let gfsProcedure =
        "back it up, unmount it everywhere, run gfs_fsck and gfs2_convert on a node with RHEL 5 or 6, then "
        + "`fsck.gfs2 -y`, and mount it as gfs2; or copy its files to another file system. "
        + "Do that before the last old system is gone"

    /// Returns whether it has refused `resource`.
    static func refuses(_ resource: RgmanagerResource, log: ConversionLog) -> Bool {
        let line = resource.use.line
        let type = resource.use.name
        let fileSystem = resource.storageRole == .mount ? resource["fstype"] ?? "gfs2" : "gfs2"
        if type == "pvevm" {
            log.refuse(line, "<pvevm> belongs to Proxmox VE", remedy: "follow the upgrade guide of Proxmox VE")
        } else if fileSystem == "gfs" {
            log.refuse(line, "<\(type)> has fstype=\"gfs\", which no current kernel can mount", remedy: gfsProcedure)
        } else if resource["fstype"] == "ocfs2" {
            let refusal = StorageRefusal.ocfs2(at: resource["mountpoint"] ?? "<\(type)>")
            log.refuse(line, refusal.summary, remedy: refusal.remedy)
        } else if fileSystem != "gfs2", ["auto", "gfs2"].contains(fileSystem.lowercased()) {
            log.refuse(line, "<\(type)> has fstype=\"\(fileSystem)\"", remedy: "if it is GFS2, write fstype=\"gfs2\"")
        } else if fileSystem != "gfs2" {
            let remedy =
                "make it an <fs> if only one node mounts it; otherwise remove it, and add a clone to the result"
            log.refuse(line, "<\(type)> has another file system than GFS2", remedy: remedy)
        } else {
            return false
        }
        return true
    }
}
