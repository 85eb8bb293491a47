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
    /// How many queries come first that must succeed. The others answer with their status.
    private static let listings = 9
    /// The names under which LVM can list a device of DRBD.
    private static let replicaDevices = ["/dev/drbd", "/dev/block/147:"]
    /// `drbdadm role` also fails for a resource that is down, so the kernel must confirm that no primary was missed.
    private static let roles = """
        [ -e /proc/drbd ] || exit 0
        all=$(drbdadm sh-resources) || exit
        roles=$(for r in $all; do echo $r $(drbdadm role $r | head -n 1); done)
        echo "$roles"
        case $roles in *' Primary'*) ;; *) ! grep -q :Primary/ /proc/drbd ;; esac
        """
    /// A line for each mounted GFS2: its lock protocol, and its name.
    private static let lockProtocols = """
        for d in /sys/fs/gfs2/*; do
            [ ! -d "$d" ] || echo "$(cat "$d/lock_module/proto_name" || echo unknown) ${d##*/}"
        done
        """

    /// The maps of autofs that name a cluster file system.
    private static let automountMaps = """
        for map in /etc/auto.* /etc/autofs/* $(sed 's/#.*//; s/file://' /etc/auto.master); do
            [ ! -f "$map" ] || grep -lE '^[^#]*fstype=(gfs|ocfs2)' "$map" || [ $? = 1 ] || exit
        done
        """

    /// `init` takes their answers.
    package static var queries: [ShellCommand] {
        let storage = [
            "[ ! -e \(StorageChange.fstab) ] || cat \(StorageChange.fstab)", "cat /proc/mounts",
            "! pidof clvmd >/dev/null || vgs --noheadings -o vg_name,vg_attr",
            "! pidof clvmd >/dev/null || lvs --noheadings -o vg_name,segtype",
            "! pidof clvmd >/dev/null || pvs --noheadings -o vg_name,pv_name",
        ]
        var tests = ["pidof qdiskd", "[ -x /etc/init.d/qdiskd ] && chkconfig qdiskd"]
        tests += daemons.map { "pidof \($0.rawValue)" }
        tests += NodeLocking.Script.allCases.map { "[ -x \($0.path) ] && chkconfig \($0.rawValue)" }
        let scripts = [
            ShellCommand(roles, text: "drbdadm role"),
            ShellCommand(lockProtocols, text: "cat /sys/fs/gfs2/*/lock_module/proto_name"),
            ShellCommand(EmbeddedFiles.list_gfs2_sh, text: "tunegfs2 -l"),
            ShellCommand(automountMaps, text: "grep fstype /etc/auto.*"),
        ]
        return storage.map { ShellCommand($0) } + scripts + tests.map { ShellCommand($0) }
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
    /// The queries that have failed.
    package var failures: [String]

    package init(answers: [ShellAnswer]) {
        var rest = answers[...]
        func succeeds() -> Bool { rest.removeFirst().status == 0 }
        func names(where test: (String) -> Bool) -> Set<String> {
            Set(CmanOutput.rows(rest.removeFirst().output).filter { $0.count == 2 && test($0[1]) }.map { $0[0] })
        }
        failures = zip(Self.queries, answers.prefix(Self.listings)).filter { $1.status != 0 }.map(\.0.text)
        let table = HostStorage.entries(in: rest.removeFirst().output)
        let inKernel = HostStorage.entries(in: rest.removeFirst().output)
        let entries = table.filter(\.isGFS)
        mounted = inKernel.filter(\.isGFS)
        let directories = Set(mounted.map(\.directory))
        configured = entries.filter { $0.isAutomatic || directories.contains($0.directory) }
        clusteredGroups = names { $0.hasSuffix("c") }
        mirroredGroups = names { $0 == "mirror" }.intersection(clusteredGroups)
        replicatedGroups = names { Self.replicaDevices.contains(where: $0.hasPrefix) }.intersection(clusteredGroups)
        primaries = names { $0.hasPrefix("Primary") }
        for row in CmanOutput.rows(rest.removeFirst().output) where !row.isEmpty {
            usesDLM[row.dropFirst().joined(separator: " ")] = row[0] == UnlockedGFS2.sharedProtocol
        }
        superblocks = CmanOutput.rows(rest.removeFirst().output).filter { $0.count == 4 }.map { row in
            let known = row.map { $0 == "-" ? nil : $0 }
            return Superblock(
                directory: row[0].replacing("\\040", with: " "),
                device: row[1],
                uuid: known[2],
                table: known[3]
            )
        }
        automounts = Set(CmanOutput.rows(rest.removeFirst().output).joined()).sorted()
        for var mount in table.filter({ !$0.isGFS }) + inKernel.filter({ $0.type == "ocfs2" }) {
            mount.isSeenAsGFS2 = directories.contains(mount.directory)
            otherMounts.append(mount)
        }
        let runsQuorumDisk = succeeds()
        let daemon = QuorumDaemon(isEnabledAtBoot: succeeds())
        quorumDisk = runsQuorumDisk ? daemon : nil
        locking.mounts = entries.map(\.directory).filter(directories.contains)
        locking.daemons = Self.daemons.filter { _ in succeeds() }
        locking.enabledAtBoot = NodeLocking.Script.allCases.filter { _ in succeeds() }
    }
}

/// The qdiskd of a node. Before RHEL 6 it has an init script of its own, and since then cman's starts it.
package struct QuorumDaemon: Codable, Sendable {
    private static let script = "/etc/init.d/qdiskd"
    /// For how many seconds it may take to log out of the disk.
    private static let stopAttempts = 60

    package var isEnabledAtBoot: Bool

    package init(isEnabledAtBoot: Bool) { self.isEnabledAtBoot = isEnabledAtBoot }

    /// After SIGTERM it marks its slot as free, so that no other node evicts this one.
    static let stop = [
        "[ ! -x \(script) ] || { chkconfig qdiskd off && { \(script) stop; true; }; }",
        "n=0; while p=$(pidof qdiskd); do kill $p; n=$((n+1)); [ $n -lt \(stopAttempts) ] || exit 1; sleep 1; done",
    ]

    var start: [String] {
        ["pidof qdiskd || if [ -x \(Self.script) ]; then \(Self.script) start; else \(InitScript.cman.path) start; fi"]
            + (isEnabledAtBoot ? ["chkconfig qdiskd on"] : [])
    }
}
