import CmanConversion

/// What `plan` asks an old node about the users of cman's locks and votes.
package struct StorageSurvey {
    /// That of a mounted GFS2.
    struct Superblock {
        var directory: String
        var device: String
        var uuid: String?
        var table: String?
    }

    private static let daemons: [NodeLocking.Script] = [.cmirrord, .clvmd]
    /// The names under which LVM can list a device of DRBD.
    private static let replicaDevices = ["/dev/drbd", "/dev/block/147:"]

    /// `init` takes their answers.
    package static var queries: [ShellCommand] {
        func lvm(_ tool: String, _ field: String) -> ShellCommand {
            ShellCommand(.inventory, ["list_clustered", tool, "vg_name,\(field)"], text: "\(tool) -o vg_name,\(field)")
        }
        let fixed: [ShellCommand] = [
            ShellCommand(.inventory, ["list_fstab"], text: "read /etc/fstab"), .mounts,
            lvm("vgs", "vg_attr"), lvm("lvs", "segtype"), lvm("pvs", "pv_name"),
            ShellCommand(.inventory, ["list_primaries"], text: "drbdadm role"),
            ShellCommand(.inventory, ["list_lock_protocols"], text: "read /sys/fs/gfs2"),
            ShellCommand(.inventory, ["list_gfs2"], text: "tunegfs2 -l"),
            ShellCommand(.inventory, ["list_automount_maps"], text: "grep fstype /etc/auto.*"),
            .runs("qdiskd"), .startsAtBoot("qdiskd"),
        ]
        return fixed + daemons.map { ShellCommand.runs($0.rawValue) }
            + NodeLocking.Script.allCases.map { ShellCommand.startsAtBoot($0.rawValue) }
    }

    /// The entries of /etc/fstab that are mounted, or would be at boot.
    package var configured: [HostStorage.Mount]
    package var mounted: [HostStorage.Mount]
    package var clusteredGroups: Set<String>
    /// Those with a volume that needs cmirrord.
    package var mirroredGroups: Set<String>
    /// Those on DRBD. LVM can read them only on a primary.
    package var replicatedGroups: Set<String>
    /// The resources of DRBD whose primary the node is.
    package var primaries: Set<String>
    /// By the kernel's name of each mounted GFS2.
    var usesDLM: [String: Bool] = [:]
    var superblocks: [Superblock] = []
    /// The entries of /etc/fstab without GFS, and the mounts of OCFS2.
    var otherMounts: [HostStorage.Mount] = []
    var automounts: [String] = []
    package var locking = NodeLocking()
    package var quorumDisk: QuorumDaemon?

    package init(answers: [ShellAnswer]) throws(UnknownAnswer) {
        for answer in answers { _ = try answer.holds() }
        var rest = answers[...]
        func holds() -> Bool { rest.removeFirst().verdict == .yes }
        func pairs() -> [[String]] { CmanOutput.rows(rest.removeFirst().body.output).filter { $0.count == 2 } }
        func names(in rows: [[String]], where test: (String) -> Bool) -> Set<String> {
            Set(rows.filter { test($0[1]) }.map { $0[0] })
        }
        let table = HostStorage.entries(in: rest.removeFirst().body.output)
        let inKernel = HostStorage.entries(in: rest.removeFirst().body.output)
        let entries = table.filter(\.isGFS)
        mounted = inKernel.filter(\.isGFS)
        let directories = Set(mounted.map(\.directory))
        configured = entries.filter { $0.isAutomatic || directories.contains($0.directory) }
        let groups = pairs().filter { $0[1].count == "wz--nc".count && $0[1].contains("-") }
        let volumes = pairs()
        let disks = pairs().filter { $0[1].hasPrefix("/") }
        guard Set(groups.map { $0[0] }) == Set(disks.map { $0[0] }) else {
            throw UnknownAnswer(cause: "`vgs` and `pvs` list different volume groups")
        }
        clusteredGroups = names(in: groups) { $0.hasSuffix("c") }
        guard
            groups.allSatisfy({ !$0[1].hasSuffix("c") })
                || volumes.contains(where: { volume in groups.contains { $0[0] == volume[0] } })
        else {
            throw UnknownAnswer(cause: "`lvs` lists no volume, although there is a clustered group")
        }
        mirroredGroups = names(in: volumes) { $0 == "mirror" }.intersection(clusteredGroups)
        replicatedGroups = names(in: disks) { Self.replicaDevices.contains(where: $0.hasPrefix) }.intersection(
            clusteredGroups
        )
        primaries = Set(CmanOutput.rows(rest.removeFirst().body.output).joined())
        for row in CmanOutput.rows(rest.removeFirst().body.output) where !row.isEmpty {
            usesDLM[row.dropFirst().joined(separator: " ")] = row[0] == UnlockedGFS2.sharedProtocol
        }
        superblocks = CmanOutput.rows(rest.removeFirst().body.output).filter { $0.count == 4 }.map { row in
            let known = row.map { $0 == "-" ? nil : $0 }
            return Superblock(
                directory: row[0].replacing("\\040", with: " "),
                device: row[1],
                uuid: known[2],
                table: known[3]
            )
        }
        automounts = Set(CmanOutput.rows(rest.removeFirst().body.output).joined()).sorted()
        for var mount in table.filter({ !$0.isGFS }) + inKernel.filter({ $0.type == "ocfs2" }) {
            mount.isSeenAsGFS2 = directories.contains(mount.directory)
            otherMounts.append(mount)
        }
        let runsQuorumDisk = holds()
        let daemon = QuorumDaemon(isEnabledAtBoot: holds())
        quorumDisk = runsQuorumDisk ? daemon : nil
        locking.mounts = entries.map(\.directory).filter(directories.contains)
        locking.daemons = Self.daemons.filter { _ in holds() }
        locking.enabledAtBoot = NodeLocking.Script.allCases.filter { _ in holds() }
    }
}

/// The qdiskd of a node.
package struct QuorumDaemon: Codable, Sendable {
    package var isEnabledAtBoot: Bool

    package init(isEnabledAtBoot: Bool) { self.isEnabledAtBoot = isEnabledAtBoot }

    static let stop = [
        ShellCommand(.cmanChanges, ["disable_qdiskd"], text: "disable and stop /etc/init.d/qdiskd, if that exists"),
        ShellCommand(.cmanChanges, ["stop_qdiskd"], text: "kill $(pidof qdiskd)"),
    ]

    var start: [ShellCommand] {
        let start = ShellCommand(
            .cmanChanges,
            ["start_qdiskd"],
            text: "/etc/init.d/qdiskd start # or else cman's script"
        )
        return isEnabledAtBoot ? [start, .settingBoot(of: "qdiskd", to: true)] : [start]
    }
}
