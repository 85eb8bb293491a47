import Reporting

/// What an old node does with cman's locks outside rgmanager, as `plan` found it.
package struct NodeLocking: Codable, Sendable, Equatable {
    /// In the order of their start.
    package enum Script: String, Codable, Sendable, CaseIterable {
        case drbd, cmirrord, clvmd, gfs2

        var path: String { "/etc/init.d/\(rawValue)" }
    }

    package var daemons: [Script] = []
    package var enabledAtBoot: [Script] = []
    /// The entries of /etc/fstab that were mounted.
    package var mounts: [String] = []

    package init() {}
}

/// A change to the storage that both sides can reach. Each can be repeated.
package enum StorageChange: Codable, Sendable {
    /// Ends an old node's use of GFS2 and clvmd, also after a reboot.
    case release(NodeLocking)
    case resume(NodeLocking)
    /// On an old node, because a current LVM cannot read a group that has clvmd's flag.
    case setClustered(Bool, groups: [String])
    /// On an upgraded node: whether lvmlockd manages the groups.
    case setShared(Bool, groups: [String])
    /// Leaving in good order keeps the primary from fencing the node.
    case disconnect(replicas: [String])
    case reconnect
    /// Unlike DRBD's init script, this promotes nothing.
    case connect(replicas: [String])
    case setPrimary(Bool, replicas: [String])

    static let fstab = "/etc/fstab"
    /// A line that mounts GFS2, as an extended regular expression.
    static let entry = "[[:space:]]*[^#[:space:]]+[[:space:]]+[^[:space:]]+[[:space:]]+gfs2([[:space:]]|$)"
    private static let disabled = "#ringbridge#"
    /// clvmd has stopped everywhere by then.
    private static let unlocked = "--config 'global{locking_type=0}'"

    var commands: [ShellCommand] {
        switch self {
        case .release(let node):
            // The boot comes first, so that a node that is reset half way mounts nothing.
            return [Self.editing("s/^\(Self.entry)/\(Self.disabled)&/", text: "disable GFS2 in \(Self.fstab)")]
                + node.enabledAtBoot.map { ShellCommand("chkconfig \($0.rawValue) off") }
                + [ShellCommand("umount -a -t gfs2")]
                + node.daemons.reversed().map { ShellCommand("! pidof \($0.rawValue) || \($0.path) stop") }
        case .resume(let node):
            return node.daemons.map { ShellCommand("\($0.path) start") }
                + [Self.editing("s/^\(Self.disabled)//", text: "enable GFS2 in \(Self.fstab)")]
                + node.mounts.map(Shell.word).map { ShellCommand("mountpoint -q \($0) || mount \($0)") }
                + node.enabledAtBoot.map { ShellCommand("chkconfig \($0.rawValue) on") }
        case .setClustered(let isClustered, let groups):
            return groups.map(Shell.word).map { group in
                let change = "vgchange -c\(isClustered ? "y" : "n") \(Self.unlocked) \(group)"
                let script = """
                    a=$(vgs --noheadings -o vg_attr \(Self.unlocked) \(group)) || exit
                    case $a in *c) is=true ;; *) is=false ;; esac
                    [ $is = \(isClustered) ] || { vgchange -an \(Self.unlocked) \(group) && echo y | \(change); }
                    """
                return ShellCommand(script, text: change)
            }
        case .setShared(true, let groups):
            return groups.map(Shell.word).map { group in
                let change = "vgchange --yes --lock-type dlm \(group)"
                let script =
                    "\(Self.isShared(group)) || { vgchange -an \(group) && \(change) && \(Self.isShared(group)); }"
                return ShellCommand(script, text: change)
            }
        case .setShared(false, let groups):
            // Without use_lvmlockd, vgchange succeeds and changes nothing.
            return groups.map(Shell.word).map { group in
                let change = "vgchange --yes --lock-type none --lockopt force \(group)"
                let script =
                    "! \(Self.isShared(group)) || { vgchange --lock-stop \(group); "
                    + "\(change) && ! \(Self.isShared(group)); }"
                return ShellCommand(script, text: change)
            }
        case .disconnect(let replicas):
            return replicas.map { ShellCommand("[ ! -e /proc/drbd ] || \(Shell.line(["drbdadm", "down", $0]))") }
        case .reconnect: return [ShellCommand("/etc/init.d/drbd start")]
        case .connect(let replicas):
            return replicas.map(Shell.word).map { replica in
                let change = "drbdadm up \(replica)"
                let script = """
                    [ -e /proc/drbd ] || modprobe drbd || exit
                    case $(drbdadm role \(replica)) in Primary* | Secondary*) ;; *) \(change) ;; esac
                    """
                return ShellCommand(script, text: change)
            }
        case .setPrimary(let isPrimary, let replicas):
            return replicas.map { ShellCommand(Shell.line(["drbdadm", isPrimary ? "primary" : "secondary", $0])) }
        }
    }

    private static func isShared(_ group: String) -> String {
        "vgs --shared --noheadings -o lock_type \(group) | grep -qw dlm"
    }

    private static func editing(_ expression: String, text: String) -> ShellCommand {
        let edit = "sed -r -i \(Shell.quoted(expression)) \(fstab)"
        return ShellCommand(
            "\(edit) && \(ShellCommand.flushing(fstab)) && \(ShellCommand.flushing("/etc"))",
            text: text
        )
    }
}

