/// The storage under cman's locks that the nodes set up at boot, and that cluster.conf therefore does not show.
package struct HostStorage: Sendable, Equatable {
    /// A line of /etc/fstab or /proc/mounts.
    package struct Mount: Sendable, Equatable {
        package var device: String
        package var directory: String
        package var type: String
        /// Without those that only tell `mount -a` what to do.
        package var options: [String]
        package var isAutomatic: Bool
        /// Nil for all.
        package var nodes: [String]?
        /// Whether the kernel has GFS2 there, whatever the type of this line.
        package var isSeenAsGFS2 = false

        var isBind: Bool { options.contains("bind") || options.contains("rbind") }
        package var isGFS: Bool { ["gfs", "gfs2"].contains(type) && !isBind }
    }

    /// A resource of DRBD that is primary on both of its nodes.
    package struct DualPrimary: Sendable, Equatable {
        package var resource: String
        /// Nil for all.
        package var nodes: [String]?

        package init(_ resource: String, nodes: [String]? = nil) {
            self.resource = resource
            self.nodes = nodes
        }
    }

    private static let bootOptions: Set<Substring> = ["defaults", "auto", "noauto", "_netdev", "nofail"]

    /// Those with GFS or GFS2.
    package var mounts: [Mount] = []
    /// The rest of /etc/fstab, unless `plan` has judged it already.
    package var otherMounts: [Mount] = []
    /// Those of GFS2, by lock table.
    package var uuids: [String: String] = [:]
    /// The volume groups that clvmd manages.
    package var clusteredGroups: Set<String> = []
    /// Nothing shows which volumes and mounts are on which of these, so all count as being on each.
    package var dualPrimaries: [DualPrimary] = []
    /// Whether those are all. Otherwise, any group with GFS2 on it counts too.
    package var isMeasured = false

    package init() {}

    /// An entry with `noauto` counts only if a node was seen to have mounted it.
    var activeMounts: [Mount] { mounts.filter { $0.isAutomatic || isMeasured } }

    /// Any service may then depend on it.
    package var isInUse: Bool { !activeMounts.isEmpty || !clusteredGroups.isEmpty || !dualPrimaries.isEmpty }

    package func isDualPrimary(_ resource: String?) -> Bool { dualPrimaries.contains { $0.resource == resource } }

    /// The entries with GFS or GFS2.
    package static func mounts(in table: String) -> [Mount] { entries(in: table).filter(\.isGFS) }

    /// `table` has the format of fstab(5).
    package static func entries(in table: String) -> [Mount] {
        table.trimmingPrefix("\u{FEFF}").split(whereSeparator: \.isNewline).compactMap { line in
            let fields = line.split(whereSeparator: \.isWhitespace).map { String($0.replacing("\\040", with: " ")) }
            guard fields.count > 2, !fields[0].hasPrefix("#") else { return nil }
            let options = fields.dropFirst(3).first?.split(separator: ",") ?? []
            return Mount(
                device: fields[0].filter { $0 != "\"" },
                directory: normal(fields[1]),
                type: fields[2],
                options: options.filter { !bootOptions.contains($0) }.map(String.init),
                isAutomatic: !options.contains("noauto")
            )
        }
    }

    /// Without doubled and final slashes.
    package static func normal(_ path: String) -> String { "/" + path.split(separator: "/").joined(separator: "/") }
}
