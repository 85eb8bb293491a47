/// A logical volume, or a whole volume group.
package struct LogicalVolume: Hashable {
    /// Directories of /dev that are not volume groups.
    private static let deviceDirectories: Set<Substring> = ["mapper", "mpath", "cciss", "md", "etherd", "drbd"]

    package var group: String
    package var name: String?

    var wholeGroup: LogicalVolume { LogicalVolume(group: group) }

    /// Whether `device` is a label, a UUID or a link, which may stand for any volume.
    package static func mayHide(behind device: String) -> Bool {
        !device.hasPrefix("/") || device.hasPrefix("/dev/disk/")
    }
}

extension LogicalVolume {
    /// Nil unless the name of `device` is that of a volume.
    package init?(device: String) {
        let path = device.split(separator: "/")
        guard path.count == 3, path[0] == "dev" else { return nil }
        if !Self.deviceDirectories.contains(path[1]) {
            self.init(group: String(path[1]), name: String(path[2]))
            return
        }
        // LVM joins the names of group and volume with a hyphen, and doubles the hyphens within them.
        let parts = path[2].replacing("--", with: "/").split(separator: "-").map {
            String($0.replacing("/", with: "-"))
        }
        guard path[1] == "mapper", parts.count == 2 else { return nil }
        let isPartition = parts[1].hasPrefix("part") && Int(parts[1].dropFirst("part".count)) != nil
        guard !isPartition else { return nil }
        self.init(group: parts[0], name: parts[1])
    }
}