/// Shell commands that exit with 0 if their condition holds, with 7 if it does not, and otherwise cannot tell.
package enum StorageProbe {
    /// By a description of the condition. sysfs also shows a lazy unmount, and a mount in another namespace.
    package static let mounts = [
        "has GFS2 mounted": grep(
            "'^[^ ]+ [^ ]+ gfs2? ' /proc/mounts",
            otherwise: "[ -d /sys/block ] || exit 1; set -- /sys/fs/gfs2/*; [ -e \"$1\" ] || exit 7"
        )
    ]
    package static let lockUse = mounts.merging(furtherLockUse) { first, _ in first }
    private static let furtherLockUse = [
        "would mount GFS2 from /etc/fstab": grep("\(Shell.quoted("^" + StorageChange.entry)) \(StorageChange.fstab)"),
        "runs clvmd": "pidof clvmd; s=$?; [ $s = 1 ] && exit 7; exit $s",
    ]

    /// Without its module, DRBD has no role.
    package static func isPrimary(_ replica: String) -> String {
        "[ -e /proc/drbd ] || exit 7; " + drbd("role", replica, matches: "Primary*")
    }

    /// LVM would then write to one copy only.
    package static func exposesDisk(_ replica: String) -> String {
        """
        disks=$(\(Shell.line(["drbdadm", "sh-ll-dev", replica]))) || exit 1
        command -v lvm || exit 7
        volumes=$(lvm lvmdiskscan -l) || exit 1
        for v in $volumes; do for d in $disks; do [ ! "$v" -ef "$d" ] || exit 0; done; done; exit 7
        """
    }

    /// Without a connection, the peer's disk is DUnknown or Outdated.
    package static func isInSync(_ replica: String) -> String { drbd("dstate", replica, matches: "UpToDate/UpToDate") }

    package static func isResynchronising(_ replica: String) -> String {
        drbd("dstate", replica, matches: "*Inconsistent*")
    }

    private static func drbd(_ question: String, _ replica: String, matches pattern: String) -> String {
        "s=$(\(Shell.line(["drbdadm", question, replica]))) || exit 1; case $s in \(pattern)) exit 0 ;; esac; exit 7"
    }

    private static func grep(_ arguments: String, otherwise: String = "exit 7") -> String {
        "grep -qE \(arguments); s=$?; [ $s = 1 ] || exit $s; \(otherwise)"
    }
}
